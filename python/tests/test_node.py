"""What a node shows."""

import pytest

from tallystick import Network, Refused


def test_mempool_shows_fees_and_contains_ids(network: Network) -> None:
    node = network.nodes[0]
    payment = network.alice.pay(network.bob, 1, fee_rate=2)
    child = network.alice.pay(network.bob, 1, fee_rate=7, coins=[coin for coin in network.alice.coins if coin.txid == payment.txid])
    assert payment.txid in node.mempool
    assert {waiting.txid: waiting.fee_rate for waiting in node.mempool} == {payment.txid: 2, child.txid: 7}
    assert [waiting.depends for waiting in node.mempool if waiting == child.txid] == [[payment.txid]]
    assert "fee_rate" in repr(node.mempool)


def test_negative_heights_count_from_the_tip(network: Network) -> None:
    node, tip = network.nodes[0], network.mine(2)
    assert node.block(-1).hash == tip
    assert [node.block(height).height for height in range(-3, 3)] == [0, 1, 2, 0, 1, 2]
    with pytest.raises(Refused) as nodes_own:
        node.block(3)
    for height in (-4, 2**32):
        with pytest.raises(Refused, match=f"node-1 has no block {height}\nhint: its heights are 0 to 2") as refusal:
            node.block(height)
        assert refusal.value.code == nodes_own.value.code


def test_changed_payment_of_the_chain_is_called_forged(network: Network) -> None:
    node, payment = network.nodes[0], network.alice.sign(network.bob, 5)
    node.send_transaction(payment)
    network.mine()
    with pytest.raises(Refused, match=r"already confirmed$"):
        node.send_transaction(payment)
    for name, value in [("inputs[0].witness.signatures[0]", bytes(64)), ("outputs[0].lock", bytes(32))]:
        with pytest.raises(Refused, match="Its signature is not valid either"):
            node.send_transaction(payment.change(name, value))
