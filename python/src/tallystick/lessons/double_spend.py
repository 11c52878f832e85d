"""Questions of lesson 5."""

from __future__ import annotations

from math import comb, sqrt
from typing import Any

from ..errors import Refused
from ..network import Network
from ..transaction import Transaction
from . import Purse, Verdict, WasRefused, attempt, check, check_result, no_function


def who_is_paid(net: Network, to_bob: Transaction, answer: object) -> Verdict:
    """Who gets the coin when node-3 mines a block?"""
    right = "bob" if knows(net, to_bob) else "alice"
    return check(
        answer,
        right,
        "A miner takes the payments that wait at its own node. Node-3 heard first that Alice pays herself.",
        {
            "bob": "Node-1 and node-2 wait for this payment. But which one does node-3 have, which mines the block?",
            "both": "The two payments spend the same coin, so a block with both is invalid.",
        },
        'The answer is `"alice"` or `"bob"`.',
    )


def knows(net: Network, transaction: Transaction) -> bool:
    """Whether node-3 has this transaction, waiting or in a block."""
    try:
        net.nodes[2].rpc("getrawtransaction", transaction.txid)
    except Refused:
        return False
    return True


def free_coffee(net: Network, answer: Any) -> Verdict:
    """Takes back a payment that waits for a block. This pays Bob, calls the student's function, and mines."""
    if (verdict := no_function(answer)) is not None:
        return verdict
    alice, bob = Purse(net.alice), Purse(net.bob)
    payment = net.alice.pay(net.bob, 5)
    result = attempt(answer, payment)
    if result is ...:
        return Verdict("open", "Write the function. Alice has paid and got her coffee, and the clock is ticking.")
    if isinstance(result, Verdict):
        if isinstance(result, WasRefused) and result.refusal.kind == "unknown_coin":
            return Verdict("wrong", "Alice's wallet has spent this coin already. Each coffee is a new `payment`. Which method of her wallet takes it back?")
        return result
    net.mine()
    if callable(result):
        return Verdict("wrong", "Your function returns a method, and does not call it. Put `(payment)` behind its name.")
    if bob.earned > 0:
        start = "The next block contains the payment" if payment.confirmations else "The payment is replaced, but the new one goes to Bob too"
        return Verdict("wrong", f"{start}. So Bob has {bob.earned} TALLY, and Alice has paid for her coffee. Which method of her wallet takes a payment back?")
    if bob.earned < 0:
        return Verdict("wrong", "This takes money from Bob's own wallet, for which Alice has no key. She can only use `net.alice`.")
    if alice.earned < -1:
        return Verdict("wrong", f"Bob gets nothing, but Alice has lost {-alice.earned} TALLY. The money should return to her.")
    return Verdict("right", "The next block contains another payment with the same coin, back to Alice. Bob has sold a coffee for nothing.")


class Shop:
    """Bob's shop, which waits for one confirmation."""

    def __init__(self, net: Network, payment: Transaction) -> None:
        self._net = net
        self._payment = payment
        self.was_asked = False
        self.has_delivered = False

    def collect(self) -> None:
        """Alice asks for her goods."""
        self.was_asked = True
        if confirmations(self._net, self._payment):
            self.has_delivered = True
            print("Bob: Your payment has a confirmation. Here are your goods!")
        else:
            print("Bob: I see no confirmation yet. Please wait.")


def confirmations(net: Network, transaction: Transaction) -> int:
    """As Bob's node sees them."""
    try:
        return int(net.nodes[2].rpc("getrawtransaction", transaction.txid, 1).get("confirmations", 0))
    except Refused:
        return 0


def attack(answer: Any) -> Verdict:
    """Undoes a confirmed payment. A new network runs the student's function."""
    if (verdict := no_function(answer)) is not None:
        return verdict
    with Network(nodes=4) as net:
        coin = net.alice.coins[0]
        to_bob = net.alice.sign(net.bob, 50, coins=[coin])
        to_alice = net.alice.sign(net.alice, 50, coins=[coin])
        shop, bob = Shop(net, to_bob), Purse(net.bob)
        result = attempt(answer, net, shop, to_bob, to_alice)
        if isinstance(result, Verdict):
            if isinstance(result, WasRefused) and (result.refusal.relay_rule == "replace-by-fee" or result.refusal.rule == "IN-01"):
                return Verdict("wrong", "This node has the other payment with the same coin already, and keeps that. Split the network before Alice pays Bob.")
            return result
        blocks = [node.height for node in net.nodes]
        if not shop.has_delivered:
            if not shop.was_asked and max(blocks) == 0:
                return Verdict("open", "Alice has no goods yet. Write the steps of the attack. She asks for the goods with `shop.collect()`.")
            if not shop.was_asked:
                return Verdict("wrong", "Alice has not asked for her goods: `shop.collect()` is missing.")
            return Verdict("wrong", "Alice has asked, but Bob gave her nothing. When she calls `shop.collect()`, his node must have a block with `to_bob`.")
        if len({node.tip for node in net.nodes}) > 1:
            return Verdict("wrong", f"The nodes do not agree in the end. They have {blocks} blocks. Are all connected, and does one branch have more blocks?")
        if confirmations(net, to_bob):
            return Verdict("wrong", "Alice has the goods, but Bob has his money too: the block with `to_bob` is still in the chain. Node-4 needs more blocks.")
        net.mine()
        if bob.earned:
            return Verdict("wrong", "The payment to Bob was undone, but it waited, and the next block has paid him. Give node-4 `to_alice` before it mines.")
    return Verdict("right", "Alice has the goods and the coin. Bob did nothing wrong: his node had confirmed the payment, and then found a better history.")


