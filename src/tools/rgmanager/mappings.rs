//! The `cluster.conf` of rgmanager: the order in which resources start, and the counterparts of its agents in
//! Pacemaker.

/// The types of resources in the order in which rgmanager starts them (metadata of `service.sh`). All others follow.
const START_ORDER: [&str; 9] = ["lvm", "fs", "clusterfs", "netfs", "nfsexport", "nfsclient", "ip", "smb", "script"];

/// The rank of a resource type in rgmanager's start order. Resources of the same type start in the order of the file.
#[must_use]
pub fn start_order(element: &str) -> usize {
    START_ORDER.iter().position(|kind| *kind == element).unwrap_or(START_ORDER.len())
}

/// The names of options of fence agents in RHEL 6 and today.
const FENCE_OPTIONS: [(&str, &str); 4] =
    [("ipaddr", "ip"), ("login", "username"), ("passwd", "password"), ("passwd_script", "password_script")];

/// Translates the RHEL 6 name of a fence agent option to its current name, such as `ipaddr` to `ip`.
#[must_use]
pub fn current_option(name: &str) -> &str {
    FENCE_OPTIONS.iter().find(|(old, _)| *old == name).map_or(name, |(_, current)| current)
}

/// Renamed fence agent options, as (RHEL 6, current). `import` keeps these old names, because agents accept both.
const ALIASES: [(&str, &str); 5] = [
    ("port", "plug"),
    ("secure", "ssh"),
    ("cmd_prompt", "command_prompt"),
    ("debug", "debug_file"),
    ("ribcl", "ribcl_version"),
];

/// The options that the fence agents of RHEL 6 have. cman rejects a file with any other.
const OLD_OPTIONS: &str = "aptpl auth channel_address cipher cmd_prompt community cserver debug delay devices domain \
    drac_version exec family hash hidden_page host_id identity_file inet4_only inet6_only ip_family ipaddr ipport key \
    key_file lanplus logfile login login_timeout lpan method missing_as_off module_name multicast_address passwd \
    passwd_script path port power_timeout power_wait privlvl pserver retrans retry_on ribcl secure separator \
    serial_device serial_params shell_timeout snmp_auth_prot snmp_priv_passwd snmp_priv_passwd_script snmp_priv_prot \
    snmp_sec_level snmp_version ssl suborg switch telnet_port timeout udpport use_uuid user uuid verbose \
    vmware_datacenter vmware_type";

/// The name of an option of a fence agent in RHEL 6. `None` if no agent had the option then.
#[must_use]
pub fn old_option(name: &str) -> Option<&'static str> {
    let renamed = FENCE_OPTIONS.iter().chain(&ALIASES).find(|(_, current)| *current == name).map(|(old, _)| *old);
    renamed.or_else(|| OLD_OPTIONS.split(' ').find(|old| *old == name))
}

/// Maps a resource agent of rgmanager to the equivalent `ocf:heartbeat` agent of Pacemaker.
pub struct Counterpart {
    /// The name of the element in `cluster.conf`.
    pub element: &'static str,
    /// The name of the equivalent `ocf:heartbeat` resource agent.
    pub agent: &'static str,
    /// Pairs of a `cluster.conf` attribute and the equivalent parameter of the OCF agent.
    pub parameters: &'static [(&'static str, &'static str)],
    /// The parameters without which cman rejects the element.
    pub required: &'static [&'static str],
}

const COUNTERPARTS: &[Counterpart] = &[
    Counterpart {
        element: "apache",
        agent: "apache",
        parameters: &[("config_file", "configfile"), ("httpd_options", "options")],
        required: &[],
    },
    Counterpart {
        element: "mysql",
        agent: "mysql",
        parameters: &[("config_file", "config"), ("mysqld_options", "additional_parameters")],
        required: &[],
    },
    Counterpart {
        element: "postgres-8",
        agent: "pgsql",
        parameters: &[("config_file", "config"), ("postmaster_user", "pgdba"), ("postmaster_options", "start_opt")],
        required: &[],
    },
    Counterpart {
        element: "named",
        agent: "named",
        parameters: &[("config_file", "named_config"), ("named_options", "named_options")],
        required: &[],
    },
    Counterpart {
        element: "openldap",
        agent: "slapd",
        parameters: &[("config_file", "config"), ("url_list", "services"), ("slapd_options", "parameters")],
        required: &[],
    },
    Counterpart {
        element: "orainstance",
        agent: "oracle",
        parameters: &[("name", "sid"), ("home", "home"), ("user", "user")],
        required: &["home", "user"],
    },
    Counterpart {
        element: "oracledb",
        agent: "oracle",
        parameters: &[("name", "sid"), ("home", "home"), ("user", "user")],
        required: &["home", "user"],
    },
    Counterpart {
        element: "nfsclient",
        agent: "exportfs",
        parameters: &[("target", "clientspec"), ("path", "directory"), ("options", "options"), ("fsid", "fsid")],
        required: &["clientspec"],
    },
    Counterpart {
        element: "lvm",
        agent: "LVM-activate",
        parameters: &[("vg_name", "vgname"), ("lv_name", "lvname")],
        required: &["vgname"],
    },
    Counterpart {
        element: "SAPInstance",
        agent: "SAPInstance",
        parameters: &[
            ("InstanceName", "InstanceName"),
            ("DIR_EXECUTABLE", "DIR_EXECUTABLE"),
            ("DIR_PROFILE", "DIR_PROFILE"),
            ("START_PROFILE", "START_PROFILE"),
            ("START_WAITTIME", "START_WAITTIME"),
            ("AUTOMATIC_RECOVER", "AUTOMATIC_RECOVER"),
        ],
        required: &["InstanceName"],
    },
    Counterpart {
        element: "SAPDatabase",
        agent: "SAPDatabase",
        parameters: &[("SID", "SID"), ("DBTYPE", "DBTYPE"), ("DIR_EXECUTABLE", "DIR_EXECUTABLE")],
        required: &["SID", "DBTYPE"],
    },
];

/// Finds the Pacemaker resource agent that replaces a resource element of `cluster.conf`.
#[must_use]
pub fn counterpart(element: &str) -> Option<&'static Counterpart> {
    COUNTERPARTS.iter().find(|counterpart| counterpart.element == element)
}

/// Finds the `cluster.conf` element that is equivalent to an `ocf:heartbeat` resource agent.
#[must_use]
pub fn counterpart_of_agent(agent: &str) -> Option<&'static Counterpart> {
    COUNTERPARTS.iter().find(|counterpart| counterpart.agent == agent)
}
