"""Questions of lesson 9, and a connection that asks a node what a light wallet asks."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from itertools import accumulate, pairwise
from struct import pack, unpack

from ..block import merkle_root
from ..errors import TallyError, WrongArgument
from ..keys import address, lock, public_key
from ..network import Network
from ..node import Node
from ..peer import Message
from ..table import Table
from ..transaction import Transaction, sha256d
from . import Example, Verdict, check, check_examples, check_function
from .fees import pack_payment

# With a block every ten minutes.
BLOCKS_A_YEAR = 365 * 24 * 6

# The two numbers of BIP 158: one lock in this many matches by accident, and a remainder has this many bits.
RARITY, REMAINDER = 784_931, 19

SECRETS = (91, 92, 93)
NOTCHES = 100_000_000

# Targets that one hash in 8 meets, and one in 32.
EASY_BITS = (0x20200000, 0x20080000)


def busy_day(net: Network) -> list[bytes]:
    """Mines ten blocks, in which you get three payments and make one. Returns your three locks."""
    node, locks = net.nodes[0], [lock(public_key(secret)) for secret in SECRETS]
    for height in range(1, 11):
        if height % 3 == 1:
            strangers = [address(sha256d(bytes([height, number]))) for number in range(100)]
            net.bob.run("send", "--yes", *(word for stranger in strangers for word in (stranger, "0.01")))
        elif height == 2:
            first = net.alice.pay(address(locks[0]), 10)
        elif height == 5:
            net.alice.pay(address(locks[0]), 2)
            net.bob.pay(address(locks[1]), 3)
        elif height == 8:
            coin = next(coin for coin in node.coins(address(locks[0])) if coin.txid == first.txid)
            bob = bytes.fromhex(node.rpc.validateaddress(net.bob.address)["lock"])
            node.send_transaction(pack_payment(node, vars(coin), [(coin.value - 1000, bob)], SECRETS[0]))
        net.mine()
    return locks


@dataclass(frozen=True)
class Filter:
    """The filter of a block."""

    height: int
    count: int
    """How many locks it has."""
    size: int
    """In bytes."""
    bits: str
    block: bytes = field(repr=False)
    """The hash of its block."""

    @property
    def numbers(self) -> list[int]:
        """One for each lock."""
        return list(accumulate(read_differences(self.bits, self.count, REMAINDER)))

    def number_of(self, lock: bytes) -> int:
        """The number that stands for a lock in this filter, if the block has the lock."""
        return siphash(self.block[:16], lock) * self.count * RARITY >> 64


@dataclass(frozen=True)
class NewCoin:
    name: str
    value: int
    """In notches."""
    lock: bytes


@dataclass(frozen=True)
class Transfer:
    """What a wallet needs of a transaction."""

    inputs: list[str]
    """The names of the coins that it spends."""
    outputs: list[NewCoin]


class Connection:
    """Asks a node over the peer protocol, and counts the bytes of its answers."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self.first = bytes.fromhex(node.rpc.getblockhash(0))[::-1]
        """The hash of block 0, which every wallet knows."""
        self.received = 0
        self._headers: list[bytes] = []

    def _ask(self, name: str, content: bytes, answer: str) -> Message:
        # A node hangs up on a peer that answers no ping while its owner reads the lesson.
        with self._node.connect() as peer:
            peer.send(name, content)
            message = peer.receive(answer, timeout=60)
        self.received += len(message.raw)
        return message

    def headers(self) -> list[bytes]:
        """The headers of the blocks from height 1 on."""
        content = self._ask("GetHeaders", pack("<Q32s32x", 1, self.first), "Headers").content
        self._headers = [content[at : at + 80] for at in range(8, len(content), 80)]
        return list(self._headers)

    def filters(self) -> Table[Filter]:
        """The filters of the same blocks."""
        hashes = [sha256d(header) for header in self._headers or self.headers()]
        found = Table[Filter]()
        while len(found) < len(hashes):
            content = self._ask("GetFilters", pack("<I32s?", len(found) + 1, hashes[-1], False), "Filters").content[12:]
            if not content:
                raise TallyError(f"{self._node.name} has no filter of block {len(found) + 1}", "run the cells from the beginning")
            while content:
                end = 8 + int.from_bytes(content[:8], "little")
                raw, content = content[8:end], content[end:]
                count, code = (int.from_bytes(raw[1:3], "little"), raw[3:]) if raw[0] == 0xFD else (raw[0], raw[1:])
                found.append(Filter(len(found) + 1, count, len(raw), "".join(f"{byte:08b}" for byte in code), hashes[len(found)]))
        return found

    def transactions(self, height: int) -> list[Transfer]:
        """Fetches a block, and compares its transactions with the Merkle root in its header."""
        headers = self._headers or self.headers()
        if height not in range(1, len(headers) + 1):
            raise WrongArgument(f"there is no block {height!r}, only 1 to {len(headers)}")
        block = self._ask("GetData", pack("<QI32s", 1, 1, sha256d(headers[height - 1])), "Block")
        starts = [part.at for part in block.fields if part.name.endswith("].version")]
        transactions = [Transaction(block.raw[start:end], program=self._node._programs) for start, end in pairwise([*starts, len(block.raw)])]
        if merkle_root([sha256d(transaction.raw) for transaction in transactions]) != headers[height - 1][36:68]:
            raise TallyError(f"the transactions of block {height} do not fit its header")
        return [summarise(transaction) for transaction in transactions]


