#!/usr/bin/env python3
"""Measures what networks cost that live only for one test.

Each test starts a network, pays, mines a block, and ends the network. Afterwards nothing may be left of it. Needs the Python package:

  pip install ./python
  benches/networks.py --tests 100 --workers 2
"""

from __future__ import annotations

import argparse
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from pathlib import Path
from statistics import median

from tallystick import Network

STEPS = ("start", "payment", "block", "end")


def test(nodes: int) -> tuple[Path, list[float]]:
    """The network's directory, and the time of each step in seconds."""
    times = [time.perf_counter()]

    def done() -> None:
        times.append(time.perf_counter())

    with Network(nodes) as net:
        done()
        payment = net.alice.pay(net.bob, 1)
        done()
        net.mine()
        assert payment.confirmations == 1
        done()
    done()
    return net.directory, [after - before for before, after in pairwise(times)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tests", type=int, default=100)
    parser.add_argument("--workers", type=int, default=2, help="tests at a time")
    parser.add_argument("--nodes", type=int, default=4, help="nodes of each network")
    options = parser.parse_args()
    began = time.perf_counter()
    with ThreadPoolExecutor(options.workers) as workers:
        tests = list(workers.map(test, [options.nodes] * options.tests))
    took = time.perf_counter() - began
    print(f"{options.tests} tests, {options.workers} at a time: {took:.1f} s")
    for name, times in zip(STEPS, zip(*(times for _, times in tests), strict=True), strict=True):
        print(f"{name:8} {median(times):6.3f} s")
    running = subprocess.run(["ps", "-A", "-ww", "-o", "args="], capture_output=True, text=True, check=True).stdout
    left = [str(directory) for directory, _ in tests if directory.exists() or str(directory) in running]
    print(f"left behind: {', '.join(left) or 'nothing'}")


if __name__ == "__main__":
    main()
