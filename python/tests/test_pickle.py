"""What a network returns can travel to another process."""

import gc
import pickle
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from typing import TypeVar

import pytest

from tallystick import MaybeSent, Network, NodeDown, NotRunning, Refused, Wallet

T = TypeVar("T")


def copy(value: T) -> T:
    same: T = pickle.loads(pickle.dumps(value))
    return same


def test_wallet_pays_in_another_process(network: Network) -> None:
    with ProcessPoolExecutor(1, mp_context=get_context("spawn")) as pool:
        payment = pool.submit(Wallet.pay, network.alice, network.bob, 1).result()
    network.mine()
    assert payment.confirmations == 1 and network.bob.balance == 1001
    assert payment.node in network.nodes and copy(payment) == payment


def test_copy_does_not_end_the_network(network: Network) -> None:
    copy(network).close()
    node = copy(network.nodes[0])
    gc.collect()
    txid = node.send_transaction(network.alice.sign(network.bob, 1))
    assert all(txid in other.mempool for other in network.nodes)
    assert copy(network.policy("alice and bob")).balance == 0


def test_copy_does_not_keep_the_network_running() -> None:
    net = Network(nodes=1)
    payment, alice = copy((net.alice.pay(net.bob, 1), net.alice))
    del net
    assert copy(payment).amount == 1
    with pytest.raises(NodeDown, match="its network was closed"):
        _ = payment.confirmations
    with pytest.raises(NotRunning):
        _ = alice.history


@pytest.mark.parametrize("error", [Refused("HDR-01: too high", "mine", -25), MaybeSent("ab" * 32, "no answer")], ids=lambda error: type(error).__name__)
def test_errors_keep_their_text_and_fields(error: Refused) -> None:
    same = copy(error)
    assert (type(same), str(same), vars(same)) == (type(error), str(error), vars(error))


def test_connection_says_what_to_pickle_instead(network: Network) -> None:
    with network.nodes[0].connect() as peer, pytest.raises(TypeError, match="pickle the node"):
        pickle.dumps(peer)
