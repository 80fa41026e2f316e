//! The types that all other modules share: commands, observed facts, plans, reports and status.
//!
//! This module has no I/O, async code, clock or randomness. That keeps planning a pure function of its inputs, and lets
//! tests build every value by hand. It imports no other module of this crate.

mod agent;
mod answers;
mod approval;
mod backup_request;
mod characters;
mod command;
mod difference;
mod duration;
mod finding;
mod invalid_value;
mod memo;
mod names;
mod pacemaker_config;
mod plan;
mod reports;
mod roles;
pub(crate) mod secret_masking;
mod secret_ref;
mod sentence;
mod size;
mod spelling;
mod step;
mod stored_spec;
mod suggestion;
mod vocabulary;

pub use agent::{AGENT_VERSION, EMBEDDED_AGENT, NamedAgent, Processor};
pub use answers::{Answer, Facts, Observed, PendingQueries, UnknownReason};
pub use approval::Approval;
pub use backup_request::{BackupRequest, BackupTask, RestoreTarget};
pub use characters::UnusualCharacter;
pub use command::{Command, Daemon, Effect, Failure, Lease, Outcome, Output, Program, Query, ReadError, Script, Stdin};
pub(crate) use command::{script, single_quoted};
pub use difference::{CibField, CibPart, Difference, FieldKind};
pub use duration::{Interval, InvalidDuration};
pub use finding::{Finding, Findings, Located, OtherFile, Position, Severity, Source, SpecPath};
pub use invalid_value::InvalidValue;
pub use memo::Memo;
pub use names::{
    AbsPath, AccountName, Address, AgentName, BackupName, ChannelName, ClusterName, ContainerName, DomainName,
    FenceDeviceName, HostName, HostPattern, InvalidName, MailAddress, ModuleName, MountName, NodeName, PackageName,
    RepositoryPath, ResourceId, ServiceName, ShareName, SharePath, SqlName, VariableName, VolumeName, canonical_host,
};
pub use pacemaker_config::{
    Agent, DesiredGroup, Fencer, Gate, GateStrength, Operation, PacemakerConfig, Primitive, Relation, Role, Score,
};
pub use plan::{Allow, Intent, NodeTurn, Plan, PlannedStep, Request, Rotation, StepState};
pub use reports::backups::{
    BackupChanges, BackupCheck, BackupFiles, BackupList, BackupOutcome, BackupStatus, RepositoryContents, StoredBackup,
    StoredFile, StoredFileKind, StoredPath,
};
pub use reports::benchmark::{
    Benchmark, Bottleneck, Comparison, Effort, LoadTool, Side, Spread, Workload, WriteLatency,
};
pub use reports::drill::{
    DrillOutcome, DrillRecord, DrillReport, DrillScenario, DrillStatus, PausePhase, PhaseTime, ScenarioResult,
    ScenarioTimes, SkippedScenario,
};
pub use reports::explanation::Explanation;
pub use reports::failover::{FailoverStatus, NodeFailure};
pub use reports::file_history::{FileCopy, FileHistory, FileVersion, PutBackRequest};
pub use reports::history::{Absence, AbsenceCause, FenceAttempt, Heal, History, Interruption, Reason};
pub use reports::import::{ImportReport, ImportResult, ImportedElement, Suggestion};
pub use reports::outcome::ChangeOutcome;
pub use reports::overview::{Endpoint, Overview, ServiceOutline, StorageOutline};
pub use reports::phases::{MemberPhase, ServicePhase, VolumePhase};
pub use reports::resync::{ResyncPhase, ResyncStatus};
pub use reports::run::{Done, Failed, Report, RunEvent, Verdict};
pub use reports::runbook::{Chapter, Instruction, Runbook};
pub use reports::snapshots::{
    ReplacedFiles, Snapshot, SnapshotList, SnapshotReason, SnapshotRequest, SnapshotStatus, SnapshotTask,
};
pub use reports::status::{
    BrickStatus, CertificateStatus, FencedStatus, FencingStatus, Health, ImageStatus, Installed, LockstepStatus,
    ManagerStatus, MemberStatus, MountStatus, NodeStatus, PeerStatus, PoolView, QuorumDeviceStatus, ReplicaStatus,
    ServiceList, ServiceStatus, Status, VolumeStatus, fencing_time,
};
pub use reports::verification::{ReplicaDifference, ReplicaDifferenceKind, Verification, VerifyReport};
pub(crate) use roles::Roles;
pub use secret_ref::{Concealed, SecretError, SecretForm, SecretRef};
pub use sentence::{Phrase, Sentence};
pub use situation::{Experience, Fault, Impact, NodeFault, Problem, Remedy, RemedyCommand, Situation};
pub use size::human_size;
pub use spelling::{did_you_mean, nearest};
pub use step::{Blocked, Cause, Hazard, Lane, NodeQuery, Place, Progress, Risk, Run, Step, Wait, Work};
pub use stored_spec::{
    BUILD, CONTROLS_FOLDER, DEFAULT_SPEC, FileContents, KEPT_SECRETS, LongForm, NodeBinary, RELEASE, SecretReader,
    SpecContent, SpecCopy, SpecText, SpecVersion, SpecVersions, StoredFiles, VersionName, WrittenText, hash,
};
pub use suggestion::{Next, SpecArguments, shell_word};
pub use vocabulary::{Condition, StepId, Subject, SubjectKind, SubjectState, Verb};
