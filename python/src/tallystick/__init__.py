"""Networks of real Tallystick nodes, driven from Python."""

from typing import get_type_hints

from . import labs
from .amounts import Amount
from .block import Block
from .contracts import Channel, Draft, Policy
from .errors import (
    Interrupted,
    Late,
    MaybeSent,
    NodeDown,
    NotRunning,
    ProgramMissing,
    Refused,
    StartFailed,
    TallyError,
    TallyWarning,
    WrongArgument,
)
from .network import Network
from .node import Node
from .peer import Message, Peer
from .sweeps import sweep
from .table import Table
from .transaction import Field, Output, Transaction
from .wallet import Coin, Entry, Order, Payment, Wallet
from .worlds import World

__all__ = [
    "Amount",
    "Block",
    "Channel",
    "Coin",
    "Draft",
    "Entry",
    "Field",
    "Interrupted",
    "Late",
    "MaybeSent",
    "Message",
    "Network",
    "Node",
    "NodeDown",
    "NotRunning",
    "Order",
    "Output",
    "Payment",
    "Peer",
    "Policy",
    "ProgramMissing",
    "Refused",
    "StartFailed",
    "Table",
    "TallyError",
    "TallyWarning",
    "Transaction",
    "Wallet",
    "World",
    "WrongArgument",
    "labs",
    "sweep",
]

# Without jedi, a notebook completes `net.alice.` only if the class has an annotation for `alice`. It evaluates no property, and no text either.
for kind in (Network, Wallet, Payment, Node, Block, Transaction, World):
    found = {name: get_type_hints(value.fget)["return"] for name, value in vars(kind).items() if isinstance(value, property)}
    kind.__annotations__ = {**get_type_hints(kind), **found}
del kind, found, get_type_hints
