"""A network of real nodes on this machine."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
import warnings
import weakref
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from operator import index
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING, Any, NoReturn, SupportsFloat, SupportsIndex, TypeVar

from . import clock, command, programs
from .amounts import AnyAmount, exactly
from .contracts import Channel, Policy
from .errors import Late, MaybeSent, NoAttribute, NodeDown, NotRunning, Refused, StartFailed, TallyError, TallyWarning, WrongArgument, expect, refusal_from
from .http import ask
from .interrupts import Shield
from .lifetime import forget_outputs, started
from .node import Node
from .transaction import AnyTransaction
from .tree import BlockView, draw, draw_html
from .wallet import Wallet

T = TypeVar("T")

AnyNode = SupportsIndex | str | Node
"""A node, its place in `nodes`, or its name."""

# How long `wait` waits unless the caller says otherwise, in seconds.
PATIENCE = 30.0

# Between two looks at a condition, in seconds.
PAUSE = 0.01

# The network stops its nodes within this time, in seconds, even if they hang.
STOP_LIMIT = 60

# Four nodes need less than a megabyte for a short chain, and at most this much for a long one, in bytes.
MEMORY = 1 << 30

# Blocks are as hard as for miners of this hash rate: some 60,000 hashes, which take a few milliseconds. It is also the default of
# `tally testnet up --seed`, so both give the same hashes.
MADE_FOR = "20k"


class Network:
    """A new network of nodes that mine only when `mine` is called. It ends with `close`, with its `with` block, with its last name, or with this process.

    Methods name a node by its place in `nodes`, by its name or by the object. `web` is a port for the control room, in place of any free one.
    With a `seed`, the same calls give the same addresses and hashes, as with `tally testnet up --seed`. Everybody can know those keys.
    To use another `tally` than the installed one, set `program` or the variable `TALLY`.

    Networks, nodes, wallets and payments can be pickled, for example for a `ProcessPoolExecutor`. The copy controls the
    same nodes on the same machine. It neither ends them nor keeps them running.
    """

    # The process that runs the nodes, and ends with its input. `None` if another process has started it.
    _up: subprocess.Popen[str] | None = None
    _is_closed = False
    # Whether `close` deletes its wallets anyway.
    _is_temporary = False
    nodes: list[Node]

    def __init__(
        self, nodes: SupportsIndex = 4, *, seed: SupportsIndex | None = None, web: SupportsIndex | None = None, program: str | os.PathLike[str] | None = None
    ) -> None:
        expect(nodes, int, "a network needs a whole number of nodes", "Network(nodes=4)")
        options = ["--nodes", str(nodes), *([] if web is None else ["--web", str(web)])]
        if seed is not None:
            expect(seed, int, "a seed is a whole number", "Network(seed=7)")
            options.append(f"--seed={index(seed)}")
        self._open(options, program)

    @classmethod
    def load(cls, file: str | os.PathLike[str], *, program: str | os.PathLike[str] | None = None) -> Network:
        """Continues a network that `save` or `tally testnet save` wrote to this file. Its miners wait, too. The file stays as it is."""
        network = cls.__new__(cls)
        network._open(["--from", str(Path(file).resolve())], program)
        return network

    def _open(self, source: list[str], program: str | os.PathLike[str] | None) -> None:
        self.programs = programs.find(program)
        self.directory = Path(tempfile.mkdtemp(prefix="tallystick-", dir=memory())).resolve()
        self._is_temporary = True
        forget_outputs()
        started.add(self)
        try:
            self._start(source)
        except BaseException:
            self.close()
            raise
        self.nodes = self._find_nodes()

    def _start(self, source: list[str]) -> None:
        arguments = ["up", "--json", "--hashrate", "0", "--dir", str(self.directory), *source]
        # The file has no name, so nothing is left of it.
        with tempfile.TemporaryFile("w+") as errors:
            with programs.watched():
                self._up = subprocess.Popen(
                    # The system closes the input when this process ends, even if it was killed.
                    [*self.programs.testnet, *arguments, "--until-eof", "--delete"],
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    stderr=errors,
                    text=True,
                    env={**programs.environment(), "TALLY_TESTNET_MADE_FOR": MADE_FOR},
                    **programs.SHIELDED,
                )
            assert self._up.stdout is not None
            if not self._up.stdout.readline():
                self._up.wait()
                errors.seek(0)
                message, hint = command.read_error(errors.read())
                raise StartFailed(message or "the network did not start", hint)

    @classmethod
    def attach(cls, directory: str | os.PathLike[str], *, program: str | os.PathLike[str] | None = None) -> Network:
        """Controls a network that `tally testnet up` runs in this directory. It goes on when this process ends."""
        network = cls.__new__(cls)
        network.programs = programs.find(program)
        network.directory = Path(directory).resolve()
        network._check_directory()
        network.nodes = network._find_nodes()
        return network

    def _check_directory(self) -> None:
        """The files of a copy name the original's control room, and those from somebody else may name any server."""
        status = command.execute([*self.programs.testnet, "status", "--json", "--dir", str(self.directory)], "")
        if not status.stdout:
            raise NotRunning(*command.read_error(status.stderr))

    def _find_nodes(self) -> list[Node]:
        # A strong reference would be a circle, which Python deletes late.
        return [Node(self.directory / node["name"], self.programs, weakref.ref(self)) for node in self.state()["nodes"]]

    def close(self) -> None:
        """Stops the nodes and deletes their files. An attached network goes on."""
        up = self.detach()
        if up is None:
            return
        self._is_closed = True
        try:
            up.wait(STOP_LIMIT)
        except subprocess.TimeoutExpired:
            up.kill()
            up.wait()
        if (self.directory / "state.json").exists():
            # `up` was killed, and its nodes still run.
            down = [*self.programs.testnet, "down", "--dir", str(self.directory)]
            subprocess.run(down, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, env=programs.environment(), check=False)
        # `up` deletes what it made, unless it was killed or did not start.
        shutil.rmtree(self.directory, ignore_errors=True)

    def detach(self) -> subprocess.Popen[str] | None:
        """Lets go of the process that runs the nodes. It ends if no other process holds its input."""
        up, self._up = self._up, None
        for pipe in (up.stdin, up.stdout) if up else ():
            assert pipe is not None
            pipe.close()
        return up

    def __del__(self) -> None:
        # At the end of this process, the system closes the input, and nobody has to wait.
        if not sys.is_finalizing():
            self.close()

    def __getstate__(self) -> dict[str, Any]:
        """A pickled copy is attached: it controls the same nodes, but neither ends them nor keeps them running."""
        return {**vars(self), "_up": None}

    def __enter__(self) -> Network:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.close()

    def node(self, which: AnyNode) -> Node:
        """A node by its place in `nodes` or by its name."""
        if isinstance(which, Node):
            return which
        if isinstance(which, SupportsIndex) and index(which) in range(len(self.nodes)):
            return self.nodes[which]
        for node in self.nodes:
            if node.name == which:
                return node
        names = ", ".join(node.name for node in self.nodes)
        raise TallyError(f"there is no node {which!r}", f"there are {names}, or 0 to {len(self.nodes) - 1}")

    @property
    def wallets(self) -> list[Wallet]:
        """All wallets. The one called `miner` gets the rewards of all blocks."""
        return [Wallet(self, wallet["name"], wallet["address"], self.nodes[wallet["node"]]) for wallet in self.state()["wallets"]]

    def wallet(self, name: str) -> Wallet:
        """The wallet of a person."""
        wallets = {wallet.name: wallet for wallet in self.wallets}
        if name not in wallets:
            raise TallyError(f"there is no wallet {name!r}", f"there are {', '.join(wallets)}; `person` adds one")
        return wallets[name]

    def person(self, name: str, amount: AnyAmount = 100) -> Wallet:
        """Adds a person with a wallet and money in TALLY, or gives a person more. The money comes with the next block."""
        expect(name, str, "a person needs a name", 'net.person("carol")')
        with Shield() as shield:
            given = self._testnet("person", "--with", f"{exactly(amount):f}", "--", name)
            shield.tell(f"{name} got {amount} TALLY before the interrupt")
        wallet = self.wait(lambda: next((wallet for wallet in self.wallets if wallet.name == name), None))
        assert wallet is not None
        if given["txid"]:
            self.spread(given["txid"])
        return wallet

    @property
    def alice(self) -> Wallet:
        """Alice's wallet. She begins with 1,000 TALLY."""
        return self.wallet("alice")

    @property
    def bob(self) -> Wallet:
        """Bob's wallet. He begins with 1,000 TALLY."""
        return self.wallet("bob")

    def policy(self, words: str, *, name: str | None = None) -> Policy:
        """Says who may spend coins, and when: `2 of (alice, bob, carol)`, or `alice and older(10 blocks)`. The book has the whole language.

        The names are the people of the network, whose wallets remember the policy. The same text returns it again.
        """
        return Policy(self, words, name)

    def channel(self, payer: Wallet, receiver: Wallet, amount: AnyAmount) -> Channel:
        """Opens a payment channel, and locks an amount for it. Payments can begin with the next block."""
        for person in (payer, receiver):
            expect(person, Wallet, "a channel connects two wallets", "net.channel(net.alice, net.bob, 10)")
        number = len(self.channels) + 1
        channel = Channel(self, payer, receiver, self.directory / "channels" / f"{number:04}.{payer.name}.{receiver.name}")
        channel.open(amount)
        return channel

    @property
    def channels(self) -> list[Channel]:
        """The payment channels that `channel` has opened, also those of a saved network."""
        people = {wallet.name: wallet for wallet in self.wallets}
        opened = [(file.parent, file.parent.name.split(".")) for file in sorted(self.directory.glob("channels/*/payer"))]
        return [Channel(self, people[payer], people[receiver], path) for path, (_, payer, receiver) in opened]

    def mine(self, blocks: SupportsIndex = 1, *, at: AnyNode = 0, payments: Iterable[AnyTransaction] | None = None) -> str:
        """Mines blocks at a node, with real work. Returns the hash of the last one when all nodes that it can reach have it.

        With `payments`, it mines one block with exactly these. Raises `Refused` with the rule if they cannot be together in a block.
        Such a block has another hash in each run, even with a seed.
        """
        expect(blocks, int, "`mine` needs a whole number of blocks", "net.mine(3)")
        blocks = index(blocks)
        if blocks < 1 or (payments is not None and blocks != 1):
            raise WrongArgument(f"cannot mine {blocks} blocks" + (" with the same payments" if blocks > 1 else ""))
        if payments is not None:
            block = self.node(at).new_block(payments).solve()
            self.node(at).send_block(block)
            return block.hash
        last, left = "", blocks
        while left > 0:
            answer = self.control("mine", node=self.node(at).name, blocks=left)
            last, left = answer["hash"], left - answer["blocks"]
        self.settle()
        return last

    def split(self, *groups: Iterable[AnyNode]) -> None:
        """Cuts all links between these groups of nodes. The nodes that are in no group stay together."""
        for group in groups:
            expect(group, (list, tuple, set, range), "`split` needs lists of nodes", 'net.split(["node-1"], ["node-2"])')
        names = [[self.node(which).name for which in nodes] for nodes in groups]
        named = [name for group in names for name in group]
        if not groups or len(set(named)) < len(named):
            raise WrongArgument("a split needs groups of nodes, and each node can be in only one")
        for side in names:
            self.control("partition", side=side)

    def cut(self, a: AnyNode, b: AnyNode) -> None:
        """Cuts the link between two nodes."""
        self.control("cut", a=self.node(a).name, b=self.node(b).name)

    def slow(self, a: AnyNode, b: AnyNode, seconds: SupportsFloat) -> None:
        """Makes each message between two linked nodes take this long, until `heal` or `connect`. A new block may need three messages."""
        expect(seconds, float, "`slow` needs a time in seconds", 'net.slow("node-1", "node-2", 0.5)')
        self.control("slow", a=self.node(a).name, b=self.node(b).name, seconds=seconds)

    def connect(self, a: AnyNode, b: AnyNode) -> None:
        """Restores the link between two nodes, which was cut or slow. Returns when they are connected and follow the chain with the most work."""
        self.control("heal", a=self.node(a).name, b=self.node(b).name)
        self.settle()

    def heal(self) -> None:
        """Restores all links that were cut or slow. Returns when the nodes are connected and follow the chain with the most work."""
        self.control("heal")
        self.settle()

    def stop(self, node: AnyNode) -> None:
        """Stops a node in order. It stays down."""
        place = self.nodes.index(self.node(node))
        self.nodes[place].rpc("stop")

        def is_down() -> bool:
            try:
                return json.loads((self.directory / "state.json").read_text())["nodes"][place]["pid"] is None
            except PermissionError:  # on Windows, while `up` replaces the file
                return False

        # Until `up` has noticed it, it would refuse to start the node again.
        self.wait(is_down)

    def kill(self, node: AnyNode) -> None:
        """Kills a node, as a power failure does. It stays down."""
        self.control("kill", node=self.node(node).name)

    def start(self, node: AnyNode) -> None:
        """Starts a node that is down. Returns when it has caught up."""
        self.control("start", node=self.node(node).name)
        self.settle()

    def wait(self, condition: Callable[[], T], timeout: SupportsFloat = PATIENCE) -> T:
        """Waits until the condition returns something true, and returns that. Raises `Late` after `timeout` seconds."""
        if not callable(condition):
            raise WrongArgument("`wait` needs a function, which it calls until the result is true", "write it as in `net.wait(lambda: payment.confirmations)`")
        end = clock.seconds() + float(timeout)
        while not (result := condition()):
            if clock.seconds() >= end:
                raise Late(f"the condition is not true after {float(timeout):g} s", "blocks come only when `mine` is called")
            time.sleep(PAUSE)
        return result

    def show(self) -> None:
        """Shows the control room's live page in the notebook. All its controls work there.

        A saved notebook keeps only a picture of the tree at the time of the call. Some notebooks deliver clicks only
        while no cell runs.
        """
        try:
            from .widget import Stage
        except ImportError as error:
            raise TallyError("`show` needs the package anywidget", "pip install anywidget") from error
        Stage(self.directory, self._repr_html_() or "").show()

    def save(self, file: str | os.PathLike[str]) -> None:
        """Saves the whole network as one file, with the secrets of its wallets. Its nodes stop for a moment.

        `restore` goes back to it. `Network.load` continues it, and so does `tally testnet up --from`, also on another machine.
        """
        self._testnet("save", "--", str(Path(file).resolve()))
        self.settle()

    def restore(self, file: str | os.PathLike[str]) -> None:
        """Takes the chain, the mempools, the links and the wallets back to a file of `save`, any number of times. The nodes keep their addresses.

        People who were added later are deleted. An attached network raises `Refused` instead, because its wallets are not temporary.
        A wallet, policy or channel that the file lacks raises `TallyError` from then on.
        """
        consent = ["--yes"] if self._is_temporary else []
        self._testnet("restore", *consent, "--", str(Path(file).resolve()))
        self.settle()

    def chain_id(self) -> str | None:
        """Changes whenever the network goes back or is made again. `None` after `close`."""
        try:
            return str(json.loads((self.directory / "chain.json").read_text())["id"])
        except (OSError, ValueError):
            return None

    def _testnet(self, name: str, *words: str) -> Any:
        """Runs a command of the program `testnet` in the network's directory, and returns its JSON."""
        self.check_open()
        return command.run([*self.programs.testnet, name, "--json", "--dir", str(self.directory), *words])

    def control(self, action: str, **fields: object) -> dict[str, Any]:
        """Sends any control of the control room, such as `net.control("speed", factor=0.5)`. The answer's `text` says what was done. Raises `Refused`."""
        answer = self._ask("/api/control", {"action": action, **fields})
        if "warning" in answer:
            warnings.warn(answer["warning"], TallyWarning, command.callers_level())
        return answer

    @property
    def page(self) -> str:
        """The address of the control room, for a browser on this machine. It contains the token that allows to control the network."""
        room = self._room()
        return f"{room['web']}/#token={room['token']}"

    def state(self) -> dict[str, Any]:
        """Everything that the control room shows: nodes, links, blocks, payments, wallets."""
        return self._ask("/api/state")

    def _ask(self, path: str, body: dict[str, object] | None = None) -> dict[str, Any]:
        room = self._room()
        try:
            status, answer = ask(room["web"], path, body, {"X-Tally-Token": room["token"]}, room.get("certificate"))
        except OSError as error:
            may_have_arrived = not isinstance(error, ConnectionRefusedError)
            if may_have_arrived and body and body.get("action") in ("pay", "bump"):
                raise MaybeSent(None, "the network has not answered") from error
            raise self._not_running() from error
        if not isinstance(answer, dict):
            raise Refused(f"the control room answers with status {status}: {answer}")
        if status != 200:
            raise refusal_from(answer["error"], answer.get("hint"), answer.get("code", 1), {"kind": answer.get("kind"), **answer.get("facts", {})})
        return answer

    def check_open(self) -> None:
        """Raises `NotRunning` after `close`."""
        if self._is_closed:
            raise NotRunning("this network was closed", "`Network()` starts a new one")

    def _room(self) -> dict[str, str]:
        self.check_open()
        try:
            room: dict[str, str] = json.loads((self.directory / "control.json").read_text())
        except (OSError, ValueError) as error:
            raise self._not_running() from error
        return room

    def _not_running(self) -> NotRunning:
        return NotRunning(f"no network runs in {self.directory}", "`Network()` starts a new one")

    def settle(self) -> None:
        """Waits until linked nodes are connected, follow the same work and have the same payments. Those that a node refuses do not count."""
        self._settle(self._is_in_step)
        with suppress(NodeDown):
            pools = [{*node.rpc.getrawmempool()} for node in self.nodes if node.is_running]
            for txid in set[str]().union(*pools).difference(set.intersection(*pools) if pools else ()):
                self.spread(txid)

    def spread(self, txid: str) -> None:
        """Waits until every node that a payment can reach has it or refuses it."""

        def is_spread() -> bool:
            return not any(has_to_send(a, b, txid) or has_to_send(b, a, txid) for a, b in self._links())

        self._settle(is_spread)

    def _settle(self, condition: Callable[[], bool]) -> None:
        # What the caller wanted is done. A node that hangs, or that was told to refuse a block, must not turn that into an error. Neither must a busy
        # control room.
        with suppress(Late, Refused):
            self.wait(condition)

    def _is_in_step(self) -> bool:
        """Whether linked nodes are connected, and their chains have the same work. Two tips with the same work may stay until the next block."""
        links = list(self._links())
        nodes = {node.name: node for link in links for node in link}
        try:
            work = {name: node.rpc("getblockchaininfo")["chainwork"] for name, node in nodes.items()}
            peers = {name: node.rpc("getconnectioncount") for name, node in nodes.items()}
        except NodeDown:
            return False
        has_peers = all(peers[name] >= sum(name in (a.name, b.name) for a, b in links) for name in nodes)
        return has_peers and all(work[a.name] == work[b.name] for a, b in links)

    def _links(self) -> Iterator[tuple[Node, Node]]:
        """The links that are not cut, between nodes that run."""
        links = [link for link in self.state()["links"] if link["state"] != "cut"]
        running = {index for index, node in enumerate(self.nodes) if node.is_running}
        return ((self.nodes[link["a"]], self.nodes[link["b"]]) for link in links if {link["a"], link["b"]} <= running)

    if not TYPE_CHECKING:

        def __getattr__(self, name: str) -> NoReturn:
            # Python and notebooks look for many names that begin with an underscore.
            if name.startswith("_"):
                raise AttributeError(name)
            raise NoAttribute(f"a network has no `{name}`", f'if this is a person, `{name} = net.person("{name}")` adds a wallet')

    def __repr__(self) -> str:
        """The tree of blocks, with the nodes at their tips."""
        tree = self._tree()
        return draw(*tree) if tree else f"<network in {self.directory}: not running>"

    def _repr_html_(self) -> str | None:
        """The same as a picture, for notebooks."""
        tree = self._tree()
        return draw_html(*tree) if tree else None

    def _tree(self) -> tuple[list[BlockView], dict[str, str]] | None:
        """The blocks, and the hash of each node's last block."""
        try:
            chains = {node.name: node.rpc.getblockchaininfo() for node in self.nodes if node.is_running}

            def is_known() -> bool:
                blocks = {block["hash"]: block["height"] for block in self.state()["blocks"]}
                return all(chain["bestblockhash"] in blocks or chain["blocks"] < min(blocks.values(), default=0) for chain in chains.values())

            # The control room learns of a block just after the nodes. It shows only the newest ones.
            self._settle(is_known)
            blocks = self.state()["blocks"]
        except (NodeDown, NotRunning):
            return None
        return (blocks, {name: chain["bestblockhash"] for name, chain in chains.items()}) if blocks else None


def memory() -> str | None:
    """A directory in the memory, if there is a large one: nodes wait for a disk with every file. `None` if the user has chosen a directory for
    temporary files, or the system has only the usual one."""
    shared = "/dev/shm"
    if tempfile.gettempdir() != "/tmp" or not os.access(shared, os.W_OK) or shutil.disk_usage(shared).free < MEMORY:
        return None
    return shared


def has_to_send(node: Node, peer: Node, txid: str) -> bool:
    """Whether the node has a payment that its peer would still accept. A peer that has it already would not."""
    try:
        transaction = node.rpc("getrawtransaction", txid)
        return bool(peer.rpc("testmempoolaccept", [transaction])[0]["allowed"])
    except (NodeDown, Refused):
        return False
