//! The questions before a request that can lose data. The user answers with the name of the node.
//!
//! The answer states a fact that bricklayer cannot check, so `--yes` does not give it.

use crate::cli::CliError;
use crate::cli::change::{ChangeArgs, require_answer};
use crate::model::NodeName;
use crate::view::Ui;

/// Asks the user to confirm that `node` is off, unless `confirmed` from the command line contains its name.
pub fn confirm_off(options: &ChangeArgs, ui: &mut Ui, node: &NodeName, confirmed: &[String]) -> Result<bool, CliError> {
    let question = format!(
        "The cluster will continue without {node}. If {node} is still running, both sides can write, and data is lost. \
         Have you checked that {node} has no power?"
    );
    let hint = format!("add `--off {node}` if you have checked that it has no power");
    confirm_node(options, ui, node, confirmed, &question, &hint)
}

/// Asks the user to confirm that the replica on `node` may be discarded, unless `confirmed` contains its name.
pub fn confirm_discard(
    options: &ChangeArgs,
    ui: &mut Ui,
    node: &NodeName,
    confirmed: &[String],
) -> Result<bool, CliError> {
    let question = format!(
        "The replica on {node} will be discarded. Changes that no other replica has are lost. Discard the replica on \
         {node}?"
    );
    confirm_node(options, ui, node, confirmed, &question, &format!("add `--discard {node}` to discard its replica"))
}

/// Asks the user to confirm that the disks of `node` are lost, unless `confirmed` contains its name.
pub fn confirm_lost(
    options: &ChangeArgs,
    ui: &mut Ui,
    node: &NodeName,
    confirmed: &[String],
) -> Result<bool, CliError> {
    let question = format!(
        "{node} will be set up as a new machine, and its bricks will be filled from the other replicas. A blank device \
         that the spec names for them is formatted. Data that only the old disks have is lost. Are the old disks lost?"
    );
    confirm_node(options, ui, node, confirmed, &question, &format!("add `--lost {node}` if its old disks are lost"))
}

fn confirm_node(
    options: &ChangeArgs,
    ui: &mut Ui,
    node: &NodeName,
    confirmed: &[String],
    question: &str,
    hint: &str,
) -> Result<bool, CliError> {
    if options.dry_run || confirmed.iter().any(|name| name == node.as_str()) {
        return Ok(true);
    }
    if options.yes {
        return Err(CliError::new("`--yes` does not confirm a possible loss of data; nothing was run").hint(hint));
    }
    require_answer(ui.ask_for(question, node.as_str()), hint)
}
