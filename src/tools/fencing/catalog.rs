//! The packages and options of fence agents, for some releases of Debian and the Red Hat family.
//!
//! Debian 13 and the Red Hat family have a package for each agent. Their package for all agents has several hundred
//! dependencies, mostly for clouds that a cluster does not use.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::tools::node::Family;
use crate::tools::node::helpers::{self, Helper};
use crate::tools::pacemaker::Metadata;

/// bricklayer's own agent for Shelly and Tasmota plugs.
pub const SMART_PLUG: &str = "fence_bricklayer_plug";
/// Its line, in the form of `agents.txt`. It needs only the Python that comes with Pacemaker.
const SMART_PLUG_LINE: &str = "pacemaker action delay ip! ipport nodename outlet password password_script username";
/// The library that most agents import.
const LIBRARY: &str = "fence-agents-common";
/// The package of `fence_virt` and `fence_xvm` in every distribution.
const VIRT: &str = "fence-virt";
/// Ubuntu has the agents that it supports in the first package, and all others in the second.
const UBUNTU: [&str; 2] = ["fence-agents-base", "fence-agents-extra"];
/// The packages of Debian 13 whose agents are in Ubuntu's `fence-agents-base`.
const UBUNTU_BASE: [&str; 5] =
    ["fence-agents-ipmilan", "fence-agents-mpath", "fence-agents-sbd", "fence-agents-scsi", "fence-agents-virsh"];

/// The package that contains `agent` on a distribution such as `debian 12`.
#[must_use]
pub fn package(agent: &str, family: Family, os: &str) -> &'static str {
    match (family, own_package(agent)) {
        (_, Some(package @ (VIRT | "pacemaker"))) => package,
        (_, package) if os.starts_with("ubuntu ") => {
            UBUNTU[usize::from(package.is_none_or(|package| !UBUNTU_BASE.contains(&package)))]
        }
        (Family::Debian, _) if has_single_package(os) => "fence-agents",
        (_, Some(package)) => package,
        (Family::RedHat, None) => "fence-agents-all",
        (_, None) => "fence-agents",
    }
}

/// The package with the library for an agent that the spec brings.
#[must_use]
pub fn library(family: Family, os: &str) -> &'static str {
    match package("", family, os) {
        package if os.starts_with("ubuntu ") || (family == Family::Debian && has_single_package(os)) => package,
        _ => LIBRARY,
    }
}

/// Pacemaker looks for fence agents only in this folder.
#[must_use]
pub fn path(agent: &str) -> String {
    format!("/usr/sbin/{agent}")
}

/// Whether Debian or bricklayer has this agent.
#[must_use]
pub fn is_known(agent: &str) -> bool {
    words_of(agent).is_some()
}

/// All packages that can contain `agent`, whatever the distribution is.
pub fn packages(agent: &str) -> impl Iterator<Item = &'static str> {
    ["fence-agents", "fence-agents-all"].into_iter().chain(UBUNTU).chain([own_package(agent).unwrap_or(LIBRARY)])
}

/// The programs and libraries with which `agent` reaches its device. The single package with all agents depends on none
/// of them.
#[must_use]
pub fn helpers(agent: &str) -> Vec<Helper> {
    let by_name: &[Helper] = match agent {
        "fence_amt" => &[helpers::AMTTOOL],
        "fence_azure_arm" => &[helpers::AZURE],
        "fence_ilo" | "fence_ilo2" => &[helpers::GNUTLS],
        "fence_kubevirt" => &[helpers::OPENSHIFT],
        "fence_openstack" => &[helpers::NOVA, helpers::KEYSTONE],
        "fence_powerman" => &[helpers::POWERMAN],
        _ => &[],
    };
    // Most agents have an option for the path of each program that they run.
    let by_option = words_of(agent).into_iter().flatten().filter_map(|option| match option {
        "ipmitool_path" => Some(helpers::IPMITOOL),
        "snmpget_path" => Some(helpers::SNMP),
        "ssh_path" => Some(helpers::SSH),
        "telnet_path" => Some(helpers::TELNET),
        _ => None,
    });
    by_option.chain(by_name.iter().copied()).collect()
}

/// Whether a single package contains all agents. This is the case in Debian up to version 12, and in the distributions
/// that are based on Debian.
fn has_single_package(os: &str) -> bool {
    let (name, version) = os.split_once(' ').unwrap_or((os, ""));
    // Debian testing has no version number.
    name != "debian" || version.parse::<u32>().is_ok_and(|version| version < 13)
}

