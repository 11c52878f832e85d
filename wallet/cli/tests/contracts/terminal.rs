//! A person at a terminal: the program runs in a pseudo-terminal, so that it asks questions and reads the answers.

use std::fs::File;
use std::io::{Read, Write};
use std::process::{Child, Command, ExitStatus};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use rustix::termios::{LocalModes, tcgetattr};
use tally_process::system::open_output;
use tally_testing::unix::in_new_session;

/// Only a program that hangs takes longer.
const PATIENCE: Duration = Duration::from_secs(120);

pub struct Terminal {
    child: Child,
    keyboard: File,
    screen: Receiver<Vec<u8>>,
    shown: String,
    /// The part of it that was already searched.
    seen: usize,
}

impl Terminal {
    pub fn start(program: &Command) -> Terminal {
        let (keyboard, line) = open_output().unwrap();
        let line = || line.try_clone().unwrap();

        // Passphrases are read from the controlling terminal, which only a session of its own has.
        let mut command = in_new_session(program.get_program());
        command.args(program.get_args());
        command.current_dir(program.get_current_dir().unwrap());
        for (name, value) in program.get_envs() {
            match value {
                Some(value) => command.env(name, value),
                None => command.env_remove(name),
            };
        }
        let child = command.stdin(line()).stdout(line()).stderr(line()).spawn().unwrap();

        let mut output = keyboard.try_clone().unwrap();
        let (sender, screen) = channel();
        std::thread::spawn(move || {
            let mut buffer = [0; 4096];
            // Reading fails once the program has ended.
            while let Ok(size @ 1..) = output.read(&mut buffer) {
                if sender.send(buffer[..size].to_vec()).is_err() {
                    break;
                }
            }
        });
        Terminal { child, keyboard, screen, shown: String::new(), seen: 0 }
    }

    #[track_caller]
    pub fn answer(&mut self, question: &str, answer: &str) {
        self.wait_for(question);
        writeln!(self.keyboard, "{answer}").unwrap();
    }

    #[track_caller]
    pub fn wait_for(&mut self, question: &str) {
        while !self.shown[self.seen..].contains(question) {
            match self.screen.recv_timeout(PATIENCE) {
                Ok(bytes) => self.shown.push_str(&String::from_utf8_lossy(&bytes)),
                Err(error) => panic!("no {question:?}: {error}\n{}", self.shown),
            }
        }
        self.seen = self.shown.len();
    }

    /// Waits for a question for a secret, and until typed letters are no longer shown; then answers it.
    #[track_caller]
    pub fn answer_secretly(&mut self, question: &str, answer: &str) {
        self.type_secretly(question, format!("{answer}\n").as_bytes());
    }

    /// The same with any keys.
    #[track_caller]
    pub fn type_secretly(&mut self, question: &str, keys: &[u8]) {
        self.wait_for(question);
        let deadline = Instant::now() + PATIENCE;
        while self.modes().contains(LocalModes::ECHO) {
            assert!(Instant::now() < deadline, "{question}: the answer would be on the screen");
            std::thread::yield_now();
        }
        self.keyboard.write_all(keys).unwrap();
    }

    pub fn modes(&self) -> LocalModes {
        tcgetattr(&self.keyboard).unwrap().local_modes
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Waits for the end. Returns everything that was shown.
    #[track_caller]
    pub fn finish(self) -> String {
        self.finish_with(0)
    }

    /// The same for a program that must end with this exit code.
    #[track_caller]
    pub fn finish_with(mut self, code: i32) -> String {
        let status = self.wait_for_end();
        assert_eq!(status.code(), Some(code), "{}", self.shown);
        self.shown.replace('\r', "")
    }

    #[track_caller]
    pub fn wait_for_end(&mut self) -> ExitStatus {
        loop {
            match self.screen.recv_timeout(PATIENCE) {
                Ok(bytes) => self.shown.push_str(&String::from_utf8_lossy(&bytes)),
                Err(RecvTimeoutError::Disconnected) => return self.child.wait().unwrap(),
                Err(RecvTimeoutError::Timeout) => panic!("the program does not end\n{}", self.shown),
            }
        }
    }
}
