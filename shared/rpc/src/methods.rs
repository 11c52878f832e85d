//! The table of all methods. To add one:
//! 1. Add it here, with the [`Group`] of users who may call it.
//! 2. Handle it in `node/daemon/src/rpc/methods`: a line in `call`, and a function in the file of its area.
//! 3. Describe it in `docs/src/rpc.md`, and test it in `node/daemon/tests/daemon/methods.rs`.

/// How far `setclockahead` moves a node's date at most: ten years. The times of headers end in 2106.
pub const MAX_CLOCK_AHEAD_SECONDS: u32 = 10 * 365 * 86_400;

/// One parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Param {
    /// The name, for requests with parameters by name.
    pub name: &'static str,
    /// Whether it must be there.
    pub required: bool,
}

/// Which part of the node a method is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Area {
    /// Blocks and the coin set.
    Blockchain,
    /// Waiting transactions.
    Mempool,
    /// Single transactions.
    RawTransactions,
    /// Peers.
    Network,
    /// Templates, hash rates, and the Stratum server.
    Mining,
    /// Coins and payments of addresses.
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
    /// Wallets: it sends payments.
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
    Param { name, required: true }
}

const fn optional(name: &'static str) -> Param {
    Param { name, required: false }
}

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
        Read "getblock" [required("blockhash"), optional("verbosity")] "A block: 0 hex, 1 (default) with transaction ids, 2 with transactions."
        Read "getblockchaininfo" [] "The state of the chain: height, tip, difficulty, progress."
        Read "getblockcount" [] "The tip's height."
        Read "getblockhash" [required("height")] "The hash of the active chain's block at a height."
        Read "getblockheader" [required("blockhash"), optional("verbose")] "A header: fields (default) or 80 bytes in hex."
        Read "getdeploymentinfo" [optional("blockhash")] "Which changes of the rules are signalled or active, after a block or the tip."
        Read "getchaintips" [] "Every branch that the node knows, with its status."
        Read "getdifficulty" [] "The network's easiest target divided by the tip's."
        Read "gettxout" [required("txid"), required("n"), optional("include_mempool")] "An unspent coin, or null."
        Read "gettxoutsetinfo" [] "Count, sum and hash of all unspent coins."
        Operator "invalidateblock" [required("blockhash")] "Treats a block as invalid, and its descendants with it."
        Operator "reconsiderblock" [required("blockhash")] "Undoes invalidateblock for a block, its ancestors and its descendants."
        Operator "verifychain" [optional("checklevel"), optional("nblocks")] "Checks the last blocks of the store again."
    }
    Mempool {
        Read "estimatesmartfee" [required("conf_target"), optional("estimate_mode")] "The fee rate with which a payment should confirm within conf_target blocks."
        Read "getmempoolcluster" [required("txid")] "The cluster of waiting transactions that depend on one or that it needs, in the order of mining."
        Read "getmempoolentry" [required("txid")] "One waiting transaction: fees, size, ancestors and descendants."
        Read "getmempoolinfo" [] "Size of the mempool, its limit and least fee rate."
        Read "getrawmempool" [optional("verbose")] "Ids of all waiting transactions, or their entries."
        Operator "savemempool" [] "Saves the mempool and the fee estimator's record for the next start."
        Wallet "testmempoolaccept" [required("rawtxs"), optional("maxfeerate")] "Checks whether the mempool would accept these transactions together, parents first, without adding them."
    }
    RawTransactions {
        Read "decoderawtransaction" [required("hexstring")] "The fields of an encoded transaction."
        Read "getlosttransaction" [required("txid")] "A transaction that has lately left the chain or was replaced, with the winner of the double spend; null if there is none."
        Read "getrawtransaction" [required("txid"), optional("verbosity"), optional("blockhash")] "A transaction: 0 (default) hex, 1 fields, 2 with fee and spent coins."
        Wallet "sendrawtransaction" [required("hexstring"), optional("maxfeerate")] "Adds a transaction to the mempool, relays it, and returns its id."
    }
    Network {
        Operator "addnode" [required("node"), required("command")] "command: add (keep connected), remove, or onetry; node is host:port, or an identity."
        Operator "disconnectnode" [optional("address"), optional("nodeid")] "Ends the connection to ip:port, or to a peer by its id."
        Read "getconnectioncount" [] "How many peers are connected."
        Read "getnetworkinfo" [] "Version, connections, relay fees."
        Read "getpeerinfo" [] "Every peer: address, versions, traffic, what it has."
        Read "listbanned" [] "Banned addresses, and those that the node avoids because a peer there broke a rule."
        Operator "setban" [required("subnet"), required("command"), optional("bantime"), optional("absolute")] "command: add or remove; subnet is ip or ip:port."
    }
    Mining {
        Mining "generateblock" [required("output"), required("transactions"), optional("submit")] "Mines a block with exactly these transactions, given as txid or hex, and pays the address output. With submit false, it returns the block as hex and does not add it."
        Mining "generatetoaddress" [required("nblocks"), required("address"), optional("maxtries")] "Mines blocks at once, with real work, and returns their hashes. With maxtries, the list is shorter if that many hashes for a block were not enough: [] if there is no block."
        Mining "getblocktemplate" [optional("template_request")] "What to mine (BIP 22, 23); with longpollid it waits for something new."
        Read "getmininginfo" [] "Difficulty, hash rate, the node's own miner."
        Read "getnetworkhashps" [optional("nblocks"), optional("height")] "The network's hash rate, estimated from the last blocks' work and times."
        Read "getstratuminfo" [] "The Stratum server's miners: shares, hash rates, blocks."
        Mining "setmininglimit" [optional("hashespersec")] "Changes the highest hash rate of the node's own miner: 0 pauses it, null removes the limit."
        Mining "submitblock" [required("hexdata"), optional("dummy")] "Adds a block to the chain. Returns null, or why it is refused."
    }
    Address {
        Read "getaddresshistory" [required("query")] "Transactions of addresses: query is {\"addresses\": […]}, with \"since\": BLOCKHASH only later ones, in parts as coins."
        Read "getaddressutxos" [required("query")] "Coins of addresses: query is {\"addresses\": […]}; with \"limit\": N in parts, the next with \"after\": NEXT."
        Read "validateaddress" [required("address")] "Whether text is an address of this network."
    }
    Control {
        Read "help" [optional("command")] "Lists all methods, or explains one."
        Operator "setclockahead" [required("seconds")] "Moves the node's date ahead of the machine's clock, never back. Only on devnet and private networks."
        Operator "stop" [] "Stops the node cleanly."
        Read "subscribe" [required("topics")] "WebSocket only: events of blocks, transactions, peers."
        Read "unsubscribe" [] "WebSocket only: no more events."
        Read "uptime" [] "Seconds since the node started."
    }
}
