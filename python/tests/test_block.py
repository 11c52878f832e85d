"""Blocks that a test makes itself: with chosen payments, and bad ones."""

import re
from collections.abc import Iterator

import pytest

from tallystick import Block, Network, Refused


@pytest.fixture(scope="module")
def net() -> Iterator[Network]:
    with Network(nodes=2) as net:
        net.mine(2)
        yield net


def refusal(net: Network, block: Block) -> str | None:
    """The rule that refuses a block although it has enough work."""
    with pytest.raises(Refused) as refused:
        net.nodes[0].send_block(block.solve())
    return refused.value.rule


def test_block_has_exactly_the_chosen_payments(net: Network) -> None:
    first, second = net.alice.pay(net.bob, 1), net.bob.pay(net.alice, 2)
    tip = net.mine(payments=[second], at=1)
    block = net.nodes[0].block(tip)
    assert [transaction.txid for transaction in block.transactions[1:]] == [second.txid]
    assert (first.confirmations, second.confirmations) == (0, 1)
    with pytest.raises(ValueError, match="2 blocks with the same payments"):
        net.mine(2, payments=[first])


def test_block_of_the_chain_has_all_its_parts(net: Network) -> None:
    node = net.nodes[0]
    block = node.block(1)
    assert block.hash == node.rpc.getblockhash(1) == block["hash"]
    assert block.merkle_root == block["merkleroot"]
    assert block.previous == node.block(0).hash
    assert block.hex == node.rpc.getblock(block.hash, 0)
    assert [transaction.txid for transaction in block.transactions] == block["tx"]
    last = block.fields[-1]
    assert last.at + last.size == len(block.raw)
    assert "merkle_root" in repr(block)


def test_double_spend_in_a_block_is_refused(net: Network) -> None:
    node, coin = net.nodes[0], next(coin for coin in net.alice.coins if coin.spendable)
    two = [net.alice.sign(net.bob, amount, coins=[coin]) for amount in (1, 2)]
    assert refusal(net, node.new_block(two)) == "IN-01"
    assert node.height == net.nodes[1].height


def test_miner_cannot_pay_itself_too_much(net: Network) -> None:
    block = net.nodes[0].new_block()
    reward = int(block.transactions[0].fields[3].value)
    block.transactions[0] = block.transactions[0].change("outputs[0].value", reward + 1)
    assert refusal(net, block) == "BLK-06"
    assert refusal(net, block) == "BLK-06", "the answer `duplicate-invalid` has no rule in its text"


def test_merkle_root_must_be_that_of_the_transactions(net: Network) -> None:
    block = net.nodes[0].new_block()
    block.merkle_root = "00" * 32
    assert refusal(net, block) == "BLK-02"


def test_block_without_work_is_refused(net: Network) -> None:
    with pytest.raises(Refused) as refused:
        net.nodes[0].send_block(net.nodes[0].new_block())
    assert refused.value.rule == "HDR-01"


def test_header_shows_its_date_and_work(net: Network) -> None:
    block = net.nodes[0].block(1)
    assert re.search(r"header.time +20\d\d-\d\d-\d\d \d\d:\d\d:\d\d UTC\n.* work of about \d+,\d+ hashes\n", repr(block))
    for block.bits in (0, 1, 2**32 - 1):
        assert "work of about" in repr(block)
