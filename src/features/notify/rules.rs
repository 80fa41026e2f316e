//! The rules for the section `notify`.

use super::Notifications;
use crate::desired::roles::SpecRules;
use crate::desired::rules::invalid_ca;
use crate::desired::sections::notify::{MailChannel, MailEncryption};
use crate::desired::{Channel, Spec};
use crate::model::{Findings, SpecPath};

impl SpecRules for Notifications {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        if !spec.notify.is_empty() && !spec.has_manager() {
            let message = "the nodes need Pacemaker to watch each other";
            let hint = "add `services`, or use `bricklayer watch --on-incident`";
            findings.error(SpecPath::of(["notify"]), "notify", message, hint);
        }
        for (name, channel) in &spec.notify {
            let path = SpecPath::of(["notify", name.as_str(), channel.kind()]);
            if let Some((message, hint)) = channel.ca().and_then(invalid_ca) {
                findings.error(path.at("ca"), "notify", message, hint);
            }
            if let Channel::Mail(mail) = channel {
                check_mail(mail, |key, message, hint| findings.error(path.at(key), "notify", message, hint));
            }
        }
    }
}

fn check_mail(mail: &MailChannel, mut error: impl FnMut(&str, &str, &str)) {
    if mail.to.is_empty() {
        error("to", "the mail has no recipient", "write `to: [admin@example.com]`");
    }
    match (&mail.user, &mail.password) {
        (Some(user), _) if user.is_empty() || !user.bytes().all(|it| matches!(it, b' '..=b'~')) => {
            error("user", "this is not a name for a login", "write one line of ASCII characters");
        }
        (Some(_), None) => error("user", "the login lacks its password", "add `password: {file: ./smtp.password}`"),
        (None, Some(_)) => error("password", "the login lacks its user", "add `user`, which is often a mail address"),
        (Some(_), Some(_)) if mail.encryption == Some(MailEncryption::None) => {
            error("encryption", "others could read the password", "write `starttls` or `tls`, or remove the login");
        }
        _ => {}
    }
}
