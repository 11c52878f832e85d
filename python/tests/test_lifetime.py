"""Networks beside other processes, other clocks and notebooks."""

import gc
import os
import subprocess
import sys
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from tallystick import Late, Network

FORKS = pytest.mark.skipif(not hasattr(os, "fork"), reason="this system has no forks")


def run_python(script: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, timeout=120)


@FORKS
def test_forked_process_neither_keeps_nor_ends_a_network() -> None:
    with Network(nodes=1) as net:
        assert net._up is not None
        up = net._up
        read, write = os.pipe()
        child = os.fork()
        if child == 0:
            os.close(write)
            # It can use the network, and waits for the end of the test.
            net.mine()
            net.close()
            os.read(read, 1)
            os._exit(0)
        os.close(read)
        net.wait(lambda: net.nodes[0].height == 1)
        assert net.alice.balance == 1000
        net.close()
        assert up.returncode == 0, "it has ended without force"
        assert os.waitpid(child, os.WNOHANG) == (0, 0), "the child still runs"
        os.close(write)
        os.waitpid(child, 0)


@FORKS
def test_network_ends_with_a_killed_python_that_had_forked(network: Network) -> None:
    script = """
import os, signal
from tallystick import Network
net = Network(nodes=1)
read, write = os.pipe()
child = os.fork()
if child == 0:
    os.closerange(1, 3)  # They are pipes of the test.
    signal.pause()
print(net.directory, child, flush=True)
os.kill(os.getpid(), signal.SIGKILL)
"""
    directory, child = run_python(script).stdout.split()
    try:
        network.wait(lambda: not Path(directory).exists())
        os.kill(int(child), 0)
    finally:
        os.kill(int(child), 9)


def test_network_ends_with_its_last_name() -> None:
    net = Network(nodes=1)
    first, alice = net.directory, net.alice
    net = Network(nodes=1)
    assert alice.balance == 1000, "a wallet keeps its network"
    alice = net.alice
    gc.collect()
    assert not first.exists()
    assert net.directory.exists() and alice.balance == 1000


@pytest.fixture
def run_lessons(monkeypatch: pytest.MonkeyPatch) -> ModuleType:
    """The script beside the folder of the tests, which starts kernels."""
    pytest.importorskip("nbclient")
    monkeypatch.syspath_prepend(Path(__file__).parents[1])
    return import_module("run_lessons")


def run_notebook(run_lessons: ModuleType, cells: list[str]) -> Any:
    nbformat = import_module("nbformat")
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(cell) for cell in cells])
    with run_lessons.open_client(notebook, allow_errors=True) as client:
        return client.execute()


@pytest.mark.skipif(os.name == "nt", reason="Jupyter has only ports there")
def test_kernel_needs_no_port_that_others_could_take(run_lessons: ModuleType) -> None:
    notebook = run_notebook(run_lessons, ["from ipykernel import get_connection_info", "get_connection_info(unpack=True)['transport']"])
    assert notebook.cells[-1].outputs[0]["data"]["text/plain"] == "'ipc'"


def test_notebook_keeps_no_old_network(run_lessons: ModuleType) -> None:
    start = "net = Network(nodes=1)"
    cells = ["from tallystick import Network", start, "first = net.directory", "net", "net.alice", "net.alice.pay(net.bob, 10**6)", start, "first.exists()"]
    notebook = run_notebook(run_lessons, cells)
    assert "not enough funds" in str(notebook.cells[-3].outputs)
    assert notebook.cells[-1].outputs[0]["data"]["text/plain"] == "False"


def test_frozen_date_stops_no_time_out(network: Network) -> None:
    with pytest.importorskip("freezegun").freeze_time("2024-01-01"):
        with pytest.raises(Late, match=r"after 0\.01 s"):
            network.wait(lambda: False, timeout=0.01)
        with network.nodes[0].connect() as peer, pytest.raises(Late):
            peer.receive("Pong", timeout=0.01)


@pytest.mark.skipif(os.name == "nt", reason="Windows has no such signal")
def test_network_starts_where_ends_of_children_are_ignored() -> None:
    script = """
import signal
signal.signal(signal.SIGCHLD, signal.SIG_IGN)
from tallystick import Network, Refused
with Network(nodes=1) as net:
    net.mine()
    try: net.alice.pay(net.bob, 2000)
    except Refused as error: print(error.code)
assert signal.getsignal(signal.SIGCHLD) is signal.SIG_IGN
"""
    done = run_python(script)
    assert (done.stdout, done.stderr) == ("3\n", ""), "3 is the exit code for too little money"


@FORKS
def test_processes_that_lack_a_function_say_so() -> None:
    script = """
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from tallystick import sweep
def square(x): return x * x
for method in ("fork", "spawn"):
    with ProcessPoolExecutor(1, mp_context=get_context(method)) as executor:
        print(sweep(square, {"x": [3]}, executor=executor)[0].result)
"""
    done = run_python(script)
    assert done.stdout == "9\n"
    assert 'hint: use `ProcessPoolExecutor(mp_context=multiprocessing.get_context("fork"))`' in done.stderr
