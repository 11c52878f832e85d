"""Questions of lesson 10, and a payment channel without a wallet, in which both sides can cheat."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import cache
from struct import pack
from typing import Any

from ..errors import Refused, expect
from ..keys import address, lock, new_secret, public_key, sign, tagged_hash, verify
from ..network import Network
from ..transaction import Transaction, sha256d
from . import Example, Purse, Verdict, WasRefused, attempt, check, check_examples, check_function, no_function
from .fees import ROOM
from .signers import ways

# In notches.
CAPACITY, PRICE, FEE = 200_000_000, 5_000_000, 1_000

# After this many blocks, Alice can take everything back.
WAIT = 20

# The kinds of spending policies.
KEY, THRESHOLD, OLDER, OPAQUE = 0, 1, 4, 5

# Names of coins that do not exist.
INVENTED = (f"{'00' * 32}:0", f"{'ff' * 32}:0")

# Plain Python takes long for a signature, and a question tries the same ones with each answer.
signature_of, is_signature = cache(sign), cache(verify)


@dataclass(frozen=True)
class Cheque:
    """A transaction that divides a coin, with one signature. Amounts are in notches."""

    coin: str
    to_bob: int
    to_alice: int
    signature: bytes = field(repr=False)


class Channel:
    """Alice locks 2 TALLY for `(alice and bob) or (alice and older(20 blocks))`, and a block confirms that."""

    def __init__(self, net: Network) -> None:
        self._node = node = net.nodes[0]
        self._alice, self._bob = new_secret(), new_secret()
        self._key, bob = public_key(self._alice), public_key(self._bob)
        self._payouts = [bytes.fromhex(node.rpc.validateaddress(person.address)["lock"]) for person in (net.bob, net.alice)]
        older = pack("<II", OLDER, WAIT)
        # A payment shows one branch, and only the lock of the other one.
        together, alone = (threshold(2, pack("<I", KEY) + self._key, other) for other in (pack("<I", KEY) + bob, older))
        locks = [hashed(threshold(2, lock(self._key), other)) for other in (lock(bob), hashed(older))]
        self._together = threshold(1, together, pack("<I", OPAQUE) + locks[1])
        self._alone = threshold(1, pack("<I", OPAQUE) + locks[0], alone)
        self.address = address(hashed(threshold(1, *locks)))
        net.alice.pay(self.address, CAPACITY / 10**8)
        net.mine()
        coin = node.coins(self.address)[0]
        self.coin = f"{coin.txid}:{coin.index}"
        self.height = node.height
        """Of the block with the coin."""

    def cheque(self, to_bob: int, to_alice: int, coin: str | None = None) -> Cheque:
        """Alice signs a division of the channel's coin, or of another one. Nothing is sent."""
        for amount in (to_bob, to_alice):
            expect(amount, int, "a cheque has whole notches", "channel.cheque(5_000_000, 194_999_000)")
        blank = Cheque(coin or self.coin, to_bob, to_alice, b"")
        return replace(blank, signature=signature_of(self._alice, self._message(blank)))

    def is_signed(self, cheque: Cheque) -> bool:
        """Whether Alice has signed exactly this."""
        return is_signature(self._key, self._message(cheque), cheque.signature)

    def signed_by_both(self, cheque: Cheque) -> Transaction:
        """The transaction of a cheque, to which Bob has added his signature."""
        return self._transaction(cheque, self._together, cheque.signature, signature_of(self._bob, self._message(cheque)))

    def signed_by_alice(self, cheque: Cheque) -> Transaction:
        """The same without Bob's signature."""
        return self._transaction(cheque, self._together, cheque.signature)

    def refund(self) -> Transaction:
        """The transaction with which Alice takes everything back, by the branch with the time lock."""
        everything = self.cheque(0, CAPACITY - FEE)
        return self._transaction(everything, self._alone, everything.signature)

    def _unsigned(self, cheque: Cheque) -> bytes:
        txid, index = cheque.coin.split(":")
        outputs = [pack("<Q32s", value, owner) for value, owner in zip((cheque.to_bob, cheque.to_alice), self._payouts, strict=True) if value]
        return pack("<IQ32sIQ", 1, 1, bytes.fromhex(txid)[::-1], int(index), len(outputs)) + b"".join(outputs) + bytes(8)

    def _message(self, cheque: Cheque) -> bytes:
        unsigned = self._unsigned(cheque)
        # A real message includes the coin's value, which the node looks up.
        return sha256d(unsigned) if cheque.coin in INVENTED else self._node.message_to_sign(unsigned)

    def _transaction(self, cheque: Cheque, policy: bytes, *signatures: bytes) -> Transaction:
        unsigned, witness = self._unsigned(cheque), policy + pack("<Q", len(signatures)) + b"".join(signatures) + bytes(8)
        return Transaction(unsigned[:48] + witness + unsigned[48:], program=self._node._programs)

    def __repr__(self) -> str:
        return f"<channel: {CAPACITY:,} notches in block {self.height}>"