def risk(share: float, confirmations: int, lead: int = 1) -> float:
    """The chance that a cheat with this share of the computing power undoes a payment. She wins when she is `lead` blocks ahead."""
    odds = min(1, share / (1 - share))
    if not confirmations:
        return odds**lead
    # While the honest miners find their blocks, the cheat finds `blocks`. Then she has to catch up.
    cases = ((blocks, comb(blocks + confirmations - 1, blocks) * share**blocks * (1 - share) ** confirmations) for blocks in range(confirmations + lead))
    return 1 - sum(chance * (1 - odds ** (confirmations - blocks + lead)) for blocks, chance in cases)


def run_races(answer: Any, share: float, confirmations: int, races: int) -> float | Verdict:
    """The part of the races that the student's cheat wins, or what to say about a function that fails."""
    won = 0
    for _ in range(races):
        result = attempt(answer, share, confirmations)
        if (verdict := check_result(result)) is not None:
            return verdict
        won += bool(result)
    return won / races


def race(answer: Any, share: float = 0.3, confirmations: int = 2, races: int = 5000) -> Verdict:
    """How often does the student's cheat win?"""
    if (verdict := no_function(answer)) is not None:
        return verdict
    won = run_races(answer, share, confirmations, races)
    if isinstance(won, Verdict):
        return won
    # Different mistakes win equally often against few confirmations. Against many, only some of them still win often.
    patient = run_races(answer, share, 5 * confirmations, races // 5)
    if isinstance(patient, Verdict):
        return patient
    if patient > 2 / 3 * share:
        too_easy = "Alice wins too often. Even if she is ahead early, the race goes on until the honest miners have found `confirmations` blocks."
        too_soon = "This is the chance of a single block. But a race takes several, and Bob waits for some of them."
    else:
        too_easy = "Alice wins too often. With as many blocks as the others, she has not won yet: nodes keep what they saw first."
        too_soon = "Alice wins too often. Bob waits until the honest miners have found all `confirmations` blocks. Alice's blocks are secret, and do not count."
    no_chase = sum(comb(blocks + 1, blocks) * share**blocks * (1 - share) ** 2 for blocks in range(3))
    # Five times the standard deviation, so that luck plays no part.
    verdict = check(
        won,
        risk(share, confirmations),
        f"Alice wins {won:.1%} of {races:,} races with {share:.0%} of the power against {confirmations} confirmations. The exact chance is "
        f"{risk(share, confirmations):.1%}.",
        {
            risk(share, confirmations, lead=0): too_easy,
            1 - no_chase: "Alice wins too rarely. She may go on after Bob has handed over the goods.",
            share: too_soon,
            1.0: "Alice always wins. Is `random() < share` her block, or theirs? And can she give up?",
            0.0: "Alice never wins. Does she get her blocks, and can she go on after Bob has handed over the goods?",
        },
        f"Alice wins {won:.1%} of the races. {risk(share, confirmations):.1%} would be right. Play the three steps on paper.",
        tolerance=0.13,
    )
    if verdict and (mistake := try_other_races(answer, races)) is not None:
        return mistake
    return verdict


def try_other_races(answer: Any, races: int) -> Verdict | None:
    """What to say about a cheat who wins too often or too rarely in another setting."""
    for share, confirmations, number, hint in [
        (0.3, 0, races // 10, "Bob does not wait at all here, but Alice still needs more blocks than the others."),
        (0.4, 6, races // 2, "Do you use both arguments? And does she give up only when she is 20 blocks behind?"),
        (0.3, 1, races * 4, "If she is ahead when Bob hands over the goods, she has won at once."),
    ]:
        won, right = run_races(answer, share, confirmations, number), risk(share, confirmations)
        if isinstance(won, Verdict):
            return won
        # Five times the standard deviation.
        if abs(won - right) > 5 * sqrt(right * (1 - right) / number):
            return Verdict("wrong", f"With `race({share}, {confirmations})`, Alice wins {won:.1%} of the races, but {right:.1%} is right. {hint}")
    return None


def enough(answer: object, share: float = 0.3, accepted: float = 0.001) -> Verdict:
    """How many confirmations make the risk small enough?"""
    right = next(number for number in range(1000) if risk(share, number) <= accepted)
    hint = f"With {answer} confirmations, the risk is {risk(share, answer):.2%}. " if type(answer) is int and 0 <= answer < 1000 else ""
    return check(
        answer,
        right,
        f"With a block every ten minutes, Bob waits about {right / 6:.0f} hours. That is a long time for a coffee, but not for a car.",
        {
            accepted: "This is the risk that Bob accepts. Which number of confirmations makes it that small?",
            **dict.fromkeys([4, 5], f"{hint}The first column is for a cheat with 10 %. For {share * 100:.0f} %, you need more rows."),
            6: f"{hint}Many shops wait for 6 confirmations, which is enough against a cheat with 10 %. Let the loop go on beyond 6.",
        },
        f"{hint}Look for the smallest number with a risk of at most {accepted:.1%}.",
    )


def majority(answer: object) -> Verdict:
    """What is the chance of a cheat with more than half of the power?"""
    return check(
        answer,
        risk(0.51, 100),
        "On average she finds more blocks than all others together. So she catches up sooner or later, however far she is behind.",
        {
            100: "A chance is a number from 0 to 1.",
            0.51**100: "She need not find 100 blocks in a row. She may lose some, and catch up later.",
            0.51: "This is the chance for the next block. But Alice can go on for as long as she likes.",
            0.5: "Alice finds more blocks than the others in the long run, even if only slightly more.",
            0: "She is behind at first. But who finds more blocks in the long run?",
        },
        "In the long run, who finds more blocks?",
        tolerance=1e-6,
    )
