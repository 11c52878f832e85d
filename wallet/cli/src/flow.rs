//! Draws a transaction on a terminal: the inputs above, the outputs below, and one line that joins them.
//!
//! ```text
//!      1 input
//! ┌──● 100.00000000  from block 0
//! │
//! │    2 outputs
//! ├─►◌  12.50000000  bob
//! ├─►◌  87.49999740  change: back to you
//! │
//! └─►    0.00000260  fee
//! ```

use tally_present::drawing;
use tally_present::flow::{self, CoinState};
use tally_present::human::counted;
use tally_primitives::address::Address;
use tally_primitives::units::{Amount, Height};
use tally_process::signs;

#[derive(Clone, Debug, Default)]
pub struct Row {
    /// `None` if the wallet cannot tell.
    pub state: Option<CoinState>,
    pub is_reward: bool,
    pub value: Amount,
    pub text: String,
    pub address: Option<Address>,
}

impl Row {
    /// The output of a coinbase that [pays nobody](flow::is_commitment).
    pub fn commitment(value: Amount) -> Row {
        Row { value, text: format!("not a coin: it {}", flow::COMMITMENT_TEXT), ..Row::default() }
    }
}

/// What stands in place of the inputs of a coinbase in the block at this height.
pub fn coinbase_remark(height: Option<Height>) -> String {
    format!("No inputs: {}", flow::coinbase_source(height).to_lowercase())
}

pub struct Flow {
    pub inputs: Vec<Row>,
    pub outputs: Vec<Row>,
    /// What follows the number of inputs, if there are any, and that of outputs.
    pub remarks: [String; 2],
    /// With its lines of explanation.
    pub fee: Option<(Amount, Vec<String>)>,
}

impl Flow {
    /// Many inputs are folded. Outputs never are: the owner must see every recipient.
    pub fn lines(&self) -> Vec<String> {
        self.lines_for(self.outputs.len())
    }

    /// For a caller that has folded this many outputs into fewer rows.
    pub fn lines_for(&self, output_count: usize) -> Vec<String> {
        let (drawn, pile) = flow::fold(&self.inputs.iter().map(|row| row.value).collect::<Vec<_>>());
        let mut inputs: Vec<Row> = drawn.into_iter().map(|position| self.inputs[position].clone()).collect();
        inputs.extend(pile.map(|pile| {
            let text = format!("{} more coins", pile.count);
            Row { state: self.inputs[0].state, value: pile.value, text, ..Row::default() }
        }));
        let values = inputs.iter().chain(&self.outputs).map(|row| row.value).chain(self.fee.iter().map(|fee| fee.0));
        let width = values.max().unwrap_or_default().to_string().len();

        // Each line has a drawing, which may become ASCII, and a text, which stays as it is.
        let count = if inputs.is_empty() { String::new() } else { counted(self.inputs.len(), "input") };
        let mut lines = vec![("     ".to_owned(), count + &self.remarks[0])];
        let add = |lines: &mut Vec<(String, String)>, branch: &str, row: &Row| {
            let sign = row.state.map_or(' ', |state| drawing::coin(state, row.is_reward));
            lines.push((format!("{branch}{sign} "), format!("{:>width$}  {}", row.value, row.text)));
            let trunk = if branch.starts_with('└') { ' ' } else { '│' };
            lines.extend(row.address.as_ref().map(|address| (format!("{trunk}     "), address.to_string())));
        };
        for (index, row) in inputs.iter().enumerate() {
            add(&mut lines, if index == 0 { "┌──" } else { "├──" }, row);
        }
        lines.push(("│".to_owned(), String::new()));
        lines.push(("│    ".to_owned(), counted(output_count, "output") + &self.remarks[1]));
        for (index, row) in self.outputs.iter().enumerate() {
            let is_last = index + 1 == self.outputs.len() && self.fee.is_none();
            add(&mut lines, if is_last { "└─►" } else { "├─►" }, row);
        }
        if let Some((value, texts)) = &self.fee {
            lines.push(("│".to_owned(), String::new()));
            let text = texts.join(&format!("\n{}", " ".repeat(width + 7)));
            add(&mut lines, "└─►", &Row { value: *value, text, ..Row::default() });
        }
        lines
            .into_iter()
            .map(|(drawing, text)| format!("{}{text}", signs::shown(&drawing)).trim_end().to_owned())
            .collect()
    }
}
