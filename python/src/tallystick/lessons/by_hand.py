"""Questions of lesson 2."""

from __future__ import annotations

from hashlib import sha256
from typing import Any

from ..errors import Refused, TallyError
from ..network import Network
from ..transaction import Output, Transaction, sha256d
from . import Unexplained, Verdict, check, check_function, short

# What Bob gets, and the fee, in notches.
PRICE, FEE = 400_000_000, 260

TXID = bytes(range(32)).hex()


def little(value: int, size: int) -> bytes:
    return value.to_bytes(size, "little")


def number(answer: object) -> Verdict:
    """A number in bytes."""
    return check_function(
        answer,
        little,
        [(1000, 4), (1, 8), (260, 2)],
        "Some machines write the largest part first, as people do. What matters is that all nodes do the same.",
        {
            lambda value, size: value.to_bytes(size, "big"): "The smallest part comes first: `little`, not `big`.",
            lambda value, size: str(value).encode(): "These are the digits as text.",
            lambda value, size: bytes(value): "`bytes(1000)` makes that many zeros. Which method has the number itself?",
            lambda value, size: little(value, size).hex(): "Return bytes, not text.",
            lambda value, size: little(value, 4): "The number of bytes is the argument `size`.",
        },
    )


def outpoint(answer: object) -> Verdict:
    """The name of a coin."""

    def right(txid: str, index: int) -> bytes:
        return bytes.fromhex(txid)[::-1] + little(index, 4)

    return check_function(
        answer,
        right,
        [(TXID, 0), (TXID, 1), (TXID[::-1], 300)],
        "Every coin in the world has such a name, and no two have the same.",
        {
            lambda txid, index: bytes.fromhex(txid) + little(index, 4): "The txid is not reversed yet.",
            lambda txid, index: bytes.fromhex(txid)[::-1] + little(index, 8): "The index needs 4 bytes.",
            lambda txid, index: little(index, 4) + bytes.fromhex(txid)[::-1]: "The txid comes first, and then the index.",
            lambda txid, index: (bytes.fromhex(txid) + little(index, 4))[::-1]: "The txid comes first. And reverse only the txid, not all.",
            lambda txid, index: bytes.fromhex(txid[::-1]) + little(index, 4): "You reversed the text. Make bytes of it first, and reverse these.",
            lambda txid, index: txid[::-1].encode() + little(index, 4): "You reversed the text. Make bytes of it first, with `bytes.fromhex`.",
            lambda txid, index: bytes.fromhex(txid)[::-1]: "The index is missing.",
        },
    )


def output(answer: object) -> Verdict:
    """A new coin."""

    def right(value: int, lock: bytes) -> bytes:
        return little(value, 8) + lock

    return check_function(
        answer,
        right,
        [(PRICE, bytes(range(32))), (1, bytes(32))],
        "There is no name in it, neither the payer's nor the receiver's.",
        {
            lambda value, lock: little(value, 8) + lock[::-1]: "The lock is not reversed. Only txids and hashes of blocks are.",
            lambda value, lock: little(value, 4) + lock: "The value needs 8 bytes.",
            lambda value, lock: lock + little(value, 8): "The value comes first.",
        },
    )


def change(coin: Output, answer: object) -> Verdict:
    """What is left for the payer?"""
    return check(
        answer,
        coin.value - PRICE - FEE,
        "If you forget the change, the miner gets it. This has happened, with fees of a fortune.",
        {
            coin.value - PRICE: "Then nothing is left for the miner, and no node forwards your payment.",
            coin.value - PRICE + FEE: "Together, the new coins would have more than the old one. Where would that money come from?",
            6: "This is in TALLY, and without the fee.",
            (coin.value - PRICE - FEE) / 100_000_000: "That is right in TALLY. Write it in notches.",
            PRICE: "This is what Bob gets.",
            FEE: "This is the fee, which the miner gets.",
        },
        "The value of your coin is divided into three parts: for Bob, for the miner and for you. All are in notches.",
    )


def parts(coin: Output, bob: bytes, me: bytes) -> list[tuple[str, bytes]]:
    """The bytes that are signed, with their names."""
    return [
        ("the version", little(1, 4)),
        ("the number of inputs", little(1, 8)),
        ("the txid of your coin", bytes.fromhex(coin.txid)[::-1]),
        ("the index of your coin", little(coin.index, 4)),
        ("the number of outputs", little(2, 8)),
        ("the value of Bob's output", little(PRICE, 8)),
        ("Bob's lock", bob),
        ("the value of your output", little(coin.value - PRICE - FEE, 8)),
        ("your lock", me),
        ("the length of the memo", little(0, 8)),
    ]


def unsigned(coin: Output, bob: bytes, me: bytes, answer: object) -> Verdict:
    """The transaction without its witness."""
    expected = parts(coin, bob, me)
    return check(
        answer,
        b"".join(content for _, content in expected),
        "These 144 bytes say everything about the payment. Only the proof is missing that it comes from you.",
        {},
        first_mistake(answer, expected) if isinstance(answer, bytes) else "",
    )


