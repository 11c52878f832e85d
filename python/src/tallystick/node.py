"""One node of a network, asked by JSON-RPC."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from itertools import accumulate, pairwise
from operator import index
from pathlib import Path
from struct import pack, unpack, unpack_from
from typing import TYPE_CHECKING, Any, SupportsIndex

from .block import Block
from .errors import NodeDown, Refused, TallyError, expect, rule_in
from .keys import tagged_hash, verify
from .peer import Peer
from .programs import Programs
from .rows import make_row
from .rpc import Rpc
from .table import Table
from .text import printable
from .transaction import AnyTransaction, Output, Transaction

if TYPE_CHECKING:
    from .network import Network

# A node's answers for a valid block that it has already, or keeps on another branch.
NOT_FOLLOWED = ("inconclusive", "duplicate", "duplicate-inconclusive")

# A node's code for a transaction that a block has already.
ALREADY_IN_CHAIN = -27

# A node's code for a height that its chain does not have.
OUT_OF_RANGE = -8


@dataclass(frozen=True, eq=False, repr=False)
class Waiting(str):
    """A payment that waits for a block. It is also its txid as text, so `payment.txid in node.mempool` works."""

    txid: str
    size: int
    """In bytes."""
    fee: int
    """In notches: 1 TALLY has 100,000,000."""
    fee_rate: float
    """In notches per byte."""
    depends: list[str]
    """The waiting payments whose coins it spends."""

    def __new__(cls, txid: str, *_: object) -> Waiting:
        return super().__new__(cls, txid)


class Node:
    """A node of a running network."""

    def __init__(self, directory: Path, program: Programs | None = None, network: Callable[[], Network | None] = lambda: None) -> None:
        self._directory = directory
        self._programs = program
        self._network = network
        self.name = directory.name
        self.rpc = Rpc(directory)

    def __getstate__(self) -> dict[str, Any]:
        # A weak reference cannot be pickled.
        return {**vars(self), "_network": self._network()}

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update(state, _network=lambda: state["_network"])

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Node) and self._directory == other._directory

    def __hash__(self) -> int:
        return hash(self._directory)

    @property
    def is_running(self) -> bool:
        """Whether it answers."""
        try:
            self.rpc.uptime()
        except NodeDown:
            return False
        return True

    @property
    def listens_at(self) -> str:
        """Where peers and light wallets call it: `HOST:PORT`."""
        return str(json.loads((self._directory / "node.json").read_text())["listen"])

    @property
    def height(self) -> int:
        """The number of blocks after the first one."""
        return self.rpc.getblockcount()

    @property
    def tip(self) -> str:
        """The hash of its last block."""
        return self.rpc.getbestblockhash()

    @property
    def mempool(self) -> Table[Waiting]:
        """The payments that wait for a block."""
        entries = self.rpc.getrawmempool(True).items()
        return Table(Waiting(txid, entry["vsize"], entry["fees"]["base"], entry["fees"]["base"] / entry["vsize"], entry["depends"]) for txid, entry in entries)

    def block(self, which: SupportsIndex | str) -> Block:
        """The block with this height or hash. As in a list, -1 is the last one."""
        found = which if isinstance(which, str) else self._find_hash(index(which))
        info, raw = self.rpc.getblock(found, 2), bytes.fromhex(self.rpc.getblock(found, 0))
        version, _, _, time, bits, nonce = unpack("<I32s32sIII", raw[:80])
        # Behind the header and their number.
        ends = [*accumulate((transaction["size"] for transaction in info["tx"]), initial=88)]
        transactions = [Transaction(raw[start:end], program=self._programs) for start, end in pairwise(ends)]
        details = {**info, "tx": [transaction["txid"] for transaction in info["tx"]]}
        return Block(info["height"], version, info.get("previousblockhash", "00" * 32), time, bits, nonce, transactions, details, self._programs)

    def _find_hash(self, height: int) -> str:
        if 0 <= height < 2**32:
            return self.rpc.getblockhash(height)
        last = self.height
        if not -last - 1 <= height < 0:
            raise Refused(f"{self.name} has no block {height}", f"its heights are 0 to {last}, and -1 is the last block", OUT_OF_RANGE)
        return self.rpc.getblockhash(last + 1 + height)

    def new_block(self, payments: Iterable[AnyTransaction] = ()) -> Block:
        """A block for the end of the chain with exactly these payments, without work. It can have any, also two that spend the same coin.

        `node.send_block(block.solve())` gives it work and sends it.
        """
        template = self.rpc.getblocktemplate()
        transactions = [self._transaction_of(payment) for payment in payments]
        fees = {transaction["data"]: transaction["fee"] for transaction in template["transactions"]}
        reward = template["coinbasevalue"] - sum(fees.values()) + sum(fees.get(transaction.hex, 0) for transaction in transactions)
        coinbase = Transaction(template["coinbasetxn"]["data"], program=self._programs).change("outputs[0].value", reward)
        previous, bits = template["previousblockhash"], int(template["bits"], 16)
        return Block(template["height"], template["version"], previous, template["curtime"], bits, 0, [coinbase, *transactions], program=self._programs)

    def _transaction_of(self, payment: AnyTransaction) -> Transaction:
        """The bytes of a payment."""
        if isinstance(payment, Transaction):
            return payment
        if isinstance(payment, bytes | str):
            return self.transaction(payment) if isinstance(payment, str) and len(payment) == 64 else Transaction(payment, program=self._programs)
        return payment.transaction

    def transaction(self, txid: str) -> Transaction:
        """A transaction that waits or that a block confirms."""
        return Transaction(self.rpc.getrawtransaction(txid), program=self._programs)

    def coins(self, address: str) -> Table[Output]:
        """The coins that an address can spend, also those that wait for a block."""
        lock = self.rpc.validateaddress(address).get("lock", "")
        found = self.rpc.getaddressutxos({"addresses": [address]})["utxos"]
        return Table(Output(coin["txid"], coin["index"], coin["value"], lock) for coin in found if coin["spent_by"] is None)

    def message_to_sign(self, unsigned: bytes) -> bytes:
        """What all signatures of a transaction sign. `unsigned` are its bytes without the witnesses."""
        expect(unsigned, bytes, "`message_to_sign` needs the bytes of a transaction", "node.message_to_sign(transaction.unsigned)")
        outpoints = [unpack_from("<32sI", unsigned, 12 + 36 * place) for place in range(int.from_bytes(unsigned[4:12], "little"))]
        spent = b"".join(self._find_coin(txid[::-1].hex(), index) for txid, index in outpoints)
        genesis = bytes.fromhex(self.rpc.getblockhash(0))[::-1]
        return tagged_hash("tallystick/sighash", genesis + unsigned + spent)

    def _find_coin(self, txid: str, index: int) -> bytes:
        # The coin may be spent already: whether a node accepts that is another question.
        try:
            coin = self.rpc.getrawtransaction(txid, 1)["vout"][index]
        except (Refused, IndexError):
            raise TallyError(f"{self.name} knows no coin {txid}:{index}", "the txid in a transaction has its bytes reversed") from None
        return pack("<Q32s", coin["value"], bytes.fromhex(coin["lock"]))

    def send_transaction(self, transaction: Transaction | bytes | str) -> str:
        """Sends a transaction, also as bytes or in hex, and returns its txid. Raises `Refused` with the rule that it breaks."""
        try:
            txid = self.rpc.sendrawtransaction(hex_of(transaction))
        except Refused as refusal:
            # A node checks no signature if the coin is gone. A student who changes a payment of the chain would learn nothing.
            is_gone = refusal.rule == "IN-01" or refusal.code == ALREADY_IN_CHAIN
            if is_gone and self._is_forged(Transaction(hex_of(transaction), program=self._programs)):
                raise refusal.reworded(f"{refusal.message}. Its signature is not valid either", refusal.hint) from None
            raise
        if network := self._network():
            network.spread(txid)
        return txid

    def _is_forged(self, transaction: Transaction) -> bool:
        """Whether an input with a single key has a signature that does not fit. Without the coins, nobody can tell."""
        try:
            message = self.message_to_sign(transaction.unsigned)
        except TallyError:
            return False
        values = {field.name: field.value for field in transaction.fields}
        witnesses = [name.removesuffix("policy.kind") for name, value in values.items() if name.endswith(".witness.policy.kind") and value == "0 key"]
        signed = ((values[f"{witness}policy"], values.get(f"{witness}signatures[0]", "")) for witness in witnesses)
        return not all(verify(bytes.fromhex(key), message, bytes.fromhex(signature)) for key, signature in signed)

    def send_block(self, block: Block | bytes | str) -> None:
        """Sends a block, also as bytes or in hex. Raises `Refused` with the rule that it breaks."""
        reason = self.rpc.submitblock(hex_of(block))
        if reason is not None and reason not in NOT_FOLLOWED:
            raise Refused(f"{self.name}: {reason}", rule=self._rule_against(hex_of(block)) or rule_in(reason))
        if network := self._network():
            network.settle()

    def _rule_against(self, block: str) -> str | None:
        """The first rule that a block breaks. BIP 22 leaves no room for it in the answer of `submitblock`."""
        steps = self.rpc.checkblock(block)["steps"]
        return next((step["rule"] for step in steps if "rule" in step), None)

    def connect(self, *, shake_hands: bool = True) -> Peer:
        """Connects to it as a peer does, to send any message. Without the handshake, the node refuses all but `Version`."""
        magic = re.findall(r"^magic = (\d+)", (self._directory.parent / "network.toml").read_text(), re.MULTILINE)[0]
        peer = Peer(self.name, self.listens_at, int(magic), self._programs)
        if shake_hands:
            peer.shake_hands(bytes.fromhex(self.rpc.getblockhash(0))[::-1])
        return peer

    def _repr_html_(self) -> str | None:
        """Its state as a row, for notebooks."""
        try:
            row = {"name": self.name, "height": self.height, "tip": self.tip, "waiting": len(self.mempool), "peers": self.rpc.getconnectioncount()}
        except NodeDown:
            return None
        return Table([make_row(row)])._repr_html_()

    def __repr__(self) -> str:
        try:
            return printable(f"<{self.name}: height {self.height}, tip {self.tip[:12]}…, {self.rpc.getmempoolinfo()['size']} waiting>")
        except NodeDown:
            return f"<{self.name}: down>"


def hex_of(encoded: Transaction | Block | bytes | str) -> str:
    expect(encoded, (Transaction, Block, bytes, str), "a node needs a transaction, a block or bytes", "node.send_transaction(payment.transaction)")
    return encoded if isinstance(encoded, str) else encoded.hex() if isinstance(encoded, bytes) else encoded.hex
