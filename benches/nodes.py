"""The nodes that `against-core` compares: how they are started, called and ended."""

from __future__ import annotations

import base64
import contextlib
import json
import os
import random
import re
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

# No step takes as long as this many seconds. It ends those that hang.
LIMIT = 1_800
# Earlier versions do not verify Schnorr signatures, or lack an option.
OLDEST_CORE = 22


class Failure(Exception):
    """Ends the script with this message."""


class Coin(NamedTuple):
    """With the names of `getaddressutxos`."""

    address: str
    txid: str
    value: int
    height: int


class Program:
    """One of the two programs: how it is started."""

    name: str
    # Its chain, in the directory that `twins` made.
    chain: Path

    def run(self, data: Path, port: int, rpc_port: int, processors: int, peers: Sequence[int], is_first_sync: bool) -> list[str]:
        raise NotImplementedError

    def reindex(self, data: Path, processors: int) -> list[str]:
        raise NotImplementedError

    def cookie(self, data: Path) -> Path:
        raise NotImplementedError

    def last_coin(self, node: Node) -> Coin | None:
        """The last coin of the node's last block; None if the program cannot find coins by address."""
        return None

    def blocks(self, part: str) -> Iterator[str]:
        with open(self.chain / part, encoding="ascii") as file:
            yield from map(str.strip, file)


class Tallystick(Program):
    def __init__(self, path: Path, twins: Path, engine: str | None) -> None:
        self.name = f"{path} on {engine}" if engine else str(path)
        self.path, self.chain = path, twins / "tallystick"
        self.options = ["--network", str(twins / "network.toml"), *(["--index-engine", engine] if engine else [])]

    def run(self, data: Path, port: int, rpc_port: int, processors: int, peers: Sequence[int], is_first_sync: bool) -> list[str]:
        addresses = ["--listen", f"127.0.0.1:{port}", "--rpc-listen", f"127.0.0.1:{rpc_port}", "--max-outbound", "0"]
        connect = [word for peer in peers for word in ("--connect", f"127.0.0.1:{peer}")]
        return [str(self.path), "run", *self.options, "--data-dir", str(data), *addresses, *connect]

    def reindex(self, data: Path, processors: int) -> list[str]:
        return [str(self.path), "reindex", *self.options, "--data-dir", str(data)]

    def cookie(self, data: Path) -> Path:
        return data / ".cookie"

    def last_coin(self, node: Node) -> Coin:
        block = node.call("getblock", node.call("getbestblockhash"))
        txid = block["tx"][-1]
        output = node.call("getrawtransaction", txid, 1)["vout"][-1]
        return Coin(output["address"], txid, output["value"], block["height"])


class Core(Program):
    name = "Bitcoin Core"
    # On this network, Core checks its whole mempool after each payment and its block index after each block, unless told otherwise. No user has that.
    options = ("-regtest", "-assumevalid=0", "-checkmempool=0", "-checkblockindex=0", "-disablewallet", "-printtoconsole=0")
    # Nobody but the other nodes here.
    alone = ("-discover=0", "-dns=0", "-dnsseed=0", "-fixedseeds=0", "-listenonion=0", "-natpmp=0")
    # The blocks are from 2023. Without this, Core believes that it is in its first synchronisation, and relays nothing.
    synchronised = "-maxtipage=1000000000"
    # Core asks only one peer for headers, and so for blocks, until its best header is less than a day old. So its clock is set to 20 hours
    # after the first block. The second option keeps it in its first synchronisation.
    asks_all_peers = ("-mocktime=1700072000", "-maxtipage=0")

    def __init__(self, path: Path, twins: Path) -> None:
        self.path, self.chain = path, twins / "bitcoin"

    def command(self, data: Path, processors: int, *more: str) -> list[str]:
        return [str(self.path), f"-datadir={data}", f"-par={processors}", *self.options, *self.alone, *more]

    def run(self, data: Path, port: int, rpc_port: int, processors: int, peers: Sequence[int], is_first_sync: bool) -> list[str]:
        rpc = ["-server", "-rpcbind=127.0.0.1", "-rpcallowip=127.0.0.1", f"-rpcport={rpc_port}"]
        connect = [f"-connect=127.0.0.1:{peer}" for peer in peers] or ["-connect=0"]
        state = [] if is_first_sync else [self.synchronised]
        if len(peers) > 1:
            state += self.asks_all_peers
        return self.command(data, processors, *rpc, *state, "-listen", f"-bind=127.0.0.1:{port}", *connect)

    def reindex(self, data: Path, processors: int) -> list[str]:
        return self.command(data, processors, "-reindex", "-stopafterblockimport", "-server=0", "-listen=0", "-connect=0")

    def cookie(self, data: Path) -> Path:
        return data / "regtest" / ".cookie"

    def check(self, scratch: Path) -> str:
        """The version. Fails if this is not Bitcoin Core, or if it lacks an option that this script uses."""
        # Core reads all options before it prints its version, and names those that it does not know.
        version = ""
        for command in self.run(scratch, 1, 1, 1, [], False), self.reindex(scratch, 1):
            try:
                answer = subprocess.run([*command, "-version"], check=False, capture_output=True, text=True, errors="replace", timeout=30)
            except (OSError, subprocess.TimeoutExpired) as error:
                raise Failure(f"{self.path} cannot be started: {error}") from error
            found = re.search(r"^Bitcoin Core .*version v(\d+)\S*", answer.stdout, re.MULTILINE)
            if found and int(found[1]) < OLDEST_CORE:
                raise Failure(f"{found[0]} is too old: this script needs version {OLDEST_CORE} or later")
            if answer.returncode or not found:
                said = (answer.stderr or answer.stdout).strip()[:500] or f"nothing, and ends with code {answer.returncode}"
                raise Failure(f"{self.path} is not Bitcoin Core's bitcoind, or lacks an option that this script uses. It says: {said}")
            version = found[0]
        return version


