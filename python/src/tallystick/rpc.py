"""All RPC methods of a node, with the types of their parameters and answers.

Amounts are whole notches (1 TALLY has 100,000,000), fee rates are notches per 1,000 bytes, times are seconds since 1970.
Hashes, locks and bytes are text in hex.
"""

# mypy: disable-error-code="no-any-return"
# JSON has no types. A test compares the answers of real nodes with those that stand here.

from __future__ import annotations

import json
from base64 import b64encode
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, TypedDict, overload

from .errors import NodeDown, Refused, rule_in
from .http import ask

if TYPE_CHECKING:
    # Part of `typing` only since Python 3.11. Type checkers bring it along.
    from typing_extensions import NotRequired


class ChainInfo(TypedDict):
    """The answer to `getblockchaininfo`."""

    chain: str
    blocks: int
    headers: int
    bestblockhash: str
    genesishash: str
    bits: str
    target: str
    difficulty: float
    time: int
    mediantime: int
    verificationprogress: float
    initialblockdownload: bool
    chainwork: str
    size_on_disk: int
    pruned: bool
    pruneheight: NotRequired[int]
    prune_target_size: NotRequired[int]
    snapshot: NotRequired[Snapshot]
    warnings: list[str]


class Snapshot(TypedDict):
    """The UTXO set from which a node began."""

    height: int
    blockhash: str
    digest: str
    verified: bool


class HeaderInfo(TypedDict):
    """The header of a block, and its place in the chain."""

    hash: str
    confirmations: int
    """1 for the tip, -1 outside the active chain."""
    height: int
    version: int
    versionHex: str
    merkleroot: str
    time: int
    mediantime: int
    nonce: int
    bits: str
    target: str
    difficulty: float
    chainwork: str
    nTx: int
    previousblockhash: NotRequired[str]
    nextblockhash: NotRequired[str]


class BlockInfo(HeaderInfo):
    """A block with the ids of its transactions."""

    size: int
    miner: NotRequired[str]
    tx: list[str]


class FullBlockInfo(HeaderInfo):
    """A block with its transactions."""

    size: int
    miner: NotRequired[str]
    tx: list[TransactionInfo]


class ChainTip(TypedDict):
    """The last block of a branch."""

    height: int
    hash: str
    branchlen: int
    """The blocks from the active chain to it; 0 for the active tip."""
    connectedlen: int
    """How many of them were once active."""
    status: Literal["invalid", "headers-only", "valid-headers", "valid-fork", "active"]


class ForkSide(TypedDict):
    """The blocks of one branch above a fork. A long side has only its first and its last ones in `blocks`."""

    length: int
    work: str
    blocks: list[dict[str, object]]


class Fork(TypedDict):
    """A branch outside the active chain, beside the active blocks up to the first that had more work."""

    root: dict[str, object]
    active: ForkSide
    other: ForkSide
    standing: Literal["less_work", "equal_work", "downloading", "not_connected", "invalid"]
    invalid_from: int | None
    once_active: int
    blocks_since: int
    payments: list[dict[str, object]]
    unlisted: dict[str, int]
    unread_blocks: int


class Forks(TypedDict):
    """The answer to `getforks`."""

    count: int
    newest: list[Fork]


class UnspentOutput(TypedDict):
    """The answer to `gettxout`."""

    bestblock: str
    confirmations: int
    value: int
    lock: str
    address: str
    coinbase: bool


class CoinSetInfo(TypedDict):
    """The answer to `gettxoutsetinfo`."""

    height: int
    bestblock: str
    txouts: int
    hash_serialized: str
    total_amount: int
    disk_size: int


class Policy(TypedDict, total=False):
    """A spending policy has exactly one of these."""

    key: str
    threshold: Threshold
    preimage: str
    after: int
    older: int
    opaque: str


class Threshold(TypedDict):
    """A policy that needs some of its branches."""

    required: int
    of: list[Policy]


class Witness(TypedDict):
    """What an input shows to be allowed to spend its coin."""

    policy: Policy
    signatures: list[str]
    preimages: list[str]


class OutputInfo(TypedDict):
    """A new coin."""

    value: int
    n: int
    lock: str
    address: str


class InputInfo(TypedDict, total=False):
    """The input of a payment, or the only one of a coinbase, which has nothing but `coinbase`."""

    txid: str
    vout: int
    witness: Witness
    prevout: OutputInfo
    coinbase: str