def first_mistake(answer: bytes, expected: list[tuple[str, bytes]]) -> str:
    """The first part that is wrong."""
    start = 0
    for name, content in expected:
        found = answer[start : start + len(content)]
        if found != content:
            what = f"has `{short(found)}`, not `{short(content)}`" if found else "is missing"
            return f"All is right up to byte {start}. There, {name} {what}."
        start += len(content)
    return f"The first {start} bytes are right, but there are more."


def txid(answer: object) -> Verdict:
    """The name of a transaction."""
    return check_function(
        answer,
        lambda data: sha256d(data)[::-1].hex(),
        [(b"some bytes",), (b"",)],
        "If you change a single notch, the name is a completely different one.",
        {
            lambda data: sha256d(data).hex(): "The bytes are not reversed yet.",
            lambda data: sha256d(data)[::-1]: "Return text: `.hex()`.",
            lambda data: sha256d(data).hex()[::-1]: "Reverse the bytes before you make text of them.",
            lambda data: once(data)[::-1].hex(): "Hash the hash once more.",
            lambda data: once(once(data).hex().encode())[::-1].hex(): "The second hash is of the 32 bytes, not of their text: use `.digest()`.",
        },
    )


def once(data: bytes) -> bytes:
    return sha256(data).digest()


def witness(answer: object) -> Verdict:
    """The proof that a coin may be spent."""

    def right(key: bytes, signature: bytes) -> bytes:
        return little(0, 4) + key + little(1, 8) + signature + little(0, 8)

    key, signature = bytes(range(32)), bytes(range(64, 128))
    names = ["the kind of the lock", "the public key", "the number of signatures", "the signature", "the number of secrets"]
    expected = list(zip(names, [little(0, 4), key, little(1, 8), signature, little(0, 8)], strict=True))

    verdict = check_function(
        answer,
        right,
        [(key, signature), (bytes(32), bytes(64))],
        "A node hashes the kind and the key, and sees that this gives the lock of your coin. So the lock did not reveal your key until now.",
        {
            lambda key, signature: key + signature: "The numbers are missing: the kind of the lock, and how many signatures and preimages there are.",
            lambda key, signature: little(0, 4) + key + signature: "The two numbers are missing: of signatures, and of secrets.",
            lambda key, signature: little(0, 4) + key + little(1, 8) + signature: "The last number is missing: there are 0 secrets.",
            lambda key, signature: key + little(1, 8) + signature + little(0, 8): "The kind of the lock is missing at the beginning.",
            lambda key, signature: little(0, 8) + key + little(1, 8) + signature + little(0, 8): "The kind has 4 bytes.",
            lambda key, signature: little(0, 4) + key + little(1, 4) + signature + little(0, 4): "The numbers of signatures and secrets have 8 bytes each.",
            lambda key, signature: little(1, 4) + key + little(1, 8) + signature + little(0, 8): "The kind of the lock is 0: one key.",
            lambda key, signature: (
                little(0, 4) + key[::-1] + little(1, 8) + signature + little(0, 8)
            ): "The key is not reversed. Only txids and hashes of blocks are.",
        },
    )
    if callable(answer) and isinstance(verdict, Unexplained) and isinstance(found := answer(key, signature), bytes):
        return Verdict("wrong", first_mistake(found, expected))
    return verdict


# What a student should look at if a node names this rule.
ADVICE = {
    "IN-01": "Is the txid of your coin reversed, and have you not spent it already?",
    "IN-06": "Does it belong to exactly these bytes, and did you sign with `secret`?",
    **dict.fromkeys(("IN-04", "IN-05", "IN-07"), "Look at the witness."),
}


def send(net: Network, answer: Any) -> Verdict:
    """Sends a transaction that the student has packed."""
    if isinstance(answer, (bytearray, Transaction)):
        answer = bytes(answer)
    if not isinstance(answer, bytes):
        return check(answer, b"", "", {}, "")
    try:
        fields = Transaction(answer).fields
    except TallyError as error:
        if answer[48:56] == little(2, 8):
            return Verdict("wrong", "After 48 bytes, a node expects the witness. But there it finds the number of outputs, which comes behind the witness.")
        return Verdict("wrong", f"A node cannot read these {len(answer)} bytes, because of {error.message}. Is the witness between byte 48 and the rest?")
    if not any(field.name.endswith(".value") and field.value == str(PRICE) for field in fields):
        return Verdict("wrong", "This is a transaction, but Bob does not get 4 TALLY. Look at it with `tallystick.Transaction(raw)`.")
    try:
        sent = net.nodes[0].send_transaction(answer)
    except Refused as refusal:
        advice = ADVICE.get(refusal.rule or "", "")
        return Verdict("wrong", f"{refusal.message}. {advice}")
    return Verdict("right", f"All nodes accept it as {short(sent)}. You have made a payment with nothing but Python.")
