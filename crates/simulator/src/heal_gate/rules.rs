//! The safety rules of the heal gate, which tests can disable.

/// A safety rule of the heal gate agent. The simulation tests disable each rule and expect data loss or an outage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GateRule {
    /// A node's heal gate is closed while another replica has pending heals for the node's brick.
    Blame,
    /// A heal gate opens only after every node with another replica has reported.
    AllReports,
    /// If the service's node was fenced so late that it may have written only to its own replica, the heal gates of the
    /// other nodes stay closed.
    FencingDeadline,
    /// If a brick stops answering the service's client, the heal gate of the brick's node closes before the client
    /// writes without that brick.
    Silence,
    /// If a lost node was fenced before it could write alone, the other replicas count as up to date again if they did
    /// before, whatever a monitor has recorded in between.
    Return,
    /// If a lost node was fenced before it could write alone, the heal gates that its loss closed open again.
    Reopening,
    /// The heal gate's monitor also detects lost nodes, because a busy Pacemaker sends fencing notifications too late.
    MonitorDetectsLoss,
}

impl GateRule {
    pub const ALL: [Self; 7] = [
        Self::Blame,
        Self::AllReports,
        Self::FencingDeadline,
        Self::Silence,
        Self::Return,
        Self::Reopening,
        Self::MonitorDetectsLoss,
    ];
}
