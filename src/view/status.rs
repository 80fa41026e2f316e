//! The text output of `status -v`: the health of the cluster with its reasons, and a table for each type of object.

use jiff::Timestamp;

use super::situation::{write_row, write_situation};
use super::text::{Paint, Piece, TextStyle, WrappedText, clean, format_age};
use super::{drill, verification};
use crate::model::{
    BackupStatus, BrickStatus, CertificateStatus, DrillStatus, FailoverStatus, FencedStatus, FencingStatus, Finding,
    Health, Impact, Installed, LockstepStatus, ManagerStatus, MemberPhase, MemberStatus, MountStatus, NodeFailure,
    NodeName, NodeStatus, PeerStatus, PoolView, QuorumDeviceStatus, ReplicaStatus, ServicePhase, ServiceStatus, Status,
    VolumePhase, VolumeStatus, human_size,
};

type Cell = (Paint, String);

/// Formats the status for users. `?` stands for an unknown value.
#[must_use]
pub fn status(status: &Status, label: Option<&str>, style: TextStyle) -> String {
    let Status { nodes, pool, volumes, bricks, mounts, manager, backups, certificates, .. } = status;
    let mut page = WrappedText::new(style);
    write_situation(&mut page, status, label);
    if let Some(health) = unusual_health(status) {
        write_row(&mut page, "Health", (Paint::Plain, health));
    }
    write_problems(&mut page, &status.because);
    page.blank_line();
    notices(status).for_each(|notice| write_notice(&mut page, &notice));
    if let Some(manager) = manager {
        write_manager(&mut page, manager);
    }
    write_table(
        &mut page,
        ["BACKUP", "WORKS", "LAST BACKUP", "VERIFIED", "ARCHIVE LAG"],
        backups.iter().map(backup_row),
    );
    write_table(&mut page, ["NODE", "REACHABLE", "OS", "GLUSTERFS", "GLUSTERD"], nodes.iter().map(node_row));
    write_table(&mut page, ["SEEN BY", "PEER", "STATE", "CONNECTED"], pool.iter().flat_map(peer_rows));
    write_table(&mut page, ["VOLUME", "TYPE", "STATE", "TO HEAL"], volumes.iter().map(volume_row));
    write_table(&mut page, ["REPLICA", "VOLUME", "CURRENT", "ALONE SINCE"], volumes.iter().flat_map(replica_rows));
    write_table(&mut page, ["VOLUME", "VERIFIED", "CONTENTS", "RESULT"], volumes.iter().filter_map(verification_row));
    write_table(&mut page, ["IMAGE", "VOLUME", "SIZE", "FREE"], volumes.iter().filter_map(image_row));
    write_table(&mut page, ["SNAPSHOTS OF", "COUNT", "SPACE", "LAST"], volumes.iter().filter_map(snapshots_row));
    write_table(&mut page, ["BRICK", "VOLUME", "ONLINE", "PID", "PENDING", "FREE"], bricks.iter().map(brick_row));
    write_table(&mut page, ["MOUNT", "VOLUME", "PATH", "NODE", "MOUNTED"], mounts.iter().map(mount_row));
    write_table(&mut page, ["CERTIFICATE", "NODE", "EXPIRES", "DAYS LEFT"], certificates.iter().map(certificate_row));
    page.finish()
}

/// The health decides the exit code, and is in the JSON and the metrics. `None` if the heading has the same word.
fn unusual_health(status: &Status) -> Option<&'static str> {
    match status.health {
        Health::Healthy => (status.situation.severity != Impact::Healthy).then_some("healthy"),
        Health::Degraded => Some("degraded"),
        Health::Unknown => Some("unknown: parts of the cluster could not be checked"),
    }
}

pub(super) fn write_problems(page: &mut WrappedText, problems: &[String]) {
    if !problems.is_empty() {
        page.blank_line();
    }
    for problem in problems {
        page.paragraph(0, 2, &[(Paint::Bad, "problem:"), (Paint::Plain, problem)]);
    }
}