def summarise(transaction: Transaction) -> Transfer:
    def values(end: str) -> list[str]:
        return [part.value for part in transaction.fields if part.name.endswith(end)]

    outpoints = zip(values("outpoint.txid"), values("outpoint.index"), strict=True)
    outputs = enumerate(zip(values("].value"), values("].lock"), strict=True))
    return Transfer(
        [f"{bytes.fromhex(txid)[::-1].hex()}:{index}" for txid, index in outpoints],
        [NewCoin(f"{transaction.txid}:{index}", int(value), bytes.fromhex(owner)) for index, (value, owner) in outputs],
    )


def siphash(key: bytes, data: bytes) -> int:
    """SipHash-2-4: a quick hash of 64 bits, with a key of 16 bytes."""
    mask = 2**64 - 1
    v = [half ^ start for half, start in zip(unpack("<2Q", key) * 2, unpack(">4Q", b"somepseudorandomlygeneratedbytes"), strict=True)]

    def mix(rounds: int) -> None:
        for a, b, turn, swap in [(0, 1, 13, 32), (2, 3, 16, 0), (0, 3, 21, 0), (2, 1, 17, 32)] * rounds:
            v[a] = v[a] + v[b] & mask
            v[b] = (v[b] << turn | v[b] >> 64 - turn) & mask ^ v[a]
            v[a] = (v[a] << swap | v[a] >> 64 - swap) & mask

    padded = data + bytes(7 - len(data) % 8) + bytes([len(data) % 256])
    for word in unpack(f"<{len(padded) // 8}Q", padded):
        v[3] ^= word
        mix(2)
        v[0] ^= word
    v[2] ^= 0xFF
    mix(4)
    return int(v[0] ^ v[1] ^ v[2] ^ v[3])


def target_of(header: bytes) -> int:
    """The target that a header names."""
    return int.from_bytes(header[72:75], "little") << 8 * header[75] >> 24


def megabytes(answer: object) -> Verdict:
    """How large are the headers of a year?"""
    size = BLOCKS_A_YEAR * 80
    return check(
        answer,
        size / 10**6,
        f"{BLOCKS_A_YEAR:,} headers have {size / 10**6:.1f} MB, like one photo. Their blocks can have 52,560 MB.",
        {
            size: "This is in bytes. A megabyte has 1,000,000.",
            size / 1000: "This is in kilobytes. A megabyte has 1,000 of them.",
            BLOCKS_A_YEAR: "This is the number of blocks, or the megabytes of full ones. A header has only 80 bytes.",
            size / 10**5: "This would be a block every minute. An hour has only 6.",
            size * 10 / 6 / 10**6: "This would be 10 blocks an hour. With one every ten minutes, an hour has 6.",
            size / 365 / 10**6: "This is one day.",
            size / 6 / 10**6: "This would be a block every hour. An hour has 6.",
        },
        "How many blocks does a year have? Each header has 80 bytes.",
        tolerance=0.05,
    )


