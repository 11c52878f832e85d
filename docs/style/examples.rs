//! How the examples of the README and the manual are compared with another run.

use tally_docs::example::{self, Marks, RealIds};
use tally_docs::markdown;

fn lines(text: &str) -> Vec<String> {
    text.lines().map(str::to_owned).collect()
}

/// Compares as the first command of a page, in a block with these words in its info string.
fn matches(info: &str, example: &str, printed: &str) -> bool {
    let (fences, _) = markdown::split(&format!("```console,{info}\n{example}\n```"));
    let marks = Marks::of(&fences[0]).expect("the marks fit");
    example::compare(&lines(example), &marks, &lines(printed), &mut RealIds::new())
}

#[test]
fn ids_addresses_ports_and_times_may_differ() {
    for (example, printed) in [
        ("tip 00000aea1b…e6770e, in cf91d8a8…", "tip 0000012345…000000, in 12345678…"),
        ("to dtally1q6e723dj32", "to dtally1qqpzry9x8g"),
        ("node-1  127.0.0.1:36085  14087", "node-1  127.0.0.1:50001     99"),
        ("node-4 runs (pid 14087)", "node-4 runs (pid 7)"),
        ("2026-12-31 11:47  rent", "2027-01-01 00:03  rent"),
        ("2026-12-31T11:55:42.076988Z  INFO", "2027-01-01T00:00:00.000001Z  INFO"),
        ("in /home/jane/a\nand so on", "in\n/home/jane/a and so on"),
    ] {
        assert!(matches("", example, printed), "{example}");
    }
}

#[test]
fn everything_else_is_exact() {
    for (example, printed) in [
        ("fee 0.00000260", "fee 0.00000261"),
        ("confirmed 1012.50000000", "confirmed 1012.50000001"),
        ("a block every 3 s", "a block every 4 s"),
        ("rpc=127.0.0.1:29741", "rpc=127.0.0.1:29742"),
        ("to dtally1q6e723dj32", "to ttally1q6e723dj32"),
        ("in cf91d8a8", "in anything"),
        ("in cf91d8a8…", "in cf91d8a8… or not"),
        ("├╌►✗ 50 to Bob", "├─►● 50 to Bob"),
        ("one\ntwo", "one two"),
        ("one", "one\ntwo"),
        ("", "hidden"),
    ] {
        assert!(!matches("", example, printed), "{example}");
    }
}

#[test]
fn one_output_shows_whether_ids_are_equal() {
    assert!(matches("", "aaaa1111 aaaa1111 bbbb2222", "cccc3333 cccc3333 dddd4444"));
    assert!(!matches("", "aaaa1111 aaaa1111", "cccc3333 dddd4444"));
    assert!(!matches("", "aaaa1111 bbbb2222", "cccc3333 cccc3333"));
}

#[test]
fn an_id_stays_the_same_on_its_page() {
    let mut ids = RealIds::new();
    let mut compare =
        |example, printed| example::compare(&lines(example), &Marks::default(), &lines(printed), &mut ids);

    assert!(compare("sent aaaa1111bbbb to :45678", "sent cccc3333dddd to :50000"));
    assert!(compare("see aaaa1111", "see cccc3333"));
    assert!(!compare("see aaaa1111b", "see eeee5555e"));

    let command = example::with_real_ids("show aaaa1111bbbb aaaa1111bb:0 127.0.0.1:45678 12.5", &ids);
    assert_eq!(command, "show cccc3333dddd cccc3333dd:0 127.0.0.1:50000 12.5");
}

#[test]
fn marks_name_what_depends_on_chance() {
    let example = "node-5 has block 5, and 12.5 TALLY";
    assert!(matches("numbers=height:5", example, "node-5 has block 17, and 12.5 TALLY"));
    for other in ["node-4 has block 5, and 12.5 TALLY", "node-5 has block 5, and 12.4 TALLY"] {
        assert!(!matches("numbers=height:5", example, other), "{other}");
    }
    assert!(!matches("numbers=height:5", "block 5", "block none"));
    assert!(matches("numbers=height:block_1", "1 input in block 1", "1 input in block 20"));
    assert!(!matches("numbers=height:block_1", "1 input in block 1", "2 input in block 1"));
    assert!(matches("text=time:2.1_min", "every 2.1 min", "every 40 s"));

    let rows = "rows=kernels:avx2,text=kernel:avx2,numbers=rate:13.5";
    for (printed, is_right) in [("end", true), ("a 2.0 ██\nb 0.1\nend", false), ("a 2.0 ██\nb 1.0 ▎\nend", true)]
    {
        assert_eq!(matches(rows, "avx2 13.5 █\nend", printed), is_right, "{printed}");
    }
}
