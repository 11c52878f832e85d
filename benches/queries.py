"""The row `queries` of `against-core`: a query for each way in which our node reads its index, and what its answer must be."""

from __future__ import annotations

import contextlib
import heapq
import json
import os
import random
import shutil
import statistics
import sys
import time
from collections.abc import Callable, Iterator
from itertools import islice
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

from nodes import Connection, Failure, Node, Program, call, run_node, wait_for

# Transactions of the chain, whose ids, coins and addresses are the keys of the queries.
SAMPLE = 4_000
# A shorter chain has too few keys, and gets fewer queries.
ENOUGH_INPUTS = 10_000
# A summary takes another way for an address with more coins than this.
COUNTED_COINS = 5_000
# A search by the start of an id reads only the first rows of the index. These are among them.
SEARCHED_IDS = 2_500
# Half of them are used.
WALLET_ADDRESSES = 100
# The kinds of queries take turns, so that a slow second of the machine does not fall on one of them.
ROUNDS = 50
NOT_FOUND = -5
PAGE = 25
# The chain begins with empty blocks, and then with blocks that spend one coinbase each (benches/src/bin/twins/plan.rs).
MATURITY = 100
SPLITS = 10

Key = TypeVar("Key")


class Output(NamedTuple):
    txid: str
    n: int
    address: str


class Spend(NamedTuple):
    output: Output
    spender: str


class Miner(NamedTuple):
    address: str
    # The ids of its coinbases, oldest first.
    coinbases: list[str]


class Keys(NamedTuple):
    """What a node is asked for."""

    txids: list[str]
    searched_txids: list[str]
    unknown_txids: list[str]
    unused_addresses: list[str]
    unspent: list[Output]
    spends: list[Spend]
    # Has mined the chain, so its rows are in all files of the index.
    miner: Miner
    # Has mined empty blocks on top of it.
    rich_miner: Miner
    # The hash of each block, from height 1.
    blocks: list[str]


class Query(NamedTuple):
    body: dict[str, object]
    # Gets the result, or the error if the query must fail.
    is_right: Callable[[Any], bool]
    must_fail: bool = False


class Subject(NamedTuple):
    """A program with its data, and its queries by the name of their figure."""

    program: Program
    data: Path
    queries: dict[str, list[Query]]


def prepare(program: Program, full: Path, processors: int, inputs: int) -> Subject:
    """Copies the data of a node that has the chain, lets a second miner extend it, and chooses the queries."""
    print(f"{program.name} mines empty blocks, and finds keys for queries", file=sys.stderr)
    data = shutil.copytree(full, full.with_name("queries"))
    with run_node(program, data, processors) as node:
        with node.connect() as connection:
            keys = find_keys(program, connection)
        wait_until_idle(node)
        node.stop()
    return Subject(program, data, choose_queries(keys, min(1.0, inputs / ENOUGH_INPUTS)))


def find_keys(program: Program, connection: Connection) -> Keys:
    # No block has these payments.
    payments = [connection.call("decoderawtransaction", payment) for payment in islice(program.blocks("payments"), SAMPLE)]
    rich_address, *unused = (output["address"] for payment in payments for output in payment["vout"])

    height = connection.call("getblockcount")
    connection.call("generatetoaddress", COUNTED_COINS + 1, rich_address)
    hashes = [connection.call("getblockhash", number + 1) for number in range(connection.call("getblockcount"))]
    blocks: list[list[str]] = [connection.call("getblock", block)["tx"] for block in hashes]
    coinbases = [block[0] for block in blocks]
    miner = Miner(connection.call("getrawtransaction", coinbases[0], 1)["vout"][0]["address"], coinbases[:height])

    # In the order of the chain, so that the node reads each block once.
    confirmed = [txid for block in blocks for txid in block[1:]]
    txids = [confirmed[index] for index in sorted(random.Random(0).sample(range(len(confirmed)), min(SAMPLE, len(confirmed))))]
    outputs: list[Output] = []
    spends: list[Spend] = []
    for txid in txids:
        transaction = connection.call("getrawtransaction", txid, 2)
        outputs += (Output(txid, output["n"], output["address"]) for output in transaction["vout"][:2])
        spends += (Spend(Output(coin["txid"], coin["vout"], coin["prevout"]["address"]), txid) for coin in transaction["vin"])

    return Keys(
        txids=txids,
        # Ids are displayed with their last byte first.
        searched_txids=heapq.nsmallest(SEARCHED_IDS, confirmed, key=lambda txid: bytes.fromhex(txid)[::-1]),
        unknown_txids=[payment["txid"] for payment in payments],
        unused_addresses=unused,
        unspent=[output for output in outputs if connection.call("gettxout", output.txid, output.n)],
        spends=[spend for spend in spends if spend.output.address != miner.address],
        miner=miner,
        rich_miner=Miner(rich_address, coinbases[height:]),
        blocks=hashes,
    )