def invent_chain(without_work: int = -1, without_link: int = -1, stranger: bytes = b"") -> tuple[list[bytes], bytes]:
    """Four easy headers with different targets, and the hash that they follow. At the given places, one misses its target, or names another parent."""
    headers: list[bytes] = []
    first = parent = sha256d(b"another network")
    for place in range(4):
        start = pack("<I32s36xI", 1 << 29, stranger if place == without_link else parent, EASY_BITS[place % 2])
        # The hash is near the target, so only the header's own target gives the right result.
        low = target_of(start) if place == without_work else target_of(start) // 2
        candidates = (start + pack("<I", nonce) for nonce in range(2**32))
        headers.append(next(header for header in candidates if low < int.from_bytes(sha256d(header), "little") <= 2 * low))
        parent = sha256d(headers[-1])
    return headers, first


def is_chain(peer: Connection, answer: object) -> Verdict:
    """Do headers follow one another, and have their work?"""
    headers = peer._headers or peer.headers()
    changed = (headers[-1][:36] + bytes([byte]) * 32 + headers[-1][68:] for byte in range(256))
    forged = next(header for header in changed if int.from_bytes(sha256d(header), "little") > target_of(header))
    links = "Each header must name the hash of the one before it, in `header[4:36]`. Return `True` only after the loop has seen all."
    examples = [
        Example(
            "the node's real headers",
            (headers, peer.first),
            True,
            'The first header names `first`, and each later one the hash of the header before it. Nothing is reversed, and the number is `"little"`.',
        ),
        Example("headers of which the fifth is missing", (headers[:4] + headers[5:], peer.first), False, links),
        Example("headers of which the first is missing", (headers[1:], peer.first), False, "The first header must name `first`, or this is another chain."),
        Example(
            "headers of which the last has invented payments",
            ([*headers[:-1], forged], peer.first),
            False,
            "It names the right parent, which costs nothing. Does its own hash have the work?",
        ),
        Example("four good headers of another network", invent_chain(), True, "They follow its `first`, and each has its own `target_of(header)`."),
    ]
    work = "Each header needs its own work, so check that inside the loop, with `target_of(header)`."
    for place, name in enumerate(["first", "second", "third", "last"]):
        examples.append(Example(f"four headers of which the {name} has too little work", invent_chain(without_work=place), False, work))
        for stranger in (bytes(32), b"\xff" * 32):
            examples.append(
                Example(f"four headers of which the {name} names another parent", invent_chain(without_link=place, stranger=stranger), False, links)
            )
    return check_examples(answer, examples, "A node that wants to show you an invented block has to mine it, like everybody else.")


def accidents(answer: object) -> Verdict:
    """How many blocks does a wallet fetch for nothing?"""
    right = BLOCKS_A_YEAR * 1000 / RARITY
    return check(
        answer,
        right,
        f"About {right:.0f} of {BLOCKS_A_YEAR:,} blocks. They even help: the node cannot be sure that a block which you fetch has a payment for you.",
        {
            right / 1000: "This is for one lock. Each of the 1,000 can match by accident.",
            1000 / RARITY: "This is for one block. A year has 52,560.",
            RARITY / 1000: "One block in this many matches by accident. How many is that in a year?",
            RARITY / BLOCKS_A_YEAR: "This is the number of years between two accidents of a single lock.",
            0: "An accident is rare, but the wallet tries 1,000 locks on each of 52,560 filters.",
        },
        "How often does the wallet look for a lock in a filter? One look in 784,931 is an accident.",
        tolerance=0.03,
    )