/// The fence agents of Debian 12 and 13, as `tests/lab/record-names` has recorded them. Each line has the name of an
/// agent, its package in Debian 13, and its options. Required options without a default end with `!`. The first line has the options that
/// `*` stands for in the others.
const AGENTS: &str = include_str!("agents.txt");

/// Whether [`names`] has all agents of a distribution such as `debian 12`.
#[must_use]
pub fn is_complete_for(os: &str) -> bool {
    matches!(os, "debian 12" | "debian 13")
}

/// The names of all known agents.
pub fn names() -> impl Iterator<Item = &'static str> {
    AGENTS.lines().skip(1).filter_map(|line| line.split(' ').next())
}

/// The package that contains only this agent, or this agent and similar ones.
fn own_package(agent: &str) -> Option<&'static str> {
    words_of(agent)?.next()
}

/// The recorded metadata of an agent. `None` if the agent is unknown, or if it has no options.
#[must_use]
pub fn metadata(agent: &str) -> Option<Metadata> {
    let common = AGENTS.lines().next().unwrap_or_default().split(' ').skip(1);
    let options = words_of(agent)?.skip(1).flat_map(|word| {
        let of_library = (word == "*").then(|| common.clone());
        of_library.into_iter().flatten().chain((word != "*").then_some(word))
    });
    let option = |word: &str| word.strip_suffix('!').map_or((word.to_owned(), false), |name| (name.to_owned(), true));
    let parameters: BTreeMap<String, bool> = options.map(option).collect();
    (!parameters.is_empty()).then_some(Metadata { parameters })
}

/// The package and then the options of a fence agent, from its line in `agents.txt`.
fn words_of(agent: &str) -> Option<impl Iterator<Item = &'static str>> {
    static LINES: LazyLock<BTreeMap<&str, &str>> = LazyLock::new(|| {
        AGENTS.lines().skip(1).filter_map(|line| line.split_once(' ')).chain([(SMART_PLUG, SMART_PLUG_LINE)]).collect()
    });
    Some(LINES.get(agent)?.split(' '))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_package_depends_on_the_distribution() {
        assert_eq!(package("fence_virsh", Family::Debian, "debian 12"), "fence-agents");
        assert_eq!(package("fence_virsh", Family::Debian, "ubuntu 24.04"), "fence-agents-base");
        assert_eq!(package("fence_pve", Family::Debian, "ubuntu 22.04"), "fence-agents-extra");
        assert_eq!(package("fence_xvm", Family::Debian, "debian 12"), "fence-virt");
        assert_eq!(package("fence_virsh", Family::Debian, "debian 13"), "fence-agents-virsh");
        assert_eq!(package("fence_idrac", Family::Debian, "debian 13"), "fence-agents-ipmilan");
        assert_eq!(package("fence_of_my_own", Family::Debian, "debian 13"), "fence-agents");
        assert_eq!(package("fence_virsh", Family::Debian, "debian"), "fence-agents-virsh");
        assert_eq!(package("fence_virsh", Family::RedHat, "rhel 9.6"), "fence-agents-virsh");
        assert_eq!(package("fence_of_my_own", Family::RedHat, "rhel 9.6"), "fence-agents-all");
    }

    #[test]
    fn an_agent_needs_the_program_whose_path_it_takes() {
        assert_eq!(helpers("fence_idrac"), [helpers::IPMITOOL]);
        assert_eq!(helpers("fence_apc"), [helpers::SSH, helpers::TELNET]);
        assert_eq!((helpers("fence_redfish"), helpers("fence_of_my_own")), (vec![], vec![]));
    }

    #[test]
    fn the_recorded_metadata_is_that_of_the_real_agent() {
        let recorded = include_str!("../../../crates/simulator/src/fencing/fence_virsh.metadata.xml");
        let virsh = metadata("fence_virsh").unwrap().parameters;
        let document = roxmltree::Document::parse(recorded).unwrap();
        let parameters = document.descendants().filter(|node| node.has_tag_name("parameter"));
        let names: Vec<&str> = parameters.filter_map(|parameter| parameter.attribute("name")).collect();
        assert!(names.len() > 30 && names.iter().all(|name| virsh.contains_key(*name)), "{virsh:?}");
        assert!(virsh["ip"] && virsh["username"] && !virsh["ipaddr"] && !virsh["identity_file"]);
        assert!(names_are_sorted() && metadata("fence_of_my_own").is_none());
    }

    fn names_are_sorted() -> bool {
        names().count() > 80 && names().is_sorted()
    }
}