class TransactionInfo(TypedDict):
    """A decoded transaction."""

    txid: str
    hash: str
    """The wtxid."""
    version: int
    size: int
    vin: list[InputInfo]
    vout: list[OutputInfo]
    memo: str
    fee: NotRequired[int]
    hex: NotRequired[str]
    in_active_chain: NotRequired[bool]
    blockhash: NotRequired[str]
    confirmations: NotRequired[int]
    time: NotRequired[int]
    blocktime: NotRequired[int]


class LostTransaction(TransactionInfo):
    """A transaction that is neither in the active chain nor in the mempool."""

    replaced_by: NotRequired[str]


class Found(TypedDict):
    """One result of a search."""

    kind: Literal["block", "transaction", "coin", "address"]
    id: str


class Rival(TypedDict):
    """The other transaction of a conflict, and what has become of the loser."""

    txid: str
    transaction: dict[str, object]
    outcome: Literal["replaced", "cancelled", "double_spent"]


class TransactionFate(TypedDict):
    """What has become of a transaction and of its outputs."""

    txid: str
    transaction: dict[str, object]
    status: dict[str, object]
    place: dict[str, object]
    spent: list[dict[str, object]] | None
    roles: list[str]
    fates: dict[str, dict[str, object]]
    lost_to: Rival | None
    won_against: Rival | None
    address_prefix: str


class OutPoint(TypedDict):
    """The name of a coin."""

    txid: str
    index: int


class Cause(TypedDict, total=False):
    """The rule behind a refusal. For a double spend, also the coin and the transaction that spent it first."""

    rule: str
    relay_rule: str
    coin: OutPoint
    spent_by: str
    spent_at: int


class RuleStep(Cause):
    """Some rules that are checked together."""

    subject: str
    rules: list[str]
    outcome: Literal["passed", "broken", "unchecked"]
    reason: NotRequired[str]


class RuleReport(TypedDict):
    """The answer to `checktransaction` and `checkblock`."""

    known: Literal["no", "in_mempool", "in_chain", "off_chain", "invalid"]
    height: int | None
    steps: list[RuleStep]


# A name with a hyphen does not fit into a class.
_Reason = TypedDict("_Reason", {"reject-reason": str}, total=False)


class Verdict(_Reason, Cause):
    """Whether a mempool would accept a transaction."""

    txid: str
    wtxid: str
    allowed: bool
    vsize: NotRequired[int]
    fees: NotRequired[BaseFee]


_Effective = TypedDict("_Effective", {"effective-feerate": int, "effective-includes": list[str]}, total=False)
_OtherWtxid = TypedDict("_OtherWtxid", {"other-wtxid": str}, total=False)


class PackageFees(_Effective):
    """A transaction's own fee, and the fee rate by which it was judged."""

    base: int


class PackageVerdict(_OtherWtxid, Cause):
    """The result for one transaction of a package."""

    txid: str
    vsize: NotRequired[int]
    fees: NotRequired[PackageFees]
    error: NotRequired[str]


_Results = TypedDict("_Results", {"tx-results": dict[str, PackageVerdict], "replaced-transactions": list[str]})


class PackageResult(_Results):
    """Whether a mempool has accepted a child and its parents."""

    package_msg: str


class BaseFee(TypedDict):
    """The fee of one transaction."""

    base: int


class MempoolInfo(TypedDict):
    """The answer to `getmempoolinfo`."""

    loaded: bool
    size: int
    bytes: int
    usage: int
    total_fee: int
    maxmempool: int
    mempoolminfee: int
    minrelaytxfee: int
    incrementalrelayfee: int
    fullrbf: bool
    limitclustercount: int
    limitclustersize: int


_Replaceable = TypedDict("_Replaceable", {"bip125-replaceable": bool})


class MempoolEntry(_Replaceable):
    """A transaction that waits for a block."""

    vsize: int
    time: int
    height: int
    descendantcount: int
    descendantsize: int
    ancestorcount: int
    ancestorsize: int
    chunksize: int
    wtxid: str
    fees: EntryFees
    depends: list[str]
    spentby: list[str]


class EntryFees(TypedDict):
    """The fees of a transaction that waits, and of those that it depends on or that depend on it."""

    base: int
    modified: int
    ancestor: int
    descendant: int
    chunk: int


class Cluster(TypedDict):
    """Transactions that depend on each other, in the order of mining."""

    clustersize: int
    txcount: int
    chunks: list[Chunk]