def code(answer: object) -> Verdict:
    """Which number is `11001`, with two bits for the remainder?"""
    return check(
        answer,
        read_differences("11001", 1, 2)[0],
        "Two ones are 2 times 4. The zero ends them, and `01` adds 1.",
        {
            0b11001: "You read all five bits as one binary number. Only the last two are one. Count the ones before the first zero.",
            13: "`11` is not the binary number 3 here. Count the ones: each is worth 4.",
            3: "Each of the ones at the beginning is worth 4, not 1.",
            5: "Each of the ones at the beginning is worth 4, not 2.",
            8: "The zero only ends the ones. The remainder is the two bits behind it.",
            10: "The remainder `01` is 1: its highest bit comes first.",
        },
        "Split it into three parts: the ones, the zero, and the remainder of two bits.",
    )


def read_differences(bits: str, count: int, width: int, gap: int = 1, worth: int | None = None) -> list[int]:
    """Reads a Golomb-Rice code. The last two arguments are for mistakes: the bits between the ones and the remainder, and what a one is worth."""
    found, at = [], 0
    for _ in range(count):
        ones = (bits + "0").index("0", min(at, len(bits))) - at
        at += ones + gap + width
        found.append(ones * (worth or 2**width) + int(bits[at - width : at] or "0", 2))
    return found


def read_numbers(filters: list[Filter], answer: object) -> Verdict:
    """Which numbers does a filter have?"""

    def read(bits: str, count: int, width: int, **mistake: int) -> list[int]:
        return list(accumulate(read_differences(bits, count, width, **mistake)))

    largest = max(filters, key=lambda found: found.count)
    return check_function(
        answer,
        read,
        [("01110001", 1, 2), ("011100111001000", 3, 2), ("0101110011", 2, 3), (largest.bits, largest.count, REMAINDER)],
        f"Your function has read the node's filter of block {largest.height}: {largest.count} locks in {largest.size} bytes.",
        {
            read_differences: "These are the differences. Add each to the number before it.",
            lambda bits, count, width: read(bits, count, width, gap=0): "The zero behind the ones is not a part of the remainder. Skip it.",
            lambda bits, count, width: read(bits, count, width, worth=4): "A one is worth `2 ** width`. That was 4 only in the example.",
            lambda bits, count, width: read(bits, count, 2): "The remainder has `width` bits. That was 2 only in the example.",
            lambda bits, count, width: read(bits, 1, width): "This is only the first number. There are `count` of them, so `return` comes after the loop.",
            lambda bits, count, width: read(bits, 1, width) * count: "You read the same bits each time. Go on behind them.",
        },
    )


def matches(filters: list[Filter], locks: list[bytes]) -> list[int]:
    return [found.height for found in filters if {found.number_of(lock) for lock in locks} & {*found.numbers}]


def invent_filter(height: int, lock: bytes) -> Filter:
    """The filter of a block with a single lock."""
    blank = Filter(height, 1, 4, "", sha256d(bytes([height])))
    ones, remainder = divmod(blank.number_of(lock), 2**REMAINDER)
    return replace(blank, bits=f"{'1' * ones}0{remainder:0{REMAINDER}b}")


def blocks_to_fetch(filters: list[Filter], locks: list[bytes], answer: object) -> Verdict:
    """Which blocks may concern you?"""
    right = matches(filters, locks)
    each = sorted(height for lock in locks for height in matches(filters, [lock]))
    everything = Example(
        "the node's filters and your locks",
        (list(filters), locks),
        right,
        "Return a list with the `height` of each filter that has the number of one of the locks.",
        {
            (): "A filter has no locks, only their numbers, and each filter has other ones. A single lock that matches is enough.",
            tuple(each): "A block with two of your locks is in the list twice. The wallet would count its payments twice.",
            tuple(height - 1 for height in right): "These are places in the list, which begins with block 1. A filter knows its `height`.",
            tuple(right[:1]): "This is only the first. Go on with the other filters.",
        },
    )
    reordered = Example("the same locks in another order", (list(filters), locks[::-1]), right, "Try each of the locks, not only one.")
    small = [invent_filter(height, lock) for height, lock in enumerate(locks, 1)]
    hint = "Try each filter with each of the `locks`, and look at all of its `numbers`."
    examples = [
        everything,
        reordered,
        Example("a filter for each of your locks, which has only this lock", (small, locks), matches(small, locks), hint),
        Example("only your first lock, and a filter for each of your three", (small, locks[:1]), matches(small, locks[:1]), hint),
    ]
    return check_examples(answer, examples, f"{len(right)} of {len(filters)} blocks, and the node has seen none of your locks.")


