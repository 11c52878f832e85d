"""Questions of lesson 6."""

from __future__ import annotations

from collections.abc import Callable
from decimal import Decimal
from struct import pack
from typing import Any

from ..keys import address, lock, public_key, sign
from ..network import Network
from ..node import Node
from ..wallet import Payment
from . import Purse, Verdict, attempt, check, check_function, no_function

# What Bob's company pays, in notches per byte.
WAGES = 5

# What a node leaves for payments in a block of 1,000,000 bytes.
ROOM = 998_912

# Ten payments to so many people fill it up to the last 32 bytes.
PAYMENTS, PEOPLE = 10, 24_917

# The company has no wallet, because that would remember all these payments.
SECRET = 24_917
LOCK = lock(public_key(SECRET))


def payday(net: Network) -> None:
    """Bob's company pays its people. The payments wait for a block, and fill it."""
    node = net.nodes[0]
    for place, coin in enumerate(company_coins(net)[:PAYMENTS]):
        people = len(range(place, PEOPLE, PAYMENTS))
        size = 28 + 152 + 40 * (people + 1)
        outputs = [(1000, bytes(32))] * people + [(coin["value"] - 1000 * people - WAGES * size, LOCK)]
        node.send_transaction(pack_payment(node, coin, outputs))


def company_coins(net: Network) -> list[dict[str, Any]]:
    """Coins that are in blocks, so that payments do not depend on each other. Bob fills the company's account the first time."""
    account = address(LOCK)
    if not net.nodes[0].coins(account):
        net.bob.run("send", "--yes", *[account, "1"] * PAYMENTS)
        net.mine()
    found = net.nodes[0].rpc.getaddressutxos({"addresses": [account]})["utxos"]
    return [dict(coin) for coin in found if coin["height"] and not coin["spent_by"]]


def pack_payment(node: Node, coin: dict[str, Any], outputs: list[tuple[int, bytes]], secret: int = SECRET) -> bytes:
    """A payment by hand, as in lesson 2."""
    start = pack("<IQ32sI", 1, 1, bytes.fromhex(coin["txid"])[::-1], coin["index"])
    end = pack("<Q", len(outputs)) + b"".join(pack("<Q32s", value, owner) for value, owner in outputs) + bytes(8)
    signature = sign(secret, node.message_to_sign(start + end))
    return start + pack("<I32sQ64sQ", 0, public_key(secret), 1, signature, 0) + end


def fee_rate(payment: Payment, answer: object) -> Verdict:
    """What does a payment pay for each byte?"""
    size, fee = len(payment.transaction.raw), payment.fee * 100_000_000
    return check(
        answer,
        fee / size,
        f"Alice pays {fee / size:f} for each byte. That is the lowest fee rate that nodes forward.",
        {
            payment.fee: "This is the whole fee in TALLY. One TALLY has 100,000,000 notches, and the payment has many bytes.",
            payment.fee / size: "This is in TALLY per byte. One TALLY has 100,000,000 notches.",
            size / fee: "Almost: divide the fee by the size, not the size by the fee.",
            fee: "This is the whole fee in notches. Divide it by the number of bytes.",
        },
        "How many notches is the fee, and how many bytes does it pay for?",
        tolerance=1e-6,
    )


def size(net: Network, answer: object) -> Verdict:
    """How many bytes has a payment with several coins?"""
    right = len(net.alice.sign(net.bob, 450).raw)
    return check(
        answer,
        right,
        f"Her wallet has signed such a payment, and it has {right} bytes. The amount needs 8 bytes, however large it is, but five coins need much room.",
        {
            260: "One coin of 100 TALLY is not enough for this.",
            260 * 90: "She pays 90 times as much, but an amount needs the same 8 bytes in any case. How many coins does she spend?",
            260 * 5: "She needs five coins, but it is one payment: Bob gets one new coin, and she gets her change once.",
            28 + 5 * 152 + 40: "The five coins are worth 500 TALLY. Where does the rest go?",
            5 * 152 + 2 * 40: "Almost: the 28 bytes for the rest are missing.",
            5 * 152: "These are only the coins that she spends. Which new coins does she make?",
            28 + 4 * 152 + 2 * 40: "Four coins are worth only 400 TALLY.",
            28 + 5 * 152 + 5 * 40: "Bob needs no five coins. He gets one, and Alice gets one as change.",
        },
        "Count the coins that she spends, and the coins that she makes.",
    )


def after_payday(net: Network, payment: Payment, answer: object) -> Verdict:
    """Is there room for a cheap payment?"""
    node = net.nodes[0]
    full = [block for height in range(1, node.height + 1) if (block := node.block(height))["size"] > 990_000]
    # If the block is not mined yet, the payment needs room beside the others.
    fits = payment.txid in full[0]["tx"] if full else sum(waiting.size for waiting in node.mempool) <= ROOM
    return check(
        answer,
        int(fits),
        "Bob's payments fill the block, and each of their bytes brings the miner five times as much.",
        {1: f"Add the sizes of Bob's payments. They pay more, so the miner takes them first. How many of the {ROOM:,} bytes do they leave for Alice?"},
        "After one block, the payment has either one confirmation or none.",
    )


