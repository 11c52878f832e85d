//! The page's modules import each other by relative addresses, as from a server. A page that was opened from disk may
//! not load files, so the addresses become names, and an import map says that each name is a `data:` URL. Workers have
//! no import map, so a worker's modules become one script.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Map, Value, json};
use tally_stage::scripts::{Import, Script, import, unknown};

/// The import map: the address of each script, by its name.
pub fn import_map(scripts: &[Script]) -> Result<Value, String> {
    let mut addresses = Map::new();
    for script in scripts {
        let mut text = String::with_capacity(script.text.len());
        for line in script.text.lines() {
            match import(line) {
                Some(Import { names, module }) => text.push_str(&format!("import {{ {names} }} from \"{module}\";")),
                None if line.starts_with("import ") => return Err(unknown(script, line)),
                None => text.push_str(line),
            }
            text.push('\n');
        }
        let address = format!("data:text/javascript;base64,{}", STANDARD.encode(text));
        addresses.insert(script.name.clone(), Value::String(address));
    }
    Ok(json!({ "imports": addresses }))
}

#[cfg(test)]
mod tests;