class Chunk(TypedDict):
    """Transactions that are mined together."""

    chunkfee: int
    chunksize: int
    txs: list[str]


class QueuedTransaction(TypedDict):
    """A transaction of a `QueuedBlock`, with the fee rate of its chunk."""

    txid: str
    feerate: int


class QueuedBlock(TypedDict):
    """A block of a `MempoolQueue`. It lists its first 100 transactions."""

    count: int
    bytes: int
    maxfeerate: int
    minfeerate: int
    transactions: list[QueuedTransaction]


class MempoolQueue(TypedDict):
    """The answer to `getmempoolqueue`."""

    size: int
    blockcap: int | None
    blocks: list[QueuedBlock]


class SavedMempool(TypedDict):
    """The answer to `savemempool`."""

    filename: str


class SizeStep(TypedDict):
    """The fee rate for transactions of more than `above` bytes."""

    above: int
    feerate: int


class FeeEstimate(TypedDict):
    """The answer to `estimatesmartfee`. Without a fee rate, `errors` says why."""

    feerate: NotRequired[int]
    errors: NotRequired[list[str]]
    blocks: int
    larger: NotRequired[list[SizeStep]]


class NetworkInfo(TypedDict):
    """The answer to `getnetworkinfo`."""

    version: int
    subversion: str
    protocolversion: int
    localrelay: bool
    timeoffset: int
    networkactive: bool
    connections: int
    connections_in: int
    connections_out: int
    relayfee: int
    incrementalfee: int
    localaddresses: list[LocalAddress]
    node_id: NotRequired[str]
    warnings: list[str]


class LocalAddress(TypedDict):
    """Where a node listens for peers."""

    address: str
    port: int


class PeerInfo(TypedDict):
    """A connected peer."""

    id: int
    addr: str
    listen_port: int
    lastsend: int
    lastrecv: int
    bytessent: int
    bytesrecv: int
    conntime: int
    timeoffset: int
    pingtime: NotRequired[float]
    minping: NotRequired[float]
    version: int
    subver: str
    inbound: bool
    startingheight: int
    synced_headers: int
    synced_blocks: int
    inflight: list[int]
    connection_type: Literal["inbound", "manual", "outbound-full-relay", "block-relay-only", "feeler"]
    relaytxes: bool
    last_transaction: int
    last_block: int
    bip152_hb_to: bool
    bip152_hb_from: bool
    minfeefilter: int
    transport_protocol_type: Literal["v1", "v2"]
    node_id: NotRequired[str]
    carrier: Literal["tcp", "quic"]
    reached_by: Literal["address", "proxy", "identity", "meeting"]
    meeting_point: NotRequired[str]


class Arrival(TypedDict):
    """When a node accepted a transaction or a block. `peer` is None if a wallet or a miner submitted it."""

    time_ms: int
    peer: int | None
    node_id: str | None


class ClockStep(TypedDict):
    """From `height` on, a block with this `time` arrived at the machine's time `arrived`."""

    height: int
    time: int
    arrived: int


class Clocks(TypedDict):
    """The machine's time, how far the node's date is ahead of it, and how far block time is behind that date."""

    now: int
    ahead_seconds: int
    behind_seconds: int
    steps: list[ClockStep]
    side_blocks: dict[str, int]


class Ban(TypedDict):
    """A banned address, or one that the node avoids because of `avoided_for`."""

    address: str
    ban_created: int
    banned_until: int
    ban_duration: int
    time_remaining: int
    avoided_for: NotRequired[str]


class TemplateRequest(TypedDict, total=False):
    """What `getblocktemplate` may be asked for."""

    longpollid: str
    mode: Literal["template", "proposal"]
    data: str
    rules: list[str]
    capabilities: list[str]


class BlockTemplate(TypedDict):
    """What to mine."""

    version: int
    previousblockhash: str
    transactions: list[TemplateTransaction]
    coinbasevalue: int
    longpollid: str
    target: str
    bits: str
    height: int
    mintime: int
    curtime: int
    sizelimit: int
    mutable: list[str]
    noncerange: str
    default_filter_commitment: NotRequired[str]
    capabilities: list[str]
    rules: list[str]
    vbavailable: dict[str, int]
    vbrequired: int
    coinbasetxn: NotRequired[TemplateCoinbase]


class TemplateTransaction(TypedDict):
    """A payment for the next block."""

    data: str
    txid: str
    hash: str
    fee: int
    size: int
    depends: list[int]