pub(super) fn notices(status: &Status) -> impl Iterator<Item = String> {
    let omitted = status.omitted.iter().map(|Finding { message, hint, .. }| {
        hint.as_ref().map_or_else(|| message.clone(), |hint| format!("{message}; {hint}"))
    });
    status.notices.iter().cloned().chain(omitted)
}

pub(super) fn write_notice(page: &mut WrappedText, notice: &str) {
    page.paragraph(0, 2, &[(Paint::Help, "notice:"), (Paint::Plain, notice)]);
}

fn certificate_row(CertificateStatus { name, node, expires, days_left }: &CertificateStatus) -> [Cell; 4] {
    let left = if *days_left < 0 { (Paint::Bad, "expired".to_owned()) } else { plain(days_left) };
    [plain(name), node.as_ref().map_or_else(|| plain("all"), plain), plain(expires.strftime("%F")), left]
}

/// Writes the tables about Pacemaker and Corosync. They come first, because an engineer on call looks for members and
/// services.
fn write_manager(page: &mut WrappedText, manager: &ManagerStatus) {
    let ManagerStatus {
        rgmanager,
        quorate,
        coordinator,
        maintenance: _,
        members,
        quorum_device,
        services,
        failover,
        drills,
        fencing,
        fenced,
        foreign,
    } = manager;
    let quorum = yes_or_no(*quorate, "quorate", "no quorum");
    if *rgmanager {
        write_table(page, ["CLUSTER", "MANAGER"], std::iter::once([quorum, plain("rgmanager")]));
    } else {
        let dc = coordinator.as_ref().map_or_else(unknown, plain);
        write_table(page, ["CLUSTER", "DESIGNATED CONTROLLER"], std::iter::once([quorum, dc]));
    }
    let fencing_of = |name: &NodeName| fencing.iter().find(|fencing| fencing.node == *name);
    let member = |MemberStatus { name, id, state }: &MemberStatus| {
        [
            plain(name),
            id.map_or_else(|| plain("-"), plain),
            state.map_or_else(unknown, |state| {
                (if state == MemberPhase::Online { Paint::Good } else { Paint::Bad }, state.to_string())
            }),
            match fencing_of(name) {
                Some(FencingStatus { measured_ms: Some(ms), .. }) => {
                    plain(format!("{}.{} s", ms / 1000, ms % 1000 / 100))
                }
                Some(FencingStatus { has_worked: true, .. }) => plain("works"),
                // Only Pacemaker has the record of the tests.
                Some(_) if quorate.is_none() => unknown(),
                Some(_) => (Paint::Warn, "untested".to_owned()),
                None => plain("-"),
            },
        ]
    };
    write_table(page, ["MEMBER", "ID", "STATE", "FENCING"], members.iter().map(member));
    let device = |QuorumDeviceStatus { host, node, votes, connection }: &QuorumDeviceStatus| {
        let connection = connection.as_ref().map_or_else(unknown, |connection| plain(connection.to_lowercase()));
        [plain(host), plain(node), yes_or_no(*votes, "yes", "no"), connection]
    };
    write_table(page, ["QUORUM DEVICE", "MEMBER", "VOTES", "CONNECTION"], quorum_device.iter().map(device));
    write_services(page, services);
    let takeover = |failover: &FailoverStatus| {
        let paint = match failover.ready {
            Some(true) if failover.covers == NodeFailure::ALL => Paint::Good,
            Some(false) => Paint::Bad,
            Some(true) | None => Paint::Warn,
        };
        [plain(&failover.service), (paint, clean(&failover.verdict()))]
    };
    write_table(page, ["SERVICE", "FAILOVER"], failover.iter().map(takeover));
    write_table(page, ["SERVICE", "LAST DRILL", "RESULT"], drills.iter().map(drill_row));
    let event = |FencedStatus { node, action, outcome, at }: &FencedStatus| {
        [plain(node), plain(action), plain(outcome), plain(at.as_deref().unwrap_or("-"))]
    };
    write_table(page, ["FENCED", "ACTION", "OUTCOME", "AT"], fenced.iter().take(FENCED_MAX).map(event));
    write_table(page, ["NOT IN THE SPEC"], foreign.iter().map(|id| [plain(id)]));
}

