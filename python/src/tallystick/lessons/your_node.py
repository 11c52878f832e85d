"""The smallest node, with a student's functions in place of its own decisions. It runs in this process, for the examiner or beside a network.

`smallest-node.txt` is a copy of `testnet/examiner/student/node.py`. Each `fit_…` function here replaces one part of a fresh copy.
"""

from __future__ import annotations

import asyncio
import os
import subprocess
import sys
import time
from collections.abc import Awaitable, Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import cache
from pathlib import Path
from struct import pack
from tempfile import TemporaryDirectory
from threading import Event
from types import ModuleType
from typing import Any

from .. import programs
from ..rows import Row, make_row
from . import Verdict, attempt, check_result

Part = Callable[..., Any]

# How long the examiner waits for an answer, and the time between two looks at a condition, in seconds.
PATIENCE, PAUSE = 30, 0.01

# The examiner starts this program for each question. It only writes down its orders, because a notebook's functions cannot leave their process.
MESSENGER = r"""
import sys, time
with open(sys.argv[1], "ab") as orders: orders.write("\t".join(sys.argv[2:]).encode() + b"\n")
time.sleep(3600)
"""


def row(**values: object) -> Row:
    return make_row(values)


def fit_frame(node: Any, frame: Part) -> None:
    node.Peer.send = lambda peer, kind, fields=b"": peer.writer.write(frame(peer.magic, pack("<I", kind) + fields))


def fit_first_payload(node: Any, first_payload: Part) -> None:
    async def receive(peer: Any) -> tuple[int, Any]:
        while not peer.reader.exception():
            payload = first_payload(peer.magic, peer.data)
            node.require(payload != "hang up", "", "your function refuses a frame")
            if payload == "wait":
                if not (more := await peer.reader.read(1 << 20)):
                    raise EOFError
                peer.data += more
                continue
            peer.data, reader = peer.data[12 + len(payload) :], node.Reader(payload)
            if (kind := reader.number(4)) < node.GOODBYE:
                return kind, reader
        raise peer.reader.exception()

    node.Peer.data, node.Peer.receive = b"", receive


def fit_is_good_header(node: Any, is_good_header: Part) -> None:
    def check_header(header: Any, parent: Any, network: Any) -> None:
        node.require(not parent.is_invalid, "HDR-04", "the parent is invalid")
        new = row(hash=int.from_bytes(header.hash, "little"), target=node.target_of(header.bits), bits=header.bits, time=header.time, version=header.version)
        node.require(is_good_header(new, row(times=list(parent.times), next_bits=node.next_bits(network, parent))), "", "your function refuses a header")

    node.check_header = check_header


def fit_spend(node: Any, spend: Part) -> None:
    def connect(coins: Any, header: Any, chain: Any) -> None:
        allowed, header.changes = chain.subsidy(header.height), []
        node.check_block(header)
        for transaction in header.transactions:
            old = {name: coins.unspent[name] for name in transaction.outpoints if name in coins.unspent}
            new = dict(transaction.coins(header.height))
            left = values(old) if transaction.inputs else values(new)
            if transaction.inputs:
                fee = spend(left, row(inputs=list(transaction.outpoints), outputs=values(new)))
                node.require(fee != "refuse", "", "your function refuses a payment")
                allowed += fee
                try:
                    node.check_inputs(transaction, list(old.values()), header.height, chain)
                except node.Fault as fault:
                    # These two rules are the student's.
                    node.require(fault.args[0] in ("IN-01", "IN-03"), *fault.args)
            changes = [(name, coin, -1) for name, coin in old.items() if name not in left] + [(name, coin, 1) for name, coin in new.items() if name in left]
            coins.apply(changes)
            header.changes += changes
        node.require(sum(value for value, _ in header.transactions[0].outputs) <= allowed, "BLK-06", "the coinbase claims more than subsidy and fees")

    node.Coins.connect = connect


def values(coins: Mapping[Any, Any]) -> dict[Any, int]:
    return {name: coin.value for name, coin in coins.items()}


