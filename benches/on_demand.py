#!/usr/bin/env python3
"""Measures blocks on demand, and the way back to a saved state, in turns with another build.

  cargo build --release --bin tally
  benches/on_demand.py target/release/tally ../before/target/release/tally

A build without `testnet restore` goes back with `down --delete` and `up --from`. The networks are in the directory for temporary files, so
their blocks reach a disk only if that directory is on one.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from statistics import median

EMPTY_BLOCKS = 1_000

# The work of one block varies as much as its mean. That of 300 varies by 6 %.
HARD_BLOCKS = 300


@dataclass
class Testnet:
    program: Path
    home: Path

    def run(self, *words: object) -> str:
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.home)}
        command = [str(self.program), "testnet", *map(str, words)]
        return subprocess.run(command, cwd=self.home, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=True).stdout

    def seconds_of(self, *words: object) -> float:
        began = time.perf_counter()
        self.run(*words)
        return time.perf_counter() - began


@contextmanager
def paused_network(program: Path, *options: object) -> Iterator[Testnet]:
    with tempfile.TemporaryDirectory(prefix="tally-bench-") as home:
        net = Testnet(program, Path(home))
        net.run("up", "--detach", "--hashrate", 0, *options)
        try:
            yield net
        finally:
            net.run("down")


def empty_blocks(program: Path, nodes: int) -> float:
    with paused_network(program, "--nodes", nodes, "--made-for", 1) as net:
        return net.seconds_of("mine", "--blocks", EMPTY_BLOCKS)


def hard_block(program: Path) -> float:
    with paused_network(program) as net:
        return net.seconds_of("mine", "--blocks", HARD_BLOCKS) / HARD_BLOCKS


def single_block(program: Path) -> float:
    with paused_network(program, "--made-for", 1) as net:
        return median(net.seconds_of("mine") for _ in range(21))


def going_back(program: Path) -> float:
    with paused_network(program, "--made-for", 1) as net:
        net.run("mine", "--blocks", 20)
        net.run("save", "start.tar.gz")
        net.run("pay", 1)
        net.run("mine")

        if " restore " in net.run("--help"):
            return net.seconds_of("restore", "start.tar.gz")
        return net.seconds_of("down", "--delete") + net.seconds_of("up", "--detach", "--from", "start.tar.gz")


ROWS: dict[str, Callable[[Path], float]] = {
    "1,000 empty blocks, one node": lambda program: empty_blocks(program, 1),
    "the same on four nodes": lambda program: empty_blocks(program, 4),
    "a block at the default difficulty": hard_block,
    "one `mine` of an empty block": single_block,
    "back to a saved state": going_back,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=Path, help="the `tally` to measure")
    parser.add_argument("other", type=Path, help="the one to compare it with")
    parser.add_argument("--pairs", type=int, default=3, help="runs of each")
    options = parser.parse_args()

    print(f"{'medians':34} {'program':>10} {'other':>10}  ratio")
    for name, measure in ROWS.items():
        own: list[float] = []
        other: list[float] = []
        for _ in range(options.pairs):
            own.append(measure(options.program.resolve()))
            other.append(measure(options.other.resolve()))

        print(f"{name:34} {median(own) * 1e3:7.0f} ms {median(other) * 1e3:7.0f} ms  {median(own) / median(other):5.2f}", flush=True)


if __name__ == "__main__":
    main()
