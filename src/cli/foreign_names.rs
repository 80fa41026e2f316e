//! Helps users who type the commands and options of kubectl or terraform.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue};

/// Adds the second dash to `-out` and `-auto-approve`, which terraform spells with one.
pub(super) fn terraform_option(arg: OsString) -> OsString {
    match arg.to_str() {
        Some(text) if matches!(text.split('=').next(), Some("-out" | "-auto-approve")) => format!("-{text}").into(),
        _ => arg,
    }
}

/// Replaces clap's misleading tips in a usage error, and suggests our equivalent of a kubectl or terraform command.
pub(super) fn with_better_tips(mut error: clap::Error) -> clap::Error {
    let mut tips = match error.remove(ContextKind::Suggested) {
        Some(ContextValue::StyledStrs(tips)) => tips,
        _ => Vec::new(),
    };
    // clap suggests to pass an unknown option as a value, but no value starts with a dash here.
    tips.retain(|tip| !tip.to_string().contains("as a value"));
    if let Some(tip) = error.get(ContextKind::InvalidSubcommand).and_then(|typed| counterpart(&typed.to_string())) {
        error.remove(ContextKind::SuggestedSubcommand);
        tips.push(tip.into());
    }
    if !tips.is_empty() {
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
    }
    error
}

fn counterpart(command: &str) -> Option<&'static str> {
    match command {
        "get" | "describe" | "show" => Some("the command 'status' shows nodes, services and volumes"),
        "diff" => Some("the command 'plan' shows what differs from the spec"),
        "destroy" | "delete" => Some("to remove an object, write 'state: absent' in the spec, and apply it"),
        _ => None,
    }
}