def fit_may_wait(node: Any, may_wait: Part) -> None:
    add, follow = node.Mempool.add, node.Mempool.follow

    def show(payment: Any) -> Row:
        return row(txid=payment.txid[::-1].hex(), wtxid=payment.wtxid[::-1].hex(), inputs=list(payment.outpoints))

    def add_if_welcome(mempool: Any, payment: Any) -> None:
        node.require(may_wait(show(payment), [*map(show, mempool.ready.values())], list(mempool.refused)), "IN-01", "your function refuses a payment")
        # The node's own memory of spent coins would decide in the student's place.
        mempool.coins = {name: coin for name, coin in mempool.coins.items() if coin}
        try:
            add(mempool, payment)
        except node.Fault as fault:
            if fault.args[0] == "IN-06":
                mempool.refused.append(show(payment))
            raise

    def forget_and_follow(mempool: Any) -> Any:
        # A new block may open a time lock.
        mempool.refused = []
        return follow(mempool)

    node.Mempool.add, node.Mempool.follow = add_if_welcome, forget_and_follow


def fit_undo(node: Any, undo: Part) -> None:
    apply = node.Coins.apply

    def apply_or_undo(coins: Any, changes: list[tuple[Any, Any, int]], direction: int = 1) -> None:
        if direction == 1:
            apply(coins, changes)
            return
        payments: list[Row] = []
        for name, coin, sign in changes:
            if not payments or (sign < 0 and payments[-1].outputs):
                payments.append(row(spent={}, outputs={}))
            (payments[-1].spent if sign < 0 else payments[-1].outputs)[name] = coin.value
        touched = {name: coin for name, coin, _ in changes}
        left = undo({name: coins.unspent.pop(name).value for name in touched if name in coins.unspent}, payments)
        coins.unspent.update((name, coin) for name, coin in touched.items() if name in left)

    node.Coins.apply = apply_or_undo


def fit_headers_after(node: Any, headers_after: Part) -> None:
    handle = node.Node.handle

    async def answer(me: Any, peer: Any, kind: int, reader: Any) -> None:
        if kind != node.GET_HEADERS:
            await handle(me, peer, kind, reader)
            return
        locator, stop = reader.items(lambda reader: reader.take(32).hex()), reader.take(32).hex()
        chain = {header.hash.hex(): header.raw for header in me.chain.active}
        peer.send(node.HEADERS, node.encode_list([chain[name] for name in headers_after(list(chain), locator, stop)[:2_000]]))

    node.Node.handle = answer


def fit_reward(node: Any, reward: Part) -> None:
    add, coinbase, mine = node.Mempool.add, node.coinbase, node.Node.mine

    def add_with_fee(mempool: Any, payment: Any) -> None:
        before = mempool.fees
        add(mempool, payment)
        payment.fee = mempool.fees - before

    async def mine_for_reward(me: Any, address: str) -> None:
        def claim(height: int, text: bytes, outputs: list[tuple[int, bytes]]) -> Any:
            network, waiting = me.chain.network, [row(fee=payment.fee) for payment in me.mempool.ready.values()]
            return coinbase(height, text, [(int(reward(network, height, waiting)), outputs[0][1])] if height else outputs)

        node.coinbase = claim
        await mine(me, address)

    node.Mempool.add, node.Node.mine = add_with_fee, mine_for_reward


FITS = {
    "frame": fit_frame,
    "first_payload": fit_first_payload,
    "is_good_header": fit_is_good_header,
    "spend": fit_spend,
    "may_wait": fit_may_wait,
    "undo": fit_undo,
    "headers_after": fit_headers_after,
    "reward": fit_reward,
}


