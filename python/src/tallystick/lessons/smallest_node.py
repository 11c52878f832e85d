"""Questions of lesson 11. The examiner asks most of them. Examples come first where it would only wait, and last where it sees nothing."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from struct import pack
from typing import Any

from .. import clock
from ..errors import Late, TallyError
from ..network import Network
from ..text import printable
from ..transaction import sha256d
from . import Example, Verdict, check_function, try_examples
from .your_node import FITS, Part, Runner, is_idle, row

MAGIC = 0x7A139740
PING = pack("<IQ", 2, 7)
LONGEST = 2 * 1024 * 1024


class MyNode:
    """The smallest node. Each right answer replaces one of its parts."""

    def __init__(self) -> None:
        if sys.version_info < (3, 11):
            raise TallyError("this lesson needs Python 3.11 or later", "the other lessons work with this version")
        self.parts: dict[str, Part] = {}

    def join(self, net: Network, address: str, timeout: float = 100) -> None:
        """Connects to the network's first node, fetches its chain, and mines two blocks for this address."""
        other, runner, end = net.nodes[0], Runner(self.parts), clock.seconds() + timeout
        waiting = len(other.mempool)

        def is_level(me: Any) -> bool:
            return bool(me.chain.tip.hash[::-1].hex() == other.tip)

        def miner(me: Any) -> str:
            return address if is_level(me) and len(me.mempool.ready) >= waiting else ""

        def is_over(me: Any) -> bool:
            if clock.seconds() > end:
                raise Late(f"{other.name} has no two blocks of your node after {timeout:g} s")
            return is_idle(me) and is_level(me)

        with ThreadPoolExecutor(1) as thread:
            thread.submit(asyncio.run, runner.run(str(net.directory / "network.toml"), 0, [other.listens_at], miner, is_over)).result()
        for failure in runner.failures:
            raise TallyError(failure.text)
        net.settle()

    def __repr__(self) -> str:
        return f"<node with {len(self.parts)} of {len(FITS)} parts by you: {', '.join(self.parts) or 'none yet'}>"


def examine(
    node: MyNode, stage: int, name: str, answer: Any, why: str, hints: Mapping[str, str], first: Sequence[Example], last: Sequence[Example] = ()
) -> Verdict:
    """Examines the node with the answer as one of its parts, up to the first mistake. `hints` are for words in the examiner's report."""
    if (verdict := try_examples(answer, first)) is not None:
        return verdict
    runner, lines = Runner({**node.parts, name: answer}), []
    with runner.examine(stage) as report:
        for line in report:
            if runner.failures:
                break
            lines.append(line.strip())
            print(printable(line), end="", flush=True)
            # The last line about a mistake.
            if lines[-1].startswith("read "):
                break
    if runner.failures:
        return runner.failures[0]
    for place, line in enumerate(lines):
        if line.startswith("WRONG"):
            hint = next((hint for words, hint in hints.items() if words in " ".join(lines[place:])), "Its report above says what it has sent.")
            return Verdict("wrong", f"Your node fails at “{line.removeprefix('WRONG').strip()}”. {hint}")
    points = sum(line.startswith("right") for line in lines)
    if f"{points} of {points} points" not in lines:
        raise TallyError("the examiner could not ask all its questions", "its last lines say why")
    if (verdict := try_examples(answer, last)) is not None:
        return Verdict("wrong", f"The examiner is satisfied, but it cannot try everything. {verdict.text}")
    node.parts[name] = answer
    return Verdict("right", f"{points} of {points} points. {why}")


def framed(magic: int, payload: bytes) -> bytes:
    return pack("<II4s", magic, len(payload), sha256d(payload)[:4]) + payload


def frame(node: MyNode, answer: Any) -> Verdict:
    """The bytes around a message."""
    verdict = check_function(
        answer,
        framed,
        [(MAGIC, PING), (5, pack("<I", 1))],
        "From now on, your node sends every message with this function.",
        {
            lambda magic, payload: framed(magic, payload)[:12]: "These are the first 12 bytes. The payload itself comes behind them.",
            lambda magic, payload: pack(">II", magic, len(payload)) + framed(magic, payload)[8:]: 'Numbers have their smallest part first: `"little"`.',
            lambda magic, payload: pack("<II", magic, len(payload)) + sha256d(payload) + payload: "The checksum is only the first 4 bytes of the hash.",
            lambda magic, payload: pack("<II", magic, len(payload)) + payload: "The checksum is missing.",
            lambda magic, payload: pack("<II", magic, len(payload) + 12) + framed(magic, payload)[8:]: "The length is that of the payload alone.",
            lambda magic, payload: framed(MAGIC, payload): "Each network has another magic number, so use the argument.",
        },
    )
    if verdict:
        node.parts["frame"] = answer
    return verdict


