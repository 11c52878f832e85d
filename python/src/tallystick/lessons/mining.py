"""Questions of lesson 3."""

from __future__ import annotations

from dataclasses import replace
from hashlib import sha256
from math import nan
from typing import Any

from ..block import Block
from ..errors import Refused
from ..network import Network
from ..node import Node
from . import Verdict, attempt, check, check_function, check_result, no_function, short


def hash_of(header: bytes) -> str:
    return sha256(sha256(header).digest()).digest()[::-1].hex()


def put_name(block: Block, name: str) -> None:
    """Writes a miner's name into a block. It is in the memo of the first transaction, between slashes, after the height."""
    reward = block.transactions[0]
    size = next(field.size for field in reward.fields if field.name == "memo")
    memo = block.height.to_bytes(8, "little") + f"/{name}/".encode()
    block.transactions[0] = reward.change("memo", memo.ljust(size, b"\0"))


def lottery(answer: object, text: str = "Alice pays Bob 5", zeros: int = 3) -> Verdict:
    """Which number gives the text a hash that begins with zeros?"""
    if type(answer) is not int:
        return check(answer, nan, "", {}, "Write a whole number.")
    found = sha256(f"{text} {answer}".encode()).hexdigest()
    if found.startswith("0" * zeros):
        return Verdict("right", f"The hash is `{found[:12]}…`. From 0 on, it takes {answer + 1:,} hashes to find this number, and a single one to check it.")
    return Verdict("wrong", f"The hash of `{text} {answer}` begins with `{found[:zeros]}`. Try one number after the other, with a loop.")


def tries(answer: object) -> Verdict:
    """How many numbers must one try for five zeros?"""
    return check(
        answer,
        16**5,
        "Each zero makes it 16 times as hard, and there are 64 digits. So a search can be made as hard as one likes.",
        {
            16 * 5: "Of 16 hashes, one begins with a zero. But of these, only one in 16 has a second zero.",
            10**5: "The digits of a hash are 0 to 9 and a to f. How many are these?",
            2**5: "The digits of a hash are 0 to 9 and a to f. How many are these?",
            16**3: "That is right for three zeros.",
            16**4: "That is right for four zeros.",
            16**5 / 2: "It is about half as long for a lucky search. But unlucky ones take very long, and the average counts them too.",
            5**16: "It is the other way around: 16 possibilities for each of 5 digits.",
        },
        "Of how many hashes does one begin with a zero? And of how many does one begin with two?",
    )


def block_hash(net: Network, answer: object) -> Verdict:
    """The hash of a header."""
    node = net.nodes[0]
    headers = [node.block(height).header for height in (1, node.height)]
    return check_function(
        answer,
        hash_of,
        [(header,) for header in headers],
        "This is the name of the block. You have not asked anybody for it: 80 bytes are enough.",
        {
            lambda header: sha256(header).hexdigest(): "Hash the result once more, as bytes, and reverse it.",
            lambda header: sha256(header).digest()[::-1].hex(): "Hash the result once more.",
            lambda header: sha256(sha256(header).digest()).hexdigest(): "The bytes are right, but their order is not. `[::-1]` reverses them, before `hex()`.",
            lambda header: sha256(sha256(header).digest()).hexdigest()[::-1]: "This reverses the digits. Reverse the bytes, before `hex()`.",
            lambda header: (
                sha256(sha256(header).hexdigest().encode()).digest()[::-1].hex()
            ): "The second hash is over the bytes of the first, not over its text.",
            lambda header: sha256(sha256(header).digest()).digest()[::-1]: "Almost: `hex()` makes text of the bytes.",
        },
    )


def hashes_per_block(answer: object, target: int) -> Verdict:
    """How many hashes does a block take here?"""
    right = 2**256 / target
    return check(
        answer,
        right,
        f"About {right:,.0f} hashes. A block of Bitcoin takes more than 10 ** 23.",
        {
            target / 2**256: "This is the chance of a single hash. How many hashes does it take on average, if one in n succeeds?",
            target: "This is the highest hash that is accepted. How many numbers of 256 bits are there for each one that is accepted?",
            right / 2: "About half as many are enough for a lucky search. But unlucky ones take very long, and the average counts them too.",
            2**256: "So many hashes are possible. But how many of them are accepted?",
        },
        "There are 2 ** 256 possible hashes, and `target` of them are low enough.",
        tolerance=0.01,
    )


