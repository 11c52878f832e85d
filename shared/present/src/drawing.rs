//! Coins, bars and branches, drawn with the signs of a terminal.

use crate::flow::CoinState;

/// The sign of a coin. An unspent reward of a miner has its own.
pub fn coin(state: CoinState, is_reward: bool) -> char {
    match state {
        CoinState::Unspent if is_reward => '*',
        CoinState::Unspent => '●',
        CoinState::Spent => '○',
        CoinState::Waiting => '◌',
        CoinState::Lost => '✗',
    }
}

/// A bar that fills this share of the columns, to an eighth of a column.
pub fn bar(share: f64, columns: u8) -> String {
    let filled =
        (1..=8 * u16::from(columns)).filter(|eighth| f64::from(*eighth) - 0.5 < share * 8.0 * f64::from(columns));
    let eighths = filled.count();
    "█".repeat(eighths / 8) + ["", "▏", "▎", "▍", "▌", "▋", "▊", "▉"][eighths % 8]
}

/// A fold, such as `──+26─`, is as wide as this many blocks.
pub const FOLD_BLOCKS: usize = 3;

/// One branch of a fork, as wide as `room` blocks of two columns. If the `longest` branch needs more, all shrink by
/// the same factor and fold their lowest blocks. So the longer one is drawn longer.
pub fn branch(sign: &str, blocks: usize, longest: usize, room: usize) -> String {
    let block = format!("─{sign}");
    let length = (blocks * room / longest.max(1)).max(FOLD_BLOCKS + 1);

    let drawing = if blocks <= length {
        block.repeat(blocks)
    } else {
        let shown = length - FOLD_BLOCKS;
        format!("─{:─^5}{}", format!("+{}", blocks - shown), block.repeat(shown))
    };
    format!("{drawing:<width$}", width = 2 * room)
}

#[cfg(test)]
mod tests {
    use super::bar;

    #[test]
    fn a_bar_is_as_long_as_its_share() {
        assert_eq!(
            [0.0, 0.3, 0.5, 1.0, 7.0, f64::NAN].map(|share| bar(share, 4)),
            ["", "█▎", "██", "████", "████", ""]
        );
    }
}
