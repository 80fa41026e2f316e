//! The section `witness` of a spec.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::transport::{SshSpec, TransportSpec};
use crate::model::{Address, NodeName};

/// Fencing for two nodes without a fence device. A third computer, such as a Raspberry Pi, decides which node continues.
/// The other one is reset by its own watchdog.
///
/// ```yaml
/// witness: {host: 192.168.7.5, ssh: {user: pi, sudo: true}}
/// ```
///
/// It stands for `quorumDevice: {host: HOST, tls: required}` and `watchdog: {module: auto}`. bricklayer also installs
/// corosync-qnetd on the host, and creates the certificates. You can write `watchdog` beside it for other settings.
/// Adding it to a running cluster needs `--allow disruptive`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Witness {
    /// The name or IP address of the computer. bricklayer logs in there, and the nodes connect to its TCP port 5403.
    pub host: Address,
    /// How to log in. A key that you leave out has the value of `transport.ssh`. With another `user`, the default of
    /// `sudo` is `false`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ssh: Option<SshSpec>,
}

impl Witness {
    /// The name of the computer in plans and in the journal.
    pub(crate) fn machine() -> NodeName {
        NodeName::new("witness").expect("`witness` is a valid node name")
    }

    pub(crate) fn login(&self, transport: &TransportSpec) -> SshSpec {
        let of_nodes = if let TransportSpec::Ssh(ssh) = transport { ssh.clone() } else { SshSpec::default() };
        let own = self.ssh.clone().unwrap_or_default();
        SshSpec {
            sudo: own.sudo || (own.user.is_none() && of_nodes.sudo),
            user: own.user.or(of_nodes.user),
            port: own.port.or(of_nodes.port),
            identity_file: own.identity_file.or(of_nodes.identity_file),
            known_hosts: own.known_hosts.or(of_nodes.known_hosts),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_login_of_the_nodes_applies_but_their_sudo_does_not_pass_to_another_user() {
        let user = |name: &str, sudo| SshSpec { user: Some(name.to_owned()), sudo, ..SshSpec::default() };
        let of_nodes = SshSpec { port: Some(2222), ..user("admin", true) };
        let login =
            |ssh| Witness { host: Address::new("pi").unwrap(), ssh }.login(&TransportSpec::Ssh(of_nodes.clone()));
        assert_eq!(login(None), of_nodes);
        assert_eq!(login(Some(user("root", false))), SshSpec { port: Some(2222), ..user("root", false) });
    }
}
