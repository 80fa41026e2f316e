//! What the status page needs in addition to the state: how clients reach each service, and where its data is.

use std::collections::BTreeMap;

use crate::model::{BackupName, NodeName, ServiceName, VolumeName};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Overview {
    pub services: BTreeMap<ServiceName, ServiceOutline>,
    /// The URL of the status page of each node. Empty without `controls`.
    pub pages: BTreeMap<NodeName, String>,
    /// How many seconds the clocks of the nodes are ahead of this machine's. `None` if no node answers.
    pub clock_lead: Option<i64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServiceOutline {
    pub endpoints: Vec<Endpoint>,
    pub storage: Vec<StorageOutline>,
    pub backups: Vec<BackupName>,
}

/// What a user of a service enters in a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Endpoint {
    /// A URL for a browser.
    Link(String),
    /// An address, with a port or the name of a share: `192.168.7.80:5432`.
    Text(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StorageOutline {
    pub volume: VolumeName,
    /// Without an image, the files share the free space of the bricks' disks.
    pub has_image: bool,
    pub has_snapshots: bool,
}
