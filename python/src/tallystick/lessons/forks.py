"""Questions of lesson 4."""

from __future__ import annotations

from collections.abc import Callable
from itertools import permutations
from typing import Any

from ..network import Network
from . import Verdict, check, check_function


def ancestors(net: Network, answer: object) -> Verdict:
    """Which hashes lead from a block back to the first one?"""
    node = net.nodes[0]
    chain = [node.rpc.getblockhash(height) for height in range(node.height + 1)]

    def right(block_hash: str) -> list[str]:
        return chain[: chain.index(block_hash)][::-1]

    return check_function(
        answer,
        right,
        [(start,) for start in (chain[-1], *reversed(chain[:2]))],
        "One hash leads to the whole history. So two nodes with the same last block agree about everything before it.",
        {
            lambda start: [start, *right(start)]: "A block is not its own ancestor: begin with its parent.",
            lambda start: [start, *right(start)][
                :-1
            ]: "These are the blocks from this one on. Begin with its parent, and end with the first block, at height 0.",
            lambda start: right(start)[:-1]: "The first block is missing: it has no parent, but it is one.",
            lambda start: right(start)[::-1]: "All of them are there, but the parent should be the first in the list.",
            lambda start: right(start)[:1] or ["00" * 32]: "The first block has no parent. For others this is only the parent: go on from there, with a loop.",
            lambda start: right(start)[:1]: "That is only the parent. Go on from there, with a loop.",
        },
    )


def tips_after_heal(net: Network, answer: object) -> Verdict:
    """How many different last blocks do the nodes have when they hear each other again?"""
    work = {node.tip: node.rpc("getblockheader", node.tip)["chainwork"] for node in net.nodes}
    right = sum(each == max(work.values()) for each in work.values())
    return check(
        answer,
        right,
        "Both blocks have the same work, so nobody has a reason to change. Each node keeps the block that it got first.",
        {
            1: "Which of the two blocks would that be? Both are valid and took the same work, and no node gives orders to the others.",
            3: "There are only two blocks at this height.",
            len(net.nodes): "Each node has its own copy, but node-1 and node-2 already have the same last block.",
        },
        "Count the blocks at the end of the tree above. Has one of them more work than the other?",
    )


def miner_of_the_fork(net: Network, answer: object) -> Verdict:
    """Whose block stays when node-3 mines the next one?"""
    height = next(height for height in range(1, 100) if len({block["hash"] for block in blocks_at(net, height)}) > 1)
    right = net.nodes[2].block(height).get("miner")
    return check(
        answer,
        right,
        "Node-3 puts its block on top of its own one. That branch has more work, so all nodes follow it.",
        {
            "node-1": "Node-1 keeps its block only as long as no other branch has more work.",
            "node-2": "Node-2 has mined nothing yet.",
            "node-4": "Node-4 has mined nothing yet.",
        },
        'The answer is the name of a node, such as "node-2".',
    )


def blocks_at(net: Network, height: int) -> list[dict[str, Any]]:
    """All blocks of the tree with this height."""
    return [block for block in net.state()["blocks"] if block["height"] == height]


def confirmations_after_heal(net: Network, answer: object) -> Verdict:
    """How many confirmations does Alice's payment have in the branch that wins?"""
    payment = net.state()["payments"][-1]
    # The first block with the payment. Node-3 has another block at this height.
    height = min(block["height"] for block in net.state()["blocks"] if block["hash"] in payment["blocks"])
    right = int(payment["txid"] in net.nodes[2].block(height)["tx"])
    return check(
        answer,
        right,
        "The other branch has more work, and none of its blocks contains the payment. A confirmation can be lost.",
        {
            1: "Node-1 sees one confirmation so far. But which branch will it follow, and is the payment in it?",
            2: "The other branch has two blocks, but is the payment in one of them?",
            -1: "The number of confirmations cannot be below 0. What is the lowest number that it can have?",
            3: "Blocks of different branches are never added up: a node follows one branch.",
        },
        "Find the branch that wins. Then count its blocks from the one with the payment to the tip.",
    )