def reward(net: Network) -> Decimal:
    """What the miner of the last block got, in TALLY."""
    block = net.nodes[0].block(net.nodes[0].tip)
    return sum((Decimal(field.value) for field in block.transactions[0].fields if field.name.endswith(".value")), Decimal(0)).scaleb(-8)


Chosen = list[object]


def fill(answer: object) -> Verdict:
    """Which payments does a miner choose?"""

    def choose_by(value: Callable[[dict[str, Any]], float], stop: bool = False) -> Callable[[list[dict[str, Any]], int], Chosen]:
        def choose(payments: list[dict[str, Any]], room: int) -> Chosen:
            chosen: Chosen = []
            for payment in sorted(payments, key=value, reverse=True):
                if payment["size"] <= room:
                    chosen.append(payment["name"])
                    room -= payment["size"]
                elif stop:
                    break
            return chosen

        return choose

    def fee_rate(payment: dict[str, Any]) -> float:
        return float(payment["fee"] / payment["size"])

    payments = [
        {"name": name, "size": size, "fee": fee}
        for name, size, fee in [("rent", 200, 400), ("wages", 900, 1000), ("coffee", 100, 300), ("car", 500, 900), ("gift", 100, 120)]
    ]
    right = choose_by(fee_rate)
    return check_function(
        answer,
        right,
        [(payments[:3], 1000), (payments, 1000), (payments, 400), (payments, 2000), (payments, 50), (payments, 399)],
        "This is how nodes fill a block. (They also take care that a payment comes with those whose coins it spends.)",
        {
            choose_by(lambda payment: payment["fee"]): "The highest fee is not the best deal: `wages` takes the room of many others. Sort by fee per byte.",
            choose_by(fee_rate, stop=True): "If a payment does not fit, a smaller one may still fit. So go on.",
            choose_by(lambda payment: -payment["size"]): "You take the smallest payments first. Sort by fee per byte.",
            choose_by(lambda payment: -fee_rate(payment)): "You begin with the lowest fee rate. `sorted(…, reverse=True)` begins with the highest.",
            choose_by(lambda payment: 0): "You take them in the order in which you got them. Begin with the highest fee per byte.",
            lambda payments, room: sorted(payments, key=fee_rate, reverse=True): "You take all, and return the payments themselves. Return only the names.",
            lambda payments, room: [payment["name"] for payment in sorted(payments, key=fee_rate, reverse=True)]: "You take all. How much room is left?",
            lambda payments, room: [payment["name"] for payment in payments]: "You take all. How much room is left?",
            lambda payments, room: [payment["name"] for payment in payments if payment["size"] <= room]: (
                "Each of them fits alone, but not all together. There is less room after each payment that you take."
            ),
        },
    )


def rescue_as_payer(net: Network, answer: Any) -> Verdict:
    """Gets a cheap payment into a full block, by replacing it."""
    return rescue(net, answer, 2000, "The new payment has another fee, and so another name. Alice's first one is gone, as its coin is spent.")


def rescue_as_receiver(net: Network, answer: Any) -> Verdict:
    """Gets a cheap payment into a full block, by spending from it."""
    why = "The block contains Alice's cheap payment and Bob's expensive one, which would be invalid without it."
    return rescue(net, answer, 4000, why, is_payer_away=True)


def rescue(net: Network, answer: Any, limit: int, why: str, is_payer_away: bool = False) -> Verdict:
    """Alice pays too little, the student's function helps, and then it is payday."""
    if (verdict := no_function(answer)) is not None:
        return verdict
    # The first time, this mines a block, which would already take the payment.
    company_coins(net)
    alice, bob, height = Purse(net.alice), Purse(net.bob), net.nodes[0].height
    payment = net.alice.pay(net.bob, 5, fee_rate=1)
    result = attempt(answer, payment)
    if isinstance(result, Verdict):
        return result
    if result is ...:
        return Verdict("open", "Write the function in place of the dots.")
    if net.nodes[0].height > height:
        return Verdict("wrong", "Your function mines a block before the wages come. Alice and Bob are no miners: they can only pay more.")
    payday(net)
    net.mine()
    soon = bob.earned
    # What still waits is in this block.
    net.mine()
    gain, fees = bob.earned, int(-(alice.earned + bob.earned) * 100_000_000)
    if gain > 5:
        return Verdict("wrong", f"Alice has paid twice, and Bob has {gain} TALLY. Her first payment is still valid, so a new one must spend the same coin.")
    if gain == 0:
        return Verdict("wrong", "Bob gets nothing: the new payment returns the money to Alice. Which method pays him again, with a higher fee?")
    if 5 - gain > 1:
        return Verdict("wrong", f"In the end, Bob has only {gain} of his 5 TALLY. He should pay nobody but the miner.")
    if soon <= 0:
        return Verdict("wrong", f"The payment was not in the next block. The wages pay {WAGES} notches per byte, and they fill it.")
    if is_payer_away and -alice.earned != payment.amount + payment.fee:
        return Verdict("wrong", "Alice is on holiday, and her wallet is off. Bob has only his own, `net.bob`.")
    if fees > limit:
        return Verdict("wrong", f"Bob has his money, but the fees were {fees:,} notches. The wages pay {WAGES} notches per byte: pay slightly more.")
    return Verdict("right", f"It is in the block, for {fees:,} notches. {why}")
