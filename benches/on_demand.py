#!/usr/bin/env python3
"""Measures blocks on demand, and the way back to a saved state.

  cargo build --release --bin tally
  benches/on_demand.py target/release/tally
  benches/on_demand.py target/release/tally ../before/target/release/tally    # in turns with another build

The networks are in the directory for temporary files, so their blocks reach a disk only if that directory is on one.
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

    def run(self, *words: object) -> None:
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.home)}
        command = [str(self.program), "testnet", *map(str, words)]
        subprocess.run(command, cwd=self.home, env=environment, stdin=subprocess.DEVNULL, capture_output=True, check=True)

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

        return net.seconds_of("restore", "start.tar.gz")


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
    parser.add_argument("other", type=Path, nargs="?", help="one to compare it with")
    parser.add_argument("--pairs", type=int, default=3, help="runs of each")
    options = parser.parse_args()

    programs = [path.resolve() for path in (options.program, options.other) if path]

    print(f"{'medians':34} {'program':>10}" + (f" {'other':>10}  ratio" if options.other else ""))
    for name, measure in ROWS.items():
        turns = [[measure(program) for program in programs] for _ in range(options.pairs)]
        medians = [median(seconds) for seconds in zip(*turns, strict=True)]

        times = " ".join(f"{seconds * 1e3:7.0f} ms" for seconds in medians)
        ratio = f"  {medians[0] / medians[1]:5.2f}" if options.other else ""
        print(f"{name:34} {times}{ratio}", flush=True)


if __name__ == "__main__":
    main()
