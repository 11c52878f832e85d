//! Packs the playground into one HTML file: the stage's scripts and those of the playground, the styles, and the
//! compiled module. `testnet/playground` runs this program. [`scripts`] makes an import map. [`page`] is the whole
//! file, and [`content`] is what one sees of it.

#![expect(clippy::disallowed_methods, reason = "only the module is pure; this program reads and writes files")]

mod content;
mod page;
mod scripts;

use std::ffi::OsString;
use std::fs;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;

use tally_ui::scripts::Script;

const USAGE: &str = "usage: pack-playground FOLDER MODULE OUTPUT
FOLDER has the playground's own scripts and styles, MODULE is the compiled WebAssembly in gzip, and OUTPUT is the page to write.";

fn main() -> ExitCode {
    let arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
    let [folder, module, output] = &arguments[..] else {
        return fail(USAGE);
    };
    match pack(folder.as_ref(), module.as_ref(), output.as_ref()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(reason) => fail(&format!("error: {reason}")),
    }
}

fn fail(text: &str) -> ExitCode {
    // If nobody reads it, the exit code still tells.
    let _ = writeln!(io::stderr(), "{text}");
    ExitCode::FAILURE
}

fn pack(folder: &Path, module: &Path, output: &Path) -> Result<(), String> {
    let own = read_all(folder, "js")?;
    let styles = read_all(folder, "css")?;
    let module = fs::read(module).map_err(cannot("read", module))?;
    let page = page::assemble(&own, &styles, &module)?;
    fs::write(output, page).map_err(cannot("write", output))
}

/// Reads all files with this extension, in the order of their names.
fn read_all(folder: &Path, extension: &str) -> Result<Vec<Script>, String> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).map_err(cannot("read", folder))? {
        let path = entry.map_err(cannot("read", folder))?.path();
        // Such as `._NAME` of macOS, and `.#NAME` of Emacs.
        let is_hidden = path.file_name().is_some_and(|name| name.to_string_lossy().starts_with('.'));
        if !is_hidden && path.extension().is_some_and(|found| found == extension) {
            let text = fs::read_to_string(&path).map_err(cannot("read", &path))?;
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            files.push(Script { name, text });
        }
    }
    files.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(files)
}

fn cannot<'a>(action: &'a str, path: &'a Path) -> impl FnOnce(io::Error) -> String + 'a {
    move |error| format!("cannot {action} {}: {error}", path.display())
}

#[cfg(test)]
mod tests;
