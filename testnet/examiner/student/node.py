#!/usr/bin/env python3
"""A whole Tallystick node in one file, to be read from top to bottom in an hour.

Bytes become transactions and blocks, which rules judge. Then come the coin set, the chain, the mempool, the peers and a
miner. The book in `docs/src` says why: each part names its pages, and rules.md has the IDs beside the checks.
There is no encryption here. Ordinary nodes accept such callers from their own machine:

    node --network devnet
    python3 node.py --network devnet --listen 127.0.0.1:30000 --peer 127.0.0.1:29740
"""
from __future__ import annotations

import asyncio
import contextlib
import random
import signal
import time
import tomllib
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import lru_cache
from hashlib import sha256
from pathlib import Path
from statistics import median_high
from struct import pack, unpack
from typing import Any, NamedTuple


# 1. Bytes (encoding.md) -----------------------------------------------------------------------------------------------
class Fault(Exception):
    """A broken rule and the reason. Faults that do not concern the chain have no rule."""

    def __str__(self) -> str:
        return " ".join(self.args).strip()

def require(holds: bool, rule: str, reason: str) -> None:
    if not holds:
        raise Fault(rule, reason)

def sha256d(data: bytes) -> bytes:
    return sha256(sha256(data).digest()).digest()

def tagged_hash(tag: str, data: bytes) -> bytes:
    """BIP 340's way to keep hashes for different purposes apart."""
    return sha256(sha256(tag.encode()).digest() * 2 + data).digest()

def encode_list(items: Sequence[bytes]) -> bytes:
    return pack("<Q", len(items)) + b"".join(items)

def encode_text(text: bytes) -> bytes:
    return pack("<Q", len(text)) + text

class Reader:
    """Reads bytes of a stranger. No length is trusted: a list grows only with the items that are really there."""

    def __init__(self, data: bytes) -> None:
        self.data, self.at = data, 0

    def take(self, size: int) -> bytes:
        require(size <= len(self.data) - self.at, "", "the bytes end too early")
        self.at += size
        return self.data[self.at - size : self.at]

    def number(self, size: int) -> int:
        return int.from_bytes(self.take(size), "little")

    def text(self) -> bytes:
        return self.take(self.number(8))

    def items(self, read: Callable[[Reader], Any]) -> list[Any]:
        return [read(self) for _ in range(self.number(8))]

# 2. Signatures and spending policies (spending.md) --------------------------------------------------------------------
# The curve is y² = x³ + 7 modulo P, and its point G generates N points. (x, y, z) stands for the point (x/z, y/z), so
# that only the last step needs a division, which is slow. With z = 0 it is the point at infinity.
P, N = 2**256 - 2**32 - 977, 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141
G = (0x79BE667EF9DCBBAC55A06295CE870B07029BFCDB2DCE28D959F2815B16F81798,
     0x483ADA7726A3C4655DA4FBFC0E1108A8FD17B448A68554199C47D08FFB10D4B8, 1)
Point = tuple[int, int, int]

def add(a: Point, b: Point) -> Point:
    """Adds any two points, also equal ones (Renes, Costello and Batina 2015, algorithm 7)."""
    (ax, ay, az), (bx, by, bz) = a, b
    xx, yy, zz = ax * bx, ay * by, 21 * az * bz
    xy, yz, xz = (ax * by + bx * ay) % P, (ay * bz + by * az) % P, 21 * (ax * bz + bx * az) % P
    plus, minus = (yy + zz) % P, (yy - zz) % P
    return (xy * minus - yz * xz) % P, (plus * minus + 3 * xx * xz) % P, (plus * yz + 3 * xx * xy) % P