# Processes that may still run. They end with this script.
running: list[subprocess.Popen[bytes]] = []


def end_all() -> None:
    while running:
        end(running[-1])


def spawn(command: list[str], log: Path, processors: int) -> subprocess.Popen[bytes]:
    """Starts a program on the last processors of the machine. It inherits them from this process."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("TALLY_")}
    own = os.sched_getaffinity(0)
    os.sched_setaffinity(0, sorted(own)[-processors:])
    try:
        with open(log, "ab") as output:
            # In its own session, so that Ctrl-C reaches only this script, which then ends the nodes.
            process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=environment, start_new_session=True
            )
    finally:
        os.sched_setaffinity(0, own)
    running.append(process)
    return process


def end(process: subprocess.Popen[bytes]) -> None:
    process.kill()
    process.wait()
    running.remove(process)


def peak_memory(process: subprocess.Popen[bytes]) -> float:
    """The most memory that was ever resident, in megabytes; 0 if the process has ended."""
    with contextlib.suppress(OSError):
        found = re.search(r"^VmHWM:\s*(\d+) kB", Path(f"/proc/{process.pid}/status").read_text(encoding="utf-8"), re.MULTILINE)
        return int(found[1]) * 1024 / 1e6 if found else 0.0
    return 0.0


def processor_seconds(process: subprocess.Popen[bytes]) -> float:
    """The processor time of all threads so far, in the program and in the kernel."""
    # The clock that clock_getcpuclockid(3) returns on Linux. /proc counts only hundredths of a second.
    return time.clock_gettime(~process.pid << 3 | 2)


def free_port() -> int:
    """A free port, from below those that the system gives to clients: a client that waits for a node there could connect to itself."""
    while True:
        port = random.randrange(12_000, 32_000)
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            return port


class Connection:
    """An HTTP connection to a node's RPC. Requests can be made before the clock starts."""

    def __init__(self, rpc_port: int, cookie: str) -> None:
        self.socket = socket.create_connection(("127.0.0.1", rpc_port), timeout=LIMIT)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        user = base64.b64encode(cookie.encode()).decode()
        self.head = f"POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Basic {user}\r\nContent-Type: application/json\r\nContent-Length: "

    def request(self, body: object) -> bytes:
        text = json.dumps(body)
        return f"{self.head}{len(text)}\r\n\r\n{text}".encode()

    def send(self, request: bytes) -> None:
        self.socket.sendall(request)

    def receive(self) -> bytes:
        """The body of the next answer."""
        answer = b""
        while True:
            head, _, body = answer.partition(b"\r\n\r\n")
            length = re.search(rb"(?i)\ncontent-length: *(\d+)", head)
            if length and len(body) >= int(length[1]):
                return body
            piece = self.socket.recv(1 << 16)
            if not piece:
                raise ConnectionError("the node closed the connection")
            answer += piece

    def call(self, method: str, *parameters: object) -> Any:
        self.send(self.request(call(method, *parameters)))
        return result(json.loads(self.receive()))


def call(method: str, *parameters: object) -> dict[str, object]:
    return {"id": 1, "method": method, "params": parameters}


def result(answer: dict[str, Any]) -> Any:
    if answer["error"]:
        raise Failure(f"a node answers: {answer['error']}")
    return answer["result"]


def wait_for(what: str, question: Callable[[], bool], pause: float = 0.001, limit: float = LIMIT) -> None:
    """Asks until the answer is yes."""
    start = time.monotonic()
    while not question():
        if time.monotonic() - start > limit:
            raise Failure(f"waited {limit:.0f} s for {what}")
        time.sleep(pause)


