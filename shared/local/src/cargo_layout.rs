//! Where a test or an example is in Cargo's build. This is for code that cannot ask Cargo, and for asking it about the
//! right build.

use std::path::Path;

/// The directory of the profile, such as `target/debug`, if Cargo has built this file as a test, benchmark or example.
///
/// | Cargo | such a file is in |
/// |---|---|
/// | before 1.100 | `PROFILE/deps` or `PROFILE/examples` |
/// | from 1.100 on | `PROFILE/build/PACKAGE/HASH/out`, and a copy of an example in `PROFILE/examples` |
pub fn profile_directory(program: &Path) -> Option<&Path> {
    let directory = program.parent()?;
    if directory.ends_with("deps") || directory.ends_with("examples") {
        return directory.parent();
    }

    let build = directory.ancestors().nth(3)?;
    build.parent().filter(|_| directory.ends_with("out") && build.ends_with("build"))
}
