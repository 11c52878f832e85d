"""What the last three lessons build on: real filters, a channel without a wallet, and a node with a student's parts."""

import tempfile
from pathlib import Path

import pytest

from tallystick import Network, Refused, TallyError
from tallystick.lessons import coffee, light_wallet, smallest_node


def test_light_wallet_finds_the_blocks_of_the_lesson() -> None:
    with Network(nodes=1) as net:
        locks, peer = light_wallet.busy_day(net), light_wallet.Connection(net.nodes[0])
        filters = peer.filters()
        assert light_wallet.matches(filters, locks) == [2, 5, 8]
        transactions = [transaction for height in (2, 5, 8) for transaction in peer.transactions(height)]
        assert sorted(light_wallet.unspent(transactions, locks)) == [200_000_000, 300_000_000]


def test_refund_is_possible_just_after_the_deadline() -> None:
    with Network(nodes=1) as net:
        channel = coffee.Channel(net)
        net.mine(coffee.WAIT - 2)
        assert coffee.deadline(channel, net.nodes[0].height + 1).state == "right"
        with pytest.raises(Refused):
            net.mine(payments=[channel.refund()])
        net.mine()
        net.mine(payments=[channel.refund()])
        assert not net.nodes[0].coins(channel.address)


def test_students_node_mines_on_a_real_network() -> None:
    with Network(nodes=2) as net:
        carol, node = net.person("carol", 1), smallest_node.MyNode()
        net.mine(2)
        payment = net.alice.pay(net.bob, 5)
        node.parts["reward"] = lambda network, height, waiting: 1000 * height
        node.join(net, carol.address)
        assert payment.confirmations == 2
        assert sorted(coin.value for coin in net.nodes[1].coins(carol.address)) == [3000, 4000, 100_000_000]

        node.parts["reward"] = lambda network, height, waiting: height // 0
        with pytest.raises(TallyError, match="`reward` ends with an error: `ZeroDivisionError"):
            node.join(net, carol.address)


def test_failed_examination_keeps_no_part_and_no_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    node = smallest_node.MyNode()
    assert smallest_node.is_good_header(node, lambda header, parent: True).state == "wrong"
    assert capsys.readouterr().out.split()[-2:] == ["read", "rules.md#hdr-01"]
    assert not node.parts
    assert not list(tmp_path.iterdir())
