//! The faults that the tests cause on one node, and how each one ends.

use std::time::Duration;

use crate::lab::harness::{Lab, wait_for};
use crate::lab::timing::failover::NODES;

const BRICK: &str = "$(cat /var/run/gluster/vols/data00/*.pid)";
const SIGNAL_DAEMON: &str = "systemctl kill --kill-whom=main bricklayer-lockstep-data00 --signal";
const IS_MOUNTED: &str = "grep -qE ' /gldata00 (fuse|xfs|btrfs)' /proc/mounts";
/// A brick checks its free space only every 5 s.
const FILL_VOLUME: &str = "\
grep -qE ' /gldata00 (xfs|btrfs)' /proc/mounts && disk=/gldata00 || disk=/glvol00
fallocate -l $(($(df -k --output=avail $disk | tail -n 1) - 8192))k /gldata00/filler
head -c 100M /dev/zero >>/gldata00/filler; sleep 8";
/// A node that has booted with a full disk can have units that gave up.
const FREE_ROOT: &str = "\
rm -f /filler* && sync -f /etc && for unit in $(systemctl --failed --plain --no-legend | cut -d ' ' -f 1); do
  systemctl reset-failed $unit; systemctl start --no-block $unit
done";
/// All nodes have the clock of this machine. So this only makes the watcher's timer tick, as a step of the clock does.
const SET_CLOCK: &str = r#"python3 -c "
import ctypes, os
libc, PIDFD_GETFD = ctypes.CDLL(None), 438
timer = libc.syscall(PIDFD_GETFD, os.pidfd_open($(cat /run/bricklayer/lockstep-data00/watcher)), 0, 0)
libc.timerfd_settime(timer, 0, (ctypes.c_long * 4)(0, 0, 0, 1), None)""#;
const CRAWL: &str = "while fsfreeze --freeze /glvol00; do sleep 14; fsfreeze --unfreeze /glvol00; sleep 0.2; done";
const NO_RESTART_IS_DUE: &str =
    "! grep -q ' /gldata00 fuse' /proc/mounts || test ! -e /run/bricklayer/lockstep-data00/diverged";
