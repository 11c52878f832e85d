"""People's wallets, and the payments between them."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from types import NoneType
from typing import TYPE_CHECKING, Any, Protocol, SupportsFloat, TypeVar

from . import command
from .amounts import Amount, AnyAmount, exactly, rate, tally
from .errors import UNREACHABLE, Late, MaybeSent, NodeDown, NotRunning, Refused, WrongArgument, expect
from .html import with_title
from .interrupts import Shield
from .node import Node
from .restorable import Restorable
from .rows import make_row
from .table import Table
from .text import printable
from .transaction import Transaction

if TYPE_CHECKING:
    from .network import Network

T = TypeVar("T")

# Any text with fewer letters is not an address, but perhaps the name of a person.
SHORTEST = 32


class Receiver(Protocol):
    """Anybody and anything that has an address."""

    name: str
    address: str
    node: Node


@dataclass
class Stranger:
    """The unknown owner of an address."""

    name: str
    address: str
    node: Node
    """The payer's, because the receiver's is not known."""


def receiver(to: Receiver | str, payers: Node) -> Receiver:
    """The receiver with this address, unless it is one already."""
    if not hasattr(to, "address") and (not isinstance(to, str) or len(to) < SHORTEST):
        raise WrongArgument(f"{to!r} is not a wallet, a policy or an address", "people are written without quotes, such as `net.bob`")
    if isinstance(to, Restorable):
        to.check_exists()
    return Stranger(to, to, payers) if isinstance(to, str) else to


@dataclass(frozen=True)
class Payment:
    """A payment that was sent."""

    txid: str
    payer: str
    receiver: str
    amount: Amount
    fee: Amount
    node: Node
    """The receiver's node, or the payer's if the receiver is an address."""

    @property
    def confirmations(self) -> int:
        """The blocks that confirm it, as the receiver sees it; 0 while it waits, or if its block was dropped."""
        return self.confirmations_at(self.node)

    def confirmations_at(self, node: Node) -> int:
        """The blocks that confirm it in this node's chain."""
        try:
            return int(node.rpc("getrawtransaction", self.txid, 1).get("confirmations", 0))
        except Refused as error:
            if error.code != UNKNOWN:
                raise
            return 0

    @property
    def transaction(self) -> Transaction:
        """Its bytes, with the meaning of each."""
        return self.node.transaction(self.txid)

    def _repr_html_(self) -> str | None:
        """Who pays whom and how much, for notebooks."""
        row = {"payer": self.payer, "receiver": self.receiver, "amount": self.amount, "fee": self.fee}
        try:
            return Table([make_row({**row, "confirmations": self.confirmations, "txid": self.txid})])._repr_html_()
        except NodeDown:
            return None

    def __repr__(self) -> str:
        return printable(f"<{self.payer} pays {self.receiver} {self.amount} TALLY: {self.txid[:12]}…>")


# A wallet shows this many payments of its history.
SHOWN = 5

# A node's code for a transaction that it does not have.
UNKNOWN = -5


@dataclass(frozen=True)
class Coin:
    """A coin of a wallet: an output of a transaction that only this wallet can spend."""

    txid: str
    index: int
    amount: Amount
    address: str
    confirmations: int
    status: str
    """`confirmed`, `pending`, `immature` (a reward that is too young), or `spent` by a payment that waits for a block."""
    spendable: bool

    @property
    def name(self) -> str:
        """The name that commands use for it."""
        return f"{self.txid}:{self.index}"


@dataclass(frozen=True)
class Entry:
    """A line in the history of a wallet."""

    txid: str
    height: int | None
    """The height of its block."""
    time: int
    """In seconds since 1970."""
    amount: Amount
    """What the wallet got, or with a minus what it paid, including the fee."""
    fee: Amount
    confirmations: int
    ended: str | None
    """Why it will never be confirmed, such as `replaced`."""
    unsent: bool
    """Whether no node has it now. The wallet sends it again whenever you use it."""
    who: str | None
    """The person who was paid, or who has paid, if it is one of the network."""