/// How many past fencing actions are shown.
const FENCED_MAX: usize = 3;

fn drill_row(last: &DrillStatus) -> [Cell; 3] {
    let result = format!("{}: {}", last.outcome.word(), drill::summary(last));
    [plain(&last.service), plain(last.at.strftime("%F")), (drill::paint(last.outcome), result)]
}

fn backup_row(backup: &BackupStatus) -> [Cell; 5] {
    let BackupStatus { name, source: _, ok, checked, last_backup, verified, archive_lag_seconds } = backup;
    let age = |at: Option<Timestamp>| match (at, checked) {
        (_, None) => unknown(),
        (None, Some(_)) => plain("never"),
        (Some(at), Some(now)) => plain(format!("{} ago", format_age(now.as_second() - at.as_second()))),
    };
    let lag = archive_lag_seconds.map_or_else(|| plain("-"), |lag| plain(format_age(lag.cast_signed())));
    [plain(name), yes_or_no(*ok, "yes", "no"), age(*last_backup), age(*verified), lag]
}

fn node_row(node: &NodeStatus) -> [Cell; 5] {
    let NodeStatus { name, reachable, drained, stopped, os, glusterfs, glusterd } = node;
    let glusterfs = match glusterfs {
        Some(Installed::Version(version)) => plain(version),
        Some(Installed::Missing) => (Paint::Bad, "missing".to_owned()),
        None => unknown(),
    };
    let reachable = match drained {
        _ if *stopped == Some(true) => (Paint::Warn, "stopped".to_owned()),
        Some(true) => (Paint::Warn, "drained".to_owned()),
        _ => yes_or_no(Some(*reachable), "yes", "no"),
    };
    [
        plain(name),
        reachable,
        os.as_ref().map_or_else(unknown, plain),
        glusterfs,
        yes_or_no(*glusterd, "running", "stopped"),
    ]
}

fn peer_rows(pool: &PoolView) -> Vec<[Cell; 4]> {
    let PoolView { node, peers } = pool;
    let Some(peers) = peers else { return vec![[plain(node), unknown(), unknown(), unknown()]] };
    let row = |peer: &PeerStatus| {
        let PeerStatus { name, state, connected } = peer;
        let paint = if state == "Peer in Cluster" { Paint::Good } else { Paint::Warn };
        [plain(node), plain(name), (paint, clean(state)), yes_or_no(Some(*connected), "yes", "no")]
    };
    peers.iter().map(row).collect()
}

fn volume_row(volume: &VolumeStatus) -> [Cell; 4] {
    let VolumeStatus { name, shape, state, heal_pending, split_brain: _, .. } = volume;
    let state = state.map_or_else(unknown, |state| {
        (if state == VolumePhase::Started { Paint::Good } else { Paint::Warn }, state.to_string())
    });
    [plain(name), plain(shape), state, pending(*heal_pending)]
}

fn verification_row(volume: &VolumeStatus) -> Option<[Cell; 4]> {
    let last = volume.verification.as_ref()?;
    let contents = plain(if last.contents { "yes" } else { "no" });
    Some([plain(&volume.name), plain(last.ended), contents, verification::verdict(last)])
}

fn image_row(volume: &VolumeStatus) -> Option<[Cell; 4]> {
    let image = volume.image.as_ref()?;
    let free = image.free.map_or_else(unknown, |bytes| plain(human_size(bytes)));
    Some([plain(&image.path), plain(&volume.name), plain(human_size(image.size)), free])
}

fn snapshots_row(volume: &VolumeStatus) -> Option<[Cell; 4]> {
    let image = volume.image.as_ref()?;
    let snapshots = image.snapshots.as_ref()?;
    let last = snapshots.last.map_or_else(|| plain("-"), plain);
    Some([plain(&image.path), plain(snapshots.count), plain(human_size(snapshots.bytes)), last])
}

