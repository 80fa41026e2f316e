//! The shell scripts that bricklayer runs or installs on nodes, for tasks that need several programs.
//!
//! `scripts/README.md` describes the arguments and the output of each script. Code that several scripts share is in a
//! file of its own, such as `put.sh`, which is put in front of each script that needs it.

use crate::model::Script;

macro_rules! scripts {
    ($($(#[$doc:meta])* $constant:ident = $text:expr, $name:literal;)*) => {
        $($(#[$doc])* pub const $constant: Script = Script { name: $name, text: $text };)*

        pub const ALL: &[Script] = &[$($constant),*];
    };
}

scripts! {
    QUERY_NODE = include_str!("scripts/query-node.sh"), "query-node";
    QUERY_BRICKS = include_str!("scripts/query-bricks.sh"), "query-bricks";
    QUERY_DEVICES = concat!(include_str!("scripts/device-signature.sh"), include_str!("scripts/query-devices.sh")), "query-devices";
    QUERY_NAMES = include_str!("scripts/query-names.sh"), "query-names";
    QUERY_PORTS = include_str!("scripts/query-ports.sh"), "query-ports";
    WRITE_FILE = concat!(include_str!("scripts/put.sh"), include_str!("scripts/write-file.sh")), "write-file";
    REMOVE_FILE = include_str!("scripts/remove-file.sh"), "remove-file";
    WRITE_HOSTS = concat!(include_str!("scripts/put.sh"), include_str!("scripts/write-hosts.sh")), "write-hosts";
    INSTALL_PACKAGES = include_str!("scripts/install-packages.sh"), "install-packages";
    /// Allows services to start again after an interrupted `install-packages`.
    RELEASE_HOLD = include_str!("scripts/release-hold.sh"), "release-hold";
    MAKE_BRICK = include_str!("scripts/make-brick.sh"), "make-brick";
    STOP_GLUSTER = concat!(include_str!("scripts/end-bricks.sh"), include_str!("scripts/stop-gluster.sh")), "stop-gluster";
    /// Starts self-heal, and restores the files that a power cut has lost on one replica.
    HEAL_NOW = concat!(include_str!("scripts/resume-heal.sh"), include_str!("scripts/heal-now.sh")), "heal-now";
    /// Gives a new machine the identity of a lost member of the trusted pool.
    ADOPT_PEER = include_str!("scripts/adopt-peer.sh"), "adopt-peer";
    /// Removes Gluster's volume ID attribute from an empty brick directory, so that another volume can use it.
    RELEASE_BRICK = include_str!("scripts/release-brick.sh"), "release-brick";
    FORMAT_DEVICE = concat!(include_str!("scripts/device-signature.sh"), include_str!("scripts/format-device.sh")), "format-device";
    REPLACE_MOUNT = concat!(include_str!("scripts/put.sh"), include_str!("scripts/replace-mount.sh")), "replace-mount";
    QUERY_AUTHKEY = include_str!("scripts/query-authkey.sh"), "query-authkey";
    MAKE_AUTHKEY = concat!(include_str!("scripts/put.sh"), include_str!("scripts/make-authkey.sh")), "make-authkey";
    /// Reports whether Pacemaker has ever run on the node.
    QUERY_CIB_FOLDER = include_str!("scripts/query-cib-folder.sh"), "query-cib-folder";
    /// Writes the first CIB before Pacemaker starts for the first time.
    SEED_CIB = concat!(include_str!("scripts/put.sh"), include_str!("scripts/seed-cib.sh")), "seed-cib";
    /// Starts the cluster manager after the bricks are healed. It is installed on the nodes.
    BRICKLAYER_JOIN = concat!(include_str!("scripts/resume-heal.sh"), include_str!("scripts/bricklayer-join.sh")), "bricklayer-join";
    WRITE_SECRET = concat!(include_str!("scripts/put.sh"), include_str!("scripts/write-secret.sh")), "write-secret";
    /// Checks a new cluster configuration with `crm_verify` and `crm_simulate`, without applying it.
    CHECK_CIB = concat!(include_str!("scripts/candidate.sh"), include_str!("scripts/check-cib.sh")), "check-cib";
    /// Applies a new cluster configuration, unless the CIB has changed since it was planned.
    PUSH_CIB = concat!(include_str!("scripts/candidate.sh"), include_str!("scripts/push-cib.sh")), "push-cib";
    /// Prints the metadata of a fence agent.
    QUERY_AGENT = include_str!("scripts/query-agent.sh"), "query-agent";
    /// Requests the power state of nodes from a fence device.
    CHECK_FENCE_DEVICE = include_str!("fencing/check.sh"), "check-fence-device";
    /// Reads and changes the settings of sbd, and restarts it together with the cluster.
    SBD = concat!(include_str!("scripts/put.sh"), include_str!("fencing/sbd.sh")), "sbd";
    /// Writes a secret that Pacemaker passes to an agent as a parameter.
    WRITE_CIB_SECRET = concat!(include_str!("scripts/put.sh"), include_str!("scripts/write-cib-secret.sh")), "write-cib-secret";
    /// Reports what can keep a new node from working: its firewall, its kernel and its package manager.
    QUERY_HOST = concat!(include_str!("scripts/kernel.sh"), include_str!("scripts/query-host.sh")), "query-host";
    CHECK_SECRET = include_str!("scripts/check-secret.sh"), "check-secret";
    /// Writes a file that root and one group can read.
    WRITE_CONFIG = concat!(include_str!("scripts/put.sh"), include_str!("scripts/write-config.sh")), "write-config";
    /// Sets one key in a configuration file that bricklayer does not manage.
    SET_KEY = concat!(include_str!("scripts/put.sh"), include_str!("scripts/set-key.sh")), "set-key";
    /// Reports the state of `PostgreSQL` data directories, read directly from the bricks.
    QUERY_DATABASE = include_str!("scripts/query-database.sh"), "query-database";
    /// Reports the last checkpoint and the last WAL write of each replica of a database.
    QUERY_CONTROL = include_str!("scripts/query-control.sh"), "query-control";
    MAKE_DATABASE = include_str!("scripts/make-database.sh"), "make-database";
    /// Reports whether the database server runs and has read its configuration files.
    QUERY_SERVER = include_str!("scripts/query-server.sh"), "query-server";
    /// Reports the settings, roles and databases of a running `PostgreSQL`.
    QUERY_CATALOG = concat!(
        include_str!("scripts/sql.sh"),
        include_str!("scripts/settings-error.sh"),
        include_str!("scripts/query-catalog.sh")
    ), "query-catalog";
    /// Reports why `PostgreSQL` would not start with a new `postgresql.conf`.
    CHECK_SETTINGS = concat!(include_str!("scripts/settings-error.sh"), include_str!("scripts/check-settings.sh")), "check-settings";
    CHECK_PASSWORD = concat!(
        include_str!("scripts/sql.sh"),
        include_str!("scripts/unlogged.sh"),
        include_str!("scripts/verifier.sh"),
        include_str!("scripts/check-password.sh")
    ), "check-password";
    SET_ROLE_PASSWORD = concat!(
        include_str!("scripts/sql.sh"),
        include_str!("scripts/unlogged.sh"),
        include_str!("scripts/verifier.sh"),
        include_str!("scripts/set-role-password.sh")
    ), "set-role-password";
    SET_DATABASE_OWNER = concat!(include_str!("scripts/sql.sh"), include_str!("scripts/set-database-owner.sh")), "set-database-owner";
    /// Replaces `pg_ctl` for a database on a volume. It is installed on the nodes.
    PG_CTL = include_str!("scripts/pg-ctl.sh"), "pg-ctl";
    QUERY_MOUNT_POINTS = include_str!("scripts/query-mount-points.sh"), "query-mount-points";
    /// Reports how long the clients of mounted volumes wait for a brick that does not answer.
    QUERY_CLIENTS = include_str!("scripts/query-clients.sh"), "query-clients";
    /// Creates a mount point that is read-only while nothing is mounted there.
    MAKE_MOUNT_POINT = include_str!("scripts/make-mount-point.sh"), "make-mount-point";
    /// The resource agent that keeps services away from stale replicas. It is installed on the nodes.
    HEALGATE = concat!(
        include_str!("scripts/brick.sh"),
        include_str!("scripts/resume-heal.sh"),
        include_str!("scripts/healgate.sh")
    ), "healgate";
    /// Keeps glusterd from starting during a split-brain, and stops the bricks when the node shuts down. It is
    /// installed on the nodes.
    GUARD = concat!(
        include_str!("scripts/brick.sh"),
        include_str!("scripts/end-bricks.sh"),
        include_str!("scripts/guard.sh")
    ), "guard";
    /// Reports what a node lacks for the lockstep daemon.
    QUERY_LOCKSTEP_SUPPORT = concat!(include_str!("scripts/kernel.sh"), include_str!("lockstep/query-support.sh")), "query-lockstep-support";
    /// Reports the clients of a volume that keep it from moving to lockstep.
    QUERY_LOCKSTEP_CLIENTS = include_str!("lockstep/query-clients.sh"), "query-lockstep-clients";
    /// Gives the mount of a running service to the lockstep agent.
    HAND_OVER = include_str!("lockstep/hand-over.sh"), "hand-over";
    /// Starts glusterd although other replicas do not answer.
    GO_ON_ALONE = include_str!("scripts/go-on-alone.sh"), "go-on-alone";
    /// Starts glusterd although bricks of other nodes are stopped.
    START_GLUSTERD = include_str!("scripts/start-glusterd.sh"), "start-glusterd";
    /// Reports failures and recoveries from the node's logs.
    QUERY_HISTORY = include_str!("scripts/query-history.sh"), "query-history";
    /// Reports how much space and memory a benchmark may use.
    QUERY_BENCH = concat!(include_str!("scripts/sql.sh"), include_str!("scripts/query-bench.sh")), "query-bench";
    BENCH_FILES = concat!(include_str!("scripts/measure.sh"), include_str!("scripts/bench-files.sh")), "bench-files";
    BENCH_DATABASE = concat!(
        include_str!("scripts/sql.sh"),
        include_str!("scripts/unlogged.sh"),
        include_str!("scripts/measure.sh"),
        include_str!("scripts/bench-database.sh")
    ), "bench-database";
    /// Takes, renews and releases a node's lease, the expiring lock that lets only one bricklayer run change the node.
    LEASE = include_str!("scripts/lease.sh"), "lease";
}
