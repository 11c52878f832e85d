use tally_node_core::testing::{allocations, key, lock_of, params, rich_key, spend};
use tally_primitives::encode;
use tally_primitives::transaction::Output;
use tally_primitives::units::Amount;

use super::lines;

#[test]
fn the_fields_are_all_bytes_in_order() {
    let params = params();
    let output = Output { value: Amount::ONE_TALLY, lock: lock_of(&key(1)) };
    let mut payment = spend(&params, &rich_key(), &allocations(&params)[..2], vec![output; 3]);
    payment.memo = b"rent".to_vec();
    let shown = lines(&payment, 0);
    let hex: String = shown.iter().flat_map(|line| &line.fields).map(|field| field.hex.as_str()).collect();
    assert_eq!(hex, hex::encode(encode::encode(&payment)));
    let names: Vec<&str> = shown[2].fields.iter().map(|field| field.name.as_str()).collect();
    assert_eq!(names, ["policy: key", "public key", "1 signature", "signature", "0 preimages"]);

    payment.outputs = vec![output; 30];
    let titles: Vec<String> = lines(&payment, 20).into_iter().map(|line| line.title).collect();
    let expected =
        ["Start", "2 more inputs", "Outputs", "Output 20", "Output 21", "Output 22", "27 more outputs", "Memo"];
    assert_eq!(titles, expected);
}