fn replica_rows(volume: &VolumeStatus) -> Vec<[Cell; 4]> {
    let Some(LockstepStatus { replicas, alone_since, resync: _ }) = &volume.lockstep else { return Vec::new() };
    let row = |ReplicaStatus { node, current }: &ReplicaStatus| {
        let since = alone_since.filter(|_| *current == Some(true));
        let since = since.map_or_else(|| plain("-"), |at| plain(at.strftime("%F %TZ")));
        [plain(node), plain(&volume.name), yes_or_no(*current, "yes", "no"), since]
    };
    replicas.iter().map(row).collect()
}

fn brick_row(brick: &BrickStatus) -> [Cell; 6] {
    let BrickStatus { volume, node, path, online, pid, pending: to_heal, free, size: _ } = brick;
    let pid = match (pid, online) {
        (Some(pid), _) => plain(pid),
        (None, Some(false)) => plain("-"),
        (None, _) => unknown(),
    };
    [
        plain(format!("{node}:{path}")),
        plain(volume),
        yes_or_no(*online, "yes", "no"),
        pid,
        pending(*to_heal),
        free.map_or_else(unknown, |free| plain(human_size(free))),
    ]
}

fn mount_row(mount: &MountStatus) -> [Cell; 5] {
    let MountStatus { name, volume, path, node, mounted } = mount;
    [plain(name), plain(volume), plain(path), plain(node), yes_or_no(*mounted, "yes", "no")]
}

#[expect(clippy::needless_pass_by_value, reason = "callers pass names, numbers and strings")]
fn plain(text: impl ToString) -> Cell {
    (Paint::Plain, clean(&text.to_string()))
}

fn unknown() -> Cell {
    (Paint::Warn, "?".to_owned())
}

fn yes_or_no(value: Option<bool>, good: &str, bad: &str) -> Cell {
    match value {
        Some(true) => (Paint::Good, good.to_owned()),
        Some(false) => (Paint::Bad, bad.to_owned()),
        None => unknown(),
    }
}

fn pending(entries: Option<u64>) -> Cell {
    match entries {
        Some(0) => (Paint::Good, "0".to_owned()),
        Some(entries) => (Paint::Warn, entries.to_string()),
        None => unknown(),
    }
}

/// Formats the services of a cluster as a table.
#[must_use]
pub fn services(services: &[ServiceStatus], style: TextStyle) -> String {
    let mut page = WrappedText::new(style);
    write_services(&mut page, services);
    page.finish()
}

fn write_services(page: &mut WrappedText, services: &[ServiceStatus]) {
    let service = |ServiceStatus { name, owner, state, waits_for: _, failure }: &ServiceStatus| {
        let paint = match state {
            Some(ServicePhase::Started) => Paint::Good,
            Some(ServicePhase::Failed) => Paint::Bad,
            _ => Paint::Warn,
        };
        [
            plain(name),
            match (owner, state) {
                (Some(owner), _) => plain(owner),
                // A service with a known state and no owner does not run.
                (None, Some(_)) => plain("(none)"),
                (None, None) => unknown(),
            },
            state.map_or_else(unknown, |state| (paint, state.to_string())),
            failure.as_ref().map_or_else(|| plain("-"), |failure| (Paint::Warn, clean(failure))),
        ]
    };
    write_table(page, ["SERVICE", "OWNER", "STATE", "LAST FAILURE"], services.iter().map(service));
}