class Runner:
    """Runs a node with these parts. The node's own code stands in for the others."""

    def __init__(self, parts: Mapping[str, Part]) -> None:
        self.failures: list[Verdict] = []
        """Errors in the student's functions. The first one stops the node."""
        node: Any = ModuleType("node")
        exec(compile(Path(__file__).with_name("smallest-node.txt").read_bytes(), "node.py", "exec"), vars(node))
        node.say, node.lock_of = lambda _: None, cache(node.lock_of)
        for name, function in parts.items():
            FITS[name](node, self._guard(name, function))
        send = node.Peer.send

        def send_and_end(peer: Any, kind: int, fields: bytes = b"") -> None:
            send(peer, kind, fields)
            # Otherwise the examiner waits a second for each end of a connection.
            if kind == node.GOODBYE:
                with suppress(OSError):
                    peer.writer.write_eof()

        node.Peer.send = send_and_end
        self._node, self._search = node, node.search

    def _guard(self, name: str, function: Part) -> Part:
        def call(*arguments: object) -> Any:
            result = attempt(function, *arguments, shown=f"In the running node, `{name}`")
            if (verdict := check_result(result)) is not None:
                self.failures.append(verdict)
                raise RuntimeError(verdict.text)
            return result

        return call

    async def _watch(self, work: Awaitable[None]) -> None:
        try:
            await work
        except Exception as error:
            self.failures.append(Verdict("wrong", f"The node cannot use what your function returns: `{type(error).__name__}: {error}`."))

    async def run(self, network: str, port: int, peers: list[str], miner: Callable[[Any], str], is_over: Callable[[Any], bool]) -> None:
        """Runs a node with an empty chain. It begins to mine when `miner` returns an address. Both functions get the node."""
        me = self._node.Node(self._node.read_network(network), port)
        talk = me.talk

        async def talk_and_close(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            try:
                await self._watch(talk(reader, writer))
            finally:
                writer.transport.abort()

        def search_if_useful(header: bytes, target: int) -> Any:
            if not is_idle(me):
                return self._search(header, target)
            time.sleep(2 * PAUSE)
            return None

        # Some versions of Python report each connection that is still open at the end.
        asyncio.get_running_loop().set_exception_handler(lambda *_: None)
        me.talk, self._node.search = talk_and_close, search_if_useful
        server = await asyncio.start_server(talk_and_close, "127.0.0.1", port)
        tasks = [asyncio.create_task(self._watch(work)) for work in (me.keep_house(), *(me.call(*peer.rsplit(":", 1)) for peer in peers))]
        address = ""
        try:
            while not self.failures and not is_over(me):
                if not address and (address := miner(me)):
                    tasks.append(asyncio.create_task(self._watch(me.mine(address))))
                await asyncio.sleep(PAUSE)
        finally:
            server.close()

    @contextmanager
    def examine(self, stage: int) -> Iterator[Iterator[str]]:
        """Runs `tally testnet examine` on this node, and returns its lines as they come. They end early after one of the `failures`."""
        with TemporaryDirectory(prefix="tallystick-", ignore_cleanup_errors=True) as directory, ThreadPoolExecutor(1) as thread:
            orders, done = Path(directory, "orders"), Event()
            orders.touch()
            messenger = [sys.executable, "-I", "-S", "-c", MESSENGER, str(orders), "{network}", "{port}", "{peers}", "{mine}"]
            words = [*programs.find(None).testnet, "examine", "--stage", str(stage), "--patience", str(PATIENCE), "--", *messenger]
            # A killed examiner does not delete its files.
            environment = programs.environment() | dict.fromkeys(("TMPDIR", "TMP", "TEMP"), directory)
            with programs.watched():
                examiner = subprocess.Popen(
                    words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", env=environment, **programs.SHIELDED
                )
            with examiner:
                assert examiner.stdout is not None
                # A notebook's own thread has an event loop already.
                following = thread.submit(self._follow, orders, done)
                following.add_done_callback(lambda _: examiner.kill())
                try:
                    yield examiner.stdout
                finally:
                    done.set()
                    following.result()
                    # The output ends with the last process that could still write a file.
                    examiner.stdout.read()

    def _follow(self, orders: Path, done: Event) -> None:
        """Starts a new node for each line that the examiner's messenger writes."""
        with orders.open("rb") as lines:

            def is_over(_: object) -> bool:
                return done.is_set() or os.fstat(lines.fileno()).st_size > lines.tell()

            def start(network: str, port: str, peers: str, address: str) -> None:
                asyncio.run(self.run(network, int(port), peers.split(",") if peers else [], lambda _: address, is_over))

            while not self.failures and not done.wait(PAUSE):
                # Of several lines, only the last one is for a question that is still open.
                for line in lines.read().decode().splitlines()[-1:]:
                    start(*line.split("\t"))


def is_idle(me: Any) -> bool:
    """Whether a miner may pause, to spare the student's computer: no payment waits, and it has mined the last two blocks itself."""
    return bool(not me.mempool.ready and me.chain.tip.height > 1 and not any(header.sender for header in me.chain.active[-2:]))