@lru_cache(maxsize=50_000)
def is_signed(key: bytes, message: bytes, signature: bytes) -> bool:
    """BIP 340. The cache spares a block the signatures that the mempool has verified."""
    x, r, s = (int.from_bytes(part) for part in (key, signature[:32], signature[32:]))
    y = pow(x**3 + 7, (P + 1) // 4, P)
    if x >= P or r >= P or s >= N or (y * y - x**3 - 7) % P != 0:
        return False
    e = N - int.from_bytes(tagged_hash("BIP0340/challenge", signature[:32] + key + message)) % N
    # s·G + e·K in one pass over both numbers, two bits at a time: the table has all sums of up to 3·G and 3·K.
    table, total = [(0, 1, 0), G, add(G, G), add(add(G, G), G)], (0, 1, 0)
    for i in range(12):
        table.append(add(table[i], (x, y if y % 2 == 0 else P - y, 1)))
    for bit in range(254, -1, -2):
        total = add(total, total)
        total = add(add(total, total), table[(s >> bit & 3) + 4 * (e >> bit & 3)])
    inverse = pow(total[2], -1, P) if total[2] else 0
    return inverse > 0 and total[0] * inverse % P == r and total[1] * inverse % P % 2 == 0

KEY, THRESHOLD, PREIMAGE, AFTER, OLDER, OPAQUE = range(6)
class Policy(NamedTuple):
    """Who may spend a coin, and when: a tree whose leaves are keys, secrets and heights."""
    kind: int
    value: bytes  # a key or a hash; four bytes for a height or a number of blocks; one for what a threshold requires
    branches: Sequence[Any] = ()  # more policies

    def lock(self) -> bytes:
        """The hash in an output. A branch counts by its own hash, so it can be hidden without changing the whole."""
        branches = encode_list([branch.lock() for branch in self.branches]) if self.kind == THRESHOLD else b""
        hashed = tagged_hash("tallystick/policy", pack("<I", self.kind) + self.value + branches)
        return self.value if self.kind == OPAQUE else hashed

    def size(self, depth: int = 1) -> int:
        is_good = self.kind != THRESHOLD or 1 <= self.value[0] <= len(self.branches) <= 16
        require(is_good and depth <= 4, "IN-05", "the policy's depth or a threshold is outside its limits")
        return 1 + sum(branch.size(depth + 1) for branch in self.branches)

    def holds(self, signatures: Iterator[bytes], secrets: Iterator[bytes], message: bytes, now: int, age: int) -> bool:
        """Walks through the tree, depth first, and takes signatures and secrets as they are needed."""
        if self.kind == KEY:
            return is_signed(self.value, message, next(signatures, bytes(64)))
        if self.kind == PREIMAGE:
            return sha256(next(secrets, b"")).digest() == self.value
        if self.kind in (AFTER, OLDER):
            return (now if self.kind == AFTER else age) >= int.from_bytes(self.value, "little")
        shown = [branch for branch in self.branches if branch.kind != OPAQUE]
        return self.kind == THRESHOLD and len(shown) == self.value[0] and all(
            branch.holds(signatures, secrets, message, now, age) for branch in shown)

def read_policy(reader: Reader, depth: int = 1) -> Policy:
    kind = reader.number(4)
    # IN-05 allows four levels. More can be read, so that a fifth breaks that rule and not the encoding.
    require(kind <= OPAQUE and depth <= 16, "", "a policy is of an unknown kind, or nested too deeply")
    value = reader.take({THRESHOLD: 1, AFTER: 4, OLDER: 4}.get(kind, 32))
    return Policy(kind, value, reader.items(lambda reader: read_policy(reader, depth + 1)) if kind == THRESHOLD else ())

# 3. Transactions, blocks and networks (encoding.md, networks.md) ------------------------------------------------------
Outpoint = tuple[bytes, int]  # names a coin: the txid of the transaction that made it, and its place there
class Coin(NamedTuple):
    value: int  # in notches
    lock: bytes
    height: int
    is_mined: bool

class Transaction:
    """Spends coins and makes coins. Without inputs it is a coinbase."""

    def __init__(self, reader: Reader) -> None:
        start, version = reader.at, reader.take(4)
        self.inputs = reader.items(lambda r: (  # outpoint, policy, signatures and secrets
            (r.take(32), r.number(4)), read_policy(r), r.items(lambda r: r.take(64)), r.items(lambda r: r.take(32))))
        middle = reader.at
        self.outputs: list[tuple[int, bytes]] = reader.items(lambda reader: (reader.number(8), reader.take(32)))
        self.memo = reader.text()
        # A value has exactly one encoding, so these bytes need not be written again to be hashed or sent.
        self.raw, rest = reader.data[start : reader.at], reader.data[middle : reader.at]
        self.outpoints: list[Outpoint] = [outpoint for outpoint, *_ in self.inputs]
        self.unsigned = version + encode_list([pack("<32sI", *outpoint) for outpoint in self.outpoints]) + rest
        self.txid, self.wtxid = sha256d(self.unsigned), sha256d(self.raw)

    def coins(self, height: int) -> list[tuple[Outpoint, Coin]]:
        is_mined = not self.inputs and height > 0  # coins of the genesis block need not mature
        return [((self.txid, place), Coin(*output, height, is_mined)) for place, output in enumerate(self.outputs)]

def coinbase(height: int, text: bytes, outputs: Sequence[tuple[int, bytes]]) -> Transaction:
    money = encode_list([pack("<Q32s", *output) for output in outputs])
    return Transaction(Reader(pack("<IQ", 1, 0) + money + encode_text(pack("<Q", height) + text)))

class Header:
    """A header, its place in the tree of all headers, and what is known about its block."""

    def __init__(self, raw: bytes) -> None:
        self.raw, self.hash = raw, sha256d(raw)
        self.version, self.prev_block, self.merkle_root, self.time, self.bits, self.nonce = unpack("<I32s32sIII", raw)
        self.parent: Header | None = None
        self.children: list[Header] = []
        self.height, self.start = 0, 0  # `start` is the time of the branch's block 1
        self.times = [self.time]  # of this and the ten headers below
        self.work = 2**256 // (target_of(self.bits) + 1)  # later that of the whole branch
        self.transactions: list[Transaction] = []  # empty until the block comes
        self.sender = ""  # who answers for them
        self.rank = 0  # the how many-th block it was that had come with all below it; 0: some are missing
        self.is_invalid = False
        self.changes: list[tuple[Outpoint, Coin, int]] = []  # of the coin set: 1 for a new coin, -1 for a spent one

    def block(self) -> bytes:
        return self.raw + encode_list([transaction.raw for transaction in self.transactions])

def merkle_root(transactions: Sequence[Transaction]) -> bytes:
    require(len(transactions) > 0, "BLK-01", "there is no transaction")
    row = [transaction.wtxid for transaction in transactions]
    while len(row) > 1:
        pairs = list(zip(row[::2], row[1::2], strict=False))
        # Who repeats a part of the list does not change the root. But then somebody else has the right list.
        require(all(left != right for left, right in pairs), "BLK-03", "the Merkle tree is mutated")
        row = [sha256d(left + right) for left, right in pairs + [(row[-1], row[-1])] * (len(row) % 2)]
    return row[0]

def genesis_of(network: Namespace) -> Header:
    outputs = [(each["value"], lock_of(each["address"], network.address_prefix)) for each in network.allocations]
    first = coinbase(0, network.genesis_message.encode(), outputs)
    genesis = Header(pack("<I32s32sIII", 1 << 29, bytes(32), first.wtxid, network.genesis_time, network.limit, 0))
    genesis.transactions, genesis.rank = [first], 1
    return genesis

def lock_of(address: str, expected: str) -> bytes:
    """Reads an address: bech32m (BIP 350), with version 0 and 32 bytes in letters of 5 bits."""
    prefix, _, data = address.rpartition("1")
    digits, check = ["qpzry9x8gf2tvdw0s3jn54khce6mua7l".find(letter) for letter in data], 1
    for digit in [*(ord(c) >> 5 for c in prefix), 0, *(ord(c) & 31 for c in prefix), *digits]:
        top, check = check >> 25, (check & 0x1FFFFFF) << 5 ^ digit
        for bit, number in enumerate((0x3B6A57B2, 0x26508E6D, 0x1EA119FA, 0x3D4233DD, 0x2A1462B3)):
            check ^= number * (top >> bit & 1)
    is_address = check == 0x2BC830A3 and len(digits) == 59 and min(digits) == digits[0] == 0
    require(is_address and prefix == expected, "", f"{address!r} is not an address of this network")
    return (sum(digit << 5 * place for place, digit in enumerate(digits[-7:0:-1])) >> 4).to_bytes(32)

# 4. Rules (rules.md, proof-of-work.md, difficulty.md) -----------------------------------------------------------------
def target_of(bits: int) -> int:
    """A block's hash, as a number, is at most this. The first byte of the bits is an exponent."""
    return (bits & 0xFFFFFF) << 8 * (bits >> 24) >> 24

def bits_of(target: int) -> int:
    """The one right spelling. The top bit is a sign, so a number that would need it gets another byte."""
    size = target.bit_length() // 8 + 1
    return size << 24 | target << 24 >> 8 * size

def next_bits(network: Namespace, parent: Header) -> int:
    """ASERT: the target follows from how late the chain is. The schedule begins with block 1, which is on time."""
    if network.half_life_seconds == 0 or parent.height == 0:
        return int(network.limit)
    late = parent.time - parent.start - network.spacing_seconds * (parent.height - 1)
    # In 65,536ths, rounded towards zero. All is done in integers, because all machines must agree.
    exponent = abs(late) * 65_536 // network.half_life_seconds * (1 if late > 0 else -1)
    shift, x = min(exponent >> 16, 256), exponent & 0xFFFF
    factor = 65_536 + (195_766_423_245_049 * x + 971_821_376 * x**2 + 5_127 * x**3 + 2**47 >> 48)
    limit = target_of(network.limit)
    return bits_of(max(1, min(limit, limit * factor << max(shift, 0) >> 16 + max(-shift, 0))))

def check_header(header: Header, parent: Header, network: Namespace) -> None:
    """HDR-06 and an unknown parent are no offence: see `Node.take_headers`."""
    target = target_of(header.bits)
    is_right = 0 < target <= target_of(network.limit) and bits_of(target) == header.bits
    require(is_right, "HDR-02", "the bits are not canonical, or too easy")
    # The work comes before all that costs more: whoever wants to waste our time must work first.
    require(int.from_bytes(header.hash, "little") <= target, "HDR-01", "the hash is above the target")
    require(header.version >> 29 == 0b001, "HDR-07", "the version does not begin with the bits 001")
    require(not parent.is_invalid, "HDR-04", "the parent is invalid")
    require(header.bits == next_bits(network, parent), "HDR-03", "the bits are not what the difficulty rule asks for")
    require(header.time > median_high(parent.times), "HDR-05", "the time is not above the median of the last 11")

def check_block(header: Header) -> None:
    """BLK-02 and BLK-03 are checked when a block comes, and BLK-06 when its fees are known."""
    coinbases = [place for place, transaction in enumerate(header.transactions) if not transaction.inputs]
    require(len(header.block()) <= 1_000_000, "BLK-04", "the block has more than 1,000,000 bytes")
    require(coinbases == [0], "BLK-01", "the first transaction, and it alone, must be a coinbase")
    for transaction in header.transactions:
        check_transaction(transaction)
    require(header.transactions[0].memo[:8] == pack("<Q", header.height), "BLK-05", "the coinbase has the wrong height")

def check_transaction(transaction: Transaction) -> None:
    is_coinbase, values = not transaction.inputs, [value for value, _ in transaction.outputs]
    shortest, longest = (8, 100) if is_coinbase else (0, 80)
    require(len(values) > 0, "TX-01", "there is no output")
    require(sum(values) <= 21 * 10**14 and (is_coinbase or min(values) > 0), "TX-02", "the outputs' values are wrong")
    require(len(set(transaction.outpoints)) == len(transaction.inputs), "TX-03", "a coin is listed twice")
    require(shortest <= len(transaction.memo) <= longest, "TX-04", "the memo is too short or too long")

def check_inputs(transaction: Transaction, coins: Sequence[Coin], height: int, chain: Chain) -> int:
    """Checks a payment in a block at this height, with the coins that were found for it, and returns the fee."""
    require(len(coins) == len(transaction.inputs), "IN-01", "a coin does not exist or is spent")
    are_mature = all(height >= coin.height + chain.network.coinbase_maturity for coin in coins if coin.is_mined)
    require(are_mature, "IN-02", "a mined coin is not mature")
    fee = sum(coin.value for coin in coins) - sum(value for value, _ in transaction.outputs)
    require(fee >= 0, "IN-03", "the inputs do not cover the outputs")
    # Every signature signs the network, the payment, and what it spends. So nobody can deceive a signer about the fee.
    spent = b"".join(pack("<Q32s", coin.value, coin.lock) for coin in coins)
    message = tagged_hash("tallystick/sighash", chain.genesis.hash + transaction.unsigned + spent)
    for (_, policy, *witness), coin in zip(transaction.inputs, coins, strict=True):
        require(policy.size() <= 32, "IN-05", "the policy has more than 32 nodes")
        require(policy.lock() == coin.lock, "IN-04", "the policy is not the one that locks the coin")
        signatures, secrets = map(iter, witness)
        holds = policy.holds(signatures, secrets, message, height, height - coin.height)
        require(holds, "IN-06", "the policy is not satisfied")
        require(not [*signatures, *secrets], "IN-07", "something in the witness is left over")
    return fee

# 5. The coin set (coin-set.md) ----------------------------------------------------------------------------------------
class Coins:
    """Every output that no block has spent, and one hash for all of them."""

    def __init__(self) -> None:
        self.unspent: dict[Outpoint, Coin] = {}
        self.sums = [0] * 1_024
        self.changed: list[tuple[bytes, int]] = []  # coins that the sums do not have yet, or still have

    def apply(self, changes: Sequence[tuple[Outpoint, Coin, int]], direction: int = 1) -> None:
        """Makes these changes, or undoes them (-1), the last one first."""
        for outpoint, coin, sign in changes[::direction]:
            if sign == direction:
                self.unspent[outpoint] = coin
            else:
                del self.unspent[outpoint]
            self.changed.append((pack("<32sIQ32sI?", *outpoint, *coin), sign * direction))

    def connect(self, header: Header, chain: Chain) -> None:
        """Spends and makes a block's coins. Each transaction finds what those before it have left, so a double spend
        fails within a block, too. After a fault, `header.changes` has what must be undone."""
        allowed, header.changes = chain.subsidy(header.height), []
        check_block(header)
        for transaction in header.transactions:
            coins = [coin for outpoint in transaction.outpoints if (coin := self.unspent.get(outpoint))]
            allowed += check_inputs(transaction, coins, header.height, chain) if transaction.inputs else 0
            changes = [(outpoint, coin, -1) for outpoint, coin in zip(transaction.outpoints, coins, strict=True)]
            changes += [(outpoint, coin, 1) for outpoint, coin in transaction.coins(header.height)]
            self.apply(changes)
            header.changes += changes
        claimed = sum(value for value, _ in header.transactions[0].outputs)
        require(claimed <= allowed, "BLK-06", "the coinbase claims more than subsidy and fees")

    def digest(self) -> str:
        """`hash_serialized`. LtHash: each coin is hashed to 1,024 numbers, and the state is the sum of all."""
        for coin, sign in self.changed:
            numbers = unpack("<1024H", chacha20(sha256(coin).digest()))
            self.sums = [(a + sign * b) % 65_536 for a, b in zip(self.sums, numbers, strict=True)]
        self.changed = []
        return tagged_hash("tallystick/lattice", pack("<1024H", *self.sums)).hex()

def chacha20(key: bytes) -> bytes:
    """2,048 bytes of the ChaCha20 keystream (RFC 8439), with nonce 0: 32 blocks of 16 words. One Python number holds
    the same word of all blocks, 64 bits apart, so that each step is done for all at once."""
    ones = sum(1 << 64 * block for block in range(32))
    mask, counter = ones * 0xFFFFFFFF, sum(block << 64 * block for block in range(32))
    start = [ones * word for word in unpack("<12I", b"expand 32-byte k" + key)] + [counter, 0, 0, 0]
    x = start.copy()
    for a, b, c, d in [(0, 4, 8, 12), (1, 5, 9, 13), (2, 6, 10, 14), (3, 7, 11, 15),
                       (0, 5, 10, 15), (1, 6, 11, 12), (2, 7, 8, 13), (3, 4, 9, 14)] * 10:
        for i, j, k, turn in (a, b, d, 16), (c, d, b, 12), (a, b, d, 8), (c, d, b, 7):
            x[i] = x[i] + x[j] & mask
            x[k] ^= x[i]
            x[k] = (x[k] << turn | x[k] >> 32 - turn) & mask
    words = [unpack("<32Q", (x[i] + start[i] & mask).to_bytes(256, "little")) for i in range(16)]
    return b"".join(pack("<16I", *block) for block in zip(*words, strict=True))

# 6. The chain (chain.md) ----------------------------------------------------------------------------------------------
class Chain:
    """The tree of headers, and its best valid branch: the one with the most work."""

    def __init__(self, network: Namespace, blame: Callable[[str, Fault], None]) -> None:
        self.network, self.blame, self.coins, self.genesis = network, blame, Coins(), genesis_of(network)
        self.coins.apply([(outpoint, coin, 1) for outpoint, coin in self.genesis.transactions[0].coins(0)])
        self.headers = {self.genesis.hash: self.genesis}
        self.active = [self.genesis]  # the best branch, by height
        self.ends = [self.genesis]  # of all complete valid branches, in the order in which they were complete
        self.complete = 1  # how many blocks have come with all below them
        self.returned: list[Transaction] = []  # payments of disconnected blocks, for the mempool
        self.save: Callable[[bytes], Any] = lambda _: None  # until there is a file

    @property
    def tip(self) -> Header:
        return self.active[-1]

    def is_active(self, header: Header) -> bool:
        return header.height <= self.tip.height and self.active[header.height] is header

    def subsidy(self, height: int) -> int:
        return int(self.network.subsidy >> height // self.network.halving_interval)

    def add_header(self, header: Header) -> Header:
        """Adds a header whose parent is known (HDR-04), or finds the one that is there."""
        if header.hash not in self.headers:
            header.parent = parent = self.headers[header.prev_block]
            check_header(header, parent, self.network)
            # A header is kept forever. Its work pays for that, but where work is cheap there must be an end.
            require(len(self.headers) < 200_000 + 2 * len(self.active), "", "there are too many useless headers")
            header.height, header.start = parent.height + 1, parent.start or header.time
            header.work, header.times = header.work + parent.work, [*parent.times, header.time][-11:]
            parent.children.append(header)
            self.headers[header.hash] = header
        return self.headers[header.hash]

    def add_block(self, header: Header, transactions: list[Transaction], sender: str = "") -> None:
        if header.transactions or header.is_invalid:
            return
        # If the root is wrong, the header may still be valid: somebody else may have the right transactions.
        require(merkle_root(transactions) == header.merkle_root, "BLK-02", "the Merkle root does not match")
        header.transactions, header.sender = transactions, sender
        come = [header]
        for each in come:
            if each.transactions and each.parent and each.parent.rank:
                self.complete += 1
                each.rank = self.complete
                self.ends = [end for end in self.ends if end is not each.parent] + [each]
                come += each.children
        # Of equal branches the one counts that was complete first.
        while (best := max(self.ends, key=lambda end: (end.work, -end.rank))) is not self.tip:
            self.reorganise(best)

    def reorganise(self, best: Header) -> None:
        """Disconnects blocks down to the fork, and connects the better branch. Usually the fork is the tip."""
        branch = []
        while not self.is_active(best) and best.parent:
            branch.append(best)
            best = best.parent
        while self.tip is not best:
            header = self.active.pop()
            self.coins.apply(header.changes, -1)
            self.returned = header.transactions[1:] + self.returned
        for header in reversed(branch):
            try:
                self.coins.connect(header, self)
            except Fault as fault:
                self.coins.apply(header.changes, -1)
                self.refuse(header)
                return self.blame(header.sender, fault)
            self.active.append(header)
            self.save(encode_text(header.block()))

    def refuse(self, header: Header) -> None:
        """Marks a block and all that is built on it. They stay in the tree, so nobody asks for them again."""
        bad = [header]
        for each in bad:
            each.is_invalid, each.transactions = True, []
            bad += each.children
        self.ends = [end for end in [*self.ends, header.parent] if end and not end.is_invalid]

    def load(self, path: Path) -> None:
        """Reads the blocks of an earlier run as if a peer sent them. New ones are appended from then on."""
        reader = Reader(path.read_bytes() if path.exists() else b"")
        while reader.at < len(reader.data):
            block = Reader(reader.text())
            self.add_block(self.add_header(Header(block.take(80))), block.items(Transaction))
        self.save = path.open("ab", buffering=0).write

# 7. Payments that wait for a block (mempool.md) -----------------------------------------------------------------------
class Mempool:
    """Payments that would be valid in the next block, and others that may become so. All of them fit into one block."""

    def __init__(self, chain: Chain) -> None:
        self.chain = chain
        self.ready: dict[bytes, Transaction] = {}  # by wtxid, parents first
        self.early: dict[bytes, Transaction] = {}  # a coin is missing, or its time has not come
        self.follow()

    def follow(self) -> list[Transaction]:
        """The chain has changed: payments of disconnected blocks wait again, and all are judged anew, which is quick
        because their signatures are known. What the new blocks have, or spend, finds no coins. Returns what is new."""
        known, payments = self.ready, [*self.ready.values(), *self.chain.returned, *self.early.values()]
        self.tip, self.chain.returned, self.ready, self.early = self.chain.tip, [], {}, {}
        self.coins: dict[Outpoint, Coin | None] = {}  # that `ready` makes, and None for what it spends
        self.size = self.fees = 0
        return [payment for payment in self.settle(payments) if payment.wtxid not in known]

    def settle(self, payments: Sequence[Transaction]) -> list[Transaction]:
        """Accepts what is valid now, and returns it. A child may have overtaken its parent, or a payment our blocks."""
        self.early.update((payment.wtxid, payment) for payment in payments if payment.wtxid not in self.ready)
        accepted, tried = list[Transaction](), -1
        while tried < len(accepted):  # each one may be the parent of another
            tried = len(accepted)
            for wtxid, payment in list(self.early.items()):
                try:
                    self.add(payment)
                    accepted.append(self.early.pop(wtxid))
                except Fault as fault:
                    if fault.args[0] not in ("IN-01", "IN-02", "IN-06"):
                        del self.early[wtxid]
        self.early = dict(list(self.early.items())[-100:])
        return accepted

    def add(self, payment: Transaction) -> None:
        height, unspent = self.chain.tip.height + 1, self.chain.coins.unspent
        coins = [coin for each in payment.outpoints if (coin := self.coins.get(each, unspent.get(each)))]
        fee, size = check_inputs(payment, coins, height, self.chain), len(payment.raw)
        # What costs every node must cost the sender. These limits are this node's own, and a block may break them.
        is_cheap = fee < size or min(payment.outputs)[0] < 300
        require(not is_cheap and self.size + size <= 900_000, "", "it pays too little, or the mempool is full")
        self.ready[payment.wtxid] = payment
        self.coins.update(dict.fromkeys(payment.outpoints))
        self.coins.update(payment.coins(height))
        self.size, self.fees = self.size + size, self.fees + fee

# 8. Peers (peers.md, peer-protocol.md) --------------------------------------------------------------------------------
(VERSION, VERSION_ACK, PING, PONG, GET_ADDRESSES, ADDRESSES, GET_HEADERS, HEADERS, INVENTORY, GET_DATA, NOT_FOUND,
 BLOCK, TRANSACTION), GOODBYE = range(13), 21
BY_WTXID, BY_HASH = pack("<I", 0), pack("<I", 1)  # with a hash they name a payment or a block

def say(text: str) -> None:
    """Prints a line. Peers choose a part of the text, and may not confuse the terminal."""
    print(time.strftime("%H:%M:%S"), "".join(c if c.isprintable() else "?" for c in text), flush=True)

class Peer:
    """A connection, and what we know about the node at its other end."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, magic: int) -> None:
        self.reader, self.writer, self.magic = reader, writer, magic
        address: Sequence[Any] = writer.get_extra_info("peername") or ("", 0)
        self.host, self.name, self.port = address[0], f"{address[0]}:{address[1]}", 0
        self.longest = 1 << 10  # the longest frame: strangers get 1 KiB
        self.wanted: dict[bytes, None] = {}  # blocks and payments that it has and we lack, blocks first
        self.asked: dict[bytes, float] = {}  # what it is to send, and since when

    def send(self, kind: int, fields: bytes = b"") -> None:
        payload = pack("<I", kind) + fields
        self.writer.write(pack("<II4s", self.magic, len(payload), sha256d(payload)[:4]) + payload)

    async def receive(self) -> tuple[int, Reader]:
        """The next message. Its length is checked before its bytes are awaited."""
        while True:
            magic, length, checksum = unpack("<II4s", await self.reader.readexactly(12))
            require(magic == self.magic, "", "this is not a frame of our network")
            require(4 <= length <= self.longest, "", "a frame is too long or too short")
            reader = Reader(await self.reader.readexactly(length))
            require(sha256d(reader.data)[:4] == checksum, "", "the checksum is wrong")
            if (kind := reader.number(4)) == GOODBYE:
                raise ConnectionError(f"goodbye: {(reader.text() + b' ' + reader.text()).decode(errors='replace')}")
            if kind < GOODBYE:  # newer nodes may know more kinds than we do
                return kind, reader

class Node:
    def __init__(self, network: Namespace, port: int, tells_coins: bool = False) -> None:
        self.tells_coins = tells_coins
        self.chain, self.port = Chain(network, self.blame), port
        self.mempool = Mempool(self.chain)
        self.peers: set[Peer] = set()
        self.nonce = random.randbytes(8)  # shows us a connection to ourselves

    async def call(self, host: str, port: str) -> None:
        while True:
            with contextlib.suppress(OSError):
                await self.talk(*await asyncio.open_connection(host, port))
            await asyncio.sleep(2)

    async def talk(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """A whole connection, whoever has called."""
        peer = Peer(reader, writer, self.chain.network.magic)
        try:
            require(len(self.peers) < 64, "", "all places are taken")
            async with asyncio.timeout(5):
                await self.shake_hands(peer)
            self.peers.add(peer)
            self.ask_for_headers(peer)
            self.announce([peer], list(self.mempool.ready.values()))
            while True:
                async with asyncio.timeout(80):  # we ping more often, so no honest peer is silent or deaf for this long
                    await self.handle(peer, *await peer.receive())
        except Fault as fault:
            say(f"{peer.name} has to leave: {fault}")
            peer.send(GOODBYE, b"".join(encode_text(text.encode()) for text in fault.args))
        except (OSError, EOFError) as error:
            say(f"{peer.name} has left: {error or 'it was silent'}")
        self.peers.discard(peer)
        await asyncio.sleep(1)  # so that it can read our goodbye
        writer.transport.abort()

    async def shake_hands(self, peer: Peer) -> None:
        tip, genesis = self.chain.tip, self.chain.genesis.hash
        us = pack("<IQ32sQ8s", 1, 1, genesis, int(time.time() * 1_000), self.nonce) + encode_text(b"student:1")
        peer.send(VERSION, us + pack("<HI", self.port, tip.height) + tip.work.to_bytes(32, "little"))
        kind, reader = await peer.receive()
        require(kind == VERSION, "", "the first message is not Version")
        _protocol, _services, theirs, _time, nonce = unpack("<IQ32sQ8s", reader.take(60))
        require(theirs == genesis and nonce != self.nonce, "", "this is another network, or the node itself")
        agent, peer.port, height = reader.text().decode(errors="replace"), reader.number(2), reader.number(4)
        peer.send(VERSION_ACK)
        require((await peer.receive())[0] == VERSION_ACK, "", "the second message is not VersionAck")
        peer.longest = 2 << 20
        say(f"{peer.name} is {agent} at height {height}")

    def blame(self, sender: str, fault: Fault) -> None:
        """Ends a connection from outside: `talk` gets the fault instead of the next message."""
        for peer in self.peers:
            if peer.name == sender:
                peer.reader.set_exception(fault)

    async def keep_house(self) -> None:
        while True:
            await asyncio.sleep(1)
            for peer in self.peers:
                if int(time.time()) % 20 == 0:
                    peer.send(PING, random.randbytes(8))
                if any(time.time() - since > 20 for since in peer.asked.values()):
                    self.blame(peer.name, Fault("", "an answer did not come within 20 seconds"))
                self.ask(peer)
            self.follow_chain()

    async def handle(self, peer: Peer, kind: int, reader: Reader) -> None:
        if kind == PING:
            peer.send(PONG, reader.take(8))
        elif kind == GET_ADDRESSES:
            now, known = int(time.time()), [peer for peer in self.peers if peer.port and ":" not in peer.host]
            peer.send(ADDRESSES, encode_list([
                pack("<IQI4BH", now, 1, 0, *map(int, each.host.split(".")), each.port) for each in known]))
        elif kind == GET_HEADERS:
            locator, stop = reader.items(lambda reader: reader.take(32)), self.chain.headers.get(reader.take(32))
            common = [self.chain.headers.get(name) for name in locator]
            start = next((header.height for header in common if header and self.chain.is_active(header)), 0) + 1
            end = stop.height + 1 if stop and self.chain.is_active(stop) else start + 2_000
            peer.send(HEADERS, encode_list([header.raw for header in self.chain.active[start : min(end, start + 2_000)]]))
        elif kind == HEADERS:
            self.take_headers(peer, reader.items(lambda reader: Header(reader.take(80))))
        elif kind == INVENTORY:
            for name in reader.items(lambda reader: reader.take(36)):
                if name[:4] == BY_WTXID and len(peer.wanted) < 20_000:
                    peer.wanted[name] = None
                elif name[:4] == BY_HASH and name[4:] not in self.chain.headers:
                    self.ask_for_headers(peer)
        elif kind == GET_DATA:
            for name in reader.items(lambda reader: reader.take(36)):
                self.send_item(peer, name)
                await peer.writer.drain()  # the next one when it has read most of this one
        elif kind == NOT_FOUND:
            for name in reader.items(lambda reader: reader.take(36)):
                peer.asked.pop(name, None)
        elif kind == BLOCK:
            header, transactions = Header(reader.take(80)), reader.items(Transaction)
            if peer.asked.pop(BY_HASH + header.hash, None):  # else nobody asked for it
                self.chain.add_block(self.chain.headers[header.hash], transactions, peer.name)
                self.follow_chain()
                peer.asked = dict.fromkeys(peer.asked, time.time())  # the others may have come while we were busy
        elif kind == TRANSACTION:
            self.take_payment(peer, Transaction(reader))
        else:
            return  # compact blocks, filters and fee filters, which nobody has to use
        require(reader.at == len(reader.data), "", "bytes are left over")
        self.ask(peer)

    def send_item(self, peer: Peer, name: bytes) -> None:
        header, payment = self.chain.headers.get(name[4:]), self.mempool.ready.get(name[4:])
        if payment:
            peer.send(TRANSACTION, payment.raw)
        elif header and header.transactions:
            peer.send(BLOCK, header.block())
        else:
            peer.send(NOT_FOUND, encode_list([name]))

    def ask(self, peer: Peer) -> None:
        """Asks for 16 things at a time, and for none that another peer is to send."""
        taken, names = {name for each in self.peers for name in each.asked}, []
        for name in list(peer.wanted)[:1_024]:
            header = self.chain.headers.get(name[4:])
            if name[4:] in self.mempool.ready or header and (header.transactions or header.is_invalid):
                del peer.wanted[name]
            elif name not in taken and len(peer.asked) < 16:
                del peer.wanted[name]
                peer.asked[name] = time.time()
                names.append(name)
        if names:
            peer.send(GET_DATA, encode_list(names))

    def ask_for_headers(self, peer: Peer, *after: bytes) -> None:
        """With a locator: ten blocks in a row from the tip, then doubling steps, then genesis."""
        steps = [*range(10), *(9 + 2**i for i in range(32))]
        locator = [*after, *(self.chain.active[-1 - step].hash for step in steps if step < self.chain.tip.height)]
        peer.send(GET_HEADERS, encode_list([*locator, self.chain.genesis.hash]) + bytes(32))

    def take_headers(self, peer: Peer, headers: Sequence[Header]) -> None:
        last: Header | None = None
        for header in headers:
            if header.prev_block not in self.chain.headers:  # HDR-04
                return self.ask_for_headers(peer)  # we have missed what is in between, which is nobody's fault
            if header.time > time.time() + 7_200:  # HDR-06
                break  # nor is this: our clock may be wrong
            require(last is None or header.prev_block == last.hash, "", "the headers do not follow one another")
            last = self.chain.add_header(header)
        if last and len(headers) == 2_000:
            self.ask_for_headers(peer, last.hash)
        missing, is_better = [], last is not None and last.work > self.chain.tip.work
        while is_better and last and not last.rank:
            missing.append(BY_HASH + last.hash)
            last = last.parent
        peer.wanted = dict.fromkeys(reversed(missing)) | peer.wanted

    def take_payment(self, peer: Peer, payment: Transaction) -> None:
        peer.asked.pop(BY_WTXID + payment.wtxid, None)
        check_transaction(payment)
        if len(payment.raw) <= 100_000:
            self.announce(self.peers - {peer}, self.mempool.settle([payment]))

    def announce(self, peers: Collection[Peer], payments: Sequence[Transaction]) -> None:
        for peer in peers if payments else ():
            peer.send(INVENTORY, encode_list([BY_WTXID + payment.wtxid for payment in payments[:5_000]]))

    def follow_chain(self) -> None:
        """When the tip has changed and no more blocks are to come, the mempool follows, and peers hear of it."""
        tip, asked = self.chain.tip, [name for peer in self.peers for name in peer.asked if name[:4] == BY_HASH]
        if self.mempool.tip is tip or asked:
            return
        self.announce(self.peers, self.mempool.follow())
        for peer in self.peers:  # eight headers, so that it can follow a short reorganisation without asking
            peer.send(HEADERS, encode_list([header.raw for header in self.chain.active[max(1, tip.height - 7) :]]))
        say(f"height {tip.height} {tip.hash[::-1].hex()}")
        if self.tells_coins:
            say(f"hash_serialized {self.chain.coins.digest()}")
    # 9. Mining (mining.md) --------------------------------------------------------------------------------------------

    async def mine(self, address: str) -> None:
        """Tries nonces in another thread, and looks every 50,000 whether there is news."""
        while True:
            while self.mempool.tip is not self.chain.tip:  # more blocks are on their way
                await asyncio.sleep(0.1)
            tip, network = self.chain.tip, self.chain.network
            reward = self.chain.subsidy(tip.height + 1) + self.mempool.fees, lock_of(address, network.address_prefix)
            first = coinbase(tip.height + 1, random.randbytes(8), [reward])
            transactions, bits = [first, *self.mempool.ready.values()], next_bits(network, tip)
            now = max(int(time.time()), median_high(tip.times) + 1)
            header = pack("<I32s32sII", 1 << 29, tip.hash, merkle_root(transactions), now, bits)
            nonce = await asyncio.to_thread(search, header, target_of(bits))
            if nonce is not None and self.chain.tip is tip:
                self.chain.add_block(self.chain.add_header(Header(header + pack("<I", nonce))), transactions)
                self.follow_chain()
                await asyncio.sleep(0 if network.spacing_seconds else 1)  # on devnet nothing else slows us down

def search(header: bytes, target: int) -> int | None:
    start = random.randrange(2**32 - 50_000)
    hashes = ((nonce, sha256d(header + pack("<I", nonce))) for nonce in range(start, start + 50_000))
    return next((nonce for nonce, name in hashes if int.from_bytes(name, "little") <= target), None)

# 10. Start ------------------------------------------------------------------------------------------------------------
def read_network(name: str) -> Namespace:
    """Reads a network file (networks.md), which has the same fields as this example."""
    devnet = {"name": "devnet", "address_prefix": "dtally", "magic": 0x7A139740, "genesis_message": "Tallystick devnet",
              "genesis_time": 1_795_219_200, "limit": 0x207FFFFF, "spacing_seconds": 0, "coinbase_maturity": 10,
              "subsidy": 5_000_000_000, "halving_interval": 150, "peer_port": 0, "rpc_port": 0, "web_port": 0}
    # New rules only forbid more, so a node that does not know them follows the same chain.
    optional = {"half_life_seconds": 0, "genesis_message": "", "allocations": [], "seeds": [], "deployments": []}
    fields = optional | (devnet if name == "devnet" else tomllib.loads(Path(name).read_text()))
    wrong = fields.keys() ^ {*devnet, *optional}
    require(not wrong, "", f"these fields of {name} are unknown or missing: {', '.join(wrong)}")
    return Namespace(**fields)

async def main() -> None:
    parser = ArgumentParser(description="A Tallystick node to read.")
    parser.add_argument("--network", required=True, metavar="FILE", help="a network file, or devnet")
    parser.add_argument("--listen", required=True, metavar="HOST:PORT")
    parser.add_argument("--peer", type=lambda text: text.split(","), default=[], metavar="HOST:PORT,…")
    parser.add_argument("--mine", metavar="ADDRESS", help="mine to this address")
    parser.add_argument("--data", type=Path, metavar="FILE", help="keep the blocks in this file")
    parser.add_argument("--coins", action="store_true", help="print the hash of all coins after each block, which takes time")
    options = parser.parse_args()
    host, port = options.listen.rsplit(":", 1)
    node = Node(read_network(options.network), int(port), options.coins)
    if options.data:
        node.chain.load(options.data)
    await asyncio.start_server(node.talk, host, port)
    tasks = [node.keep_house(), *(node.call(*peer.rsplit(":", 1)) for peer in options.peer)]
    await asyncio.gather(*tasks, *([node.mine(options.mine)] if options.mine else []))

if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # Ctrl-C ends it at once: there is nothing to save
    try:
        asyncio.run(main())
    except (Fault, OSError, ValueError) as error:
        raise SystemExit(f"error: {error}") from None
