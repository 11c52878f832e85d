//! Changes its own process, and then becomes another program. Not every machine has `setsid`, `setpriv` and `prlimit`.
//!
//! | command | effect |
//! |---|---|
//! | `test-launcher session PROGRAM…` | a new session. If standard input is a terminal, it controls the session |
//! | `test-launcher file-limit BYTES PROGRAM…` | no file can grow beyond this size |
//! | `test-launcher no-threads PROGRAM…` | on Linux, it can start no thread or process |

// These dependencies only choose features (see `Cargo.toml`), and Cargo warns of one that no target names. In the library,
// this line would make every test link them.
use {
    argon2 as _, axum as _, bip32 as _, bip39 as _, chacha20poly1305 as _, fjall as _, flate2 as _, foldhash as _,
    mdns_sd as _, proptest as _, quinn as _, sled as _, tally_wire as _, tracing_subscriber as _, xxhash_rust as _,
    zeroize as _,
};

#[cfg(unix)]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    use rustix::process::{Resource, Rlimit, setrlimit};
    use std::os::unix::process::CommandExt;

    let mut arguments = std::env::args_os().skip(1);
    let mut next = || arguments.next().ok_or("an argument is missing");
    match next()?.to_str() {
        Some("session") => begin_session()?,
        Some("file-limit") => {
            let bytes = Some(next()?.to_string_lossy().parse()?);
            setrlimit(Resource::Fsize, Rlimit { current: bytes, maximum: bytes })?;
        }
        #[cfg(target_os = "linux")]
        Some("no-threads") => {
            leave_root()?;
            setrlimit(Resource::Nproc, Rlimit { current: Some(1), maximum: Some(1) })?;
        }
        _ => return Err("the first argument must be `session`, `file-limit` or `no-threads`".into()),
    }

    let program = next()?;
    Err(std::process::Command::new(program).args(arguments).exec().into())
}

#[cfg(unix)]
fn begin_session() -> std::io::Result<()> {
    use std::io::{IsTerminal, stdin};
    use tokio::signal::unix::{SignalKind, signal};

    // The tests may run under `nohup`, or after `&`. A program inherits an ignored signal, but a caught one returns to
    // its default.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    for kind in [SignalKind::hangup(), SignalKind::interrupt()] {
        let _caught = runtime.block_on(async { signal(kind) })?;
    }

    rustix::process::setsid()?;
    if stdin().is_terminal() {
        rustix::process::ioctl_tiocsctty(stdin())?;
    }
    Ok(())
}

/// The limit of threads does not apply to root, so root becomes the user `nobody`. It keeps its right to all files:
/// the build and the test's directory may be closed to other users.
#[cfg(target_os = "linux")]
fn leave_root() -> std::io::Result<()> {
    use rustix::process::{Uid, geteuid};
    use rustix::thread::{self, CapabilitySet, CapabilitySets};

    if !geteuid().is_root() {
        return Ok(());
    }

    thread::set_keep_capabilities(true)?;
    thread::set_thread_uid(Uid::from_raw(65_534))?;

    let files = CapabilitySet::DAC_OVERRIDE;
    thread::set_capabilities(None, CapabilitySets { effective: files, permitted: files, inheritable: files })?;
    Ok(thread::configure_capability_in_ambient_set(files, true)?)
}

#[cfg(not(unix))]
fn main() -> Result<(), &'static str> {
    Err("the tests need Linux, macOS or WSL")
}