def threshold(required: int, *branches: bytes) -> bytes:
    return pack("<IBQ", THRESHOLD, required, len(branches)) + b"".join(branches)


def hashed(policy: bytes) -> bytes:
    return tagged_hash("tallystick/policy", policy)


def division(coffees: int) -> tuple[int, int]:
    return coffees * PRICE, CAPACITY - FEE - coffees * PRICE


def per_second(answer: object) -> Verdict:
    """How many payments fit into the chain?"""
    in_block = ROOM / 260
    return check(
        answer,
        in_block / 600,
        "Between six and seven, for the whole world. The cafés of one large city sell more.",
        {
            in_block: "This many fit into a block. A block comes every ten minutes.",
            in_block / 10: "This many fit into a minute.",
            in_block / 60: "Ten minutes have 600 seconds.",
            ROOM / 600: "These are the bytes of a second. A payment has 260.",
            600 / in_block: "This is the time for one payment, in seconds. How many fit into a second?",
        },
        "How many payments fit into a block, and how many seconds does a block take?",
        tolerance=0.07,
    )


def condition(net: Network, answer: object) -> Verdict:
    """Who may spend the channel's coin?"""
    if not isinstance(answer, str):
        return check(answer, "words", "", {}, "")
    try:
        found = ways(net, answer, {wallet.name: str(wallet.run("policy", "key")["key"]) for wallet in (net.alice, net.bob)})
    except Refused as refusal:
        return Verdict("wrong", f"This condition cannot be read: {refusal.message.splitlines()[0]}.")
    both, late = frozenset(["Alice", "Bob"]), frozenset(["Alice", f"{WAIT} blocks of waiting"])
    problems = [
        (any(way.isdisjoint(both) for way in found), "After the wait, anybody can take the coin, without any signature."),
        (any("Alice" not in way for way in found), "Bob can spend the coin without Alice. He could take all 2 TALLY, and serve no coffee."),
        (frozenset(["Alice"]) in found, "Alice can spend the coin alone at any time. She could drink her coffee, and then take everything back."),
        (all("Bob" in way for way in found), "Nothing works without Bob. If he closes his café and disappears, Alice never sees her money again."),
        (both not in found, "Bob cannot get his money before Alice can take it back. Both together should not have to wait."),
        (found != {both, late}, f"Alice alone should wait for {WAIT} blocks, counted from the coin's block: `older({WAIT} blocks)`."),
    ]
    why = "Bob knows that the money stays for 20 blocks, and Alice knows that she gets it back. Neither has to trust the other."
    return next((Verdict("wrong", text) for is_there, text in problems if is_there), Verdict("right", why))