const RECORD: &str = "/var/lib/bricklayer/lockstep/data00/record";
const BOOT_ID: &str = "cat /proc/sys/kernel/random/boot_id";

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fault {
    PowerCut,
    /// All nodes lose power at once.
    Blackout,
    /// Returns when the node has begun to boot.
    Reboot,
    ClockIsSet,
    /// The storage or the cluster network.
    LinkDown(&'static str),
    BrickDies,
    BrickHangs,
    BrickIsFull,
    /// All connections to the node's brick are reset.
    BrickIsReset,
    UnitDies(&'static str),
    DaemonHangs,
    DatabaseHangs,
    /// The disk of the brick completes no write.
    DiskStalls,
    /// It completes writes only for a moment every 14 s.
    DiskCrawls,
    RootIsFull,
    RootIsReadOnly,
    /// The system disk completes no write.
    RootStalls,
    /// The node's record is emptied, and its daemon starts again.
    RecordIsEmptied,
    /// A file that is written through the node's mount fills all bricks, or the image.
    VolumeIsFull,
}

impl Fault {
    /// How much of a node it makes hang: nothing, the disk of the brick, or all commands.
    pub fn stalls(self) -> u8 {
        match self {
            Self::DiskStalls | Self::DiskCrawls => 1,
            Self::RootStalls => 2,
            _ => 0,
        }
    }

    /// Does nothing if an earlier fault has turned the node off.
    pub fn cause(self, lab: &Lab, node: &str) {
        let command = match self {
            Self::PowerCut => return drop(lab.run(&["cut", node])),
            Self::LinkDown(network) => return drop(lab.run(&["link", node, "down", network])),
            Self::Reboot => {
                let boot = lab.sh(node, BOOT_ID);
                lab.try_sh(node, "systemctl --no-block reboot");
                return wait_for("the node boots", || ![boot.as_str(), ""].contains(&&*lab.sh_unlogged(node, BOOT_ID)));
            }
            Self::ClockIsSet => SET_CLOCK.into(),
            Self::BrickDies => format!("kill -KILL {BRICK}"),
            Self::BrickHangs => format!("kill -STOP {BRICK}"),
            Self::BrickIsFull => {
                "fallocate -l $(($(df -k --output=avail /glvol00 | tail -n 1) - 2048))k /glvol00/filler".into()
            }
            Self::BrickIsReset => "ss -HtK state established 'sport >= 49152 and dport != 24007'".into(),
            Self::UnitDies(unit) => format!("systemctl kill --kill-whom=main --signal=KILL {unit}"),
            Self::Blackout => return drop(lab.run_for_all("cut")),
            Self::DaemonHangs => format!("{SIGNAL_DAEMON} STOP"),
            Self::DatabaseHangs => "kill -STOP $(pidof postgres)".into(),
            Self::DiskStalls => "mountpoint -q /glvol00 && fsfreeze --freeze /glvol00".into(),
            Self::DiskCrawls => format!("mountpoint -q /glvol00 && systemd-run --collect -u crawl sh -c '{CRAWL}'"),
            Self::RootIsReadOnly => "mount --bind -o ro /var/lib /var/lib".into(),
            Self::RootStalls => return drop(lab.run(&["root", node, "stalls"])),
            Self::RecordIsEmptied => format!("truncate -c -s 0 {RECORD} && {SIGNAL_DAEMON} KILL"),
            Self::RootIsFull => "fallocate -l 16G /filler; head -c 1G /dev/zero >>/filler2; sync -f /etc".into(),
            Self::VolumeIsFull => format!("{IS_MOUNTED} || exit\n{FILL_VOLUME}"),
        };
        lab.try_sh(node, &command);
    }

    /// Repairs the machine, as its administrator would. The service must come back without further help.
    pub fn repair(self, lab: &Lab, node: &str) {
        match self {
            // Corosync's unit does not restart it, and neither does Pacemaker 3. systemd restarts the other units.
            Self::UnitDies("corosync") => drop(lab.try_sh(node, "systemctl start corosync")),
            Self::PowerCut
            | Self::Blackout
            | Self::Reboot
            | Self::ClockIsSet
            | Self::BrickIsReset
            | Self::RecordIsEmptied
            | Self::UnitDies(_) => {}
            Self::DaemonHangs => drop(lab.try_sh(node, &format!("{SIGNAL_DAEMON} CONT"))),
            Self::DatabaseHangs => drop(lab.try_sh(node, "kill -CONT $(pidof postgres)")),
            Self::DiskStalls => drop(lab.try_sh(node, "fsfreeze --unfreeze /glvol00")),
            Self::DiskCrawls => drop(lab.try_sh(node, "systemctl stop crawl; fsfreeze --unfreeze /glvol00")),
            Self::RootIsReadOnly => drop(lab.try_sh(node, "umount --lazy /var/lib")),
            Self::RootStalls => drop(lab.run(&["root", node, "works"])),
            Self::RootIsFull => lab.wait_until(node, FREE_ROOT),
            Self::VolumeIsFull => {
                let delete = format!("{IS_MOUNTED} && rm -f /gldata00/filler");
                wait_for("the file is deleted", || NODES.iter().any(|node| lab.try_sh(node, &delete).code == 0));
                for node in NODES {
                    lab.wait_until_within(Duration::from_secs(180), node, NO_RESTART_IS_DUE);
                }
            }
            Self::LinkDown(network) => drop(lab.run(&["link", node, "up", network])),
            Self::BrickHangs => drop(lab.try_sh(node, &format!("kill -CONT {BRICK}"))),
            Self::BrickIsFull => {
                lab.wait_until(node, "mountpoint -q /glvol00 && rm -f /glvol00/filler && sync -f /glvol00");
            }
            // A new glusterd starts the bricks that do not run, and needs no other node for that.
            Self::BrickDies => {
                let restart = "systemctl kill --kill-whom=main --signal=KILL glusterd; sleep 5";
                lab.wait_until(node, &format!("pidof glusterfsd || {{ {restart}; pidof glusterfsd; }}"));
            }
        }
    }
}
