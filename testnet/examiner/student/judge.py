#!/usr/bin/env python3
"""Judges blocks with the rules of node.py, so that another program can compare the verdicts with its own.

    python3 judge.py NETWORK_FILE

Each line on standard input is a block in hex, or "new" for an empty chain. The answer has the rule that the block breaks
("ok" if none), the hash of the last block that the chain follows, and the hash of its coins.
"""
from __future__ import annotations

import sys

from node import (
    Chain,
    Fault,
    Header,
    Reader,
    Transaction,
    check_block,
    read_network,
    require,
)


def add(chain: Chain, data: bytes) -> None:
    reader = Reader(data)
    header = Header(reader.take(80))
    require(header.prev_block in chain.headers, "HDR-04", "the parent is unknown")
    header = chain.add_header(header)
    require(not header.is_invalid, "HDR-04", "the block or one below it is invalid")
    chain.add_block(header, reader.items(Transaction))
    # On a branch with less work, the node looks at this only when it needs the block.
    if header.transactions:
        try:
            check_block(header)
        except Fault:
            chain.refuse(header)
            raise


def main() -> None:
    network = read_network(sys.argv[1])
    faults: list[Fault] = []
    chain = Chain(network, lambda _, fault: faults.append(fault))
    for line in sys.stdin:
        if line.strip() == "new":
            chain = Chain(network, lambda _, fault: faults.append(fault))
            continue
        faults.clear()
        try:
            add(chain, bytes.fromhex(line))
        except Fault as fault:
            faults.append(fault)
        verdict = faults[-1].args[0] if faults else "ok"
        print(verdict, chain.tip.hash[::-1].hex(), chain.coins.digest(), flush=True)


if __name__ == "__main__":
    main()
