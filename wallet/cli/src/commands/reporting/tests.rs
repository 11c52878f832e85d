use std::io::{self, ErrorKind, LineWriter, Write};

use super::write_result;

/// A pipe whose reader leaves after the first write.
struct Head {
    capacity: Option<usize>,
    received: Vec<u8>,
}

impl Write for Head {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let capacity = self.capacity.take().ok_or(ErrorKind::BrokenPipe)?;
        self.received.write(&bytes[..capacity.min(bytes.len())])
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn a_reader_may_leave_after_one_write() {
    for (capacity, expected) in [(Some(100), "Pay\nSent\n"), (Some(5), "Pay\nS"), (None, "")] {
        // Standard output is buffered in the same way.
        let mut output = LineWriter::new(Head { capacity, received: Vec::new() });

        assert_eq!(write_result(&mut output, "Pay\nSent").is_ok(), capacity.is_some());
        assert_eq!(output.get_ref().received, expected.as_bytes());
    }
}
