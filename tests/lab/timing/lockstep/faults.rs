//! The faults that the tests cause on one node, and how each one ends.

use crate::lab::harness::Lab;

const BRICK: &str = "$(cat /var/run/gluster/vols/data00/*.pid)";

#[derive(Clone, Copy, Debug)]
pub enum Fault {
    PowerCut,
    /// The storage or the cluster network.
    LinkDown(&'static str),
    BrickDies,
    BrickHangs,
    BrickIsFull,
    /// All connections to the node's brick are reset.
    BrickIsReset,
    UnitDies(&'static str),
}

impl Fault {
    /// Does nothing if an earlier fault has turned the node off.
    pub fn cause(self, lab: &Lab, node: &str) {
        let command = match self {
            Self::PowerCut => return drop(lab.run(&["cut", node])),
            Self::LinkDown(network) => return drop(lab.run(&["link", node, "down", network])),
            Self::BrickDies => format!("kill -KILL {BRICK}"),
            Self::BrickHangs => format!("kill -STOP {BRICK}"),
            Self::BrickIsFull => {
                "fallocate -l $(($(df -k --output=avail /glvol00 | tail -n 1) - 2048))k /glvol00/filler".into()
            }
            Self::BrickIsReset => "ss -HtK state established 'sport >= 49152 and dport != 24007'".into(),
            Self::UnitDies(unit) => format!("systemctl kill --kill-whom=main --signal=KILL {unit}"),
        };
        lab.try_sh(node, &command);
    }

    /// Repairs the machine, as its administrator would. The service must come back without further help.
    pub fn repair(self, lab: &Lab, node: &str) {
        match self {
            // Corosync's unit does not restart it, and neither does Pacemaker 3. systemd restarts the other units.
            Self::UnitDies("corosync") => drop(lab.try_sh(node, "systemctl start corosync")),
            Self::PowerCut | Self::BrickIsReset | Self::UnitDies(_) => {}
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