class TemplateCoinbase(TypedDict):
    """A coinbase that pays the node's own address."""

    data: str
    txid: str
    hash: str
    fee: int
    required: bool


class GeneratedBlock(TypedDict):
    """The answer to `generateblock`."""

    hash: str
    hex: NotRequired[str]


class DeploymentsInfo(TypedDict):
    """The answer to `getdeploymentinfo`."""

    hash: str
    height: int
    deployments: dict[str, DeploymentInfo]


class DeploymentInfo(TypedDict):
    """How far a change of the rules is."""

    type: str
    active: bool
    height: NotRequired[int]
    rules: list[str]
    bit: int
    start_height: int
    end_height: int
    status: Literal["defined", "started", "locked_in", "active", "failed"]
    since: int
    statistics: SignalStatistics
    signalling: str
    bip9: NotRequired[Bip9Info]


class Bip9Info(TypedDict):
    """How far a change is, as Bitcoin Core describes it: for the named block itself."""

    bit: NotRequired[int]
    min_activation_height: int
    status: Literal["defined", "started", "locked_in", "active", "failed"]
    since: int
    status_next: Literal["defined", "started", "locked_in", "active", "failed"]
    statistics: NotRequired[Bip9Statistics]
    signalling: NotRequired[str]


class Bip9Statistics(TypedDict):
    """The signals in one window, as Bitcoin Core shows them."""

    period: int
    threshold: NotRequired[int]
    elapsed: int
    count: int
    possible: NotRequired[bool]


class SignalStatistics(TypedDict):
    """The signals in one window."""

    period: int
    threshold: int
    elapsed: int
    count: int
    possible: bool


class MiningInfo(TypedDict):
    """The answer to `getmininginfo`."""

    blocks: int
    bits: str
    difficulty: float
    target: str
    networkhashps: float
    pooledtx: int
    chain: str
    next: NextBlock
    miner: NotRequired[OwnMiner]
    warnings: list[str]


class NextBlock(TypedDict):
    """The difficulty of the next block."""

    height: int
    bits: str
    difficulty: float
    target: str


class OwnMiner(TypedDict):
    """The miner inside a node."""

    name: NotRequired[str]
    threads: int
    limit: NotRequired[float]
    hashes: int
    hashespersec: float


class StratumInfo(TypedDict):
    """The answer to `getstratuminfo`."""

    listen: str
    payout: NotRequired[str]
    connections: int
    turned_away: int
    accepted: int
    stale: int
    rejected: int
    blocks: int
    hashespersec: float
    workers: list[StratumWorker]


class StratumWorker(TypedDict):
    """A miner that is connected."""

    user: str
    address: NotRequired[str]
    peer: str
    agent: str
    difficulty: NotRequired[float]
    accepted: int
    stale: int
    rejected: int
    blocks: int
    hashespersec: float
    conntime: int
    lastshare: NotRequired[int]


class AddressQuery(TypedDict):
    """What `getaddressutxos` and `getaddresshistory` are asked for."""

    addresses: list[str]
    since: NotRequired[str]
    limit: NotRequired[int]
    after: NotRequired[str]


class AddressSummary(TypedDict):
    """The answer to `getaddresssummary`."""

    height: int
    balance: int
    is_whole_balance: bool
    unconfirmed: int
    immature: int
    coin_count: int
    is_whole_count: bool
    newest: list[AddressCoin]
    used: list[str]


class AddressCoins(TypedDict):
    """The answer to `getaddressutxos`."""

    height: int
    tip: str
    utxos: list[AddressCoin]
    next: NotRequired[str]


class AddressCoin(TypedDict):
    """An unspent coin of an address."""

    txid: str
    index: int
    address: str
    value: int
    height: int | None
    coinbase: bool
    spent_by: str | None


class AddressHistory(TypedDict):
    """The answer to `getaddresshistory`."""

    height: int
    tip: str
    transactions: list[AddressTransaction]
    next: NotRequired[str]


class AddressTransaction(TypedDict):
    """A payment to or from an address."""

    txid: str
    addresses: list[str]
    height: int | None
    block_hash: str | None
    time: int
    received: int
    spent: int
    fee: int
    confirmations: int


class AddressValidity(TypedDict):
    """The answer to `validateaddress`."""

    isvalid: bool
    address: NotRequired[str]
    lock: NotRequired[str]
    error: NotRequired[str]


