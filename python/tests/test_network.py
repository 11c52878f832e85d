"""Real nodes, driven from Python."""

import os
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from pathlib import Path
from socket import socket

import pytest

from tallystick import Late, Network, NodeDown, NotRunning, ProgramMissing, Refused, StartFailed, TallyError, WrongArgument, keys
from tallystick.programs import find


def processes_in(directory: Path) -> list[str]:
    """The command lines that name this directory."""
    found = subprocess.run(["ps", "-A", "-ww", "-o", "args="], capture_output=True, text=True, check=True)
    return [line for line in found.stdout.splitlines() if str(directory) in line]


def test_many_networks_at_a_time_leave_nothing() -> None:
    def live(_: int) -> None:
        with Network(nodes=2) as net:
            net.person("carol")
            assert processes_in(net.directory)
        assert not net.directory.exists()
        assert processes_in(net.directory) == []

    with ThreadPoolExecutor(4) as tests:
        assert len(list(tests.map(live, range(12)))) == 12


def test_network_ends_with_a_killed_python(network: Network) -> None:
    script = "from tallystick import Network; net = Network(nodes=2); net.person('carol'); print(net.directory, flush=True); input()"
    python = subprocess.Popen([sys.executable, "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    assert python.stdin is not None and python.stdout is not None
    directory = Path(python.stdout.readline().strip())
    assert processes_in(directory)
    python.kill()
    python.communicate()
    network.wait(lambda: not directory.exists() and not processes_in(directory))
    assert network.nodes[0].is_running, "another network goes on"


def test_close_cleans_up_after_a_killed_testnet() -> None:
    net = Network(nodes=2)
    assert net._up is not None
    net._up.kill()
    net.close()
    assert not net.directory.exists()
    assert processes_in(net.directory) == []


def test_closed_network_says_so() -> None:
    with Network(nodes=1) as net:
        alice, node = net.alice, net.nodes[0]
    for ask in (net.mine, lambda: net.person("carol"), lambda: alice.balance):
        with pytest.raises(NotRunning, match="this network was closed") as closed:
            ask()
        assert closed.value.__cause__ is None
    with pytest.raises(NodeDown, match="its network was closed"):
        node.rpc.uptime()


def test_payment_survives_a_reorganisation(network: Network) -> None:
    network.split([0, 1], [2, 3])
    payment = network.alice.pay(network.bob, 2.5)
    network.mine(at=0)
    assert payment.confirmations_at(network.nodes[0]) == 1
    assert payment.confirmations == 0, "Bob's node is on the other side"
    network.mine(2, at=2)
    network.heal()
    assert [node.height for node in network.nodes] == [2, 2, 2, 2]
    assert payment.confirmations_at(network.nodes[0]) == 0
    assert network.nodes[0].mempool == [payment.txid], "it waits again"
    network.mine(at=0)
    assert payment.confirmations == 1
    assert network.bob.balance == Decimal("1002.5")
    assert network.alice.balance == Decimal("997.5") - payment.fee
    assert repr(network.bob) == "<bob: 1002.5 TALLY>"


def test_payments_reach_every_miner(network: Network) -> None:
    alice, bob, nodes = network.alice, network.bob, network.nodes
    for link in network.state()["links"]:
        network.slow(link["a"], link["b"], 0.1)

    def cross_a_repaired_link() -> str:
        network.split([0], [1, 2, 3])
        payment = alice.pay(bob, 1)
        network.heal()
        return payment.txid

    ways: list[Callable[[], str]] = [
        lambda: alice.pay(bob, 1).txid,
        lambda: alice.run("send", "--yes", bob.address, "1")["txid"],
        lambda: nodes[0].send_transaction(alice.sign(bob, 1)),
        cross_a_repaired_link,
    ]
    for send in ways:
        txid = send()
        assert [txid in node.mempool for node in nodes] == [True] * 4
        block = nodes[3].new_block([txid]).solve()
        nodes[3].send_block(block)
        assert [node.tip for node in nodes] == [block.hash] * 4


def test_slow_link_delays_blocks() -> None:
    with Network(nodes=2) as net:
        net.slow(0, 1, 0.4)
        for height in [1, 2]:
            before = time.monotonic()
            net.mine()
            assert net.nodes[1].height == height
            assert time.monotonic() - before >= 0.4
            # The link stays slow when a node starts again.
            net.kill(1)
            net.start(1)
        with pytest.raises(Refused, match="a message takes 0 to 5 seconds, not 50"):
            net.slow(0, 1, 50)
        net.heal()
        # The control room asks the nodes for their peers a few times a second.
        net.wait(lambda: [link["state"] for link in net.state()["links"]] == ["up"])


def test_killed_node_catches_up(network: Network) -> None:
    network.kill("node-4")
    assert not network.nodes[3].is_running
    assert repr(network.nodes[3]) == "<node-4: down>"
    with pytest.raises(NodeDown, match="node-4 does not answer"):
        print(network.nodes[3].height)
    tip = network.mine(2)
    network.start("node-4")
    assert network.nodes[3].tip == tip


def test_things_show_themselves_without_nodes() -> None:
    with Network(nodes=1) as net:
        bob = net.bob
        # The control room learns of the first block just after the node.
        assert repr(net).startswith("0  ")
        net.kill(0)
        assert repr(bob) == "<bob: no node answers>"
        assert repr(net).startswith("0  ")
    assert repr(net).endswith(": not running>")


def test_node_far_behind_is_shown(monkeypatch: pytest.MonkeyPatch) -> None:
    with Network(nodes=2) as net:
        net.cut(0, 1)
        net.mine(65)
        # Unlike the original, this does not hide that it has waited in vain.
        monkeypatch.setattr(net, "_settle", net.wait)
        assert repr(net).startswith("… 6 earlier blocks  ← node-2\n6  ")


def test_copy_of_a_running_network_is_stopped(network: Network, tmp_path: Path) -> None:
    for name in ("network.toml", "settings.json", "state.json", "control.json", "up.lock"):
        (tmp_path / name).write_bytes((network.directory / name).read_bytes())
    with pytest.raises(NotRunning, match="no network runs in"):
        Network.attach(tmp_path)


def test_attached_network_goes_on(network: Network) -> None:
    with Network.attach(network.directory) as same:
        same.mine()
        assert len(same.nodes) == 4
    assert network.nodes[0].height == 1


def test_refusals_say_why(network: Network) -> None:
    with pytest.raises(Refused, match="not enough funds") as refused:
        network.alice.pay(network.bob, 2000)
    assert refused.value.hint
    with pytest.raises(ValueError, match="'much' is not an amount"):
        network.alice.pay(network.bob, "much")
    with pytest.raises(Refused, match="more than 8 decimals"):
        network.alice.pay(network.bob, 1e-9)
    with pytest.raises(TallyError, match="there is no node 4\nhint: there are node-1, node-2"):
        network.mine(at=4)
    with pytest.raises(TallyError, match="there is no wallet 'eve'"):
        network.wallet("eve")
    with pytest.raises(ValueError, match="only one"):
        network.split([0, 1], [1, 2])
    with pytest.raises(Refused, match="no transaction") as unknown:
        network.nodes[0].rpc("getrawtransaction", "00" * 32)
    assert unknown.value.code == -5
    with pytest.raises(Late):
        network.wait(lambda: False, timeout=0)


def test_wrong_arguments_say_what_is_right(network: Network) -> None:
    alice, bob = network.alice, network.bob
    payment = alice.sign(bob, 5)
    mistakes: list[tuple[Callable[..., object], list[object], str]] = [
        (Network, ["three"], "whole number of nodes, not 'three'"),
        (network.mine, ["3"], "whole number of blocks, not '3'"),
        (network.mine, [1.5], "whole number of blocks, not 1.5"),
        (network.split, ["node-1", "node-2"], "needs lists of nodes, not 'node-1'"),
        (network.slow, [0, 1, "long"], "a time in seconds, not 'long'"),
        (network.wait, [3], "needs a function"),
        (network.person, [5], "needs a name, not 5"),
        (network.policy, [alice], "a policy is a text"),
        (network.channel, ["alice", bob, 5], "two wallets, not 'alice'"),
        (alice.pay, [bob, -5], "an amount cannot be negative"),
        (alice.pay, ["bob", 5], "'bob' is not a wallet.*\nhint: people are written without quotes"),
        (alice.pay, [5, bob], "5 is not a wallet"),
        (alice.cancel, [bob], "needs a payment"),
        (payment.change, ["outputs[0].value", 5.5], "a whole number or bytes, not 5.5"),
        (payment.change, ["outputs[0].lock", bob], "a whole number or bytes, not <bob"),
        (payment.change, ["outputs[0].value", -1], "no room for -1"),
        (keys.sign, [b"message", 5], "the secret key is a number and comes first"),
    ]
    for function, arguments, message in mistakes:
        with pytest.raises(WrongArgument, match=message):
            function(*arguments)
    with pytest.raises(AttributeError, match=r'carol = net.person\("carol"\)'):
        getattr(network, "carol")  # noqa: B009


def test_notebooks_show_the_line_and_the_message(network: Network, tmp_path: Path) -> None:
    cell = tmp_path / "cell.py"
    cell.write_text("def mine():\n    network.mine(at=9)\n\nmine()\n")
    with pytest.raises(TallyError) as raised:
        exec(compile(cell.read_text(), cell, "exec"), {"__name__": "__main__", "network": network})
    shown = "\n".join(raised.value._render_traceback_())
    assert shown == "line 2: network.mine(at=9)\n\nTallyError: there is no node 9\nhint: there are node-1, node-2, node-3, node-4, or 0 to 3"


def test_start_errors_say_what_to_do(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(ProgramMissing, match="there is no program '/missing/tally'\nhint: install `tally`"):
        Network(program="/missing/tally")
    with pytest.raises(NotRunning, match="no network runs in"):
        Network.attach(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with pytest.raises(StartFailed, match=r"31 is not in 1\.\.=30$"):
        Network(nodes=31)
    with socket() as other:
        other.bind(("127.0.0.1", 0))
        other.listen()
        port = other.getsockname()[1]
        with pytest.raises(StartFailed, match=f"cannot listen on 127.0.0.1:{port}.*\nhint: choose another --web"):
            Network(nodes=1, web=port)
    assert list(tmp_path.iterdir()) == []


def test_programs_may_be_separate(tmp_path: Path) -> None:
    """Cargo also builds `testnet` and `wallet` alone. These scripts stand for them."""
    programs = find(None)
    for name, command in {"testnet": programs.testnet, "wallet": programs.wallet}.items():
        program = tmp_path / name
        program.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
        program.chmod(0o755)
    with Network(nodes=1, program=tmp_path / "testnet") as net:
        assert net.alice.balance == 1000


def test_interrupt_reaches_only_python(network: Network) -> None:
    """Notebooks send Ctrl-C to the whole process group."""
    assert network._up is not None
    assert os.getpgid(network._up.pid) != os.getpgid(0)
    with pytest.raises(KeyboardInterrupt):
        network.wait(lambda: signal.raise_signal(signal.SIGINT))
    assert network.mine()


def test_a_seed_gives_the_hashes_of_the_command_line(tmp_path: Path) -> None:
    """docs/src/testnet.md shows the same values."""
    with Network(nodes=1, seed=7) as net:
        net.save(tmp_path / "start.tar.gz")
        for _ in range(2):
            assert net.alice.pay(net.bob, "12.5").txid == "35e35e44d7b7a2c3c53c36ffa7c130850798086c7216d64debd41f9071f12de7"
            assert net.mine() == "00004872a1a4eff01249cc5f1fb46840509f182942de3f454386294abc956e8d"
            net.person("carol")

            with pytest.raises(Refused, match="carol"):
                Network.attach(net.directory).restore(tmp_path / "start.tar.gz")
            net.restore(tmp_path / "start.tar.gz")
            assert [wallet.name for wallet in net.wallets] == ["alice", "bob", "miner"]
            assert net.bob.balance == 1000


def test_what_a_restore_removes_raises(tmp_path: Path) -> None:
    with Network(nodes=1) as net:
        alice = net.alice
        alice.pay(net.bob, 1)
        net.mine()
        net.save(tmp_path / "start.tar.gz")
        carol = net.person("carol")
        shared = net.policy("alice and bob")
        channel = net.channel(alice, net.bob, 2)
        net.mine()
        net.restore(tmp_path / "start.tar.gz")

        assert [alice.history[0].who, net.bob.history[0].who] == ["bob", "alice"]
        # Another one with the same name or directory does not count.
        net.person("carol")
        net.channel(alice, net.bob, 3)
        for use in (lambda: alice.pay(carol, 1), lambda: carol.balance, lambda: alice.pay(shared, 1), lambda: shared.balance, lambda: channel.left):
            with pytest.raises(TallyError, match="has gone back"):
                use()
        assert all("removed by `restore`" in repr(thing) for thing in (carol, shared, channel))