def first_payload(node: MyNode, answer: Any) -> Verdict:
    """Stage 1: finds a message in the bytes that have arrived."""
    ping = framed(MAGIC, PING)

    def arrived(what: str, data: bytes, right: object, hint: str) -> Example:
        return Example(what, (MAGIC, data), right, hint)

    pieces = "The network delivers a frame in pieces of any size. Judge only what has arrived."
    first = [
        Example(
            "a whole frame",
            (MAGIC, ping),
            PING,
            'The payload begins at byte 12, and the numbers before it are `"little"`.',
            {"hang up": "This frame is right. `magic` is a number, and a number never equals bytes. The checksum is 4 bytes of the payload's hash."},
        ),
        arrived("two frames at once", ping * 2, PING, "The length says where the first payload ends. The checksum is only for these bytes."),
        arrived("no bytes at all", b"", "wait", pieces),
        arrived("the first 3 bytes of a frame", ping[:3], "wait", pieces),
        arrived("a frame without its last byte", ping[:-1], "wait", f"{pieces} A whole frame has 12 bytes more than its payload."),
        arrived("a frame of another network", framed(5, PING), "hang up", "Compare its first 4 bytes with `magic`."),
        arrived("a frame with a changed byte", ping[:-1] + b"!", "hang up", "Calculate the checksum, and compare it with bytes 8 to 11."),
        arrived(
            "the first 12 bytes of a frame of 4 GB",
            pack("<II4x", MAGIC, 2**32 - 1),
            "hang up",
            "If you wait for the rest, a stranger can fill your memory. Compare the length with `LONGEST` before you wait.",
        ),
        arrived("the first 12 bytes of a full block", pack("<II4x", MAGIC, 10**6 + 4), "wait", "That is less than `LONGEST`."),
    ]
    limit = "A payload may have exactly `LONGEST` bytes, and no more. Its length has 4 bytes."
    last = [
        arrived("the first 11 bytes of a frame", ping[:11], "wait", pieces),
        arrived("the first 12 bytes of the longest frame", pack("<II4x", MAGIC, LONGEST), "wait", limit),
        *(arrived(f"the first 12 bytes of a frame of {size:,} bytes", pack("<II4x", MAGIC, size), "hang up", limit) for size in (LONGEST + 1, 2**24 + 1)),
        Example("a frame of a network with the magic number 5", (5, framed(5, PING)), PING, "Each network has another magic number, so use the argument."),
    ]
    for place in (*range(4), *range(8, 12)):
        for step in (-1, 1):
            changed = ping[:place] + bytes([ping[place] + step]) + ping[place + 1 :]
            last.append(arrived(f"a frame with a change in byte {place}", changed, "hang up", "All 4 bytes of the magic number and of the checksum count."))
    return examine(node, 1, "first_payload", answer, "Your node shakes hands with strangers, and survives their rubbish.", {}, first, last)


def is_good_header(node: MyNode, answer: Any) -> Verdict:
    """Stage 2: the rules for headers."""

    def header(what: str, right: bool, hint: str, times: Sequence[int] = (100, 110, 120), **changes: int) -> Example:
        good = {"hash": 5, "target": 9, "bits": 0x207FFFFF, "time": 125, "version": 1 << 29}
        return Example(what, (row(**good | changes), row(times=list(times), next_bits=0x207FFFFF)), right, hint)

    first = [header("a good header", True, "Its hash is lower than its target, its bits are the expected ones, and its time is the latest.")]
    last = [
        header(
            "a good header after a miner whose clock was ahead", True, "Times need not rise. Sort them, and take the middle one.", (100, 110, 190, 120, 130)
        ),
        header("a good header whose hash equals its target", True, "The hash must only not be higher.", hash=9),
        header("a good header with the version `0x20000004`", True, "Only the top three bits are fixed. Miners vote with the others.", version=0x20000004),
        header("a header whose hash is 1 higher than its target", False, "The hash must not be higher at all.", hash=10),
        *(header(f"a header with the bits `{bits:#x}`", False, "They must be exactly `parent.next_bits`.", bits=bits) for bits in (0x207FFFFE, 0x20800000)),
        *(header(f"a header with the version `{top << 29:#010x}`", False, "Its top three bits must be 001.", version=top << 29) for top in (0, 2, 3)),
    ]
    middle = "The time must be later than the middle one of the sorted times. Of two in the middle, the later one counts."
    for times, median in [((130, 100, 110), 110), ((120, 130, 100, 110), 120), ((140, 130, 100, 110, 120), 120)]:
        last += [header(f"a header with the time {time}, after the times {times}", time > median, middle, times, time=time) for time in (median, median + 1)]
    hints = {
        "your function refuses": "These headers are good. Which of your four conditions is too strict?",
        "HDR-01": "Without this rule, a header costs nothing. Compare its hash with its target.",
        "HDR-02": "A header names its own target, so a cheat names an easy one. Compare its bits with `parent.next_bits`.",
        "HDR-03": "Even an allowed target may be too easy for this place in the chain. The bits must be exactly `parent.next_bits`.",
        "two middle times": "With an even number of times, take the later of the two in the middle, not their average.",
        "HDR-05": "The time must be later than the median. The same time is not enough.",
        "HDR-07": "`header.version >> 29` is the top three bits, which must be 1.",
    }
    return examine(node, 2, "is_good_header", answer, "Nobody can make your node fetch a block without working for it.", hints, first, last)


