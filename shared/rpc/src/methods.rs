//! The table of all methods. To add one:
//! 1. Add it here, with the [`Group`] of users who may call it.
//! 2. Handle it in `node/daemon/src/rpc/methods`: a line in `call`, and a function in the file of its area.
//! 3. Test it in `node/daemon/tests/daemon/methods.rs`.
//! 4. Write `docs/src/rpc-methods.md` again from this table: `docs/style/reference.rs` has the command.

/// How far `setclockahead` moves a node's date at most: ten years. The times of headers end in 2106.
pub const MAX_CLOCK_AHEAD_SECONDS: u32 = 10 * 365 * 86_400;

/// One parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Param {
    /// The name, for requests with parameters by name.
    pub name: &'static str,
    /// A second name that Bitcoin Core accepts for it.
    pub alias: Option<&'static str>,
    /// Whether it must be there.
    pub required: bool,
}

/// Which part of the node a method is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Area {
    /// Blocks and the UTXO set.
    Blockchain,
    /// Unconfirmed transactions.
    Mempool,
    /// Single transactions.
    RawTransactions,
    /// Peers.
    Network,
    /// Templates, hash rates, and the Stratum server.
    Mining,
    /// Coins and transactions of addresses.
    Address,
    /// The node itself.
    Control,
}

impl Area {
    /// Its heading in `help`.
    pub fn title(self) -> &'static str {
        match self {
            Area::Blockchain => "Blockchain",
            Area::Mempool => "Mempool",
            Area::RawTransactions => "Transactions",
            Area::Network => "Network",
            Area::Mining => "Mining",
            Area::Address => "Addresses",
            Area::Control => "Control",
        }
    }
}

/// Which users may call a method, apart from those who may call all.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Group {
    /// Everybody: it only looks.
    Read,
    /// Wallets: it sends transactions.
    Wallet,
    /// Miners: it makes blocks.
    Mining,
    /// Nobody else: it changes what the node does.
    Operator,
}

/// One method.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Method {
    /// As in requests, such as `getblockcount`.
    pub name: &'static str,
    /// Where `help` lists it.
    pub area: Area,
    /// Who may call it.
    pub group: Group,
    /// Its parameters in order.
    pub params: &'static [Param],
    /// What the method does, in one line.
    pub summary: &'static str,
}

impl Method {
    /// Finds a method by its name.
    pub fn find(name: &str) -> Option<&'static Method> {
        METHODS.iter().find(|method| method.name == name)
    }

    /// Name and parameters, optional ones in brackets: `getblock blockhash [verbosity]`.
    pub fn usage(&self) -> String {
        let mut text = self.name.to_owned();
        for param in self.params {
            text.push_str(&if param.required { format!(" {}", param.name) } else { format!(" [{}]", param.name) });
        }
        text
    }
}

/// The answer to `help`: every method by area, or the details of one.
pub fn help(command: Option<&str>) -> Option<String> {
    if let Some(name) = command {
        return Method::find(name).map(|method| format!("{}\n\n{}", method.usage(), method.summary));
    }
    let mut text = String::new();
    let mut area = None;
    for method in METHODS {
        if area != Some(method.area) {
            if area.is_some() {
                text.push('\n');
            }
            text.push_str(&format!("== {} ==\n", method.area.title()));
            area = Some(method.area);
        }
        text.push_str(&method.usage());
        text.push('\n');
    }
    text.push_str("\n`help command` shows what one does.\n");
    Some(text)
}

const fn required(name: &'static str) -> Param {
    Param { name, alias: None, required: true }
}

const fn optional(name: &'static str) -> Param {
    Param { name, alias: None, required: false }
}

const VERBOSITY: Param = Param { alias: Some("verbose"), ..optional("verbosity") };

macro_rules! methods {
    ($($area:ident { $($group:ident $name:literal [$($param:expr),*] $summary:literal)* })*) => {
        /// Every method, area by area.
        pub const METHODS: &[Method] = &[$($(
            Method { name: $name, area: Area::$area, group: Group::$group, params: &[$($param),*], summary: $summary },
        )*)*];
    };
}

