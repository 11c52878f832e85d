//! The page in another language.

use serde_json::json;

use super::room::RoomPage;

/// Words that every English sentence of some length has, and no German one.
const ENGLISH: [&str; 12] = ["the", "and", "of", "is", "are", "it", "not", "no", "waits", "node", "payment", "blocks"];

/// The English words in what one sees of an element.
fn english(room: &RoomPage, selector: &str) -> Vec<String> {
    let text = room.browser.eval(&format!("document.querySelector('{selector}').innerText"));
    let text = text.as_str().expect("text").to_lowercase();
    assert!(text.len() > 100, "{selector} shows little: {text}");
    // The names of nodes are the same in all languages.
    let words = text.split(|one: char| !one.is_alphanumeric() && one != '-');
    words.filter(|word| ENGLISH.contains(word)).map(str::to_owned).collect()
}

#[test]
fn a_german_page_has_no_english_words() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    let language = || room.browser.eval("document.documentElement.lang");
    assert_eq!(language(), "en");
    // The reader chooses a language by the name that it has for itself, and the browser remembers it.
    assert_eq!(room.browser.texts("#language option"), ["English", "Deutsch"]);
    room.browser.eval("document.getElementById('language').value = 'de'");
    room.browser.eval("document.getElementById('language').dispatchEvent(new Event('change'))");
    room.sees("the page in German", || language() == "de");
    room.visit(&room.web);
    assert_eq!(language(), "de");

    room.mine(0);
    room.click("#do-pay");
    let amount =
        |text: &str| room.browser.eval(&format!("document.querySelector('#pay [name=amount]').value = '{text}'"));
    amount("2,5");
    room.click("#pay button");
    room.answered("#pay-answer");
    room.sees("the payment", || room.browser.count("#transfers li") == 1);
    assert_eq!(english(&room, "#stage"), Vec::<String>::new());
    room.show("details");
    room.sees("the payment in the details", || room.browser.count("#payments li") == 1);
    // What a program says has a key.
    room.control(&json!({ "action": "kill", "node": "node-2" }));
    room.sees("the node is down", || room.browser.texts("#nodes tr[data-node='node-2'] .state") == ["aus"]);
    room.sees("the news of it", || {
        room.browser.texts("#news li").iter().any(|text| text.contains("testnet start node-2"))
    });
    assert_eq!(english(&room, "#view-details"), Vec::<String>::new());

    room.visit(&format!("{}/?language=en", room.web));
    assert_eq!(language(), "en");
    room.browser.no_complaints();

    // This comes last, because the browser complains about each refusal.
    room.visit(&format!("{}/?language=de", room.web));
    room.click("#do-pay");
    amount("20000000");
    room.click("#pay button");
    room.sees("why not", || {
        room.browser.texts("#pay-answer.bad").concat().starts_with("So viel hat die Wallet nicht.")
    });
}

#[test]
fn a_german_page_reads_and_writes_german_amounts() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0"]);
    let field = "document.querySelector('#pay [name=amount]').value";
    assert_eq!(room.browser.eval(field), "2.5");
    room.visit(&format!("{}/?language=de", room.web));
    assert_eq!(room.browser.eval(field), "2,5");

    room.click("#do-pay");
    room.browser.eval(&format!("{field} = '1.000'"));
    room.click("#pay button");
    let refusal = "„1.000“ kann zwei Zahlen bedeuten. Schreibe 1000 oder 1.";
    assert_eq!(room.browser.texts("#pay-answer.bad"), [refusal]);

    room.browser.eval(&format!("{field} = '1,125'"));
    room.click("#pay button");
    room.answered("#pay-answer");
    let answer = room.browser.texts("#pay-answer").concat();
    assert!(answer.contains(" 1,125 TALLY "), "{answer}");
    let waiting: Vec<String> = room.net.client(0).call("getrawmempool", vec![]).expect("it answers");
    assert_eq!(waiting.len(), 1, "the refused amount was not paid");

    room.show("signature");
    room.browser.eval("document.getElementById('signed-amount').value = '1.000'");
    room.click("#sign-payment:enabled");
    assert_eq!(room.browser.texts("#signature-verdict"), [refusal]);

    room.browser.eval("document.getElementById('signed-amount').value = '2.5'");
    room.click("#sign-payment");
    room.sees("the signed amount", || room.browser.texts("#signed-for") == ["Alice hat signiert: 2,5 TALLY an Bob."]);
    room.browser.no_complaints();
}
