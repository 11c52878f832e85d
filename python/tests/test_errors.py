"""The causes of refusals."""

from collections.abc import Callable

import pytest

from tallystick import Network, Refused
from tallystick.errors import rule_in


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

    assert [refusal.kind for refusal in (too_much, spent, stranger)] == ["not_enough_funds", "unknown_coin", "invalid_policy"]
    assert stranger.facts == {"unknown_key": "karol"}
    assert "{" not in str(spent)


def test_the_control_room_passes_kinds_on(network: Network) -> None:
    refusal = refusal_of(lambda: network.control("pay", **{"from": "alice", "to": "bob", "amount": "0.00000001"}))
    assert (refusal.kind, refusal.code) == ("dust", 2)


def test_words_of_a_node_agree_with_its_causes(network: Network) -> None:
    alice, node = network.alice, network.nodes[0]
    first, second = (alice.sign(to, 1, coins=alice.coins[:1]) for to in (network.bob, alice))
    node.send_transaction(first)

    too_cheap = refusal_of(lambda: node.send_transaction(second))
    assert too_cheap.relay_rule == "replace-by-fee"

    network.mine(at="node-1")
    too_late = refusal_of(lambda: node.send_transaction(second))
    assert too_late.rule == rule_in(too_late.message) == "IN-01"
    assert too_late.relay_rule is None

    passed_on = refusal_of(lambda: network.bob.run("broadcast", second.raw.hex()))
    assert (passed_on.kind, passed_on.rule, passed_on.facts["node_code"]) == ("node_refused", "IN-01", too_late.code)
