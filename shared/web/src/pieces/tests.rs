use std::io::{ErrorKind, Write};
use std::sync::Arc;

use axum::body::{HttpBody, to_bytes};
use tokio::sync::Semaphore;

use super::{PIECE_BYTES, Pieces};

/// Text in which every place is recognised.
fn text(length: usize) -> Vec<u8> {
    (0..length).map(|place| b"0123456789abcdefg"[place % 17]).collect()
}

#[tokio::test]
async fn a_text_arrives_as_it_was_written() {
    let room = Arc::new(Semaphore::new(100));
    for (first, second) in [(0, 0), (0, 5), (10, PIECE_BYTES), (3 * PIECE_BYTES + 1, 7), (2 * PIECE_BYTES, 99_999)] {
        let mut pieces = Pieces::new(Arc::clone(&room), usize::MAX);
        let mut more = Pieces::new(Arc::clone(&room), usize::MAX);
        let whole = text(first + second);
        pieces.write_all(&whole[..first]).unwrap();
        more.write_all(&whole[first..]).unwrap();
        pieces.append(more);
        assert_eq!((pieces.length(), pieces.concat()), (whole.len(), whole.clone()));
        let body = pieces.into_body();
        assert_eq!(body.size_hint().exact(), Some(whole.len() as u64));
        assert_eq!(to_bytes(body, usize::MAX).await.unwrap(), whole);
        assert_eq!(room.available_permits(), 100, "what is sent needs no room any more");
    }
}

#[test]
fn a_text_has_a_limit() {
    let room = Arc::new(Semaphore::new(100));
    let mut pieces = Pieces::new(room, 200_000);
    pieces.write_all(&text(200_000)).unwrap();
    assert_eq!(pieces.write_all(b"x").unwrap_err().kind(), ErrorKind::FileTooLarge);
}

#[test]
fn unsent_texts_have_a_common_limit() {
    let room = Arc::new(Semaphore::new(3));
    let write = || {
        let mut pieces = Pieces::new(Arc::clone(&room), usize::MAX);
        pieces.write_all(&text(3 * PIECE_BYTES)).map(|()| pieces)
    };
    let first = write().unwrap();
    assert_eq!(write().unwrap_err().kind(), ErrorKind::QuotaExceeded);
    drop(first);
    assert!(write().is_ok());
}

/// The resident memory of this process in kilobytes.
fn resident() -> usize {
    // macOS has no /proc, and a small Linux has no `ps`.
    let Ok(status) = std::fs::read_to_string("/proc/self/status") else {
        let pid = std::process::id().to_string();
        let output = std::process::Command::new("ps").args(["-o", "rss=", "-p", &pid]).output().unwrap();
        return String::from_utf8(output.stdout).unwrap().trim().parse().unwrap();
    };
    let line = status.lines().find(|line| line.starts_with("VmRSS:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}

/// Even if smaller things that are made in the meantime stay.
#[test]
fn the_memory_of_sent_pieces_returns() {
    let mut pieces = Pieces::new(Arc::new(Semaphore::new(1_000)), usize::MAX);
    let (piece, mut small) = (text(PIECE_BYTES), Vec::new());
    let before = resident();
    for _ in 0..400 {
        pieces.write_all(&piece).unwrap();
        small.push(vec![1_u8; 100]);
    }
    let most = resident() - before;
    drop(pieces);
    let rest = resident().saturating_sub(before);
    assert!(rest < most / 4, "{rest} of {most} kB stay, beside {} small things", small.len());
}
