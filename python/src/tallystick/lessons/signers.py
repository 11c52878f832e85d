"""Questions of lesson 7."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import combinations, product
from typing import Any

from ..contracts import Policy
from ..errors import Refused
from ..keys import lock, tagged_hash
from ..network import Network
from ..wallet import Wallet
from . import Example, Verdict, check, check_examples, check_function


def roof(net: Network, family: Policy, answer: Any) -> Verdict:
    """Who signs if Alice is away? This pays."""
    if answer is ...:
        return check(answer, [], "", {}, "")
    people = answer if isinstance(answer, (list, tuple)) else [answer]
    if not all(isinstance(person, Wallet) for person in people):
        return Verdict("wrong", "The answer is a list of people, without quotes: `[alice]`.")
    names = {person.name for person in people}
    if "alice" in names:
        return Verdict("wrong", "Alice is on holiday, and her key with her.")
    try:
        payment = family.pay(net.bob, 5, signed_by=people)
    except Refused as refusal:
        return Verdict("wrong", f"The wallet says: {refusal.message}. Two of the three have to sign.")
    return Verdict("right", f"The roof is paid, with {payment.txid[:12]}…. If one of the three loses the key, the other two still have the money.")


Way = frozenset[str]


def company(net: Network, answer: object) -> Verdict:
    """Alice always, and one of the others."""
    return compare(net, answer, "alice and (bob or carol)", "Alice has a veto, and the others prevent mistakes.")


def will(net: Network, answer: object) -> Verdict:
    """Alice always, and Bob if a coin does not move."""
    return compare(net, answer, "alice or (bob and older(20 blocks))", "As long as Alice moves her coins now and then, Bob gets nothing.")


def compare(net: Network, answer: object, right: str, why: str) -> Verdict:
    """Compares who can spend. There are many words for the same condition."""
    if not isinstance(answer, str):
        return check(answer, right, "", {}, "")
    keys = {wallet.name: str(wallet.run("policy", "key")["key"]) for wallet in net.wallets}
    if "carol" not in keys:
        return Verdict("wrong", "There is no Carol in this network yet. Run the cells from the beginning, which add her.")
    expected = ways(net, right, keys)
    try:
        found = ways(net, answer, keys)
    except Refused as refusal:
        # The other lines show the place, which only works with letters of equal width.
        return Verdict("wrong", f"This condition cannot be read: {refusal.message.splitlines()[0]}.")
    if too_many := {way for way in found if not any(enough <= way for enough in expected)}:
        return Verdict("wrong", f"With these words, the money can go with {describe(too_many)}. That should not be enough.")
    if missing := {way for way in expected if not any(enough <= way for enough in found)}:
        return Verdict("wrong", f"With these words, the money cannot go with {describe(missing)}. That should be enough.")
    return Verdict("right", f"It needs {describe(found, ', or ')}. {why}")


def describe(ways: set[Way], between: str = ", or with ") -> str:
    # People come before times, which begin with a digit.
    return between.join(sorted(" and ".join(sorted(way, key=lambda part: (part[0].isdigit(), part))) for way in ways))


def ways(net: Network, words: str, keys: dict[str, str]) -> set[Way]:
    """The smallest sets of signatures and times that are enough."""
    options = [word for name, key in keys.items() for word in ("--key", f"{name}={key}")]
    # The parentheses make a condition of it. Without them, it could be the name of a policy, which has other keys.
    try:
        shown = net.alice.run("policy", "show", *options, "--", f"({words.lower()})")["ways"]
    except Refused as refusal:
        # The wallet's advice is about its command line.
        if unknown := refusal.facts.get("unknown_key"):
            raise Refused(f"there is no key called '{unknown}', only {', '.join(f'`{name}`' for name in keys)}") from None
        raise
    names = {key: name.capitalize() for name, key in keys.items()}
    found = {frozenset().union(*parts) for way in shown for parts in product(*(choices(need, names) for need in way["needs"]))}
    return {way for way in found if not any(other < way for other in found)}


def choices(need: dict[str, Any], names: dict[str, str]) -> Iterator[Way]:
    """The ways to satisfy a part of a condition."""
    if "signatures" in need:
        wanted = need["signatures"]
        yield from (frozenset(names[key] for key in some) for some in combinations(wanted["of"], wanted["needed"]))
    elif "blocks_after_coin" in need:
        yield frozenset([f"{need['blocks_after_coin']} blocks of waiting"])
    else:
        yield frozenset([str(need)])


def opens(net: Network, policy: Policy, answer: object) -> Verdict:
    """In which block can a locked coin be spent?"""
    coins = [coin for coin in net.bob.run("policy", "coins") if coin["policy"] == policy.name and coin["opens"]]
    made = max(coin["height"] for coin in coins)
    right = max(lock["from_height"] for coin in coins for lock in coin["opens"])
    wait = right - made
    return check(
        answer,
        right,
        f"The coin is in block {made}, and {wait} blocks later it opens.",
        {
            wait: f"The blocks are counted from the coin's own block, which is block {made}.",
            right + 1: f"One too many: {wait} blocks after block {made}.",
            right - 1: f"One too few: {wait} blocks after block {made}.",
            made: "That is the block with the coin itself.",
        },
        "The blocks are counted from the block with the coin. Which one is that? A payment makes a new coin, also to the same policy.",
    )


def lock_of(net: Network, family: Policy, answer: object) -> Verdict:
    """The lock of a condition with several parts."""
    conditions = net.alice.run("policy", "show", "--", family.name)["policy"]["threshold"]["of"]
    locks = [lock(bytes.fromhex(condition["key"])) for condition in conditions]
    in_coin = bytes.fromhex(net.nodes[0].rpc.validateaddress(family.address)["lock"])

    def hashed(data: bytes) -> bytes:
        return tagged_hash("tallystick/policy", data)

    kind, two, three, all_locks = (1).to_bytes(4, "little"), b"\x02", (3).to_bytes(8, "little"), b"".join(locks)
    verdict = check_function(
        answer,
        lambda required, locks: in_coin,
        [(2, locks)],
        "Exactly these 32 bytes are in the coin that Alice made for her family. You could now make such an address on paper.",
        {
            lambda *_: kind + two + three + all_locks: "These are the right bytes. Hash them, with `tagged_hash`.",
            lambda *_: hashed(all_locks): "The three numbers before the locks are missing.",
            lambda *_: hashed(kind + two + all_locks): "After the 2 comes the number of conditions, which has 8 bytes.",
            lambda *_: hashed(two + three + all_locks): "At the beginning is the number 1 with 4 bytes.",
            lambda *_: hashed(kind + two + three): "The locks are missing.",
            lambda *_: hashed(kind + (2).to_bytes(4, "little") + three + all_locks): "The number of required conditions has only 1 byte.",
            lambda *_: hashed(kind + (2).to_bytes(8, "little") + three + all_locks): "The number of required conditions has only 1 byte.",
            lambda *_: hashed(kind + two + (3).to_bytes(1, "little") + all_locks): "The number of conditions has 8 bytes.",
            lambda *_: hashed(kind + two + (3).to_bytes(4, "little") + all_locks): "The number of conditions has 8 bytes.",
            lambda *_: hashed((1).to_bytes(4, "big") + two + (3).to_bytes(8, "big") + all_locks): "The smallest part of a number comes first: `little`.",
        },
    )
    if not verdict:
        return verdict
    hint = "It is right for the family. Use `required` and the length of `locks`, so that it works for other conditions too."
    other = Example("1 of 2 locks", (1, locks[:2]), hashed(kind + b"\x01" + (2).to_bytes(8, "little") + all_locks[:64]), hint)
    return check_examples(answer, [other], verdict.text)
