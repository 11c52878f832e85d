use super::{Rights, RightsError};
use crate::methods::METHODS;

fn rights(text: &str) -> Rights {
    text.parse().expect("rights")
}

#[test]
fn each_word_allows_its_methods() {
    let cases = [
        ("read", "getblock", true),
        ("read", "sendrawtransaction", false),
        ("wallet", "getaddressutxos", true),
        ("wallet", "sendrawtransaction", true),
        ("wallet", "submitblock", false),
        ("mining", "getblocktemplate", true),
        ("mining", "validateaddress", true),
        ("mining", "sendrawtransaction", false),
        ("wallet,mining", "submitblock", true),
        ("all", "stop", true),
        ("getblockcount", "getblockcount", true),
        ("getblockcount", "getblock", false),
        ("read, savemempool", "savemempool", true),
        ("pages", "getblockcount", false),
    ];
    for (text, method, is_allowed) in cases {
        assert_eq!(rights(text).allow(method), is_allowed, "{text}: {method}");
    }
}

#[test]
fn only_the_owner_may_change_the_node() {
    let limited = rights("read wallet mining pages");
    let refused: Vec<_> = METHODS.iter().map(|method| method.name).filter(|method| !limited.allow(method)).collect();
    let changing = "invalidateblock reconsiderblock verifychain savemempool addnode disconnectnode getarrivals \
        setban setblockcap setclockahead stop";
    assert_eq!(refused.join(" "), changing);
    assert!(METHODS.iter().all(|method| Rights::all().allow(method.name)));
}

#[test]
fn everybody_learns_that_a_method_is_unknown() {
    assert!(rights("getblockcount").allow("nosuch"));
}

#[test]
fn groups_open_pages_and_single_methods_do_not() {
    for text in ["pages", "read", "wallet", "mining", "all", "getblock,pages"] {
        assert!(rights(text).allow_pages(), "{text}");
    }
    assert!(!rights("getblock").allow_pages());
}

#[test]
fn the_text_of_rights_is_read_back() {
    for text in ["read", "wallet savemempool", "getblock getblockcount", "pages", "all"] {
        assert_eq!(rights(text).to_string(), text);
    }
    assert_eq!("read,writ".parse::<Rights>(), Err(RightsError::Unknown("writ".to_owned())));
    assert_eq!(" , ".parse::<Rights>(), Err(RightsError::Nothing));
}
