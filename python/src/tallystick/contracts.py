"""Coins that several people own, that open later, or that pay many times."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, SupportsFloat

from .amounts import Amount, AnyAmount, exactly, rate, tally
from .command import BACKGROUND
from .errors import UNREACHABLE, Late, MaybeSent, Refused, TallyError, expect
from .interrupts import Shield
from .restorable import Restorable
from .wallet import Payment, Receiver, Wallet, receiver

if TYPE_CHECKING:
    from .network import Network


class Policy(Restorable):
    """Says who may spend coins, and when. Pay to it as to a wallet."""

    def __init__(self, network: Network, words: str, name: str | None = None) -> None:
        expect(words, str, "a policy is a text", 'net.policy("2 of (alice, bob, carol)")')
        self.name = name or words
        super().__init__(network, f"the policy {self.name!r}")
        named = set(re.findall(r"[a-z][a-z0-9-]*", words))
        self.people = [wallet for wallet in network.wallets if wallet.name in named]
        if not self.people:
            raise TallyError(f"{words!r} names nobody of this network", "name people, as in '2 of (alice, bob, carol)'")
        text = self.people[0].run("policy", "show", *self._keys(), "--", words)["text"]
        for wallet in self.people:
            self.address: str = wallet.run("policy", "add", "--yes", "--", self.name, text)["address"]
        self.node = self.people[0].node

    def _exists(self) -> bool:
        def knows_it(wallet: Wallet) -> bool:
            return not wallet.is_removed() and any(policy["address"] == self.address for policy in wallet.run(BACKGROUND, "policy", "list"))

        return all(knows_it(wallet) for wallet in self.people)

    def _keys(self) -> list[str]:
        """A key of each person: a new one, unless they know this policy already."""
        known = [policy["name"] for policy in self.people[0].run("policy", "list")]
        if self.name in known:
            keys = ["=".join(key) for key in self._named_keys()]
        else:
            keys = [f"{wallet.name}={wallet.run('policy', 'key')['key']}" for wallet in self.people]
        return [word for key in keys for word in ("--key", key)]

    def _named_keys(self) -> list[tuple[str, str]]:
        """The people of the policy, each with a key."""
        return re.findall(r"([a-z0-9-]+)=([0-9a-f]{64})", self.people[0].run("policy", "show", "--", self.name)["text"])

    def name_keys(self, message: str) -> str:
        """A message of the wallet with names in place of shortened keys."""
        for name, key in self._named_keys():
            message = message.replace(f"{key[:8]}…", name)
        return message

    @property
    def balance(self) -> Amount:
        """What is in blocks under this policy, in TALLY. Some of it may still be locked."""
        return self._balance()

    def _balance(self, *options: str) -> Amount:
        self.check_exists()
        held = self.people[0].run(*options, "policy", "list")
        return next((tally(policy["confirmed"]) for policy in held if policy["name"] == self.name), Amount(0))

    def prepare(self, to: Receiver | str, amount: AnyAmount, *, fee_rate: SupportsFloat | None = None) -> Draft:
        """Prepares a payment, which people must sign before it is sent."""
        self.check_exists()
        found = receiver(to, self.node)
        view = self.people[0].run("partial", "create", *rate(fee_rate), "--from", self.name, "--", found.address, f"{exactly(amount):f}")
        return Draft(self._network, self, found, exactly(amount), view)

    def pay(self, to: Receiver | str, amount: AnyAmount, *, signed_by: Sequence[Wallet], fee_rate: SupportsFloat | None = None) -> Payment:
        """Pays an amount in TALLY with the signatures of these people."""
        expect(signed_by, (list, tuple), "`signed_by` needs a list of people", "signed_by=[net.alice, net.bob]")
        draft = self.prepare(to, amount, fee_rate=fee_rate)
        for wallet in signed_by:
            draft.sign(wallet)
        return draft.send()

    def __repr__(self) -> str:
        if self.is_removed():
            return self._describe_removed()
        return f"<{self.name}: {self._balance(BACKGROUND)} TALLY>"


class Draft:
    """A payment that is not sent yet, because it needs signatures."""

    def __init__(self, network: Network, policy: Policy, to: Receiver, amount: Amount, view: dict[str, Any]) -> None:
        self._network = network
        self._policy = policy
        self._to = to
        self.amount = amount
        # What the program `wallet` says about it.
        self._view = view

    def sign(self, wallet: Wallet) -> None:
        """Adds the signature of this wallet. Raises `Refused` if the policy does not ask for one."""
        self._view = wallet.run("partial", "sign", "--yes", "-", text=self._view["partial"])

    @property
    def signed_by(self) -> list[str]:
        """The people who have signed."""
        return [signature["name"] for signature in self._view["signed"]]

    def send(self) -> Payment:
        """Sends it. Raises `Refused` if a signature is missing."""

        def finish(sent: dict[str, Any]) -> Payment:
            return Payment(sent["txid"], self._policy.name, self._to.name, self.amount, tally(self._view["fee"]), self._to.node)

        self._policy.check_exists()
        if isinstance(self._to, Restorable):
            self._to.check_exists()
        try:
            return self._policy.people[0].run_payment(["partial", "broadcast", "-"], finish, self._view["partial"])
        except MaybeSent:
            raise
        except Refused as refusal:
            raise refusal.reworded(self._policy.name_keys(refusal.message), refusal.hint) from None

    def __repr__(self) -> str:
        return f"<draft: {self._policy.name} pays {self._to.name} {self.amount} TALLY, signed by {', '.join(self.signed_by) or 'nobody'}>"


class Channel(Restorable):
    """A payment channel: one person pays another many times, and only two transactions reach the chain."""

    def __init__(self, network: Network, payer: Wallet, receiver: Wallet, directory: Path) -> None:
        super().__init__(network, f"the channel from {payer.name} to {receiver.name}")
        self.payer = payer
        self.receiver = receiver
        # What each of the two remembers of the channel.
        self._payers = directory / "payer"
        self._receivers = directory / "receiver"
        # A later channel may get the same directory.
        self._coin = self._read_coin()

    def _read_coin(self) -> object:
        """The coin that the channel locks; `None` before it is opened."""
        try:
            return json.loads(self._payers.read_text())["channel"]["coin"]
        except FileNotFoundError:
            return None

    def _exists(self) -> bool:
        return self._read_coin() == self._coin

    def open(self, amount: AnyAmount) -> None:
        """Locks the amount for payments to the receiver."""
        key = self.receiver.run("policy", "key")["key"]
        # It may be there already, if an amount was refused before.
        self._payers.parent.mkdir(parents=True, exist_ok=True)
        with Shield() as shield:
            try:
                self.payer.run("channel", "open", "--yes", "--", self._payers, key, self.receiver.address, f"{exactly(amount):f}")
            except Refused as refusal:
                if refusal.code != UNREACHABLE or not self._payers.exists():
                    raise
                shield.tell(f"{amount} TALLY may be locked. The channel is the last one of the network's `channels`")
                self._wait_for_answer(refusal)
            self._coin = self._read_coin()
            shield.tell("the channel was opened before the interrupt. It is the last one of the network's `channels`")
            for txid in self.payer.node.mempool:
                self._network.spread(txid)

    def _wait_for_answer(self, refusal: Refused) -> None:
        """Looks until a node has the first transaction. With each look, the wallet sends it again if necessary."""

        def is_accepted() -> bool:
            with suppress(Refused):
                return bool(self._ask_payer(BACKGROUND))
            return False

        try:
            self._network.wait(is_accepted)
        except Late:
            raise refusal from None

    def pay(self, amount: AnyAmount) -> None:
        """Pays at once and without a fee: nothing goes to the chain. The channel must be in a block. After an error, nothing was paid."""
        self.check_exists()
        with Shield() as shield:
            if not self._receivers.exists():
                self.receiver.run("channel", "accept", "--confirmations", 1, "--", self._receivers, "-", text=self._ask_payer()["opening"])
            # From what has arrived, because an earlier payment may be in the payer's file only.
            total = tally(self._ask_receiver()["paid"]) + exactly(amount)
            payment = self.payer.run("channel", "pay", f"--total={total:f}", "--", self._payers)
            self.receiver.run("channel", "receive", "--", self._receivers, "-", text=payment["message"])
            shield.tell(f"{self.receiver.name} got the {amount} TALLY before the interrupt. The same call pays again")

    @property
    def paid(self) -> Amount:
        """What the receiver has got so far, in TALLY."""
        return tally(self._status()["paid"])

    @property
    def left(self) -> Amount:
        """What the payer can still pay, in TALLY. The last transaction's fee comes from it too."""
        status = self._status()
        return tally(status["capacity"] - status["paid"])

    def _status(self, *options: str) -> dict[str, Any]:
        """The channel as the payer sees it, but only with payments that have arrived."""
        status = self._ask_payer(*options)
        if status["state"] in ("opening", "open"):
            status["paid"] = self._ask_receiver(*options)["paid"] if self._receivers.exists() else 0
        return status

    def _ask_payer(self, *options: str) -> dict[str, Any]:
        self.check_exists()
        status: dict[str, Any] = self.payer.run(*options, "channel", "status", "--", self._payers)
        return status

    def _ask_receiver(self, *options: str) -> dict[str, Any]:
        status: dict[str, Any] = self.receiver.run(*options, "channel", "status", "--", self._receivers)
        return status

    def close(self) -> None:
        """Sends the last payment to the chain. With the next block, the receiver has what was paid."""
        self.check_exists()
        self.receiver.run("channel", "close", "--", self._receivers)

    def take_rest(self) -> Payment:
        """Returns the rest to the payer's wallet. This needs the block that closes the channel."""
        rest = self._ask_payer().get("change")
        if rest is None:
            raise TallyError("no block has closed this channel yet", "call `close`, then mine a block")
        return self.payer.pay_itself("send", "--from", rest, self.payer.address, "max")

    def __repr__(self) -> str:
        if self.is_removed():
            return self._describe_removed()
        status = self._status(BACKGROUND)
        return f"<{self.payer.name} has paid {self.receiver.name} {tally(status['paid'])} of {tally(status['capacity'])} TALLY: {status['state']}>"