def blocks_of(net: Network, answer: object) -> Verdict:
    """How many blocks of the chain did this node mine?"""
    chain = [net.nodes[0].block(height) for height in range(1, net.nodes[0].height + 1)]
    tree = net.state()["blocks"]

    def right(miner: str) -> int:
        return sum(block.get("miner") == miner for block in chain)

    return check_function(
        answer,
        right,
        [(node.name,) for node in net.nodes],
        "A miner is paid by its own block. If the block is not in the chain, its coins do not exist.",
        {
            lambda miner: sum(block["miner"] == miner for block in tree): "You also count blocks that the nodes have dropped.",
            lambda miner: sum(block.get("miner") == miner for block in chain[:-1]): "The last block is missing: `range` stops before its end.",
            lambda miner: [
                block["height"] for block in chain if block.get("miner") == miner
            ]: "These are the right blocks. Return how many they are, with `len`.",
            lambda miner: 50 * right(miner): "This is the money that the miner has earned. The question asks for the number of blocks.",
            lambda miner: len(chain): "You count all blocks of the chain. Which of them are this miner's?",
        },
    )


def choose(answer: object) -> Verdict:
    """Which branch does a node follow?"""

    def branch(name: str, blocks: int, work: int, seen: int) -> dict[str, object]:
        return {"name": name, "blocks": blocks, "work": work, "seen": seen}

    def right(branches: list[dict[str, Any]]) -> object:
        return max(branches, key=lambda branch: (branch["work"], -branch["seen"]))["name"]

    return check_function(
        answer,
        right,
        [
            ([branch("A", 5, 50, 1), branch("B", 6, 60, 2)],),
            ([branch("A", 7, 70, 3), branch("B", 4, 80, 1)],),
            ([branch("A", 5, 50, 9), branch("B", 5, 50, 4)],),
            ([branch("A", 5, 50, 4), branch("B", 5, 50, 9)],),
            ([branch("A", 2, 20, 1), branch("B", 9, 90, 7), branch("C", 9, 90, 5)],),
            ([branch("A", 5, 50, 1)],),
            # The smallest differences, in each order.
            *(([*order],) for order in permutations([branch("A", 5, 49, 1), branch("B", 5, 50, 2), branch("C", 5, 50, 3)])),
        ],
        "This is the whole rule, and every node applies it alone. Nobody votes, and nobody is asked.",
        {
            most("blocks"): "More blocks are not more work: easy blocks are cheap to make.",
            most("work", "seen"): "With the same work, the node keeps what it saw first.",
            most("work"): "With the same work, the node keeps what it saw first.",
            lambda branches: min(branches, key=lambda branch: branch["seen"])["name"]: "The time counts only between branches with the same work.",
            lambda branches: next(branch for branch in branches if branch["name"] == right(branches)): 'Return only the name, such as `"A"`.',
        },
    )


def most(*fields: str) -> Callable[[list[dict[str, Any]]], object]:
    """Chooses the branch with the most of something."""
    return lambda branches: max(branches, key=lambda branch: [branch[field] for field in fields])["name"]


def blocks_to_undo(answer: object, confirmations: int = 3) -> Verdict:
    """How many blocks does the shortest branch need that undoes a payment? A new network tries it."""
    if type(answer) is int and 0 < answer < 10:
        with Network(nodes=2) as net:
            net.split([0], [1])
            payment = net.alice.pay(net.bob, 1)
            net.mine(confirmations, at=0)
            net.mine(answer, at=1)
            net.heal()
            left = payment.confirmations_at(net.nodes[0])
        tried = f"A new network has tried it: after {answer} blocks on the other branch, the payment has {left} confirmations."
        if left > 0:
            equal = " Both branches have the same work, so node-1 keeps the one that it saw first." if answer == confirmations else ""
            return Verdict("wrong", tried + equal)
        if answer > confirmations + 1:
            return Verdict("wrong", f"{tried} But fewer blocks are enough.")
        return Verdict("right", f"{tried} Each confirmation more means one block more that a cheat has to mine.")
    return check(answer, confirmations + 1, "", {}, f"Choose a number near {confirmations}.")
