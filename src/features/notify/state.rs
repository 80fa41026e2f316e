//! The channels on a node, and the results of their deliveries.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::settings::{self, EXTENSION, SITE_FILE};
use crate::model::{Command, NodeName, Observed, Output, Program, Query, ReadError, Script, script};
use crate::observed::PlanContext;
use crate::tools::secrets::{self, SecretFileState};
use crate::tools::{field, node, rows, succeeded};

const QUERY: Script = script!("query-notify", "query-notify.sh");

#[derive(Clone, Debug, Default)]
pub(super) struct NotifierState {
    pub(super) channels: BTreeMap<String, ChannelState>,
    /// The seconds since the program last completed a round. `None` before the first one after a boot.
    pub(super) idle: Option<f64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct ChannelState {
    /// The extensions of its files.
    pub(super) files: BTreeSet<String>,
    /// Whether no delivery has succeeded since the last change of these files.
    pub(super) is_untested: bool,
    pub(super) failure: Option<String>,
    pub(super) waiting: usize,
}

impl NotifierState {
    /// `None` if neither the spec nor the node is known to have a channel.
    pub(super) fn observed(cx: &PlanContext<'_>, name: &NodeName) -> Option<Observed<Self>> {
        let is_installed = || cx.query(name, &node::exists(SITE_FILE)).known() == Some(&true);
        let can_have_others = cx.spec.has_manager() || !cx.spec.absent.notify.is_empty();
        let query = || cx.query(name, &Query { command: Command::reads(Program::Script(QUERY), [""; 0]), read });
        (!cx.spec.notify.is_empty() || (can_have_others && is_installed())).then(query)
    }

    pub(super) fn of_nodes<'a>(cx: &PlanContext<'a>) -> Vec<(&'a NodeName, Arc<Self>)> {
        let known = |name| match Self::observed(cx, name)? {
            Observed::Known(state) => Some((name, state)),
            Observed::Pending(_) | Observed::Unknown(_) => None,
        };
        cx.spec.nodes.keys().filter_map(known).collect()
    }

    /// The channels that the spec does not remove.
    pub(super) fn kept<'a>(&'a self, cx: &'a PlanContext<'_>) -> impl Iterator<Item = (&'a String, &'a ChannelState)> {
        self.channels
            .iter()
            .filter(|(name, it)| it.files.contains(EXTENSION) && !cx.spec.absent.notify.contains(name.as_str()))
    }
}

/// Whether the settings or the secrets on the node are known to differ from the spec.
pub(crate) fn is_outdated(cx: &PlanContext<'_>, name: &NodeName) -> bool {
    cx.spec.notify.iter().any(|(channel, desired)| {
        let path = |extension| settings::path(channel.as_str(), extension);
        let text = cx.query(name, &node::text_of(&path(EXTENSION)));
        let differs = |(key, secret)| {
            cx.query(name, &secrets::check(&path(key), secret)).known().is_some_and(|it| *it != SecretFileState::Same)
        };
        text.known().is_some_and(|it| *it != Some(settings::of_channel(desired)))
            || desired.secrets().into_iter().any(differs)
    })
}

fn read(output: &Output) -> Result<NotifierState, ReadError> {
    succeeded(output, "sh")?;
    let mut state = NotifierState::default();
    for [kind, channel, value] in rows(&output.stdout)? {
        let channel = state.channels.entry(channel.to_owned());
        match kind {
            "file" => _ = channel.or_default().files.insert(value.to_owned()),
            "untested" => channel.or_default().is_untested = true,
            "failed" => channel.or_default().failure = Some(value.to_owned()),
            "waiting" => channel.or_default().waiting = field(value)?.unwrap_or_default(),
            "round" => state.idle = field(value)?,
            _ => return Err(ReadError::Garbled(format!("unknown record `{kind}`"))),
        }
    }
    Ok(state)
}
