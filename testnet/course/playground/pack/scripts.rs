//! The page's modules import each other by relative addresses, as from a server. A page that was opened from disk may
//! not load files, so the addresses become names, and an import map says that each name is a `data:` URL. Workers have
//! no import map, so a worker's modules become one script.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Map, Value, json};
use tally_ui::scripts::Script;

/// The import map: the address of each script, by its name.
pub fn import_map(scripts: &[Script]) -> Result<Value, String> {
    let mut addresses = Map::new();
    for script in scripts {
        let text = script.with_flat_imports("")?;
        let address = format!("data:text/javascript;base64,{}", STANDARD.encode(text));
        addresses.insert(script.name.clone(), Value::String(address));
    }
    Ok(json!({ "imports": addresses }))
}

#[cfg(test)]
mod tests;