def divide(answer: object) -> Verdict:
    """What is on the cheque for a coffee?"""
    return check_function(
        answer,
        division,
        [(1,), (2,), (30,)],
        "Each cheque divides the whole coin again, so it replaces all cheques before it.",
        {
            lambda coffees: division(1): "Bob can use only one cheque, because all spend the same coin. So it must pay for all coffees so far.",
            lambda coffees: (PRICE, division(coffees)[1]): "Bob can use only one cheque, so it must pay him for all coffees so far.",
            lambda coffees: (coffees * PRICE, CAPACITY - coffees * PRICE): "Nothing is left for the miner. The fee comes from Alice's part.",
            lambda coffees: (coffees * PRICE, CAPACITY - coffees * (PRICE + FEE)): "Only one cheque reaches the chain, so Alice pays only one fee.",
            lambda coffees: (coffees * PRICE - FEE, CAPACITY - coffees * PRICE): "Bob wants the full price. The fee comes from Alice's part.",
            lambda coffees: division(coffees)[::-1]: "Bob's part comes first.",
        },
    )


def gives_coffee(channel: Channel, answer: object) -> Verdict:
    """Which cheques may Bob accept? Alice tries everything."""
    if (verdict := no_function(answer)) is not None:
        return verdict
    best, good = (channel.cheque(*division(coffees)) for coffees in (2, 3))
    txid, index = channel.coin.split(":")
    # Her change from the first transaction.
    own = f"{txid}:{1 - int(index)}"

    def cheat(what: str, cheque: Cheque, hint: str) -> Example:
        return Example(what, (cheque, best), False, hint)

    whole_fee = "The two parts must leave the whole `FEE` of the coin."
    examples = [
        Example("an honest cheque", (good, best), True, "It pays Bob exactly one `PRICE` more than `best`, and leaves exactly `FEE`. Alice gets no coffee."),
        cheat("the same cheque as last time", best, "Alice gets a coffee, and Bob has no more than before. Compare it with `best`."),
        cheat("a cheque with one more notch for Bob", channel.cheque(best.to_bob + 1, best.to_alice - 1), "That is a cheap coffee. What does one cost?"),
        cheat(
            "a cheque with the signature of the last one",
            replace(good, signature=best.signature),
            "The amounts are right, but Alice has not signed them. No node would accept it.",
        ),
        cheat(
            "a cheque that pays Bob more, and Alice no less",
            channel.cheque(good.to_bob, best.to_alice),
            "It divides more than the coin has, so no node would accept it. Compare the sum of its two parts with `CAPACITY`.",
        ),
        cheat(
            "a cheque without a fee",
            channel.cheque(good.to_bob, good.to_alice + FEE),
            "No miner wants it, so Alice can wait for her refund. The two parts must leave `FEE` of the coin.",
        ),
        cheat(
            "a cheque with one notch too few for Bob",
            channel.cheque(good.to_bob - 1, good.to_alice + 1),
            "Bob wants the whole `PRICE` more than in `best`.",
        ),
        cheat(
            "a cheque that takes the price from Alice, and gives it to the miner",
            channel.cheque(best.to_bob, good.to_alice),
            "Alice has less, but Bob has no more than before. Look at his part.",
        ),
        cheat("a cheque with a fee of one notch", channel.cheque(good.to_bob, good.to_alice + FEE - 1), f"No node forwards it. {whole_fee}"),
        cheat("a cheque whose fee is one notch too low", channel.cheque(good.to_bob, good.to_alice + 1), whole_fee),
        cheat("a cheque for another coin", channel.cheque(*division(3), coin=own), "Alice can spend that coin without Bob. Only `channel.coin` is safe."),
        *(cheat("a cheque for an invented coin", channel.cheque(*division(3), coin=coin), "Only `channel.coin` is safe.") for coin in INVENTED),
        Example("a cheque with a tip", (channel.cheque(good.to_bob + 500, good.to_alice - 500), best), True, "Bob has nothing against more than the price."),
        Example("the honest cheque again, when it is the best one already", (good, good), False, "Bob's best cheque changes with each coffee. Use `best`."),
    ]
    why = "Alice has tried all her tricks, and got no free coffee. Bob has asked no miner and waited for no block."
    return check_examples(answer, examples, why)