def ids_of(rows: list[dict[str, Any]]) -> list[str]:
    return [row["txid"] for row in rows]


def history(address: str, txids: list[str], **options: object) -> Query:
    body = call("getaddresshistory", {"addresses": [address], **options})
    return Query(body, lambda answer: ids_of(answer["transactions"]) == txids)


def coins(address: str, txids: list[str]) -> Query:
    body = call("getaddressutxos", {"addresses": [address]})
    return Query(body, lambda answer: sorted(ids_of(answer["utxos"])) == sorted(txids))


def summary(address: str, txids: list[str]) -> Query:
    """`txids` made the coins of the address, oldest first."""
    body = call("getaddresssummary", {"addresses": [address]})
    count = min(len(txids), COUNTED_COINS)
    return Query(body, lambda answer: answer["coin_count"] == count and ids_of(answer["newest"]) == txids[::-1][:20])


def wallet(method: str, field: str, used: list[Output], unused: list[str]) -> Query:
    body = call(method, {"addresses": [output.address for output in used] + unused})
    return Query(body, lambda answer: set(ids_of(answer[field])) == {output.txid for output in used})


def transaction(txid: str) -> Query:
    return Query(call("getrawtransaction", txid, 1), lambda answer: answer["txid"] == txid)


def unknown_transaction(txid: str) -> Query:
    return Query(call("getrawtransaction", txid, 1), lambda error: error["code"] == NOT_FOUND, must_fail=True)


def unspent_coin(output: Output) -> Query:
    return Query(call("gettxout", output.txid, output.n), lambda answer: answer and answer["address"] == output.address)


def spent_coin(spend: Spend) -> Query:
    return Query(call("gettxout", spend.output.txid, spend.output.n), lambda answer: answer is None)


def spender(spend: Spend) -> Query:
    body = call("gettransactionfate", spend.output.txid, spend.output.n)
    return Query(body, lambda answer: answer["fates"][str(spend.output.n)].get("spent_by") == spend.spender)


def search(text: str, txid: str) -> Query:
    return Query(call("search", text), lambda answer: {"kind": "transaction", "id": txid} in answer)


