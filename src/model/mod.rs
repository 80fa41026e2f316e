//! The types that all other modules share: commands, observed facts, plans, reports and status.
//!
//! This module has no I/O, async code, clock or randomness. That keeps planning a pure function of its inputs, and lets
//! tests build every value by hand. It imports no other module of this crate.

mod approved_plan;
mod benchmark_report;
mod command;
mod desired_pacemaker_config;
mod did_you_mean;
mod failover;
mod finding;
mod import_report;
mod key_explanation;
mod memo;
mod names;
mod node_answers;
mod outage_history;
mod plan;
mod run_report;
mod runbook;
pub(crate) mod secret_masking;
mod secret_ref;
mod size_format;
mod spec_duration;
mod status;
mod status_phases;
mod step;
mod step_vocabulary;

pub use approved_plan::Approval;
pub use benchmark_report::{Benchmark, Bottleneck, Comparison, Effort, LoadTool, Side, Spread, Workload, WriteLatency};
pub use command::{Command, Daemon, Effect, Failure, Lease, Outcome, Output, Program, Query, ReadError, Script, Stdin};
pub use desired_pacemaker_config::{
    Agent, DesiredGroup, Fencer, Gate, GateStrength, Operation, PacemakerConfig, Primitive, Role, Score,
};
pub use did_you_mean::{did_you_mean, nearest};
pub use failover::{FailoverStatus, NodeFailure};
pub use finding::{Finding, Findings, Located, Position, Severity, Source, SpecPath};
pub use import_report::{ImportReport, ImportResult, ImportedElement, Suggestion};
pub use key_explanation::Explanation;
pub use memo::Memo;
pub use names::{
    AbsPath, Address, AgentName, ClusterName, DomainName, FenceDeviceName, InvalidName, MountName, NodeName,
    PackageName, ResourceId, ServiceName, SqlName, VolumeName,
};
pub use node_answers::{Answer, Facts, Observed, PendingQueries, UnknownReason};
pub use outage_history::{Absence, AbsenceCause, FenceAttempt, Heal, History, Interruption, Reason};
pub use plan::{Allow, Intent, Plan, PlannedStep, Request, StepState};
pub use run_report::{Done, Failed, Report, RunEvent, Verdict};
pub use runbook::{Chapter, Instruction, Runbook};
pub use secret_ref::{SecretError, SecretRef};
pub use size_format::human_size;
pub use spec_duration::{Interval, InvalidDuration};
pub use status::{
    BrickStatus, FencedStatus, FencingStatus, Health, Installed, LockstepStatus, ManagerStatus, MemberStatus,
    MountStatus, NodeStatus, PeerStatus, PoolView, QuorumDeviceStatus, ReplicaStatus, ServiceList, ServiceStatus,
    Status, VolumeStatus,
};
pub use status_phases::{MemberPhase, ServicePhase, VolumePhase};
pub use step::{Blocked, Cause, Difference, Hazard, Lane, NodeQuery, Place, Progress, Risk, Run, Step, Wait, Work};
pub use step_vocabulary::{Condition, StepId, Subject, SubjectKind, SubjectState, Verb};