def earned(answer: object) -> Verdict:
    """What can Bob get with three cheques?"""
    return check(
        answer,
        3 * PRICE / 10**8,
        "All three spend the same coin, so only one can get into the chain. Bob keeps the best, and throws the others away.",
        {
            6 * PRICE / 10**8: "That is the sum of all three. But which coin does each of them spend, and how often can a coin be spent?",
            PRICE / 10**8: "The first cheque has no privilege: no node has seen any of them. Bob chooses.",
            3 * PRICE: "That is right in notches. Write it in TALLY.",
            CAPACITY / 10**8: "Bob cannot spend the coin without Alice's signature, and she has signed only these three divisions.",
        },
        "Each cheque is a transaction that spends the channel's coin. How many of them can a chain have?",
        tolerance=1e-9,
    )


def returned(answer: object) -> Verdict:
    """Can money flow back?"""
    return check(
        answer,
        3 * PRICE / 10**8,
        "A signature cannot be taken back, so the old cheque is as good as before. In this channel, money flows only one way.",
        {
            2 * PRICE / 10**8: "That is on the newest cheque. But a node does not know which one is the newest, and Bob still has the one before.",
            5 * PRICE / 10**8: "Both cheques spend the same coin, so he can use only one.",
            3 * PRICE: "That is right in notches. Write it in TALLY.",
        },
        "Which cheques does Bob have now, and which of them would a node accept?",
        tolerance=1e-9,
    )


def deadline(channel: Channel, answer: object) -> Verdict:
    """Until which block is Bob safe?"""
    opens = channel.height + WAIT
    return check(
        answer,
        opens - 1,
        f"From block {opens} on, it is a race. A careful Bob closes much earlier, because blocks may be full.",
        {
            opens: f"Block {opens} can already have Alice's refund in place of his cheque.",
            opens + 1: f"Alice's refund can be in block {opens}, which is {WAIT} blocks after the coin's.",
            opens - 2: f"That is safe, but so is the next one. The refund can be in block {opens} at the earliest.",
            **dict.fromkeys([WAIT - 1, WAIT], f"The blocks are counted from the coin's own block, which is block {channel.height}."),
        },
        f"The coin is in block {channel.height}. Which is the first block that can have Alice's refund?",
    )


def cheat(net: Network, answer: Any) -> Verdict:
    """Takes the money back while Bob is away. This opens a new channel, calls the student's function, and lets Bob return."""
    if (verdict := no_function(answer)) is not None:
        return verdict
    channel = Channel(net)
    alice, bob, cheque = Purse(net.alice), Purse(net.bob), channel.cheque(*division(3))
    result = attempt(answer, channel)
    blocks = net.nodes[0].height - channel.height
    if result is ... and not blocks:
        return Verdict("open", "Write the steps in place of the dots. Bob is away, and his cheque is in the till.")
    if isinstance(result, Verdict):
        early = f" The next block is {channel.height + blocks + 1}, and the time lock opens in block {channel.height + WAIT}."
        return Verdict("wrong", result.text + early) if isinstance(result, WasRefused) and blocks < WAIT - 1 else result
    is_waiting = bool(net.nodes[0].mempool)
    try:
        net.mine(payments=[channel.signed_by_both(cheque)])
    except Refused:
        # The coin is spent, and the money shows by whom.
        if bob.earned or alice.earned * 10**8 != CAPACITY - FEE or uses_bobs_key(net, channel):
            return Verdict("wrong", "This transaction has Bob's signature, and he is away. Alice can use only her own key.")
        return Verdict("right", "Alice has three coffees and all her money. Bob's cheque has two good signatures, but its coin is gone.")
    if is_waiting:
        return Verdict("wrong", "Alice's transaction only waited. Bob has come back and found a miner for his cheque, which is still valid. Mine hers first.")
    return Verdict("wrong", f"Bob has come back and used his cheque: he has {bob.earned} TALLY. The coin was still there. Has a node got `channel.refund()`?")


def uses_bobs_key(net: Network, channel: Channel) -> bool:
    """Whether a block has spent the coin with the branch for both."""
    node = net.nodes[0]
    return any(channel._together.hex() in node.rpc.getblock(node.rpc.getblockhash(height), 0) for height in range(channel.height + 1, node.height + 1))