methods! {
    Blockchain {
        Read "getbestblockhash" [] "The tip's hash."
        Read "getblock" [required("blockhash"), VERBOSITY] "A block: 0 hex, 1 (default) with transaction ids, 2 with transactions, each also as `hex`."
        Read "getblockchaininfo" [] "The state of the chain: height, tip, difficulty, progress."
        Read "getblockcount" [] "The tip's height."
        Read "getblockhash" [required("height")] "The hash of the active chain's block at a height."
        Read "getblockheader" [required("blockhash"), optional("verbose")] "A header: fields (default) or 80 bytes in hex."
        Read "getdeploymentinfo" [optional("blockhash")] "Which rule changes are signalled or active, for the block after `blockhash` or after the tip."
        Read "getchaintips" [] "Every branch that the node knows. `status` is that of its last block, and `connectedlen` says how many of its blocks were once in the active chain."
        Read "getforks" [] "The ten newest forks: both sides up to the block that decided, and what has become of the payments outside the active chain."
        Read "getdifficulty" [] "The network's easiest target divided by the tip's."
        Read "gettxout" [required("txid"), required("n"), optional("include_mempool")] "An unspent output (UTXO), or null."
        Read "gettxoutsetinfo" [] "Count, sum and hash of the UTXO set."
        Operator "invalidateblock" [required("blockhash")] "Treats a block and its descendants as invalid. A rebuilt index does not remember this, nor does the store that replaces a verified snapshot. Refused if a block that would leave the chain is pruned."
        Operator "reconsiderblock" [required("blockhash")] "Undoes `invalidateblock` for a block, its ancestors and its descendants."
        Read "search" [required("text")] "Up to ten blocks, transactions, coins or addresses that fit a height, a whole or shortened id, `TXID:INDEX` or an address; error -5 if none does."
        Operator "verifychain" [optional("checklevel"), optional("nblocks")] "Checks the last `nblocks` blocks of the store again (default 6; 0 means all), at a level from 0 to 4. Levels 3 and 4 disconnect at most 1,000."
    }
    Mempool {
        Read "estimatesmartfee" [required("conf_target"), optional("estimate_mode")] "The fee rate with which a transaction should confirm within `conf_target` blocks. `larger` has the rates for larger transactions, if they need more."
        Read "getmempoolcluster" [required("txid")] "The transactions of its cluster (those connected to it as parents or children), in the order of mining."
        Read "getmempoolentry" [required("txid")] "One unconfirmed transaction: fees, size, ancestors and descendants."
        Read "getmempoolinfo" [] "Size of the mempool, its limit and its minimum fee rate."
        Read "getmempoolqueue" [] "The mempool as the next blocks, up to 16 or 4 MB: the fee rates of each, and its first 100 transactions. `blockcap` is what `setblockcap` has set."
        Read "getrawmempool" [optional("verbose")] "Ids of all unconfirmed transactions, or their entries."
        Operator "savemempool" [] "Saves the mempool and the fee estimator's record for the next start."
        Wallet "testmempoolaccept" [required("rawtxs"), optional("maxfeerate")] "Checks whether the mempool would accept these transactions together, without adding them. One may spend outputs of those before it, and is refused if it conflicts with them."
    }
    RawTransactions {
        Wallet "checktransaction" [required("hexstring")] "Which rules a transaction obeys or breaks. Nothing is sent."
        Read "decoderawtransaction" [required("hexstring")] "The fields of an encoded transaction."
        Read "getlosttransaction" [required("txid")] "A transaction that recently left the chain or was replaced, with `replaced_by`, the winner of the double spend; null if a short search finds none."
        Read "getrawtransaction" [required("txid"), VERBOSITY, optional("blockhash")] "A transaction: 0 (default) hex, 1 fields, 2 with fee and spent coins."
        Read "gettransactionfate" [required("txid"), optional("n")] "What has become of a transaction (`status`, as in `getforks`), where the node has it, who spent its largest outputs and output `n`, and its decided conflicts: `lost_to` and `won_against`, whose `outcome` is `replaced`, `cancelled` or `double_spent`."
        Wallet "sendrawtransaction" [required("hexstring"), optional("maxfeerate")] "Adds a transaction to the mempool, relays it, and returns its id."
        Wallet "submitpackage" [required("package"), optional("maxfeerate")] "Adds a child and its parents to the mempool, and relays them. `package` lists them in hex, the child last. The child may pay for one parent below the minimum fee rate."
    }
    Network {
        Operator "addnode" [required("node"), required("command")] "`command` is `add` (stay connected), `remove` or `onetry`; `node` is `host:port` or an identity."
        Operator "disconnectnode" [optional("address"), optional("nodeid")] "Disconnects the peer at `ip:port`, or the one with this id."
        Operator "getarrivals" [required("ids")] "When each of up to 100 recent transactions or blocks arrived, and from which peer; null if unknown. Public networks record only blocks."
        Read "getconnectioncount" [] "How many peers are connected."
        Read "getnetworkinfo" [] "Version, connections, relay fees."
        Read "getpeerinfo" [] "Every peer: address, version, traffic, what it has, what was negotiated, `carrier` (`tcp`, `quic`), `reached_by` (`address`, `proxy`, `identity`, `meeting`) and `meeting_point` (the rendezvous node)."
        Read "listbanned" [] "Banned addresses, and until when. Also those that the node avoids automatically because a peer there broke a rule, with the reason in `avoided_for`."
        Operator "setban" [required("subnet"), required("command"), optional("bantime"), optional("absolute")] "`command` is `add` or `remove`; `subnet` is `ip` or `ip:port`. An absolute time in the past is refused (-8)."
    }
    Mining {
        Mining "checkblock" [required("hexdata")] "Which rules a block obeys or breaks. Nothing is stored."
        Mining "generateblock" [required("output"), required("transactions"), optional("submit")] "Mines a block with exactly these transactions, in this order, and pays the address `output`. Each is a txid of the mempool, or hex. As in Bitcoin Core, the miner does not claim their fees. With `submit` false, it returns the block as `hex` and does not add it."
        Mining "generatetoaddress" [required("nblocks"), required("address"), optional("maxtries")] "Mines blocks at once, with real work, and returns their hashes. With `maxtries`, the call ends without an error when that many hashes have failed, for all its blocks together: the list is then shorter, or `[]`, as in Bitcoin Core."
        Mining "getblocktemplate" [optional("template_request")] "What to mine (BIP 22, 23). With `longpollid` it waits for something new. With `\"mode\": \"proposal\"` it checks the block in `data`, except its proof of work."
        Read "getmininginfo" [] "Difficulty, hash rate, the node's own miner."
        Read "getnetworkhashps" [optional("nblocks"), optional("height")] "The network's hash rate, estimated from the last blocks' work and times."
        Read "getstratuminfo" [] "The Stratum server's miners: shares, hash rates, blocks."
        Operator "setblockcap" [optional("size")] "Limits the bytes of transactions in the blocks that this node builds, until it restarts; null removes the limit. The package with the highest fee rate always gets in. Like Bitcoin Core's `-blockmaxweight`, it is not a consensus rule."
        Mining "setmininglimit" [optional("hashespersec")] "Limits the hash rate of the node's own miner: 0 pauses it, null removes the limit. Returns what `getmininginfo` has as `miner`."
        Mining "submitblock" [required("hexdata"), optional("dummy")] "Adds a block to the chain. Returns null, or why it is refused."
    }
    Address {
        Read "getaddresshistory" [required("query")] "Transactions of addresses, each with the addresses that it touches. `query` is as for `getaddressutxos`. With `\"since\": BLOCKHASH` only those after that block, or error -5 if the active chain no longer has it."
        Read "getaddresssummary" [required("query")] "Balance, number of UTXOs and the 20 newest UTXOs of `{\"addresses\": […]}`, including the mempool. It stays quick for any number of UTXOs, but counts only 5,000 for each address."
        Read "getaddressutxos" [required("query")] "UTXOs of addresses, including unconfirmed ones. `query` is `{\"addresses\": […]}`. With `\"limit\": N` the answer has about that many; if there are more, put its `next` into the next query as `\"after\"`."
        Read "validateaddress" [required("address")] "Whether a text is an address of this network, and if not, why."
    }
    Control {
        Read "help" [optional("command")] "Lists all methods, or explains one."
        Operator "setclockahead" [required("seconds")] "Moves the node's date that far ahead of the machine's clock, never back, so that a time lock opens at once. Only on devnet and private networks; every node of the network needs the same value."
        Operator "stop" [] "Stops the node cleanly."
        Read "subscribe" [required("topics")] "WebSocket only: events of `blocks`, `transactions`, `peers`."
        Read "unsubscribe" [] "WebSocket only: no more events."
        Read "getclockbehind" [] "Seconds by which the times of the newest blocks are behind the node's date. The clock of a local testnet stands still while no blocks come; on other networks this is 0."
        Read "getclocks" [] "The machine's time (`now`), how far the node's date is ahead of it, and how far block time is behind that date. On a local testnet, `steps` say when blocks arrived: from `height` on, add `arrived` less `time` to a block's time. `side_blocks` has the arrivals outside the active chain."
        Read "uptime" [] "Seconds since the node started."
    }
}
