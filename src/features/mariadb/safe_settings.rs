//! The settings that keep commits and passwords safe.

use std::collections::BTreeMap;

use crate::desired::resources::mariadb::Mariadb;

/// MariaDB's default without `NO_ENGINE_SUBSTITUTION`. A table that names another engine then becomes `InnoDB`.
const SQL_MODE: &str = "STRICT_TRANS_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_CREATE_USER";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SafeSetting {
    Engine,
    Transport,
}

impl SafeSetting {
    pub(super) const ALL: [Self; 2] = [Self::Engine, Self::Transport];

    /// Its name, its safe value, and the value that turns it off.
    pub(super) fn values(self) -> [&'static str; 3] {
        match self {
            Self::Engine => ["enforce_storage_engine", "InnoDB", ""],
            Self::Transport => ["require_secure_transport", "ON", "OFF"],
        }
    }

    /// Whether `settings` leave it open, and the server needs it.
    pub(super) fn applies(self, server: &Mariadb) -> bool {
        let is_needed = match self {
            Self::Engine => value(server, "default_storage_engine").is_none_or(|it| it.eq_ignore_ascii_case("innodb")),
            Self::Transport => {
                let is_off = |it: &str| ["0", "off", "false"].contains(&&*it.to_ascii_lowercase());
                let lacks_tls =
                    value(server, "ssl").is_some_and(is_off) || value(server, "skip_ssl").is_some_and(|it| !is_off(it));
                !lacks_tls
                    && server
                        .users
                        .values()
                        .flat_map(|user| &user.from)
                        .any(|from| !from.address.is_loopback() || from.prefix.is_some_and(|bits| bits < 8))
            }
        };
        is_needed && value(server, self.values()[0]).is_none()
    }

    pub(super) fn is_in(self, text: &str) -> bool {
        let [name, safe, _] = self.values();
        text.to_ascii_lowercase().contains(&line(name, &safe.to_ascii_lowercase()))
    }
}

fn value<'a>(server: &'a Mariadb, name: &str) -> Option<&'a str> {
    let is_it = |key: &str| setting_name(key).trim_start_matches("loose_") == name;
    server.settings.iter().rfind(|(key, _)| is_it(key)).map(|(_, value)| value.as_str())
}

/// Whether the spec accepts tables that lose commits.
pub(super) fn allows_other_engines(server: &Mariadb) -> bool {
    let chosen = value(server, SafeSetting::Engine.values()[0]);
    !SafeSetting::Engine.applies(server) && chosen.is_none_or(|it| !it.eq_ignore_ascii_case("innodb"))
}

/// The `settings` of the spec with the safe ones, except those in `waiting`.
pub(super) fn complete(server: &Mariadb, waiting: &[SafeSetting]) -> BTreeMap<String, String> {
    let mut all = server.settings.clone();
    for setting in SafeSetting::ALL.into_iter().filter(|it| it.applies(server) && !waiting.contains(it)) {
        let [name, safe, _] = setting.values();
        all.insert(name.to_owned(), safe.to_owned());
        if setting == SafeSetting::Engine && value(server, "sql_mode").is_none() {
            all.insert("sql_mode".to_owned(), SQL_MODE.to_owned());
        }
    }
    all
}

pub(super) fn setting_name(name: &str) -> String {
    name.replace('-', "_").to_ascii_lowercase()
}

/// The line of a setting in `my.cnf`.
pub(super) fn line(name: &str, value: &str) -> String {
    [&setting_name(name), "=\"", &value.replace('\\', r"\\").replace('"', "\\\""), "\"\n"].concat()
}