def find_nonce(answer: Any) -> Verdict:
    """A nonce that makes the hash of a header low enough."""
    if (verdict := no_function(answer)) is not None:
        return verdict
    numbers = []
    # One of the first nonces misses this target by 1.
    just_missed = min(int(hash_of(bytes(76) + nonce.to_bytes(4, "little")), 16) for nonce in range(20)) - 1
    for start, target in [(bytes(76), 2**249), (bytes(range(76)), 2**247), (bytes(76), just_missed)]:
        nonce = attempt(answer, start, target)
        if (verdict := check_result(nonce)) is not None:
            return verdict
        if type(nonce) is not int or not 0 <= nonce < 2**32:
            return Verdict("wrong", f"Return the nonce, a number from 0 to 2 ** 32 - 1. This is {short(nonce)}.")
        found = int(hash_of(start + nonce.to_bytes(4, "little")), 16)
        if found > target:
            how_high = f"{found / target:.1f} times as high as" if found > 1.1 * target else "a little higher than"
            return Verdict("wrong", f"With the nonce {nonce}, the hash is {how_high} the target. {wrong_hash(start, nonce, target)}")
        numbers.append(nonce)
    return Verdict("right", f"You found {numbers[0]} and {numbers[1]}. Miners do nothing else, only faster: this is all that is meant by work.")


def wrong_hash(start: bytes, nonce: int, target: int) -> str:
    """Why a student believes that this nonce is good."""
    little, big = (start + nonce.to_bytes(4, order) for order in ("little", "big"))
    mistakes = {
        hash_of(big): "Are the four bytes of the nonce in the order `little`?",
        sha256(little).digest()[::-1].hex(): "Hash the header twice, as in question 3.",
        sha256(little).hexdigest(): "Hash the header twice, and reverse the result, as in question 3.",
        sha256(sha256(little).digest()).hexdigest(): "Reverse the bytes of the hash before you make a number of them, as in question 3.",
    }
    hint = "Return the first nonce with `int(text, 16) <= target`, where `text` is the hash of `start` and the four bytes of the nonce."
    return next((reason for text, reason in mistakes.items() if int(text, 16) <= target), hint)


def send(node: Node, block: Block, answer: object) -> Verdict:
    """Does the node accept the block with this nonce?"""
    if type(answer) is not int or not 0 <= answer < 2**32:
        return check(answer, nan, "", {}, "A nonce is a whole number from 0 to 2 ** 32 - 1.")
    try:
        node.send_block(replace(block, nonce=answer))
    except Refused as error:
        if error.rule == "HDR-01":
            return Verdict("wrong", f"With the nonce {answer}, the hash is still too high. Does your function get `block.header[:76]` and `target`?")
        return Verdict("wrong", f"The node refuses the block: {error.message}")
    return Verdict("right", f"The node has accepted your block. Of some {2**256 // target_of(node):,} hashes, one is that low.")


def target_of(node: Node) -> int:
    return int(node.rpc.getblocktemplate()["target"], 16)


def stolen(answer: object) -> Verdict:
    """What does a thief have to do with a block?"""
    return check(
        answer,
        "mine",
        "The name is in the block, and the hash covers the whole block. With another name the block has another hash, and the work is gone.",
        {
            "copy": "The copy contains your name, and so your reward. With another name in it, is the hash still the same?",
            "sign": "A block is not signed. What protects it?",
        },
        'Choose one of "copy", "sign" and "mine".',
    )


def wait(answer: object) -> Verdict:
    """How long is the wait if nothing has come for ten seconds?"""
    return check(
        answer,
        10,
        "A hash does not know how many came before it. So a search that was in vain until now is as long as a new one.",
        {
            0: "Then the block would be due. But does a hash know how many have failed before it?",
            5: "You would be right for a bus. But does a hash know how many have failed before it?",
            20: "That is the whole time, from the beginning. How much of it is left?",
        },
        "The chance of each hash is the same, whatever came before. What does this mean for the rest of the search?",
    )


def twice_the_miners(answer: object) -> Verdict:
    """How many seconds are between two blocks, at first and 40 minutes later, with twice as many miners?"""
    return check(
        answer,
        (5, 10),
        "Twice as many hashes find twice as many blocks. Then the nodes notice that blocks come too fast, and lower the target.",
        {
            (5, 5): "At first this is right. But 40 minutes later the target is another one.",
            (10, 10): "Later this is right. But the target changes only slowly.",
            (10, 5): "It is the other way around: the hash rate changes at once, and the target follows.",
            (20, 10): "More miners find blocks faster, not more slowly.",
            (20, 20): "More miners find blocks faster, not more slowly.",
            (5, 20): "The first number is right. Then the target falls, but only until blocks take as long as before the change.",
        },
        "Before the change, there were 10 seconds between two blocks. What do twice as many hashes do at once, and what does the target do then?",
    )
