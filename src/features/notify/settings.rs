//! The settings, as the program on a node reads them.

use serde_json::{Map, json};

use crate::desired::resources::files::secret_paths;
use crate::desired::rules::services::all_resources;
use crate::desired::{Channel, Spec};
use crate::model::NodeName;

pub(crate) const FOLDER: &str = "/etc/bricklayer/notify";
/// It is written before all other files, so a node without it needs no further query.
pub(super) const SITE_FILE: &str = "/etc/bricklayer/notify/site";
/// The name of the spec's file, for the commands in messages.
pub(super) const SPEC_FILE: &str = "/etc/bricklayer/notify/spec";
/// The arguments of `query-failure` for each resource: its unit, and the files whose words are masked.
pub(super) const RESOURCES_FILE: &str = "/etc/bricklayer/notify/resources";
/// The extension of a channel's settings. That of a secret is its key.
pub(crate) const EXTENSION: &str = "json";
/// The default of a Telegram channel's `server`.
pub(crate) const TELEGRAM: &str = "https://api.telegram.org";

pub(crate) fn path(channel: &str, extension: &str) -> String {
    format!("{FOLDER}/{channel}.{extension}")
}

pub(super) fn of_site(spec: &Spec, node: &NodeName) -> String {
    format!("{:#}\n", json!({"cluster": spec.cluster, "node": node}))
}

/// An omitted service has lost its secrets, so it is left out.
pub(super) fn of_resources(spec: &Spec) -> String {
    let mut resources = Map::new();
    for entry in all_resources(spec).filter(|entry| !entry.service.is_omitted) {
        let (unit, files) = (entry.unit(), entry.files(spec));
        resources.insert(entry.id(), [vec![unit.as_deref().unwrap_or("-")], secret_paths(&files)].concat().into());
    }
    format!("{}\n", json!(resources))
}

pub(super) fn of_channel(channel: &Channel) -> String {
    let secrets: Vec<&str> = channel.secrets().into_iter().map(|(key, _)| key).collect();
    let mut settings = match channel {
        Channel::Mail(mail) => {
            let (encryption, port) = mail.encryption_and_port();
            json!({
                "server": mail.server, "port": port, "encryption": encryption,
                "user": mail.user, "from": mail.from, "to": mail.to,
            })
        }
        Channel::Ntfy(_)
        | Channel::Slack(_)
        | Channel::Heartbeat(_)
        | Channel::Teams(_)
        | Channel::Discord(_)
        | Channel::Gotify(_) => json!({"secrets": secrets}),
        Channel::Telegram(bot) => {
            let server = bot.server.as_deref().unwrap_or(TELEGRAM);
            json!({"secrets": secrets, "chat": bot.chat, "server": server})
        }
        Channel::Webhook(hook) => {
            json!({"secrets": secrets, "body": hook.body, "contentType": hook.content_type.unwrap_or_default()})
        }
    };
    (settings["kind"], settings["ca"]) = (channel.kind().into(), channel.ca().into());
    format!("{settings:#}\n")
}
