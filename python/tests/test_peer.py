"""A connection to a node as its peer."""

from collections.abc import Iterator
from struct import pack

import pytest

from tallystick import Late, Network, Peer, Refused


@pytest.fixture(scope="module")
def net() -> Iterator[Network]:
    with Network(nodes=1) as net:
        net.mine()
        yield net


@pytest.fixture
def peer(net: Network) -> Iterator[Peer]:
    with net.nodes[0].connect() as peer:
        yield peer


def test_node_answers_a_ping(peer: Peer) -> None:
    peer.send("Ping", pack("<Q", 7))
    pong = peer.receive("Pong")
    assert pong.content == pack("<Q", 7)
    assert (pong.fields[-1].name, pong.fields[-1].value) == ("nonce", "7")
    assert "nonce" in repr(pong)
    assert pong.fields[0].value.isdigit(), "the magic number is this network's"


def test_node_sends_its_headers(net: Network, peer: Peer) -> None:
    genesis = bytes.fromhex(net.nodes[0].block(0).hash)[::-1]
    peer.send("GetHeaders", pack("<Q", 1) + genesis + bytes(32))
    headers = peer.receive("Headers")
    assert headers.content[8:88] == net.nodes[0].block(1).header


def test_node_says_why_it_hangs_up(net: Network, peer: Peer) -> None:
    header = net.nodes[0].new_block().header
    peer.send("Headers", pack("<Q", 1) + header)
    with pytest.raises(Refused, match="hangs up") as refused:
        peer.receive("Pong")
    assert refused.value.rule == "HDR-01"


def test_node_hangs_up_on_broken_bytes(peer: Peer) -> None:
    peer.send_raw(b"What time is it?")
    with pytest.raises(Refused, match="hangs up"):
        peer.receive("Pong")


def test_message_before_the_handshake_ends_the_connection(net: Network) -> None:
    with net.nodes[0].connect(shake_hands=False) as peer:
        peer.send("Ping", pack("<Q", 7))
        with pytest.raises(Refused, match="hangs up"):
            peer.receive("Pong")


def test_wrong_names_and_late_answers_are_errors(peer: Peer) -> None:
    with pytest.raises(ValueError, match="there is no message 'Hello'"):
        peer.send("Hello")
    with pytest.raises(Late):
        peer.receive("Filters", timeout=0.01)