def spend(node: MyNode, answer: Any) -> Verdict:
    """Stage 3: the UTXO set."""

    def payment(what: str, inputs: list[str], outputs: dict[str, int], right: object, hint: str, mistakes: Mapping[Any, str]) -> Example:
        return Example(what, ({"a": 50, "b": 30, "c": 7}, row(inputs=inputs, outputs=outputs)), right, hint, mistakes)

    fee = "The fee is what the inputs have and the outputs do not."
    mistakes = {True: "Return the fee: the node needs it for the miner's reward.", 12: "`coins` has everybody's coins. Add only those in `payment.inputs`."}
    first = [
        payment("a payment that makes 60 and 15 of 50 and 30", ["a", "b"], {"d": 60, "e": 15}, 5, fee, mistakes),
        payment("a payment with a coin that does not exist", ["a", "x"], {"d": 10}, "refuse", "Each of its inputs must be in `coins`.", {}),
    ]
    coins, change = {"a": 50, "b": 30}, f"{fee} It may be 0. Delete all inputs from `coins`, and add all outputs."
    last = [
        Example("a payment that makes 79 and 1 of 50 and 30", (coins, row(inputs=["a", "b"], outputs={"d": 79, "e": 1})), 0, change, after={"d": 79, "e": 1}),
        payment("a payment that makes 51 of 50", ["a"], {"d": 51}, "refuse", "Even one notch too many is money from nothing.", {}),
        payment("a payment that makes 10 without any input", [], {"d": 10}, "refuse", "Its outputs are worth more than its inputs.", {}),
        payment("a payment whose first coin does not exist", ["x", "a"], {"d": 10}, "refuse", "Each of its inputs must be in `coins`.", {}),
    ]
    hints = {
        "double spend": "The first payment has spent the coin, but the second one still found it. Delete the inputs from `coins`.",
        "IN-03": "This payment makes money from nothing. What is its fee?",
        "made in the same block": "These payments are good. One spends the new coin of another: is that in `coins`? And one has a fee of 0, which is allowed.",
    }
    return examine(node, 3, "spend", answer, "This dictionary is all the money that there is, and your function guards it.", hints, first, last)


def may_wait(node: MyNode, answer: Any) -> Verdict:
    """Stage 4: the mempool."""
    waiting = [row(txid="t1", wtxid="w1", inputs=["a", "b"]), row(txid="t2", wtxid="w2", inputs=["c"])]
    refused = [row(txid="t3", wtxid="spoilt", inputs=["d"])]

    def payment(what: str, txid: str, wtxid: str, inputs: list[str], right: bool, hint: str) -> Example:
        return Example(what, (row(txid=txid, wtxid=wtxid, inputs=inputs), waiting, refused), right, hint)

    blocked = "Anybody can spoil the signature of Alice's payment and be faster with that copy. It has her txid and her coins. What differs?"
    first = [
        payment("a new payment of another coin", "t4", "w4", ["e"], True, "Nothing speaks against it."),
        Example("the first payment of all", (waiting[0], [], []), True, "Nothing speaks against it."),
        payment("a good payment, after a copy with a spoilt signature", "t3", "w3", ["d"], True, blocked),
    ]
    last = [
        payment(
            "the spoilt copy again", "t3", "spoilt", ["d"], False, "Its sender can keep your node busy with the same signature forever. Look at `refused`."
        ),
        payment("a payment with one spent coin and one new one", "t4", "w4", ["e", "b"], False, "One coin in common is enough for a double spend."),
        payment("a double spend of the second waiting payment", "t4", "w4", ["c"], False, "Compare it with all payments that wait."),
        payment("a double spend of the first waiting payment", "t4", "w4", ["a", "e"], False, "Compare each of its inputs with each of theirs."),
    ]
    copies = [row(txid="t3", wtxid=wtxid, inputs=["d"]) for wtxid in ("w5", "w6", "w7")]
    for copy in copies:
        others = [other for other in copies if other != copy]
        last.append(Example("one of three refused payments", (copy, waiting, copies), False, "Compare its `wtxid` with all in `refused`."))
        last.append(Example("a new copy of two refused payments", (copy, waiting, others), True, blocked))
    hints = {"double spend": "Two waiting payments spend the same coin, so a block with both would be invalid. Compare the inputs with those in `waiting`."}
    return examine(node, 4, "may_wait", answer, "Good payments travel through your node, and bad ones end there.", hints, first, last)


