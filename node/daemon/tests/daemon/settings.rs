//! Settings from options, the environment and files: an error names the place to change.

use std::process::Stdio;

use tally_node_core::testing::params;
use tally_testing::node::{Place, program, stderr};

#[test]
fn a_wrong_variable_is_named() {
    let place = Place::new(&params());
    let refusal = |variable: (&str, &str), arguments: &[&str]| {
        let mut command = program();
        command.arg("run").args(place.location("node")).args(arguments).env(variable.0, variable.1);
        let output = command.stdin(Stdio::null()).output().unwrap();
        assert_eq!(output.status.code(), Some(2), "{output:?}");
        stderr(&output)
    };
    for (variable, arguments, expected) in [
        (("TALLY_MEMPOOL", "viel"), [].as_slice(), "error: invalid value 'viel' for 'TALLY_MEMPOOL': "),
        (("TALLY_MEMPOOL", "5"), &["--mempool=viel"], "error: invalid value 'viel' for '--mempool <MB>': "),
        (("TALLY_MAX_OUTBOUND", "65"), &[], "error: TALLY_MAX_OUTBOUND: must be at most 64"),
        (("TALLY_MAX_OUTBOUND", "1"), &["--max-outbound", "65"], "error: --max-outbound: must be at most 64"),
    ] {
        let text = refusal(variable, arguments);
        assert!(text.starts_with(expected), "{text}");
    }
}
