use std::time::Duration;

use super::{Interrupts, Screen, Size, fit};

#[test]
fn an_interrupt_ends_the_wait() {
    let (sender, interrupts) = Interrupts::channel();
    assert!(!interrupts.wait(Duration::ZERO));
    sender.send(()).expect("sent");
    assert!(interrupts.wait(Duration::from_secs(3600)));
    drop(sender);
    assert!(!interrupts.wait(Duration::ZERO));
}

const WIDE: Size = Size { columns: 80, rows: 24 };

fn lines(text: &str) -> Vec<String> {
    text.split('|').map(str::to_owned).collect()
}

fn output(draw: impl FnOnce(&mut Screen<&mut Vec<u8>>)) -> String {
    let mut bytes = Vec::new();
    draw(&mut Screen::new(&mut bytes));
    String::from_utf8(bytes).expect("text")
}

#[test]
fn a_drawing_replaces_the_one_before() {
    let text = output(|screen| {
        screen.draw(&lines("one|two"), WIDE).expect("drawn");
        screen.draw(&lines("three"), WIDE).expect("drawn");
        screen.draw(&lines("four"), WIDE).expect("drawn");
    });
    assert_eq!(text, "one\ntwo\n\r\x1b[2A\x1b[Jthree\n\r\x1b[1A\x1b[Jfour\n");
}

#[test]
fn printed_lines_stay() {
    let text = output(|screen| {
        screen.draw(&lines("starting"), WIDE).expect("drawn");
        screen.print(&lines("commands")).expect("printed");
        screen.draw(&lines("live"), WIDE).expect("drawn");
    });
    assert_eq!(text, "starting\n\r\x1b[1A\x1b[Jcommands\nlive\n");
}

#[test]
fn after_a_resize_everything_is_printed_again() {
    let text = output(|screen| {
        screen.print(&lines("head")).expect("printed");
        screen.draw(&lines("abcdef"), WIDE).expect("drawn");
        screen.draw(&lines("abcdef"), Size { columns: 4, rows: 24 }).expect("drawn");
    });
    assert_eq!(text, "head\nabcdef\n\x1b[2J\x1b[Hhead\nabcd\n");
}

#[test]
fn too_many_lines_are_cut() {
    let text = output(|screen| {
        screen.draw(&lines("1|2|3|4|5"), Size { columns: 80, rows: 4 }).expect("drawn");
    });
    assert_eq!(text, "1\n2\n… 3 more lines: make the window taller\n");
    let text = output(|screen| screen.draw(&lines("1|2"), Size { columns: 5, rows: 1 }).expect("drawn"));
    assert_eq!(text, "… 2 m\n");
}

#[test]
fn escape_sequences_do_not_count() {
    assert_eq!(fit("\x1b[31mred\x1b[0m", 3), "\x1b[31mred\x1b[0m");
    assert_eq!(fit("\x1b[31mred\x1b[0m", 2), "\x1b[31mre\x1b[0m");
    assert_eq!(fit("plain", 3), "pla");
    assert_eq!(fit("", 0), "");
}

#[test]
fn typed_lines_are_replaced_too() {
    let text = output(|screen| {
        screen.cursor_went_down(1);
        screen.draw(&lines("one|two"), WIDE).expect("drawn");
        screen.cursor_went_down(1);
        screen.draw(&lines("three"), WIDE).expect("drawn");
    });
    assert_eq!(text, "one\ntwo\n\r\x1b[3A\x1b[Jthree\n");
}

#[test]
fn a_wide_character_is_not_cut_in_half() {
    assert_eq!(fit("房租 rent", 3), "房");
    assert_eq!(fit("房租 rent", 6), "房租 r");
}
