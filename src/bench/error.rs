//! The reasons why a benchmark does not start or has no result.

use crate::model::{NodeName, ReadError, ServiceName, UnknownReason};
use crate::run::direct::DirectError;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum BenchError {
    #[error("service {0} mounts no volume, so there is nothing to compare with a local disk")]
    NoVolume(ServiceName),
    #[error("service {0} is not running")]
    NotRunning(ServiceName),
    #[error("the cluster is not healthy, and more load could delay its recovery")]
    NotHealthy,
    #[error("the database has {0} free connections, and a benchmark may use only half of them")]
    TooManyClients(u64),
    #[error("{0}")]
    Unknown(UnknownReason),
    /// The benchmark needs more space or memory than is free. `fits` is a smaller size that would work, if any.
    #[error("a benchmark of {size} MiB needs {needed} MiB of {resource}, but only {available} MiB are available")]
    TooLarge { size: u64, resource: &'static str, needed: u64, available: u64, fits: Option<u64> },
    #[error(transparent)]
    Command(#[from] DirectError),
    #[error(transparent)]
    Output(#[from] ReadError),
    #[error("the restart of service {0} did not finish: {1}")]
    Restart(ServiceName, String),
    #[error("the service no longer runs on {0}")]
    Moved(NodeName),
    #[error("the benchmark was interrupted")]
    Interrupted,
}
