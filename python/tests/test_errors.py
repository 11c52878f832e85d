"""The causes of refusals. If one of these fails after a message was reworded, `errors.py` must follow."""

from collections.abc import Callable

import pytest

from tallystick import Network, Refused
from tallystick.errors import lacks_coin, lacks_funds, relay_rule_in, rule_in, unknown_key


def refusal_of(request: Callable[[], object]) -> Refused:
    with pytest.raises(Refused) as refused:
        request()
    return refused.value


def test_refusals_of_a_wallet_are_recognised(network: Network) -> None:
    alice, bob = network.alice, network.bob
    coin = alice.coins[0]
    alice.pay(bob, 1, coins=[coin])
    network.mine()

    too_much = refusal_of(lambda: alice.pay(bob, 1_000_000))
    spent = refusal_of(lambda: alice.pay(bob, 2, coins=[coin]))
    stranger = refusal_of(lambda: alice.run("policy", "show", "--", "(karol)"))

    causes = [(lacks_funds(refusal), lacks_coin(refusal), unknown_key(refusal)) for refusal in (too_much, spent, stranger)]
    assert causes == [(True, False, None), (False, True, None), (False, False, "karol")]


def test_words_of_a_node_agree_with_its_causes(network: Network) -> None:
    alice, node = network.alice, network.nodes[0]
    first, second = (alice.sign(to, 1, coins=alice.coins[:1]) for to in (network.bob, alice))
    node.send_transaction(first)

    too_cheap = refusal_of(lambda: node.send_transaction(second))
    assert too_cheap.relay_rule == relay_rule_in(too_cheap.message) == "replace-by-fee"

    network.mine(at="node-1")
    too_late = refusal_of(lambda: node.send_transaction(second))
    assert too_late.rule == rule_in(too_late.message) == "IN-01"
    assert too_late.relay_rule is None
