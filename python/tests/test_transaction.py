"""Transactions as bytes."""

from collections.abc import Iterator
from struct import pack

import pytest

from tallystick import Network, Refused, TallyError, Transaction, keys


@pytest.fixture(scope="module")
def net() -> Iterator[Network]:
    with Network(nodes=1) as net:
        yield net


@pytest.fixture(scope="module")
def payment(net: Network) -> Transaction:
    return net.alice.pay(net.bob, 2).transaction


def test_fields_cover_all_bytes(payment: Transaction) -> None:
    end = 0
    for field in payment.fields:
        assert field.at == end
        end += field.size
    assert end == len(payment.raw)


def test_ids_are_those_of_the_node(net: Network, payment: Transaction) -> None:
    decoded = net.nodes[0].rpc("decoderawtransaction", payment.hex)
    assert (payment.txid, payment.wtxid) == (decoded["txid"], decoded["hash"])
    values = [int(field.value) for field in payment.fields if field.name.endswith(".value")]
    assert values == [output["value"] for output in decoded["vout"]]


def test_signature_covers_every_output(net: Network, payment: Transaction) -> None:
    changed = payment.change("outputs[0].value", 1_000)
    assert changed.txid != payment.txid
    with pytest.raises(Refused) as refused:
        net.nodes[0].send_transaction(changed)
    assert refused.value.rule == "IN-06"


def test_txid_does_not_depend_on_signatures(payment: Transaction) -> None:
    changed = payment.change("inputs[0].witness.signatures[0]", bytes(64))
    assert changed.txid == payment.txid
    assert changed.wtxid != payment.wtxid


def test_wrong_changes_say_why(payment: Transaction) -> None:
    with pytest.raises(ValueError, match="there is no field 'fee'"):
        payment.change("fee", 5)
    with pytest.raises(ValueError, match="has 32 bytes, not 31"):
        payment.change("outputs[0].lock", bytes(31))


def test_bytes_that_end_too_early_are_named(payment: Transaction) -> None:
    with pytest.raises(TallyError, match=r"outputs\[1\]"):
        _ = Transaction(payment.raw[:-20]).fields


def test_transaction_packed_by_hand_pays(net: Network) -> None:
    node, secret = net.nodes[0], keys.new_secret()
    key = keys.public_key(secret)
    address = keys.address(keys.lock(key))
    net.alice.pay(address, 5)
    coin = node.coins(address)[0]

    version, memo = pack("<I", 1), pack("<Q", 0)
    outpoint = bytes.fromhex(coin.txid)[::-1] + pack("<I", coin.index)
    to_bob = pack("<Q32s", coin.value - 1_000, bytes.fromhex(node.rpc.validateaddress(net.bob.address)["lock"]))
    one = pack("<Q", 1)
    signature = keys.sign(secret, node.message_to_sign(version + one + outpoint + one + to_bob + memo))
    witness = pack("<I", 0) + key + one + signature + pack("<Q", 0)
    txid = node.send_transaction(version + one + outpoint + witness + one + to_bob + memo)

    net.mine()
    assert node.rpc.getrawtransaction(txid, 1)["confirmations"] == 1
    again = version + one + outpoint + one + to_bob + pack("<Q", 1) + b"!"
    signature = keys.sign(secret, node.message_to_sign(again))
    with pytest.raises(Refused, match=f"double spend: {txid} spent coin") as refused:
        node.send_transaction(again[:48] + pack("<I", 0) + key + one + signature + pack("<Q", 0) + again[48:])
    assert refused.value.rule == "IN-01"
    with pytest.raises(TallyError, match="knows no coin"):
        node.message_to_sign(version + one + bytes(36) + one + to_bob + memo)
