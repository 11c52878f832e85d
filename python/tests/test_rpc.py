"""The types of RPC methods against a real node: their names, their parameters, and what really comes back."""

import inspect
import re
from collections.abc import Iterator
from types import NoneType, UnionType
from typing import Any, Literal, Union, get_args, get_origin

import pytest
from typing_extensions import NotRequired, get_type_hints, is_typeddict

from tallystick import Network, Refused, rpc
from tallystick.rpc import Rpc

# These work only over WebSocket.
OF_WEBSOCKETS = {"subscribe", "unsubscribe"}

# How much detail is asked for decides the type of their answers.
OVERLOADED = {"getblock", "getblockheader", "getrawmempool", "getrawtransaction"}

METHODS = {name: method for name, method in vars(Rpc).items() if not name.startswith("_")}


@pytest.fixture(scope="module")
def net() -> Iterator[Network]:
    with Network(nodes=2) as net:
        net.mine(2)
        net.alice.pay(net.bob, 3)
        yield net


def test_methods_are_those_of_the_node(net: Network) -> None:
    usages = re.findall(r"^([a-z]+)((?: \S+)*)$", net.nodes[0].rpc.help().replace("`help command` shows what one does.", ""), re.MULTILINE)
    theirs = {name: parameters.split() for name, parameters in usages if name not in OF_WEBSOCKETS}
    ours = {}
    for name, method in METHODS.items():
        parameters = list(inspect.signature(method).parameters.values())[1:]
        ours[name] = [each.name if each.default is each.empty else f"[{each.name}]" for each in parameters]
    assert ours == theirs


def is_optional(kind: Any) -> bool:
    origin: Any = get_origin(kind)
    return origin is NotRequired


def is_a(value: Any, kind: Any) -> bool:
    """Whether a value from JSON has this type, with all its parts and no others."""
    origin: Any = get_origin(kind)
    parts = get_args(kind)
    if is_typeddict(kind):
        fields = get_type_hints(kind, localns={"NotRequired": NotRequired}, include_extras=True)
        required = {name for name, each in fields.items() if not is_optional(each)} - kind.__optional_keys__
        return isinstance(value, dict) and required <= value.keys() <= fields.keys() and all(is_a(value[name], fields[name]) for name in value)
    if is_optional(kind):
        return is_a(value, parts[0])
    if origin in (Union, UnionType):
        return any(is_a(value, part) for part in parts)
    if origin is Literal:
        return value in parts
    if origin is list:
        return isinstance(value, list) and all(is_a(item, parts[0]) for item in value)
    if origin is dict:
        return isinstance(value, dict) and all(is_a(item, parts[1]) for item in value.values())
    if kind is float:
        return isinstance(value, int | float) and not isinstance(value, bool)
    return kind is object or type(value) is (NoneType if kind is None else kind)


def test_detail_decides_the_type(net: Network) -> None:
    ask, txid = net.nodes[0].rpc, net.nodes[0].mempool[0]
    block = ask.getblockhash(1)
    answers: list[tuple[object, Any]] = [
        (ask.getblock(block, 0), str),
        (ask.getblock(block), rpc.BlockInfo),
        (ask.getblock(block, 2), rpc.FullBlockInfo),
        (ask.getblockheader(block), rpc.HeaderInfo),
        (ask.getblockheader(block, False), str),
        (ask.getrawmempool(), list[str]),
        (ask.getrawmempool(True), dict[str, rpc.MempoolEntry]),
        (ask.getrawtransaction(txid), str),
        (ask.getrawtransaction(txid, 1), rpc.TransactionInfo),
        (ask.getrawtransaction(txid, 2), rpc.TransactionInfo),
    ]
    assert not is_a(ask.getblock(block), rpc.FullBlockInfo)
    for answer, kind in answers:
        assert is_a(answer, kind), f"{kind}: {answer}"


def test_method_by_name_is_the_same(net: Network) -> None:
    node = net.nodes[0]
    assert node.rpc("getblock", node.tip, 2) == node.rpc("getblock", blockhash=node.tip, verbosity=2) == node.rpc.getblock(node.tip, 2)
    with pytest.raises(Refused, match="no Stratum server"):
        node.rpc.getstratuminfo()


def test_answers_have_their_types(net: Network) -> None:
    node = net.nodes[0]
    tip, address, txid = node.tip, net.alice.address, node.mempool[0]
    coin, banned, query = node.transaction(txid), "192.0.2.1", {"addresses": [address]}
    peer = node.rpc.getpeerinfo()[0]["id"]
    # In this order, because some calls need what an earlier one did.
    calls: list[tuple[str, tuple[object, ...]]] = [
        ("getbestblockhash", ()),
        ("getblockchaininfo", ()),
        ("getblockcount", ()),
        ("getblockhash", (1,)),
        ("getchaintips", ()),
        ("getforks", ()),
        ("getdeploymentinfo", ()),
        ("getdifficulty", ()),
        ("gettxout", (txid, 0)),
        ("gettxoutsetinfo", ()),
        ("verifychain", ()),
        ("estimatesmartfee", (2,)),
        ("getmempoolcluster", (txid,)),
        ("getmempoolentry", (txid,)),
        ("getmempoolinfo", ()),
        ("savemempool", ()),
        ("testmempoolaccept", ([coin.hex],)),
        ("checktransaction", (coin.change("outputs[0].value", 1).hex,)),
        ("checkblock", (node.rpc.getblock(tip, 0),)),
        ("getarrivals", ([txid, tip, "00" * 32],)),
        ("decoderawtransaction", (coin.hex,)),
        ("getlosttransaction", (txid,)),
        ("gettransactionfate", (txid,)),
        ("search", (txid[:12],)),
        ("sendrawtransaction", (coin.hex,)),
        ("submitpackage", ([coin.hex],)),
        ("getnetworkinfo", ()),
        ("getpeerinfo", ()),
        ("getconnectioncount", ()),
        ("setban", (banned, "add", 60)),
        ("listbanned", ()),
        ("addnode", (f"{banned}:1", "add")),
        ("disconnectnode", (None, peer)),
        ("getblocktemplate", ()),
        ("getmininginfo", ()),
        ("getnetworkhashps", ()),
        ("getmempoolqueue", ()),
        ("setblockcap", ()),
        ("setmininglimit", (0,)),
        ("submitblock", (node.rpc.getblock(tip, 0),)),
        ("getaddresshistory", (query,)),
        ("getaddresssummary", (query,)),
        ("getaddressutxos", (query,)),
        ("validateaddress", (address,)),
        ("help", ("stop",)),
        ("uptime", ()),
        ("getclockbehind", ()),
        ("getclocks", ()),
        ("setclockahead", (0,)),
        ("generateblock", (address, [], False)),
        ("generatetoaddress", (1, address)),
        ("invalidateblock", (tip,)),
        ("reconsiderblock", (tip,)),
        ("stop", ()),
    ]
    for name, parameters in calls:
        answer = getattr(node.rpc, name)(*parameters)
        assert is_a(answer, get_type_hints(METHODS[name])["return"]), f"{name}: {answer}"
    # This network has no Stratum server.
    assert {name for name, _ in calls} | {"getstratuminfo"} | OVERLOADED == METHODS.keys()
