//! Prepares the page's JavaScript modules for a browser: one by one, or joined into one script for places that cannot
//! load files, such as a worker of the playground and a page in a frame.
//!
//! In the source, a module imports another by its relative path. A browser gets only the file names, so a module keeps
//! its address when it moves to another folder. Two modules of a page must therefore have different names.
//!
//! Our modules only use `import { a, b } from "../folder/x.js";` on a line of its own, and `export` before a
//! declaration. Anything else is an error here.

use std::collections::BTreeSet;

/// The keywords that may follow `export`.
const DECLARATIONS: [&str; 5] = ["const ", "function ", "function* ", "async function ", "class "];

/// A module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Script {
    /// The file's name without its folder, such as `dom.js`.
    pub name: String,
    pub text: String,
}

impl Script {
    pub fn new(path: &str, text: &str) -> Script {
        Script { name: file_name(path).to_owned(), text: text.to_owned() }
    }

    /// Returns the text with `prefix` in the place of each import's folder: `./` for a server, and nothing for an
    /// import map.
    pub fn with_flat_imports(&self, prefix: &str) -> Result<String, String> {
        let mut text = String::with_capacity(self.text.len());
        for line in self.text.lines() {
            match import(line) {
                Some(Import { names, module }) => {
                    text.push_str(&format!("import {{ {names} }} from \"{prefix}{module}\";"));
                }
                None if line.starts_with("import ") => return Err(unknown(self, line)),
                None => text.push_str(line),
            }
            text.push('\n');
        }
        Ok(text)
    }
}

/// A line that imports.
struct Import<'a> {
    /// What is between the braces.
    names: &'a str,
    /// The file's name without its folder.
    module: &'a str,
}

/// Reads a line that imports.
fn import(line: &str) -> Option<Import<'_>> {
    let (names, rest) = line.strip_prefix("import {")?.split_once("} from \"")?;
    let path = rest.strip_suffix("\";")?;

    let is_relative = path.starts_with("./") || path.starts_with("../");
    is_relative.then(|| Import { names: names.trim(), module: file_name(path) })
}

fn file_name(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

/// The error for a line that looks like an import or export, but is not one that we know.
fn unknown(script: &Script, line: &str) -> String {
    format!("{}: this form of import or export cannot be packed: {line}", script.name)
}

/// One script that does what the module `first` does, with all that it imports. Each module becomes a function, so that
/// their names stay apart. Of two modules with the same file name, the first one in `scripts` is used.
pub fn join(scripts: &[Script], first: &str) -> Result<String, String> {
    let mut text = "\"use strict\";\nconst modules = {};\n".to_owned();
    add(scripts, first, &mut Vec::new(), &mut BTreeSet::new(), &mut text)?;
    Ok(text)
}

/// Adds a module after those that it imports. `path` has the modules that wait for this one.
fn add(
    scripts: &[Script],
    name: &str,
    path: &mut Vec<String>,
    added: &mut BTreeSet<String>,
    text: &mut String,
) -> Result<(), String> {
    if path.iter().any(|waiting| waiting == name) {
        return Err(format!("{name} imports itself, by way of {}", path.join(", ")));
    }
    if added.contains(name) {
        return Ok(());
    }
    let script = scripts.iter().find(|script| script.name == name).ok_or_else(|| match path.last() {
        Some(importer) => format!("{importer} imports {name}, which does not exist"),
        None => format!("there is no {name}"),
    })?;
    let (mut body, mut exports) = (String::new(), Vec::new());
    path.push(name.to_owned());
    for line in script.text.lines() {
        if let Some(Import { names, module }) = import(line) {
            add(scripts, module, path, added, text)?;
            body.push_str(&format!("const {{ {} }} = modules[\"{module}\"];", names.replace(" as ", ": ")));
        } else if let Some(declaration) = line.strip_prefix("export ") {
            exports.push(declared(declaration).ok_or_else(|| unknown(script, line))?);
            body.push_str(declaration);
        } else if line.starts_with("import ") {
            return Err(unknown(script, line));
        } else {
            body.push_str(line);
        }
        body.push('\n');
    }
    path.pop();
    let exports = exports.join(", ");
    text.push_str(&format!("modules[\"{name}\"] = (() => {{\n{body}return {{ {exports} }};\n}})();\n"));
    added.insert(name.to_owned());
    Ok(())
}

/// The name that a declaration declares.
fn declared(declaration: &str) -> Option<&str> {
    let rest = DECLARATIONS.iter().find_map(|word| declaration.strip_prefix(word))?;
    let end = rest.find(|character: char| !character.is_alphanumeric() && character != '_' && character != '$')?;
    (end > 0).then_some(&rest[..end])
}

#[cfg(test)]
mod tests;
