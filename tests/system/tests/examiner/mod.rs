//! The examiner and the smallest node, `testnet/examiner/student/node.py`. These tests need Python 3.11.

mod histories;
mod points;
mod processes;
mod report;
