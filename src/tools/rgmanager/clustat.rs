//! Reads the state of rgmanager, the cluster manager before Pacemaker, and controls its services.
//!
//! No current distribution has rgmanager. bricklayer operates such a cluster until it is migrated, but never configures
//! it.

use std::time::Duration;

use roxmltree::Node;

use crate::model::{Command, Output, Program, Query, ReadError};
use crate::tools::{CLUSVCADM, succeeded, xml};

const PACKAGE: &str = "rgmanager";
/// How long `clusvcadm` may take. It waits until the service is in the new state, and the init script of a large
/// database needs minutes.
const SERVICE_DEADLINE: Duration = Duration::from_secs(600);

/// The state of the cluster, as one member knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RgmanagerState {
    pub quorate: bool,
    pub members: Vec<Member>,
    /// The services that `clustat` lists. `None` while rgmanager is stopped on the queried member.
    pub services: Option<Vec<RgmanagerService>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    pub name: String,
    pub online: bool,
    /// Whether rgmanager runs on the member.
    pub has_rgmanager: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RgmanagerService {
    /// The name of the service, without the prefix `service:`.
    pub name: String,
    pub state: RgmanagerServiceState,
    /// Whether rgmanager ignores the service.
    pub frozen: bool,
    /// The member on which the service runs.
    pub owner: Option<String>,
    /// The member on which the service ran before.
    pub last_owner: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RgmanagerServiceState {
    Started,
    Starting,
    Stopping,
    /// The service is down, usually because no member could start it. rgmanager retries when a member joins or leaves.
    Stopped,
    /// rgmanager keeps the service stopped until a user enables it.
    Disabled,
    /// Could not be stopped, so parts of it may still run on its last owner. rgmanager does nothing until a user
    /// disables the service.
    Failed,
}

/// Queries a member for the state of the cluster.
#[must_use]
pub fn state() -> Query<RgmanagerState> {
    Query { command: Command::reads(Program::Tool("clustat"), ["-x"]), read: read_state }
}

fn read_state(output: &Output) -> Result<RgmanagerState, ReadError> {
    succeeded(output, PACKAGE)?;
    let document = xml::parse(&output.stdout).map_err(ReadError::Garbled)?;
    let root = document.root_element();
    let child = |name: &str| root.children().find(|node| node.has_tag_name(name));
    let is_set = |node: Node<'_, '_>, name: &str| node.attribute(name) == Some("1");
    let member = |node: Node<'_, '_>| Member {
        name: node.attribute("name").unwrap_or_default().to_owned(),
        online: is_set(node, "state"),
        has_rgmanager: is_set(node, "rgmanager"),
    };
    let quorum = child("quorum").ok_or_else(|| ReadError::Garbled("`quorum` is missing".to_owned()))?;
    Ok(RgmanagerState {
        quorate: is_set(quorum, "quorate"),
        members: child("nodes").into_iter().flat_map(elements).map(member).collect(),
        services: child("groups").map(|groups| elements(groups).map(read_service).collect()).transpose()?,
    })
}

fn elements<'a, 'input>(parent: Node<'a, 'input>) -> impl Iterator<Item = Node<'a, 'input>> {
    parent.children().filter(Node::is_element)
}

fn read_service(node: Node<'_, '_>) -> Result<RgmanagerService, ReadError> {
    let get = |name: &str| node.attribute(name).unwrap_or_default();
    let name = get("name");
    // The numbers are those of `RG_STATE_*` in resgroup.h.
    let state = match get("state") {
        "112" => RgmanagerServiceState::Started,
        "111" | "116" | "118" | "120" => RgmanagerServiceState::Starting,
        "113" | "117" => RgmanagerServiceState::Stopping,
        "110" | "115" => RgmanagerServiceState::Stopped,
        "119" => RgmanagerServiceState::Disabled,
        "114" => RgmanagerServiceState::Failed,
        other => return Err(ReadError::Garbled(format!("unknown state `{other}` of {name}"))),
    };
    let runs = !matches!(state, RgmanagerServiceState::Stopped | RgmanagerServiceState::Disabled);
    let member = |name: &str| Some(get(name)).filter(|it| !["", "none", "unknown"].contains(it)).map(str::to_owned);
    Ok(RgmanagerService {
        name: name.strip_prefix("service:").unwrap_or(name).to_owned(),
        state,
        // Bit 0 of the flags is `frozen`, bit 1 is `partial`.
        frozen: get("flags").parse::<u32>().is_ok_and(|flags| flags & 1 == 1),
        owner: member("owner").filter(|_| runs),
        last_owner: member("last_owner"),
    })
}

/// What `clusvcadm` can do to a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServiceAction<'a> {
    /// `clusvcadm -e`: starts the service of rgmanager on the member that runs the command.
    Enable,
    /// Stops the service. If it has failed, it is stopped only on the member that runs the command, and becomes
    /// disabled even if that does not work.
    Disable,
    Relocate(&'a str),
    Restart,
    Freeze,
    Unfreeze,
}

#[must_use]
pub fn control(service: &str, action: ServiceAction<'_>) -> Command {
    let option = match action {
        ServiceAction::Enable => "-e",
        ServiceAction::Disable => "-d",
        ServiceAction::Relocate(_) => "-r",
        ServiceAction::Restart => "-R",
        ServiceAction::Freeze => "-Z",
        ServiceAction::Unfreeze => "-U",
    };
    let target = match action {
        ServiceAction::Relocate(member) => &["-m", member][..],
        _ => &[],
    };
    let args = [option, service].into_iter().chain(target.iter().copied());
    Command::changes(Program::Tool(CLUSVCADM), args).within(SERVICE_DEADLINE)
}

/// Whether the command is `clusvcadm -R`. Such a restart leaves no observable state, and each repetition interrupts the
/// service again.
#[must_use]
pub fn is_restart(command: &Command) -> bool {
    command.program == Program::Tool(CLUSVCADM) && command.args.first().is_some_and(|option| option == "-R")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::recorded_output;

    #[test]
    fn the_state_of_members_and_services_is_read() {
        let started = read_state(&recorded_output::read("rgmanager/started.txt")).unwrap();
        let member = |name: &str| Member { name: name.to_owned(), online: true, has_rgmanager: true };
        let service = RgmanagerService {
            name: "site".to_owned(),
            state: RgmanagerServiceState::Started,
            frozen: false,
            owner: Some("web1".to_owned()),
            last_owner: Some("web2".to_owned()),
        };
        let members = vec![member("web1"), member("web2")];
        assert_eq!(started, RgmanagerState { quorate: true, members, services: Some(vec![service]) });
    }

    #[test]
    fn a_member_without_rgmanager_does_not_know_the_services() {
        let mut output = recorded_output::read("rgmanager/started.txt");
        let groups = output.stdout.find("  <groups>").unwrap()..output.stdout.find("</clustat>").unwrap();
        output.stdout.replace_range(groups, "");
        assert_eq!(read_state(&output).unwrap().services, None);
    }

    #[test]
    fn a_stopped_service_has_no_owner_and_flags_are_bits() {
        let recorded = recorded_output::read("rgmanager/started.txt");
        let read = |state: &str, flags: &str| {
            let stdout = recorded.stdout.replace("state=\"112\"", &format!("state=\"{state}\""));
            let stdout = stdout.replace("flags=\"0\"", &format!("flags=\"{flags}\""));
            read_state(&Output { stdout, ..recorded.clone() }).map(|state| state.services.unwrap().remove(0))
        };
        assert_eq!(read("119", "0").unwrap().owner, None);
        assert_eq!(
            [read("112", "1"), read("112", "2"), read("112", "3")].map(|it| it.unwrap().frozen),
            [true, false, true]
        );
        assert_eq!(read("117", "0").unwrap().state, RgmanagerServiceState::Stopping, "it is stopped for a recovery");
        assert!(matches!(read("99", "0"), Err(ReadError::Garbled(_))));
    }
}
