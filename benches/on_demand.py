#!/usr/bin/env python3
"""Measures a testnet with paused miners: its start, blocks on demand, the way back to a saved state, and its idle time.

  cargo build --release --bin tally
  benches/on_demand.py target/release/tally
  benches/on_demand.py target/release/tally ../before/target/release/tally    # in turns with another build

The networks are in the directory for temporary files, so their blocks reach a disk only if that directory is on one.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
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

# An idle network does its regular work at least every ten seconds.
IDLE_SECONDS = 20


@dataclass
class Testnet:
    program: Path
    home: Path

    def tally(self, *words: object) -> None:
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.home)}
        command = [str(self.program), *map(str, words)]
        subprocess.run(command, cwd=self.home, env=environment, stdin=subprocess.DEVNULL, capture_output=True, check=True)

    def run(self, *words: object) -> None:
        self.tally("testnet", *words)

    def seconds_of(self, *words: object) -> float:
        began = time.perf_counter()
        self.tally(*words)
        return time.perf_counter() - began

    def processor_seconds(self) -> float:
        """Of `up` and its nodes together. Linux derives the clock of a process from its id."""
        data = self.home / "testnet-data"
        processes = [json.loads((data / "up.lock.holder").read_text()), *json.loads((data / "state.json").read_text())["nodes"]]
        return sum(time.clock_gettime(~process["pid"] << 3 | 2) for process in processes)


@contextmanager
def empty_directory(program: Path) -> Iterator[Testnet]:
    with tempfile.TemporaryDirectory(prefix="tally-bench-") as home:
        net = Testnet(program, Path(home))
        try:
            yield net
        finally:
            net.run("down")


@contextmanager
def paused_network(program: Path, *options: object) -> Iterator[Testnet]:
    with empty_directory(program) as net:
        net.run("up", "--detach", "--hashrate", 0, *options)
        yield net


def first_start(program: Path, nodes: int) -> float:
    with empty_directory(program) as net:
        return net.seconds_of("testnet", "up", "--detach", "--hashrate", 0, "--nodes", nodes)


def empty_blocks(program: Path, nodes: int) -> float:
    with paused_network(program, "--nodes", nodes, "--made-for", 1) as net:
        return net.seconds_of("testnet", "mine", "--blocks", EMPTY_BLOCKS)


def hard_block(program: Path) -> float:
    with paused_network(program) as net:
        return net.seconds_of("testnet", "mine", "--blocks", HARD_BLOCKS) / HARD_BLOCKS


def single_block(program: Path) -> float:
    with paused_network(program, "--made-for", 1) as net:
        return median(net.seconds_of("testnet", "mine") for _ in range(21))


def show_after_block(program: Path) -> float:
    with paused_network(program, "--made-for", 1) as net:
        seconds = []
        for _ in range(11):
            net.run("mine")
            seconds.append(net.seconds_of("show"))
        return median(seconds)


def payment(program: Path) -> float:
    with paused_network(program) as net:
        return median(net.seconds_of("testnet", "pay", 1) for _ in range(11))


def idle_time(program: Path) -> float:
    with paused_network(program) as net:
        # The nodes are still busy with their start.
        time.sleep(2)

        before = net.processor_seconds()
        time.sleep(IDLE_SECONDS)
        return (net.processor_seconds() - before) * 60 / IDLE_SECONDS


def going_back(program: Path) -> float:
    with paused_network(program, "--made-for", 1) as net:
        net.run("mine", "--blocks", 20)
        net.run("save", "start.tar.gz")
        net.run("pay", 1)
        net.run("mine")

        return net.seconds_of("testnet", "restore", "start.tar.gz")


ROWS: dict[str, Callable[[Path], float]] = {
    "`up --detach`, one node": lambda program: first_start(program, 1),
    "the same with four nodes": lambda program: first_start(program, 4),
    "1,000 empty blocks, one node": lambda program: empty_blocks(program, 1),
    "the same on four nodes": lambda program: empty_blocks(program, 4),
    "a block at the default difficulty": hard_block,
    "one `mine` of an empty block": single_block,
    "`show` directly after it": show_after_block,
    "one `pay`": payment,
    "back to a saved state": going_back,
}
if sys.platform == "linux":
    ROWS["processor time of an idle minute"] = idle_time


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
