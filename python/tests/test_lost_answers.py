"""One purpose, one payment: with answers that are lost, with interrupts, and with wallets that are busy."""

import fcntl
import json
import os
import signal
from base64 import b64encode
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest

from tallystick import Interrupted, MaybeSent, Network, Refused, TallyWarning

Answers = Callable[[str], bool]


class Proxy(ThreadingHTTPServer):
    """Passes JSON-RPC on to a node. If `answers` says no to a method, the node still gets the call, but the connection ends without its answer."""

    daemon_threads = True
    answers: Answers = staticmethod(lambda _: True)

    def __init__(self, node: Path) -> None:
        self.node = json.loads((node / "node.json").read_text())["rpc"]
        self.cookie = b64encode((node / ".cookie").read_bytes()).decode()
        super().__init__(("127.0.0.1", 0), Handler)


class Handler(BaseHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        pass

    def do_POST(self) -> None:
        assert isinstance(self.server, Proxy)
        body = self.rfile.read(int(self.headers["Content-Length"]))
        connection = HTTPConnection(self.server.node)
        connection.request("POST", "/", body, {"Authorization": f"Basic {self.server.cookie}", "Content-Type": "application/json"})
        answer = connection.getresponse()
        text = answer.read()
        connection.close()
        if self.server.answers(json.loads(body)["method"]):
            self.send_response(answer.status)
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)


@pytest.fixture
def proxy(network: Network) -> Iterator[Proxy]:
    """Stands between Alice's wallet and the only node that it knows."""
    with Proxy(network.directory / network.alice.node.name) as proxy:
        Thread(target=proxy.serve_forever).start()
        settings = network.directory / "alice.wallet.toml"
        general, entry, *_ = settings.read_text().split("[[rpc]]")
        settings.write_text(f"{general}[[rpc]]{entry}".replace(proxy.node, f"127.0.0.1:{proxy.server_port}"))
        yield proxy
        proxy.shutdown()


def test_lost_answer_is_found_again(network: Network, proxy: Proxy) -> None:
    first = iter(["sendrawtransaction"])
    proxy.answers = lambda method: method != "sendrawtransaction" or next(first, None) is None
    payment = network.alice.pay(network.bob, 5)
    assert next(first, None) is None, "an answer was lost"
    network.mine()
    assert payment.confirmations == 1
    assert network.bob.balance == 1005
    assert network.alice.pay(network.bob, 5) != payment, "the first one was reported"


