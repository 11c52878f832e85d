//! Changes its own process, and then becomes another program. macOS has neither `setsid` nor `prlimit`.
//!
//! | command | effect |
//! |---|---|
//! | `test-launcher session PROGRAM…` | a new session. If standard input is a terminal, it controls the session |
//! | `test-launcher file-limit BYTES PROGRAM…` | no file can grow beyond this size |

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
        _ => return Err("the first argument must be `session` or `file-limit`".into()),
    }

    let program = next()?;
    Err(std::process::Command::new(program).args(arguments).exec().into())
}

#[cfg(unix)]
fn begin_session() -> std::io::Result<()> {
    use std::io::{IsTerminal, stdin};
    use tokio::signal::unix::{SignalKind, signal};

    // The tests may run under `nohup`. A program inherits an ignored signal, but a caught one returns to its default.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let _caught = runtime.block_on(async { signal(SignalKind::hangup()) })?;

    rustix::process::setsid()?;
    if stdin().is_terminal() {
        rustix::process::ioctl_tiocsctty(stdin())?;
    }
    Ok(())
}

#[cfg(not(unix))]
fn main() -> Result<(), &'static str> {
    Err("the tests need Linux, macOS or WSL")
}