def unspent(transactions: list[Transfer], locks: list[bytes] | None, with_spent: bool = False) -> list[int]:
    """The values of the coins with these locks, or with any."""
    spent = set() if with_spent else {name for transaction in transactions for name in transaction.inputs}
    return [coin.value for each in transactions for coin in each.outputs if coin.name not in spent and (locks is None or coin.lock in locks)]


def balance(transactions: list[Transfer], locks: list[bytes], answer: object) -> Verdict:
    """How much is yours?"""
    right = sum(unspent(transactions, locks))
    strangers = "These blocks also have the coins of other people. Count only those whose `lock` is one of yours."
    example = Example(
        "these transactions",
        (transactions, locks),
        right,
        "Add the values of the coins that have one of your locks, and whose name is in no `inputs`.",
        {
            sum(unspent(transactions, locks, with_spent=True)): (
                "This is all that you ever got, but you have spent one coin. Look for `coin.name`, not the coin itself, in the `inputs` of all transactions."
            ),
            sum(unspent(transactions, None)): strangers,
            sum(unspent(transactions, None, with_spent=True)): strangers,
            sum(unspent(transactions, locks[:1])): "This is what your first lock has. You have three.",
            right / NOTCHES: "That is right in TALLY. Return notches.",
            0: "You find no coin. Is `coin.lock` in the list `locks`?",
        },
    )
    mine, bobs = locks[0], bytes(32)
    day = [
        Transfer([], [NewCoin("a", 1, mine), NewCoin("b", 20, mine), NewCoin("c", 300, mine), NewCoin("d", 4000, locks[-1])]),
        Transfer(["b", "c"], [NewCoin("e", 250, bobs), NewCoin("f", 70, mine)]),
        Transfer([], [NewCoin("g", 500, mine)]),
    ]
    story = "three transactions that give you 1, 20, 300 and 4000, make 250 for Bob and 70 for you of the 20 and the 300, and give you 500"
    examples = [
        example,
        Example(story, (day, locks), sum(unspent(day, locks)), "Look at each transaction, with all its inputs and all its outputs."),
        Example(f"Bob's lock and {story}", (day, [bobs]), sum(unspent(day, [bobs])), "Use the argument `locks`."),
    ]
    return check_examples(answer, examples, f"You have {right / NOTCHES:g} TALLY, and you did not have to believe anybody's word for it.")


def deceived(transactions: list[Transfer], locks: list[bytes], answer: object) -> Verdict:
    """What does the wallet show if it misses the block in which you paid?"""
    true, shown = (sum(unspent(transactions, locks, with_spent)) / NOTCHES for with_spent in (False, True))
    return check(
        answer,
        shown,
        "The wallet never sees the coin go, and still counts it. A liar can invent nothing, but hiding a block can make you look richer or poorer.",
        {
            true: "That is what you have. But the wallet fetches only blocks whose filters match. What does it miss?",
            shown - true: "That is the coin which you have spent. The wallet counts your other coins too.",
            2 * true - shown: "In this block you did not get 10 TALLY. You paid them.",
            shown * NOTCHES: "That is right in notches. Write it in TALLY.",
            0: "The filters of the other blocks are right, so the wallet finds those.",
        },
        "Which of your payments does the wallet see, if it fetches only blocks 2 and 5?",
    )


def liar(answer: object) -> Verdict:
    """Two nodes send different filters. Which one is right?"""
    return check(
        answer,
        "block",
        "The header proves that the block is real, and the block alone determines its filter. So one honest node among any number of liars is enough.",
        {
            "majority": "A node costs almost nothing. One liar can run a thousand of them, and win every vote.",
            "longer": "A liar can fill a filter with invented numbers, and still leave out yours.",
        },
        'The answer is `"majority"`, `"longer"` or `"block"`.',
    )
