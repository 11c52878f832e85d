//! What all programs have in common as processes: they read arguments, print lines about themselves, and stop when they
//! are asked to.
//!
//! **Forbids** that a program ends or stops because nobody reads its lines, and that it prints text from the network without
//! making it safe. This crate knows nothing about chains, wallets, nodes and testnets except the names of their programs.
//!
//! One crate does this for all programs, because four copies would have different faults. `shared/primitives` cannot
//! hold it, since that crate forbids I/O. Programs print through `lines`: `println!` panics if its reader has gone.
//!
//! Signals and proxies are features because they need tokio. We do not use the crate `ctrlc`: it takes over SIGHUP even
//! if that signal was ignored at the start, which would end a miner under `nohup`.
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | [`shell`] | quotes words of commands that people copy |
//! | [`home`] | `~` in paths |
//! | `waiting` | asks again and again, up to a time limit |
//! | [`system`] | what Unix and Windows do differently |
//! | `secrets` | asks for passwords (feature `secrets`) |
//! | [`files`] | reads files up to a limit, replaces them in one step, and locks them |
//! | [`disks`] | remembers which directories are on another disk, and notices when that is missing |
//! | [`tally`] | the program that contains all others, and how it shows commands |
//! | [`table`] | aligned columns of text |
//! | `terminal` | what a terminal can do |
//! | [`signs`] | drawings on a terminal without UTF-8 |
//! | [`wrap`] | breaks long lines between words on a terminal |
//! | [`lines`] | errors and notes on standard error, and outputs that may be closed |
//! | [`failure`] | an error with its kind, and its line of JSON for other programs |
//! | [`secret_output`] | closes an output file to other users before it gets a secret |
//! | [`help`] | the layout of `-h` and `--help` |
//! | [`spelling`] | which known word a mistyped one means |
//! | [`arguments`] | the command line and the environment |
//! | [`threads`] | starts threads on a system that may refuse them |
//! | [`lookup`] | looks up the names of hosts and of network interfaces |
//! | `signals` | Ctrl-C, SIGTERM and SIGHUP (feature `signals`) |
//! | [`system_manager`] | tells systemd that a program is ready |
//! | [`listen`] | addresses to listen on, as people write them |
//! | [`server`] | addresses of servers to call, as people write them |
//! | `proxy` | SOCKS5 proxies, as people write them, and connections through them (feature `proxy`) |
//! | [`log`] | an output that never makes a running program wait for its reader |

#![warn(missing_docs)]
#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

pub mod arguments;
pub mod disks;
pub mod failure;
pub mod files;
pub mod help;
pub mod home;
pub mod lines;
pub mod listen;
pub mod log;
pub mod lookup;
#[cfg(feature = "proxy")]
pub mod proxy;
pub mod secret_output;
#[cfg(feature = "secrets")]
pub mod secrets;
pub mod server;
pub mod shell;
#[cfg(feature = "signals")]
pub mod signals;
pub mod signs;
pub mod spelling;
pub mod system;
pub mod system_manager;
pub mod table;
pub mod tally;
pub mod terminal;
pub mod threads;
pub mod waiting;
pub mod wrap;
