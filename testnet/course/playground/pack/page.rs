//! The HTML of the packed page. Everything is in it, and a content security policy forbids the page to load anything
//! else.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use sha2::{Digest, Sha256};
use tally_ui::page as stage;
use tally_ui::scripts::{Script, join};
use tally_web::page::STYLES;

use crate::content::content;
use crate::scripts;

/// The module that starts the page, and the one that starts the worker.
const PAGE: &str = "playground.js";
const WORKER: &str = "worker.js";

/// The page's name until the scripts run.
const NAME: &str = "Tallystick playground";

/// Makes one HTML file of the stage, the playground's own scripts and styles, and the compiled module, which is in
/// gzip.
pub fn assemble(own: &[Script], styles: &[Script], module: &[u8]) -> Result<String, String> {
    let mut all = stage::scripts();
    if let Some(twice) = own.iter().find(|script| all.iter().any(|known| known.name == script.name)) {
        return Err(format!("the stage has a script {} too: choose another name", twice.name));
    }
    all.extend(own.iter().cloned());
    if all.iter().all(|script| script.name != PAGE) {
        return Err(format!("there is no {PAGE}"));
    }
    let styles: String = styles.iter().map(|style| style.text.as_str()).collect();
    let styles = format!("{STYLES}{}{styles}", stage::STYLES);
    let import_map = scripts::import_map(&all)?.to_string();
    let start = format!("import \"{PAGE}\";");
    let worker = join(&all, WORKER)?;
    for (what, text) in [("style", &styles), ("script", &worker)] {
        // It would end the element too early.
        if text.contains(&format!("</{what}")) {
            return Err(format!("a {what} contains </{what}"));
        }
    }
    let policy = policy(&styles, &[&import_map, &start]);
    let module = STANDARD.encode(module);
    Ok(page(&policy, &styles, &import_map, &start, &worker, &module).into_string())
}

/// Scripts are allowed by their hashes, and as the `data:` URLs of the import map. The worker comes from a blob. There
/// is no connection to anywhere.
fn policy(styles: &str, inline: &[&str]) -> String {
    let hash = |text: &str| format!("'sha256-{}'", STANDARD.encode(Sha256::digest(text)));
    let inline: Vec<String> = inline.iter().map(|text| hash(text)).collect();
    format!(
        "default-src 'none'; script-src data: 'wasm-unsafe-eval' {}; worker-src blob:; style-src {}; img-src data:; \
         base-uri 'none'; form-action 'none'",
        inline.join(" "),
        hash(styles)
    )
}

fn page(policy: &str, styles: &str, import_map: &str, start: &str, worker: &str, module: &str) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta http-equiv="Content-Security-Policy" content=(policy);
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title data-say="playground.title" { (NAME) }
                link rel="icon" href="data:,";
                style { (PreEscaped(styles)) }
                script type="importmap" { (PreEscaped(import_map)) }
            }
            body {
                header.site { strong data-say="playground.title" { (NAME) } }
                main #content { (stage::content()) (content()) }
                // The page reads these two as text, and gives them to its worker.
                script #worker type="text/plain" { (PreEscaped(worker)) }
                script #module type="text/plain" { (module) }
                script type="module" { (PreEscaped(start)) }
            }
        }
    }
}