def choose_queries(keys: Keys, scale: float) -> dict[str, list[Query]]:
    """Each kind has as many queries as take about half a second, times `scale`."""
    chance = random.Random(0)

    def times(count: int) -> range:
        return range(max(1, round(count * scale)))

    def some(count: int, among: list[Key]) -> list[Key]:
        """No key is repeated unless there are too few."""
        shuffled = chance.sample(among, len(among))
        return [shuffled[index % len(shuffled)] for index in times(count)]

    def wallets(method: str, field: str) -> list[Query]:
        half = WALLET_ADDRESSES // 2
        return [wallet(method, field, chance.choices(keys.unspent, k=half), chance.choices(keys.unused_addresses, k=half)) for _ in times(150)]

    def page(first: int) -> Query:
        return history(miner.address, miner.coinbases[first : first + PAGE], since=keys.blocks[first - 1], limit=PAGE)

    miner = keys.miner
    rich_miner = keys.rich_miner
    rewards = miner.coinbases[SPLITS:]
    # Where the history has only coinbases.
    pages = [*range(1, MATURITY - PAGE), *range(MATURITY + SPLITS, len(miner.coinbases) - PAGE)]
    return {
        "a query without the index": [Query(call("getblockcount"), lambda height: height == len(keys.blocks)) for _ in times(2_000)],
        "history of an address": [history(spend.output.address, [spend.output.txid, spend.spender]) for spend in some(2_000, keys.spends)],
        "history of an unused address": [history(address, []) for address in some(2_000, keys.unused_addresses)],
        "history of a wallet": wallets("getaddresshistory", "transactions"),
        "history of a miner": [
            Query(call("getaddresshistory", {"addresses": [miner.address]}), lambda answer: set(ids_of(answer["transactions"])) > set(miner.coinbases))
            for _ in times(100)
        ],
        "page of a miner's history": [page(first) for first in some(1_000, pages)],
        "coins of an address": [coins(output.address, [output.txid]) for output in some(2_000, keys.unspent)],
        "coins of an unused address": [coins(address, []) for address in some(2_000, keys.unused_addresses)],
        "coins of a wallet": wallets("getaddressutxos", "utxos"),
        "coins of a miner": [coins(miner.address, rewards) for _ in times(100)],
        "summary of an address": [summary(output.address, [output.txid]) for output in some(1_500, keys.unspent)],
        "summary of a miner": [summary(miner.address, rewards) for _ in times(100)],
        "summary of a rich miner": [summary(rich_miner.address, rich_miner.coinbases) for _ in times(100)],
        "transaction in a full block": [transaction(txid) for txid in some(300, keys.txids)],
        "transaction in an empty block": [transaction(txid) for txid in some(2_000, rich_miner.coinbases)],
        "unknown transaction": [unknown_transaction(txid) for txid in some(2_000, keys.unknown_txids)],
        "unspent coin": [unspent_coin(output) for output in some(2_000, keys.unspent)],
        "spent coin": [spent_coin(spend) for spend in some(2_000, keys.spends)],
        "spender of a coin": [spender(spend) for spend in some(150, keys.spends)],
        "search by both ends of an id": [search(f"{txid[:6]}…{txid[-4:]}", txid) for txid in some(100, keys.txids)],
        "search by the start of an id": [search(txid[:12], txid) for txid in some(50, keys.searched_txids)],
    }


def wait_until_idle(node: Node) -> None:
    """An engine may merge its files in the background."""

    def ticks() -> int:
        fields = Path(f"/proc/{node.process.pid}/stat").read_text(encoding="utf-8").rpartition(")")[2].split()
        return int(fields[11]) + int(fields[12])

    def is_idle() -> bool:
        before = ticks()
        time.sleep(0.5)
        return ticks() - before <= 1

    wait_for(f"the end of the background work of {node.program.name}", is_idle)


@contextlib.contextmanager
def on_last_processor() -> Iterator[None]:
    """Beside the node: waking another processor takes longer than some queries, and varies more."""
    own = os.sched_getaffinity(0)
    os.sched_setaffinity(0, [max(own)])
    try:
        yield
    finally:
        os.sched_setaffinity(0, own)


def microseconds(connection: Connection, query: Query, program: Program) -> float:
    """The time until the answer. Fails if the answer is wrong."""
    request = connection.request(query.body)
    started = time.perf_counter()
    connection.send(request)
    text = connection.receive()
    seconds = time.perf_counter() - started

    answer = json.loads(text)
    if bool(answer["error"]) != query.must_fail or not query.is_right(answer["error"] or answer["result"]):
        raise Failure(f"{program.name} gives a wrong answer to {json.dumps(query.body)[:500]}: {text[:500].decode(errors='replace')}")
    return seconds * 1e6


def usual_time(times: list[float]) -> float:
    """The mean without the slowest fifth, which other programs may have interrupted. A median would hide the misses of a cache."""
    return statistics.fmean(sorted(times)[: len(times) - len(times) // 5])


def run(subjects: list[Subject]) -> list[dict[str, float]]:
    """The figures of each subject. The nodes take turns after a few queries, so that all see the machine at the same speed."""
    times: list[dict[str, list[float]]] = [{name: [] for name in subject.queries} for subject in subjects]
    with contextlib.ExitStack() as stack:
        started = [stack.enter_context(run_node(subject.program, subject.data, 1)) for subject in subjects]
        for node in started:
            wait_until_idle(node)

        connections = [stack.enter_context(node.connect()) for node in started]
        turns = list(zip(subjects, connections, times, strict=True))
        with on_last_processor():
            for number in range(ROUNDS):
                for name in times[0]:
                    for subject, connection, measured in turns:
                        measured[name] += (microseconds(connection, query, subject.program) for query in subject.queries[name][number::ROUNDS])
                turns.reverse()

        for node in started:
            node.stop()
    return [{f"{name}, µs": usual_time(values) for name, values in measured.items()} for measured in times]