class Node:
    """A running node on two free ports. See `run_node`."""

    def __init__(self, program: Program, data: Path, processors: int, peers: Sequence[int], is_first_sync: bool) -> None:
        data.mkdir(exist_ok=True)
        self.program, self.data = program, data
        self.port, self.rpc_port = free_port(), free_port()
        self.log = data.with_suffix(".log")
        # An earlier node's. The new one writes its own before it answers.
        program.cookie(data).unlink(missing_ok=True)
        self.started = time.monotonic()
        command = program.run(data, self.port, self.rpc_port, processors, peers, is_first_sync)
        self.process = spawn(command, self.log, processors)
        wait_for(f"an answer of {program.name}", self.answers)
        self.seconds_to_answer = time.monotonic() - self.started

    def answers(self) -> bool:
        self.check()
        # Until then it has no cookie, no open port, or answers that it is warming up.
        with contextlib.suppress(OSError, ValueError, Failure):
            self.call("getblockcount")
            return True
        return False

    def check(self) -> None:
        """Fails if the node has ended."""
        code = self.process.poll()
        if code is not None:
            raise Failure(f"{self.program.name} ended with code {code}:\n{last_lines(self.log)}")

    @contextlib.contextmanager
    def connect(self) -> Iterator[Connection]:
        connection = Connection(self.rpc_port, self.program.cookie(self.data).read_text(encoding="ascii").strip())
        with connection.socket:
            yield connection

    def call(self, method: str, *parameters: object) -> Any:
        with self.connect() as connection:
            return connection.call(method, *parameters)

    def wait_for_height(self, height: int) -> None:
        def is_there() -> bool:
            self.check()
            return bool(connection.call("getblockcount") >= height)

        with self.connect() as connection:
            wait_for(f"block {height}", is_there, pause=0.02)

    def wait_for_coin(self, coin: Coin) -> None:
        """Waits until a query by its address finds this coin, and no other."""

        def is_found() -> bool:
            utxos = self.call("getaddressutxos", {"addresses": [coin.address]})["utxos"]
            return [Coin(*(utxo[field] for field in Coin._fields)) for utxo in utxos] == [coin]

        wait_for(f"the coin of {coin.address}", is_found, pause=0.02)

    def wait_for_peers(self, count: int) -> None:
        def are_there() -> bool:
            # A peer has a version when the handshake is over.
            return sum(peer["version"] > 0 for peer in connection.call("getpeerinfo")) >= count

        with self.connect() as connection:
            wait_for("connections", are_there)

    def submit(self, blocks: Iterator[str]) -> int:
        """Submits blocks, and returns how many there were."""
        count = 0
        with self.connect() as connection:
            for count, block in enumerate(blocks, 1):
                refusal = connection.call("submitblock", block)
                if refusal:
                    raise Failure(f"{self.program.name} refuses block {count}: {refusal}")
        return count

    def stop(self) -> None:
        """Stops the node cleanly, because its data will be used again."""
        self.call("stop")
        try:
            self.process.wait(LIMIT)
        except subprocess.TimeoutExpired:
            raise Failure(f"{self.program.name} does not stop") from None
        running.remove(self.process)


@contextlib.contextmanager
def run_node(
    program: Program, data: Path, processors: int, peers: Sequence[int] = (), is_first_sync: bool = False
) -> Iterator[Node]:
    """Starts a node, and waits until it answers. Kills it at the end of the `with` block, unless it has been stopped."""
    node = Node(program, data, processors, peers, is_first_sync)
    try:
        yield node
    finally:
        if node.process in running:
            end(node.process)


def reindex(program: Program, data: Path, processors: int) -> tuple[float, float]:
    """Lets a program verify its blocks again. Returns the seconds until its end, and its peak memory in megabytes."""
    log = data.with_suffix(".log")
    started, memory = time.monotonic(), 0.0
    process = spawn(program.reindex(data, processors), log, processors)

    def has_ended() -> bool:
        nonlocal memory
        memory = max(memory, peak_memory(process))
        return process.poll() is not None

    wait_for(f"the end of a reindex by {program.name}", has_ended, pause=0.01)
    running.remove(process)
    if process.returncode:
        raise Failure(f"a reindex by {program.name} ended with code {process.returncode}:\n{last_lines(log)}")
    return time.monotonic() - started, memory


def megabytes_on_disk(data: Path) -> float:
    return sum(path.stat().st_blocks for path in data.rglob("*")) * 512 / 1e6


def last_lines(log: Path) -> str:
    return "\n".join(log.read_text(encoding="utf-8", errors="replace").splitlines()[-10:])