def test_payment_without_an_answer_says_so(network: Network, proxy: Proxy, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(network, "wait", partial(network.wait, timeout=0))
    alice, pay = network.alice, partial(network.alice.pay, network.bob, 5, purpose="ORDER-17")
    asked: list[str] = []

    def falls_silent(method: str) -> bool:
        asked.append(method)
        return "sendrawtransaction" not in asked

    proxy.answers = falls_silent
    with pytest.raises(Refused, match=r"may have been sent: .*\nhint: do not pay again") as raised:
        pay()
    assert isinstance(raised.value, MaybeSent)
    proxy.answers = lambda _: True
    monkeypatch.undo()
    with pytest.warns(TallyWarning, match=f"{raised.value.txid} of 5.* had no answer, but a node has it"):
        assert pay().txid == raised.value.txid
    network.mine()
    assert network.bob.balance == 1005
    assert len(alice.history) == 2


def test_purpose_is_paid_once(network: Network) -> None:
    alice, bob = network.alice, network.bob
    payment = alice.pay(bob, 5, purpose="ORDER-17")
    assert alice.pay(bob, 5, purpose="ORDER-17") == payment
    network.mine()
    assert alice.pay(bob, 5, purpose="ORDER-17") == payment
    with pytest.raises(Refused, match="ORDER-17"):
        alice.pay(bob, 6, purpose="ORDER-17")
    alice.pay(bob, 5, purpose="ORDER-18")
    assert [(order.purpose, order.status) for order in alice.orders if order.purpose] == [("ORDER-18", "pending"), ("ORDER-17", "paid")]
    found = alice.order("ORDER-17")
    assert found is not None
    assert (found.txid, found.fee, alice.order("ORDER-19")) == (payment.txid, payment.fee, None)
    network.mine()
    assert bob.balance == 1010


def interrupt_before(network: Network, script: Path, command: str) -> None:
    """Interrupts Python just before the wallet runs a command."""
    wallet = " ".join(network.programs.wallet)
    script.write_text(f'#!/bin/sh\ncase " $* " in *" {command} "*) kill -INT $PPID;; esac\nexec {wallet} "$@"\n')
    script.chmod(0o755)
    network.programs = replace(network.programs, wallet=[str(script)])


def test_interrupted_payment_says_that_it_was_sent(network: Network, tmp_path: Path) -> None:
    alice, bob = network.alice, network.bob
    interrupt_before(network, tmp_path / "wallet", "send")
    with pytest.raises(Interrupted, match=r"payment [0-9a-f]{64} was sent before the interrupt"):
        alice.pay(bob, 5)
    with pytest.raises(Interrupted, match="not enough funds"):
        alice.pay(bob, 5000)
    network.mine()
    assert bob.balance == 1005
    with pytest.raises(KeyboardInterrupt):
        signal.raise_signal(signal.SIGINT)


def test_programs_own_way_to_end_stays(network: Network, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    asked: list[int] = []
    usual = signal.signal(signal.SIGINT, lambda number, _: asked.append(number))
    try:
        interrupt_before(network, tmp_path / "wallet", "send")
        assert network.alice.pay(network.bob, 5).txid in network.nodes[0].mempool
    finally:
        signal.signal(signal.SIGINT, usual)
    assert asked == [signal.SIGINT]


def test_channel_pays_once_when_the_receiver_is_busy(network: Network) -> None:
    alice, bob = network.alice, network.bob
    channel = network.channel(alice, bob, 2)
    network.mine()
    channel.pay("0.1")
    with (network.directory / "bob.wallet.lock").open("r+") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        with pytest.raises(Refused, match="is in use by another wallet process"):
            channel.pay("0.3")
        assert str(channel.paid) == "0.1"
    channel.pay("0.1")
    assert repr(channel) == "<alice has paid bob 0.2 of 2 TALLY: open>"
    channel.close()
    network.mine()
    assert str(bob.balance) == "1000.2"


def test_refused_channel_is_not_listed(network: Network) -> None:
    with pytest.raises(Refused, match="not enough funds"):
        network.channel(network.alice, network.bob, 5000)
    assert network.channels == []
    network.channel(network.alice, network.bob, 5)
    assert len(network.channels) == 1


def test_later_payment_does_not_disappear(network: Network) -> None:
    carol = network.person("carol")
    network.mine()
    alice = network.alice
    alice.run("send", "--yes", alice.address, "max")
    network.mine()
    first = alice.pay(network.bob, 1)
    later = alice.pay(carol, 3)
    for replace_it in (alice.bump, alice.cancel):
        with pytest.raises(Refused, match=f"payment {later.txid} spends the change"):
            replace_it(first)
    alice.speed_up(later)
    network.mine()
    assert (first.confirmations, later.confirmations) == (1, 1)


def test_warnings_reach_the_owner(network: Network) -> None:
    alice, bob = network.alice, network.bob
    coins = [coin for coin in alice.coins if coin.spendable]
    theft = alice.sign(alice, 5, coins=coins)
    network.split([0, 1], [2, 3])
    payment = alice.pay(bob, 5, coins=coins)
    other = next(node for node in network.nodes if payment.txid not in node.mempool)
    other.send_transaction(theft)
    network.mine(at=other)
    network.heal()
    assert "TALLY" in repr(alice), "nobody has read the warning there"
    with pytest.warns(TallyWarning, match=f"your payment {payment.txid}") as warned:
        assert alice.balance < 1000
    assert os.path.basename(warned[0].filename) == os.path.basename(__file__)


def test_dropped_orders_are_retried_or_abandoned(network: Network) -> None:
    alice = network.alice
    alice.run("send", "--yes", alice.address, "max")
    network.mine()
    first = alice.pay(network.bob, 1)
    alice.pay(network.bob, 2, purpose="wanted")
    dropped = alice.pay(network.bob, 4, purpose="unwanted")

    # Unlike `bump`, `broadcast` does not make the removed payments again.
    with pytest.warns(TallyWarning, match="disappears with it"):
        alice.run("broadcast", "--replace", alice.run("bump", first.txid, "--dry-run")["hex"])

    unwanted, wanted, *_ = alice.orders
    assert alice.abandon(unwanted) == [dropped.txid]
    with pytest.raises(Refused, match="was abandoned"):
        alice.retry(unwanted)
    with pytest.raises(Refused, match="belongs to another wallet"):
        network.bob.retry(wanted)
    retried = alice.retry(wanted)
    assert retried is not None
    assert (retried.status, alice.retry(wanted)) == ("pending", retried)