class Rpc:
    """The RPC methods of a node: `node.rpc.getblock(tip)`. By name, it is the same call: `node.rpc("getblock", tip)`."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory

    def __call__(self, method: str, *by_position: object, **by_name: object) -> Any:
        """Calls any method: `node.rpc("getblock", tip, 2)` or `node.rpc("getblock", blockhash=tip, verbosity=2)`."""
        if by_position and by_name:
            raise TypeError("JSON-RPC takes all parameters by position, or all by name")
        name = self._directory.name
        request = {"jsonrpc": "2.0", "id": 1, "method": method, "params": by_name or by_position}
        try:
            # A node that starts again has a new password, and perhaps a new address.
            place = json.loads((self._directory / "node.json").read_text())
            cookie = (self._directory / ".cookie").read_bytes()
            headers = {"Authorization": f"Basic {b64encode(cookie.strip()).decode()}"}
            status, answer = ask(place["rpc"], "/", request, headers, place.get("certificate"))
        except (OSError, ValueError) as error:
            if not self._directory.exists():
                raise NodeDown(f"{name} does not exist any more, because its network was closed", "`Network()` starts a new one") from None
            raise NodeDown(f"{name} does not answer", f'`start("{name}")` starts a node that is down') from error
        if not isinstance(answer, dict):
            is_page = str(answer).lstrip().startswith("<")
            what = "a web page, so a proxy or another program answers in its place" if is_page else answer
            raise Refused(f"{name} answers with status {status}: {what}")
        if "error" in answer:
            refusal = answer["error"]
            cause = refusal.get("data") or {}
            rule = cause.get("rule") or rule_in(refusal["message"])
            raise Refused(f"{name}: {refusal['message']}", code=refusal["code"], rule=rule, relay_rule=cause.get("relay_rule"))
        return answer["result"]

    def getbestblockhash(self) -> str:
        """The tip's hash."""
        return self("getbestblockhash")

    @overload
    def getblock(self, blockhash: str, verbosity: Literal[1] = 1) -> BlockInfo: ...

    @overload
    def getblock(self, blockhash: str, verbosity: Literal[0]) -> str: ...

    @overload
    def getblock(self, blockhash: str, verbosity: Literal[2]) -> FullBlockInfo: ...

    def getblock(self, blockhash: str, verbosity: int = 1) -> object:
        """A block: 0 hex, 1 with transaction ids, 2 with transactions."""
        return self("getblock", blockhash, verbosity)

    def getblockchaininfo(self) -> ChainInfo:
        """The state of the chain: height, tip, difficulty, progress."""
        return self("getblockchaininfo")

    def getblockcount(self) -> int:
        """The tip's height."""
        return self("getblockcount")

    def getblockhash(self, height: int) -> str:
        """The hash of the active chain's block at a height."""
        return self("getblockhash", height)

    @overload
    def getblockheader(self, blockhash: str, verbose: Literal[True] = True) -> HeaderInfo: ...

    @overload
    def getblockheader(self, blockhash: str, verbose: Literal[False]) -> str: ...

    def getblockheader(self, blockhash: str, verbose: bool = True) -> object:
        """A header: its fields, or 80 bytes in hex."""
        return self("getblockheader", blockhash, verbose)

    def getdeploymentinfo(self, blockhash: str | None = None) -> DeploymentsInfo:
        """Which changes of the rules are signalled or active, after a block or the tip."""
        return self("getdeploymentinfo", blockhash)

    def getchaintips(self) -> list[ChainTip]:
        """Every branch that the node knows, with its status."""
        return self("getchaintips")

    def getforks(self) -> Forks:
        """The ten newest forks: both sides up to the block that decided, and the payments outside the active chain."""
        return self("getforks")

    def getdifficulty(self) -> float:
        """The network's easiest target divided by the tip's."""
        return self("getdifficulty")

    def gettxout(self, txid: str, n: int, include_mempool: bool | None = None) -> UnspentOutput | None:
        """An unspent coin, or None."""
        return self("gettxout", txid, n, include_mempool)

    def gettxoutsetinfo(self) -> CoinSetInfo:
        """Count, sum and hash of all unspent coins."""
        return self("gettxoutsetinfo")

    def invalidateblock(self, blockhash: str) -> None:
        """Treats a block as invalid, and its descendants with it."""
        return self("invalidateblock", blockhash)

    def reconsiderblock(self, blockhash: str) -> None:
        """Undoes invalidateblock for a block, its ancestors and its descendants."""
        return self("reconsiderblock", blockhash)

    def verifychain(self, checklevel: int | None = None, nblocks: int | None = None) -> bool:
        """Checks the last blocks of the store again."""
        return self("verifychain", checklevel, nblocks)

    def estimatesmartfee(self, conf_target: int, estimate_mode: str | None = None) -> FeeEstimate:
        """The fee rate with which a payment should confirm within conf_target blocks."""
        return self("estimatesmartfee", conf_target, estimate_mode)

    def getmempoolcluster(self, txid: str) -> Cluster:
        """The cluster of waiting transactions that depend on one or that it needs, in the order of mining."""
        return self("getmempoolcluster", txid)

    def getmempoolentry(self, txid: str) -> MempoolEntry:
        """One waiting transaction: fees, size, ancestors and descendants."""
        return self("getmempoolentry", txid)

    def getmempoolinfo(self) -> MempoolInfo:
        """Size of the mempool, its limit and least fee rate."""
        return self("getmempoolinfo")

    def getmempoolqueue(self) -> MempoolQueue:
        """The mempool as the blocks that would confirm it, if no other transactions came."""
        return self("getmempoolqueue")

    @overload
    def getrawmempool(self, verbose: Literal[False] = False) -> list[str]: ...

    @overload
    def getrawmempool(self, verbose: Literal[True]) -> dict[str, MempoolEntry]: ...

    def getrawmempool(self, verbose: bool = False) -> object:
        """Ids of all waiting transactions, or their entries."""
        return self("getrawmempool", verbose)

    def savemempool(self) -> SavedMempool:
        """Saves the mempool and the fee estimator's record for the next start."""
        return self("savemempool")

    def testmempoolaccept(self, rawtxs: list[str], maxfeerate: int | None = None) -> list[Verdict]:
        """Checks whether the mempool would accept transactions, without adding them."""
        return self("testmempoolaccept", rawtxs, maxfeerate)

    def checktransaction(self, hexstring: str) -> RuleReport:
        """Which rules a transaction obeys or breaks. Nothing is sent."""
        return self("checktransaction", hexstring)

    def decoderawtransaction(self, hexstring: str) -> TransactionInfo:
        """The fields of an encoded transaction."""
        return self("decoderawtransaction", hexstring)

    def getlosttransaction(self, txid: str) -> LostTransaction | None:
        """A transaction that has lately left the chain or was replaced, with the winner of the double spend."""
        return self("getlosttransaction", txid)

    def gettransactionfate(self, txid: str, n: int | None = None) -> TransactionFate:
        """Where a transaction is, who spent its largest outputs and output `n`, and its conflicts."""
        return self("gettransactionfate", txid, n)

    def search(self, text: str) -> list[Found]:
        """What fits a height, a whole or shortened id, `TXID:INDEX` or an address."""
        return self("search", text)

    @overload
    def getrawtransaction(self, txid: str, verbosity: Literal[0] = 0, blockhash: str | None = None) -> str: ...

    @overload
    def getrawtransaction(self, txid: str, verbosity: Literal[1, 2], blockhash: str | None = None) -> TransactionInfo: ...

    def getrawtransaction(self, txid: str, verbosity: int = 0, blockhash: str | None = None) -> object:
        """A transaction: 0 hex, 1 fields, 2 with fee and spent coins."""
        return self("getrawtransaction", txid, verbosity, blockhash)

    def sendrawtransaction(self, hexstring: str, maxfeerate: int | None = None) -> str:
        """Adds a transaction to the mempool, relays it, and returns its id."""
        return self("sendrawtransaction", hexstring, maxfeerate)

    def submitpackage(self, package: list[str], maxfeerate: int | None = None) -> PackageResult:
        """Adds a child and its parents to the mempool, and relays them. The child comes last."""
        return self("submitpackage", package, maxfeerate)

    def addnode(self, node: str, command: Literal["add", "remove", "onetry"]) -> None:
        """Keeps a connection to ip:port (add), ends that (remove), or tries it once."""
        return self("addnode", node, command)

    def disconnectnode(self, address: str | None = None, nodeid: int | None = None) -> None:
        """Ends the connection to ip:port, or to a peer by its id."""
        return self("disconnectnode", address, nodeid)

    def getconnectioncount(self) -> int:
        """How many peers are connected."""
        return self("getconnectioncount")

    def getnetworkinfo(self) -> NetworkInfo:
        """Version, connections, relay fees."""
        return self("getnetworkinfo")

    def getarrivals(self, ids: list[str]) -> list[Arrival | None]:
        """When recent transactions or blocks arrived, and from which peer."""
        return self("getarrivals", ids)

    def getpeerinfo(self) -> list[PeerInfo]:
        """Every peer: address, versions, traffic, what it has."""
        return self("getpeerinfo")

    def listbanned(self) -> list[Ban]:
        """Banned addresses, and those that the node avoids because a peer there broke a rule."""
        return self("listbanned")

    def setban(self, subnet: str, command: Literal["add", "remove"], bantime: int | None = None, absolute: bool | None = None) -> None:
        """Bans an ip or ip:port for some seconds, or until a date (absolute), or removes the ban."""
        return self("setban", subnet, command, bantime, absolute)

    def generateblock(self, output: str, transactions: list[str], submit: bool | None = None) -> GeneratedBlock:
        """Mines a block with exactly these transactions, or only returns it (`submit=False`)."""
        return self("generateblock", output, transactions, submit)

    def generatetoaddress(self, nblocks: int, address: str, maxtries: int | None = None) -> list[str]:
        """Mines blocks with real work, and returns their hashes: fewer if `maxtries` hashes have failed in the whole call."""
        return self("generatetoaddress", nblocks, address, maxtries)

    def getblocktemplate(self, template_request: TemplateRequest | None = None) -> BlockTemplate:
        """What to mine (BIP 22, 23); with longpollid it waits for something new."""
        return self("getblocktemplate", template_request)

    def getmininginfo(self) -> MiningInfo:
        """Difficulty, hash rate, the node's own miner."""
        return self("getmininginfo")

    def getnetworkhashps(self, nblocks: int | None = None, height: int | None = None) -> float:
        """The network's hash rate, estimated from the last blocks' work and times."""
        return self("getnetworkhashps", nblocks, height)

    def getstratuminfo(self) -> StratumInfo:
        """The Stratum server's miners: shares, hash rates, blocks."""
        return self("getstratuminfo")

    def setblockcap(self, size: int | None = None) -> None:
        """Limits the bytes of transactions in the blocks that this node builds. None removes the limit."""
        self("setblockcap", size)

    def setmininglimit(self, hashespersec: float | None = None) -> OwnMiner:
        """Changes the highest hash rate of the node's own miner: 0 pauses it, None removes the limit."""
        return self("setmininglimit", hashespersec)

    def checkblock(self, hexdata: str) -> RuleReport:
        """Which rules a block obeys or breaks. Nothing is stored."""
        return self("checkblock", hexdata)

    def submitblock(self, hexdata: str, dummy: str | None = None) -> str | None:
        """Adds a block to the chain. Returns None, or why it is refused."""
        return self("submitblock", hexdata, dummy)

    def getaddresshistory(self, query: AddressQuery) -> AddressHistory:
        """Transactions of addresses: `{"addresses": […]}`, with `"since": BLOCKHASH` only later ones."""
        return self("getaddresshistory", query)

    def getaddresssummary(self, query: AddressQuery) -> AddressSummary:
        """The balance and the newest coins of addresses: `{"addresses": […]}`."""
        return self("getaddresssummary", query)

    def getaddressutxos(self, query: AddressQuery) -> AddressCoins:
        """Coins of addresses: `{"addresses": […]}`, with `"limit": N` in parts, the next one with `"after": NEXT`."""
        return self("getaddressutxos", query)

    def validateaddress(self, address: str) -> AddressValidity:
        """Whether text is an address of this network."""
        return self("validateaddress", address)

    def help(self, command: str | None = None) -> str:
        """Lists all methods, or explains one."""
        return self("help", command)

    def setclockahead(self, seconds: int) -> int:
        """Moves the node's date ahead of the machine's clock, never back. Only on devnet and private networks."""
        return self("setclockahead", seconds)

    def stop(self) -> str:
        """Stops the node cleanly."""
        return self("stop")

    def getclockbehind(self) -> int:
        """Seconds by which the times of the newest blocks are behind the date: a local testnet leaves out its pauses."""
        return self("getclockbehind")

    def getclocks(self) -> Clocks:
        """The machine's time, the node's date and block time, and when the blocks of a local testnet arrived."""
        return self("getclocks")

    def uptime(self) -> int:
        """Seconds since the node started."""
        return self("uptime")