def undo(node: MyNode, answer: Any) -> Verdict:
    """Stage 5: takes a block back."""
    one, two = row(spent={"a": 50}, outputs={"b": 45}), row(spent={"b": 45}, outputs={"c": 40})
    first = [Example("a block without payments", ({"z": 7}, []), {"z": 7}, "Return `coins`, after your changes.")]
    last = [
        Example("a payment that made `b` of `a`", ({"b": 45, "z": 7}, [one]), {"a": 50, "z": 7}, "Its outputs must disappear, or the money is there twice."),
        Example(
            "a block that made `b` of `a`, and then `c` of `b`",
            ({"c": 40}, [one, two]),
            {"a": 50},
            "`b` did not exist before this block. Take the last payment back first.",
            errors={KeyError: "The second payment has spent `b`. Take the last payment back first."},
        ),
        Example(
            "a payment that made `c` and `d` of `a` and `b`",
            ({"c": 60, "d": 15}, [row(spent={"a": 50, "b": 30}, outputs={"c": 60, "d": 15})]),
            {"a": 50, "b": 30},
            "Delete all its outputs, and put back all that it has spent.",
        ),
    ]
    hints = {"restores spent coins": "The other branch spends the same coin in another way, and your node does not find it. Put `payment.spent` back."}
    return examine(node, 5, "undo", answer, "Your node can change its mind, and forgets no coin.", hints, first, last)


def headers_after(node: MyNode, answer: Any) -> Verdict:
    """Stage 6: tells others what they lack."""

    def asked(locator: list[str], stop: str, right: list[str], hint: str) -> Example:
        return Example(f"the chain `a b c d`, the locator `{' '.join(locator)}` and the stop `{stop}`", (list("abcd"), locator, stop), right, hint)

    first = [
        asked(["a"], "0", ["b", "c", "d"], "The peer has `a` already, and wants all behind it. It names no stop that you know."),
        asked(["d"], "0", [], "The peer has everything."),
        asked(["c", "a"], "0", ["d"], "The locator begins with the peer's newest block, so the first hash that you know counts."),
        asked(["x", "b"], "0", ["c", "d"], "`x` is on a branch that you do not have. Try the next hash."),
    ]
    hints = {
        "only an unknown hash": "If you know no hash of the locator, begin behind the first block, which everybody has.",
        "as the end": "If `stop` is in your chain, it is the last block of the answer.",
    }
    last = [
        asked(["x"], "0", ["b", "c", "d"], hints["only an unknown hash"]),
        *(asked(["a"], stop, list("abcd"[1 : end + 1]), hints["as the end"]) for end, stop in enumerate("abcd") if end),
        Example("the chain `a e`, the locator `a` and the stop `0`", (["a", "e"], ["a"], "0"), ["e"], "Take the hashes from `chain`."),
    ]
    return examine(node, 6, "headers_after", answer, "Real nodes have learned the whole chain from yours.", hints, first, last)


def reward(node: MyNode, answer: Any) -> Verdict:
    """Stage 7: what a miner may claim."""

    def block(height: int, fees: list[int], right: int, hint: str, mistakes: Mapping[Any, str]) -> Example:
        what = f"block {height} with {f'the fees {fees}' if fees else 'no payments'}, a subsidy of 100 and a halving every 10 blocks"
        return Example(what, (row(subsidy=100, halving_interval=10), height, [row(fee=fee) for fee in fees]), right, hint, mistakes)

    greedy = "All nodes would refuse this block, and its work would be lost."
    first = [
        block(1, [], 100, "Until the first halving, it is the whole subsidy. Count whole halvings, with `//`.", {}),
        block(9, [3, 4], 107, "The miner also gets the fees of all payments.", {100: "This block is valid, but you give away the fees: nobody gets them."}),
        block(10, [], 50, f"{greedy} Block 10 is the first with half the subsidy.", {}),
        block(20, [], 25, "Each halving halves what the last one has left.", {50: f"{greedy} The subsidy halves again and again."}),
        block(10, [8], 58, "Only the subsidy is halved, not the fees.", {}),
        block(30, [], 12, f"{greedy} There are no half notches, so round down.", {}),
        Example("block 10 with a subsidy of 64 and a halving every 5 blocks", (row(subsidy=64, halving_interval=5), 10, []), 16, "Use `network`."),
    ]
    return examine(node, 7, "reward", answer, "Real nodes have accepted your blocks. You have written a node.", {}, first)
