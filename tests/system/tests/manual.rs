//! Follows each page of the manual from top to bottom, as a reader does. docs/README.md explains the blocks to writers.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use tally_docs::markdown::{self, Fence};
use tally_docs::{console, workspace};
use tally_net::routers::Namespace;
use tally_system::terminal::{Terminal, Values};

/// The words of an info string that say how a block runs, and how it is compared.
const WAYS: [&str; 9] = ["background", "eventually", "exact", "second", "copy", "exit", "numbers", "text", "rows"];

/// Blocks with these words need more than this test has. `.ci/containers` and `.ci/tor` run theirs.
const MARKS: [&str; 4] = ["build", "containers", "root", "tor"];

#[derive(PartialEq)]
enum Ports {
    Free,
    /// Or a second computer. The page is skipped on a machine that cannot make network namespaces.
    Fixed,
}

macro_rules! pages {
    ($($test:ident: $ports:ident,)*) => {
        const PAGES: &[&str] = &[$(stringify!($test)),*];
        $(#[test]
        fn $test() {
            follow(&format!("docs/src/{}", file_of(stringify!($test))), &Ports::$ports);
        })*
    };
}

pages! {
    quick_start: Free,
    testnet: Free,
    wallet: Free,
    multisig: Free,
    attack: Free,
    mining: Fixed,
    node: Fixed,
    remote: Fixed,
    performance: Free,
    troubleshooting: Fixed,
}

fn file_of(test: &str) -> String {
    format!("{}.md", test.replace('_', "-"))
}

#[test]
fn readme() {
    follow("README.md", &Ports::Free);
}

#[test]
fn every_page_has_a_test() {
    assert_eq!(markdown::pages_of_part("Manual"), PAGES.iter().map(|test| file_of(test)).collect::<Vec<_>>());
}

#[test]
fn a_wrong_page_fails() {
    let problem = |page: &str| run_page(page, [None, None]).unwrap_err();
    assert!(problem("```console\n$ echo one\ntwo\n```").contains("prints something else"));
    assert!(problem("```console,background\n$ echo one\ntwo\n```").contains("prints something else"));
    assert!(problem("```console\n$ false\n$ true\n```").contains("ends with"));
    assert!(problem("```console\n$ echo hidden\n```").contains("prints something else"));
    assert!(problem("```console,numbers=height:7\n$ true\n```").contains("does not show"));
    assert!(problem("```console,exact\n$ echo 99e7f00d\n0123abcd\n```").contains("prints something else"));
    assert!(problem("```console,later\n$ true\n```").contains("unknown word"));
    assert!(problem("```sh\ntally node\n```").contains("no test runs"));
}

#[test]
fn a_page_is_one_session() {
    let page = "```text,file=a/b\nthere\n```
```console\n$ cd a; NAME=b\n$ echo id 99e7f00d\nid 0123abcd\n```
```console\n$ echo 0123abcd $(cat $NAME) | cut -c 4-\n7f00d there\n$ stty size; printf 'old\\r\\033[Knew'\n24 80\nnew\n$ test -t 0 && printf 'Go? [y/N] ' && read it && echo $it\nGo? [y/N] y\ny\n```
```console,second,copy=a/b\n$ echo $NAME $(cat b)\nthere\n```";
    assert_eq!(run_page(page, [None, None]), Ok(()));
}

fn follow(path: &str, ports: &Ports) {
    let networks = match two_computers() {
        Ok(networks) => networks.map(Some),
        Err(_) if *ports == Ports::Free => [None, None],
        Err(why) => return tally_testing::skip::because(why),
    };
    if let Err(problem) = run_page(&workspace::read(path), networks) {
        panic!("{path}:{problem}");
    }
}

/// 192.168.1.10 and 192.168.1.20, with a cable between them and no way out.
fn two_computers() -> Result<[Namespace; 2], Box<dyn std::error::Error>> {
    let (first, second) = (Namespace::new()?, Namespace::new()?);
    let cable = format!("ip link add lan type veth peer name lan netns {}", second.path());
    let join = |host: u8| {
        format!("ip address add 192.168.1.{host}/24 dev lan; ip link set lan up; ip route add default via 192.168.1.1")
    };
    for (computer, script) in [(&first, cable), (&first, join(10)), (&second, join(20))] {
        if !computer.inside(|| Command::new("sh").args(["-ec", &script]).status())??.success() {
            return Err(format!("`{script}` fails").into());
        }
    }
    Ok([first, second])
}

fn run_page(text: &str, networks: [Option<Namespace>; 2]) -> Result<(), String> {
    let mut computers = networks.map(Terminal::with_screen);
    if text.contains("$ ./testnet/up") {
        imitate_clone(&computers[0]);
    }

    let mut values = Values::new();
    let (fences, _) = markdown::split(text);
    fences.iter().try_for_each(|fence| {
        run_block(fence, &mut computers, &mut values).map_err(|problem| format!("{}: {problem}", fence.line))
    })
}

/// Makes a `./testnet/up` that does what the real one does after its build. `.ci/payment` tests the real one.
fn imitate_clone(computer: &Terminal) {
    let built = computer.path_of("target/release/tally");
    fs::create_dir_all(built.parent().unwrap()).unwrap();
    fs::hard_link(computer.program(), &built).or_else(|_| fs::copy(computer.program(), &built).map(drop)).unwrap();

    let script = computer.path_of("testnet/up");
    fs::create_dir_all(script.parent().unwrap()).unwrap();
    fs::write(&script, "TALLY_TESTNET_DIR=\"$PWD/testnet/data\" exec target/release/tally testnet up\n").unwrap();
    fs::set_permissions(script, Permissions::from_mode(0o755)).unwrap();
}

fn run_block(fence: &Fence, computers: &mut [Terminal; 2], values: &mut Values) -> Result<(), String> {
    let place = usize::from(console::has_word(fence, "second"));
    if let Some(name) = console::setting(fence, "file") {
        let path = computers[place].path_of(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, fence.lines.join("\n") + "\n").unwrap();
        return Ok(());
    }
    if MARKS.iter().any(|mark| console::has_word(fence, mark)) {
        return Ok(());
    }
    if !console::is_console(fence) {
        let is_shell = ["sh", "bash", "shell"].iter().any(|language| console::has_word(fence, language));
        let has_commands =
            is_shell || fence.lines.iter().any(|line| line.starts_with("$ ") || line.starts_with("tally "));
        return if has_commands {
            Err("no test runs these commands: make it a console block".to_owned())
        } else {
            Ok(())
        };
    }
    let mut words = fence.info.split(',').skip(1).filter_map(|word| word.split('=').next());
    if let Some(word) = words.find(|word| !WAYS.contains(word)) {
        return Err(format!("unknown word '{word}' in the info string"));
    }
    // The reader brings these files from the other computer.
    for name in fence.info.split(',').filter_map(|word| word.strip_prefix("copy=")) {
        let from = computers[1 - place].path_of(name);
        let to = computers[place].path_of("").join(from.file_name().unwrap());
        fs::copy(from, to).map_err(|error| format!("{name} cannot be copied: {error}"))?;
    }
    computers[place].run_block(fence, values)
}