/// Writes a table after an empty line, or nothing if there are no rows.
pub(super) fn write_table<const N: usize>(
    page: &mut WrappedText,
    head: [&str; N],
    rows: impl Iterator<Item = [Cell; N]>,
) {
    let rows: Vec<[Cell; N]> = rows.collect();
    if rows.is_empty() {
        return;
    }
    let width = |column: usize| {
        let cells = rows.iter().map(|row| row[column].1.chars().count());
        cells.chain([head[column].len()]).max().unwrap_or_default()
    };
    let widths: [usize; N] = std::array::from_fn(width);
    let padded = |text: &str, column: usize| format!("{text}{}  ", " ".repeat(widths[column] - text.chars().count()));
    page.blank_line();
    let head: Vec<String> = head.iter().enumerate().map(|(column, text)| padded(text, column)).collect();
    page.line(0, &head.iter().map(|text| (Paint::Strong, text.as_str())).collect::<Vec<Piece<'_>>>());
    let last_starts_at: usize = widths[..N - 1].iter().map(|width| width + 2).sum();
    for row in &rows {
        let mut cells: Vec<Cell> = row.iter().enumerate().map(|(i, (paint, text))| (*paint, padded(text, i))).collect();
        let (paint, last) = &row[N - 1];
        let mut lines = wrapped(last, page.style().width.saturating_sub(last_starts_at)).into_iter();
        cells[N - 1].1 = lines.next().unwrap_or_default();
        page.line(0, &cells.iter().map(|(paint, text)| (*paint, text.as_str())).collect::<Vec<Piece<'_>>>());
        for line in lines {
            page.line(last_starts_at, &[(*paint, &line)]);
        }
    }
}

/// Wraps the text of a table cell into lines of `width` columns.
fn wrapped(text: &str, width: usize) -> Vec<String> {
    let mut page = WrappedText::new(TextStyle { width, ..TextStyle::plain() });
    page.paragraph(0, 0, &[(Paint::Plain, text)]);
    page.finish().lines().map(str::to_owned).collect()
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::model::{AbsPath, ClusterName, MountName, Remedy, Situation, VolumeName};

    /// The status of a cluster with one unreachable node.
    pub(crate) fn degraded() -> Status {
        let node = |name: &str| NodeName::new(name).unwrap();
        let path = |path: &str| AbsPath::new(path).unwrap();
        let data = VolumeName::new("data00").unwrap();
        let brick = |on: &str, online: Option<bool>| BrickStatus {
            volume: data.clone(),
            node: node(on),
            path: path("/glvol00/brick"),
            online,
            pid: online.and(Some(1207)),
            pending: online.map(|_| 12),
            free: online.map(|_| 5_583_457_485),
            size: online.map(|_| 64_424_509_440),
        };
        let mount = |on: &str, mounted| MountStatus {
            name: MountName::new("gldata00").unwrap(),
            volume: data.clone(),
            path: path("/gldata00"),
            node: node(on),
            mounted,
        };
        Status {
            cluster: ClusterName::new("cluster01").unwrap(),
            health: Health::Degraded,
            situation: Situation {
                severity: Impact::AtRisk,
                effect: "volume data00 is running".into(),
                cause: Some("node02 is off or disconnected".into()),
                action: Some(Remedy { advice: "check the power and the network of node02".into(), command: None }),
                experiences: [].into(),
                other_problems: Vec::new(),
            },
            because: vec!["node02 cannot be reached: no route to host".into(), "data00 has 12 entries to heal".into()],
            notices: vec!["brick node01:/glvol00/brick is nearly full (5.1 GiB of 60 GiB free)".into()],
            nodes: vec![
                NodeStatus {
                    name: node("node01"),
                    reachable: true,
                    drained: Some(false),
                    stopped: Some(false),
                    os: Some("debian 12".into()),
                    glusterfs: Some(Installed::Version("10.3-5".into())),
                    glusterd: Some(true),
                },
                NodeStatus {
                    name: node("node02"),
                    reachable: false,
                    drained: None,
                    stopped: None,
                    os: None,
                    glusterfs: None,
                    glusterd: None,
                },
            ],
            pool: vec![
                PoolView {
                    node: node("node01"),
                    peers: Some(vec![PeerStatus {
                        name: "node02".into(),
                        state: "Peer in Cluster".into(),
                        connected: false,
                    }]),
                },
                PoolView { node: node("node02"), peers: None },
            ],
            volumes: vec![VolumeStatus {
                verification: None,
                image: None,
                lockstep: None,
                name: data.clone(),
                shape: "replica 2".into(),
                state: Some(VolumePhase::Started),
                heal_pending: Some(12),
                split_brain: None,
            }],
            bricks: vec![brick("node01", Some(true)), brick("node02", None)],
            overview: crate::model::Overview::default(),
            mounts: vec![mount("node01", Some(true)), mount("node02", None)],
            manager: None,
            certificates: vec![CertificateStatus {
                name: "authority 1".to_owned(),
                node: None,
                expires: "2035-12-30T00:00:00Z".parse().unwrap(),
                days_left: 3649,
            }],
            backups: vec![BackupStatus {
                name: crate::model::BackupName::new("nightly").unwrap(),
                source: "volume data00".to_owned(),
                ok: Some(true),
                checked: "2026-01-04T03:00:00Z".parse().ok(),
                last_backup: "2026-01-04T00:00:10Z".parse().ok(),
                verified: "2026-01-01T00:10:00Z".parse().ok(),
                archive_lag_seconds: Some(4),
            }],
            omitted: Vec::new(),
            separate_problems: Vec::new(),
            standing_risks: Vec::new(),
            reminders: Vec::new(),
            first_command: None,
        }
    }

    #[test]
    fn a_status_shows_the_overall_health_and_a_table_for_each_type_of_object() {
        insta::assert_snapshot!(status(&degraded(), Some("simulated"), TextStyle::plain()), @r"
        cluster01 (simulated): at risk
          Effect    volume data00 is running
          Cause     node02 is off or disconnected
          Action    check the power and the network of node02
          Health    degraded

        problem: node02 cannot be reached: no route to host
        problem: data00 has 12 entries to heal

        notice: brick node01:/glvol00/brick is nearly full (5.1 GiB of 60 GiB free)

        BACKUP   WORKS  LAST BACKUP  VERIFIED  ARCHIVE LAG
        nightly  yes    2h ago       3d ago    4s

        NODE    REACHABLE  OS         GLUSTERFS  GLUSTERD
        node01  yes        debian 12  10.3-5     running
        node02  no         ?          ?          ?

        SEEN BY  PEER    STATE            CONNECTED
        node01   node02  Peer in Cluster  no
        node02   ?       ?                ?

        VOLUME  TYPE       STATE    TO HEAL
        data00  replica 2  Started  12

        BRICK                  VOLUME  ONLINE  PID   PENDING  FREE
        node01:/glvol00/brick  data00  yes     1207  12       5.1 GiB
        node02:/glvol00/brick  data00  ?       ?     ?        ?

        MOUNT     VOLUME  PATH       NODE    MOUNTED
        gldata00  data00  /gldata00  node01  yes
        gldata00  data00  /gldata00  node02  ?

        CERTIFICATE  NODE  EXPIRES     DAYS LEFT
        authority 1  all   2035-12-30  3649
        ");
    }

    pub(crate) fn service(state: Option<ServicePhase>) -> ServiceStatus {
        ServiceStatus {
            name: crate::model::ServiceName::new("db").unwrap(),
            owner: None,
            state,
            waits_for: None,
            failure: None,
        }
    }

    #[test]
    fn a_long_failure_is_wrapped_in_its_column() {
        let failure = "start of db-postgresql failed on node01: Can't start PostgreSQL.".to_owned();
        let failed = ServiceStatus { failure: Some(failure), ..service(Some(ServicePhase::Failed)) };
        insta::assert_snapshot!(services(&[failed], TextStyle::plain()), @r"
        SERVICE  OWNER   STATE   LAST FAILURE
        db       (none)  failed  start of db-postgresql failed on node01: Can't start
                                 PostgreSQL.
        ");
    }

    #[test]
    fn the_owner_of_a_service_is_unknown_if_its_state_is() {
        insta::assert_snapshot!(services(&[service(None), service(Some(ServicePhase::Stopped))], TextStyle::plain()), @r"
        SERVICE  OWNER   STATE    LAST FAILURE
        db       ?       ?        -
        db       (none)  stopped  -
        ");
    }
}
