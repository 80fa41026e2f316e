//! Gives a deployed server the safe settings only with `--allow disruptive`, because they can break a client.

use super::config;
use super::safe_settings::{SafeSetting, line};
use super::state::MariadbServer;
use crate::desired::Resource;
use crate::desired::resources::files::ProgramFiles;
use crate::desired::rules::services::ServiceResource;
use crate::model::{Subject, SubjectKind};
use crate::observed::PlanContext;
use crate::plan::new_default::NewDefault;
use crate::plan::planner::Assessment;

impl MariadbServer<'_> {
    fn deployed_settings(&self) -> Vec<String> {
        let path = config::settings_file(self.name);
        self.nodes().into_iter().filter_map(|node| self.file_on(node, &path)).collect()
    }

    /// The safe settings that a deployed server lacks on all nodes.
    fn new_settings(&self) -> Vec<SafeSetting> {
        let texts = self.deployed_settings();
        let is_new = |it: &SafeSetting| !texts.is_empty() && !texts.iter().any(|text| it.is_in(text));
        SafeSetting::ALL.into_iter().filter(|it| it.applies(self.desired) && is_new(it)).collect()
    }

    /// The text of `my.cnf` for this run.
    pub(super) fn settings(&self) -> String {
        let waiting = if self.cx.intent.takes_new_defaults() { Vec::new() } else { self.new_settings() };
        let text = config::settings(self.name, self.desired, &waiting);
        // A line that only keeps MariaDB's own default needs no restart.
        let without_off = |text: &str| {
            let lines = SafeSetting::ALL.map(SafeSetting::values).map(|[name, _, off]| line(name, off));
            lines.iter().fold(text.to_owned(), |text, line| text.replace(&format!("\n{line}"), "\n"))
        };
        self.deployed_settings().into_iter().find(|it| without_off(it) == without_off(&text)).unwrap_or(text)
    }

    pub(super) fn announce_new_settings(&self, found: &mut Assessment) {
        let service = self.name;
        for setting in self.new_settings().into_iter().filter(|_| !self.entry.service.is_omitted) {
            let (change, impact, off) = match setting {
                SafeSetting::Engine => ("enforce InnoDB", "new tables can have no other engine", "\"\""),
                SafeSetting::Transport => ("require TLS", "clients without TLS are locked out", "OFF"),
            };
            let key = setting.values()[0];
            let default = NewDefault {
                subject: Subject::new(SubjectKind::Database, service.as_str()),
                key,
                change: format!("{change} in MariaDB of service {service}"),
                impact: format!("the server restarts, and {impact}"),
                keep: format!("write `{key}: {off}` in the `settings` of its `mariadb`"),
            };
            default.announce(self.cx, found);
        }
    }
}

/// Leaves the settings that wait for `--allow disruptive` out of the `files` of a resource.
pub(crate) fn hold_back(cx: &PlanContext<'_>, entry: &ServiceResource<'_>, files: &mut ProgramFiles) {
    let Resource::Mariadb(_) = entry.resource else { return };
    let path = config::settings_file(entry.service_name);
    if let Some((_, file)) = files.iter_mut().find(|(it, _)| it.as_str() == path) {
        file.content = MariadbServer::of_service(cx, entry.service_name).map(|server| server.settings());
    }
}