@dataclass(frozen=True)
class Order:
    """Something that a wallet was asked to pay. However many transactions it takes, only one of them can be confirmed."""

    purpose: str | None
    status: str
    """Such as `pending`, `paid`, `blocked` or `cancelled`. `tally wallet orders --help` explains them all."""
    txid: str
    """The transaction that the status is about."""
    fee: Amount
    time: int | None
    """In seconds since 1970."""
    number: int | None = None
    """For `retry` and `abandon`."""
    reference: str | None = field(default=None, repr=False, compare=False)
    """The number with the start of the first txid. With it, a wallet refuses the order of another wallet."""


def _number_of(order: Order | int) -> int | None:
    number = order.number if isinstance(order, Order) else order
    expect(number, int, "this needs an order or its number", "alice.retry(alice.orders[0])")
    return number


def _reference_of(order: Order | int) -> str:
    return order.reference if isinstance(order, Order) and order.reference else str(_number_of(order))


class Wallet(Restorable):
    """The wallet of a person."""

    def __init__(self, network: Network, name: str, address: str, node: Node) -> None:
        super().__init__(network, f"the wallet of {name}")
        self.name = name
        self.address = address
        self.node = node
        """The node that this wallet asks first."""

    def _exists(self) -> bool:
        return any(wallet.name == self.name and wallet.address == self.address for wallet in self._network.wallets)

    def run(self, *words: object, text: str = "") -> Any:
        """Runs any command of the program `wallet`, such as `alice.run("policy", "key")`, and returns its JSON. `text` is its standard input."""
        found = self._run(words, text)
        if isinstance(found, dict) and "txid" in found:
            # The command may have sent this payment.
            self._network.spread(found["txid"])
        return found

    def _run(self, words: Iterable[object], text: str = "", accepted: tuple[int, ...] = (0,)) -> Any:
        self._network.check_open()
        self.check_exists()
        try:
            return command.run([*self.command, "--json", *map(str, words)], text, accepted)
        except Refused as refusal:
            if refusal.hint is None or str(self._network.directory) not in refusal.hint:
                raise
            # The hint is a command for a terminal.
            hint = "the wallet's `balance` is what it can spend now" if refusal.kind == "not_enough_funds" else None
            raise refusal.reworded(refusal.message, hint) from None

    @property
    def command(self) -> list[str]:
        """The first words of this wallet's command lines, for programs that run it themselves."""
        return [*self._network.programs.wallet, "--wallet", str(self._network.directory / f"{self.name}.wallet")]

    def pay(
        self,
        to: Receiver | str,
        amount: AnyAmount,
        *,
        fee_rate: SupportsFloat | None = None,
        coins: Iterable[Coin] = (),
        purpose: str | None = None,
        again: bool = False,
    ) -> Payment:
        """Pays an amount in TALLY to a wallet, a policy or an address. Returns when the payment has spread over all links that are not cut.

        A number is rounded to the nearest notch. The payment's `amount` says what was paid.

        `fee_rate` is in notches per byte. With `coins`, it spends exactly these. For the same `purpose`, such as `"ORDER-17"`, it pays at most once:
        repeated, it returns the first payment. Without a purpose, it repeats an equal payment that is in doubt, unless you say `again=True`.
        """
        found, exact = receiver(to, self.node), exactly(amount)
        options = ["--yes", *_for_purpose(purpose), *(["--again"] if again else [])]
        return self.run_payment(self._order(found, exact, fee_rate, coins, *options), lambda sent: self._payment(found, exact, sent))

    def sign(self, to: Receiver | str, amount: AnyAmount, *, fee_rate: SupportsFloat | None = None, coins: Iterable[Coin] = ()) -> Transaction:
        """The same payment, signed but not sent. `node.send_transaction` sends it."""
        signed = self._run(self._order(receiver(to, self.node), exactly(amount), fee_rate, coins, "--again", "--dry-run"))
        return Transaction(signed["hex"], program=self._network.programs)

    def _order(self, to: Receiver, amount: Amount, fee_rate: SupportsFloat | None, coins: Iterable[Coin], *options: str) -> list[str]:
        """The command that pays."""
        expect(coins, Iterable, "`coins` needs a list", "coins=[coin]")
        chosen = [word for coin in coins for word in ("--coins", coin.name)]
        return ["send", *rate(fee_rate), *chosen, *options, "--", to.address, f"{amount:f}"]

    def run_payment(self, words: list[str], finish: Callable[[dict[str, Any]], T], text: str = "") -> T:
        """Runs a command that pays, and waits until the payment has spread. Then `finish` makes the result from the command's JSON."""
        with Shield() as shield:
            try:
                sent: dict[str, Any] = self._run(words, text, accepted=(0, UNREACHABLE))
            except Refused as refusal:
                if refusal.code < 0:
                    raise MaybeSent(None, f"the program `wallet` was killed by signal {-refusal.code}") from None
                raise
            if sent.get("finished"):
                return finish(sent)
            txid = sent["txid"]
            if sent.get("answer") == "unknown":
                shield.tell(f"payment {txid} may have been sent. Do not pay again: the wallet sends it whenever you use it")
                self._wait_for_answer(txid)
                if words[0] in ("send", "retry"):
                    # The wallet must know that the caller gets this result, or it would take the next equal payment for a repetition.
                    with suppress(Refused):
                        sent = self._run([command.BACKGROUND, "retry", str(sent["order"]), "--yes"])
            shield.tell(f"payment {txid} was sent before the interrupt. The same call pays again, unless it has a `purpose`")
            self._network.spread(txid)
            return finish(sent)

    def _wait_for_answer(self, txid: str) -> None:
        """Looks until a node has a payment. With each look, the wallet sends it again if necessary."""
        problem = "no node accepts it"

        def is_accepted() -> bool:
            nonlocal problem
            try:
                entry = next((entry for entry in self.run(command.BACKGROUND, "history") if entry["txid"] == txid), {"unsent": True})
            except Refused as refusal:
                problem = refusal.message
                return False
            if "ended" in entry:
                raise Refused(f"payment {txid} is lost, because another one has spent its coins", "`retry` its order, which you find in `orders`")
            return not entry.get("unsent")

        try:
            self._network.wait(is_accepted)
        except Late:
            raise MaybeSent(txid, problem) from None

    def bump(self, payment: Payment, *, fee_rate: SupportsFloat | None = None) -> Payment:
        """Replaces a payment that waits for a block with the same one at a higher fee. Returns the new one.

        It is refused if a later payment spends the change of this one, and would disappear with it.
        """
        expect(payment, Payment, "`bump` needs a payment", "alice.bump(alice.pay(bob, 5))")
        words = ["bump", payment.txid, *rate(fee_rate)]
        self._preview(words, "`speed_up` with the later payment pays for both")
        return self.run_payment([*words, "--yes"], lambda sent: replace(payment, txid=sent["txid"], fee=tally(sent["fee"])))

    def cancel(self, payment: Payment, *, fee_rate: SupportsFloat | None = None) -> Payment:
        """Replaces a payment that waits for a block with one to this wallet itself. Returns the new one, or the old one if its coins are lost anyway.

        It is refused if a later payment spends the change of this one, and would disappear with it.
        """
        expect(payment, Payment, "`cancel` needs a payment", "alice.cancel(alice.pay(bob, 5))")
        words = ["cancel", payment.txid, *rate(fee_rate)]
        if "lost" in self._preview(words, "cancel the later payment first"):
            self.run(*words, "--yes")
            return payment
        return self.pay_itself(*words)

    def _preview(self, words: list[str], instead: str) -> dict[str, Any]:
        """What a replacement would do. On a terminal, the owner sees first which other payments disappear, and can say no."""
        preview: dict[str, Any] = self.run(command.BACKGROUND, *words, "--dry-run")
        for later in preview.get("drops", []):
            raise Refused(f"your payment {later} spends the change of this one, and would disappear with it: nothing was changed", instead)
        return preview

    def speed_up(self, payment: Payment, *, fee_rate: SupportsFloat | None = None) -> Payment:
        """Spends from a payment that waits for a block, sent or received, with a fee that pays for both. Returns the new payment, to this wallet itself."""
        expect(payment, Payment, "`speed_up` needs a payment", "bob.speed_up(alice.pay(bob, 5))")
        return self.pay_itself("speed-up", payment.txid, *rate(fee_rate))

    def pay_itself(self, *words: str) -> Payment:
        """Runs a command that moves coins to this wallet."""

        def finish(sent: dict[str, Any]) -> Payment:
            outputs = self.run("transaction", sent["txid"])["outputs"]
            return self._payment(self, tally(sum(output["value"] for output in outputs)), sent)

        return self.run_payment([*words, "--yes"], finish)

    def _payment(self, to: Receiver, amount: Amount, sent: dict[str, Any]) -> Payment:
        return Payment(sent["txid"], self.name, to.name, amount, tally(sent["fee"]), to.node)

    @property
    def balance(self) -> Amount:
        """What it can spend now, in TALLY."""
        return self._balance()

    def _balance(self, *options: str) -> Amount:
        return tally(self.run(*options, "balance")["spendable"])

    @property
    def coins(self) -> Table[Coin]:
        """Its coins, also those that it cannot spend yet."""
        return Table(
            Coin(coin["txid"], coin["index"], tally(coin["value"]), coin["address"], coin["confirmations"], coin["status"], coin["spendable"])
            for coin in self.run("coins")
        )

    @property
    def orders(self) -> Table[Order]:
        """What it was asked to pay, the newest first. A finished order without a purpose is only in the `history`."""
        return Table(self._orders())

    def order(self, purpose: str) -> Order | None:
        """Looks up the order with this purpose, if there is one. It pays nothing."""
        expect(purpose, str, "a purpose is a text", 'alice.order("ORDER-17")')
        return next(iter(self._orders(purpose)), None)

    def retry(self, order: Order | int, *, fee_rate: SupportsFloat | None = None, anyway: bool = False) -> Order | None:
        """Does what an order needs to get paid, and never pays it twice. Returns the order, or `None` if it is paid and only in the `history`.

        It is refused if a later transaction of this wallet pays one of the recipients, or if the node cannot rule that out,
        unless you say `anyway=True`.
        """
        number = _number_of(order)
        words = ["retry", _reference_of(order), "--yes", *rate(fee_rate), *(["--anyway"] if anyway else [])]
        return self.run_payment(words, lambda _: next((found for found in self._orders() if found.number == number), None))

    def abandon(self, order: Order | int) -> list[str]:
        """Ends a stuck order, and frees its coins. Returns the ids of its transactions that may still confirm."""
        return list(self.run("abandon", _reference_of(order), "--yes")["may_confirm"])

    def _orders(self, purpose: str | None = None) -> list[Order]:
        found = self.run("orders", *_for_purpose(purpose))
        return [
            Order(order["purpose"], order["status"], order["txid"], tally(order["fee"]), order["time"], order["order"], order.get("reference"))
            for order in found
        ]

    @property
    def history(self) -> Table[Entry]:
        """What it has paid and got, the newest first."""
        return self._history()

    def _history(self, *options: str) -> Table[Entry]:
        people = {wallet.name for wallet in self._network.wallets}
        return Table(
            Entry(
                entry["txid"],
                entry["height"],
                entry["time"],
                tally(entry["net"]),
                tally(entry["fee"]),
                entry["confirmations"],
                entry.get("ended", {}).get("reason"),
                entry.get("unsent", False),
                next((name for name in entry.get("to", [entry.get("from")]) if name in people), None),
            )
            for entry in self.run(*options, "history")
        )

    def _repr_html_(self) -> str | None:
        """The balance and the last payments, for notebooks."""
        if self.is_removed():
            return None
        try:
            entries = self._history(command.BACKGROUND)[:SHOWN]
            last = Table(
                make_row({"amount": entry.amount, "who": entry.who, "fee": entry.fee, "confirmations": entry.confirmations, "txid": entry.txid})
                for entry in entries
            )
            return with_title(f"{self.name}: {self._balance(command.BACKGROUND)} TALLY", last._repr_html_())
        except (NotRunning, Refused):
            return None

    def __repr__(self) -> str:
        try:
            if self.is_removed():
                return self._describe_removed()
            return f"<{self.name}: {self._balance(command.BACKGROUND)} TALLY>"
        except (NotRunning, Refused):
            return f"<{self.name}: no node answers>"


def _for_purpose(purpose: str | None) -> list[str]:
    expect(purpose, (str, NoneType), "a purpose is a text", 'alice.pay(bob, 5, purpose="ORDER-17")')
    return [] if purpose is None else [f"--purpose={purpose}"]
