//! Phones vote on the questions of a scene, and the stage shows what they say.

use tally_system::webdriver::Browser;

use super::room::RoomPage;

#[test]
fn a_phone_votes_on_the_question_of_a_scene() {
    let arguments = ["--nodes", "2", "--class", "Networks", "--web", "127.0.0.1:0", "--hashrate", "20k"];
    let room = RoomPage::open(&arguments);
    let stage = &room.browser;
    room.show("class");
    let address = stage.texts("#class-address").concat();
    assert!(
        address.starts_with(&room.web)
            && stage.eval("document.querySelector('#class-code path').getAttribute('d')") != ""
    );
    assert!(stage.texts("#class-check").concat().contains("No phone"), "{:?}", stage.texts("#class-check"));

    let phone = Browser::start();
    phone.open(&address);
    let worthless = phone.texts("#enter .faint").concat();
    assert!(worthless.contains("worth nothing"), "{worthless}");
    phone.eval("(document.getElementById('name').value = '\u{3164}', document.querySelector('#enter button').click())");
    room.sees("an invisible name is refused", || phone.texts("#problem").concat().contains("at least one letter"));
    phone.open(&address);
    room.sees("the page asks again", || phone.eval("document.getElementById('enter').hidden") == false);
    phone.eval("(document.getElementById('name').value = '<i>Mia', document.querySelector('#enter button').click())");
    room.sees("the phone is on the stage", || stage.texts("#class-people title") == ["<i>Mia"]);

    room.show("");
    room.choose_scene("[data-scene='payment']");
    room.sees("the phone is asked", || {
        let question = stage.texts("#question-asked").concat();
        !question.is_empty() && phone.texts("#asked").concat() == question
    });
    room.sees("a vote", || phone.try_click("#answers button:nth-child(2)").is_ok());
    room.sees("the stage counts it", || stage.texts("#voted") == ["1 of 1 answered"]);
    assert_eq!(stage.texts(".tally b"), ["", "", ""], "nobody sees yet what others think");
    room.click("#go");
    room.sees("the votes as bars", || stage.texts(".tally b") == ["0", "1", "0"]);
    room.sees("the outcome on the phone", || {
        // The scene waits for its audience some more times. After its end, the button would take the outcome away.
        stage.eval("document.querySelector('#again[hidden] ~ #go:not([hidden])')?.click()");
        phone.texts("#outcome").concat().contains("was right")
    });
    room.control(&serde_json::json!({ "action": "lock", "locked": true }));
    room.sees("the phone is locked", || phone.count("#lock") == 1);
    phone.no_complaints();
    stage.no_complaints();
}
