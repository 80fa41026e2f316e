//! The JSON output of all commands. The tests generate its JSON Schemas.
//!
//! A document is a model value with two more fields: the version of the format and the label of the cluster.

use schemars::JsonSchema;
use serde::Serialize;

use super::text::is_c1;
use crate::model::Plan;

pub const API_VERSION: &str = "bricklayer/v1";
/// The version of saved plans. Raise it only for a change that an earlier release would misread.
pub const PLAN_VERSION: u64 = 2;

/// A model value with the fields that every JSON document has.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Document<T> {
    /// The version of this format: `bricklayer/v1`.
    pub api_version: &'static str,
    /// `simulated` for a simulated cluster. Null for real nodes.
    pub label: Option<&'static str>,
    #[serde(flatten)]
    pub value: T,
}

impl<T> Document<T> {
    pub fn new(value: T, label: Option<&'static str>) -> Self {
        Self { api_version: API_VERSION, label, value }
    }
}

/// A plan with the versions that `apply --plan` needs to read it again.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct VersionedPlan<'a> {
    /// The version of the format of saved plans. `apply --plan` refuses a newer one.
    format_version: u64,
    /// The version of bricklayer that made the plan.
    saved_by: &'static str,
    #[serde(flatten)]
    plan: &'a Plan,
}

impl<'a> Document<VersionedPlan<'a>> {
    pub fn of_plan(plan: &'a Plan, label: Option<&'static str>) -> Self {
        Self::new(VersionedPlan { format_version: PLAN_VERSION, saved_by: env!("CARGO_PKG_VERSION"), plan }, label)
    }
}

impl<T: Serialize> Document<T> {
    /// Formats the document as JSON.
    ///
    /// # Panics
    /// Never, because all keys of a document are strings.
    #[must_use]
    pub fn text(&self) -> String {
        text(self)
    }
}

fn text(value: &impl Serialize) -> String {
    let json = serde_json::to_string_pretty(value).expect("documents have string keys");
    let mut text = String::with_capacity(json.len() + 1);
    for c in json.chars() {
        // `serde_json` escapes only the control characters below U+0020.
        if is_c1(c) {
            text.extend(["\\u00", &format!("{:02x}", u32::from(c))]);
        } else {
            text.push(c);
        }
    }
    text.push('\n');
    text
}

#[cfg(test)]
mod tests {
    use schemars::JsonSchema;
    use schemars::generate::SchemaSettings;

    use super::super::{
        apply_report, benchmark, drill, file_versions, import_report, outage_history, plan_text, status, verification,
    };
    use super::*;
    use crate::model::{
        AbsPath, BackupFiles, BackupList, BackupName, BackupOutcome, ChangeOutcome, ReplacedFiles, RepositoryContents,
        ServiceList, ServiceName, ServicePhase, Snapshot, SnapshotList, SnapshotReason, SpecVersion, SpecVersions,
        StoredBackup, StoredFile, StoredFileKind, StoredPath,
    };
    use crate::spec::schema::tests::assert_up_to_date;

    /// Checks that the schema in `schemas/` is up to date. `tests/schemas` validates the snapshot of
    /// `document` against it.
    #[track_caller]
    fn assert_schema<T: JsonSchema + Serialize>(name: &str, title: &str, document: &Document<T>) {
        let generator = SchemaSettings::draft2020_12().for_serialize().into_generator();
        let mut schema = generator.into_root_schema_for::<Document<T>>();
        schema.insert("title".into(), title.into());
        schema.remove("description");
        assert_up_to_date(name, &text(&schema));
        let document = document.text();
        insta::assert_snapshot!(name, document);
    }

    #[test]
    fn control_characters_that_a_terminal_obeys_are_escaped() {
        assert_eq!(text(&"a\u{9b}31mb\u{85}é"), "\"a\\u009b31mb\\u0085é\"\n");
    }

    #[test]
    fn the_plan_schema_is_up_to_date() {
        let plan = plan_text::tests::plan_with_every_step_type();
        let mut document = Document::of_plan(&plan, Some("simulated"));
        // The snapshot must not change with each release.
        document.value.saved_by = "0.1.0";
        assert_schema("plan", "Output of `bricklayer plan -o json` and `bricklayer plan --out`", &document);
    }

    #[test]
    fn the_report_schema_is_up_to_date() {
        let document = Document::new(apply_report::tests::sample_report(), None);
        assert_schema("report", "Output of `bricklayer apply -o json`", &document);
    }

    #[test]
    fn the_outcome_schema_is_up_to_date() {
        let mut report = apply_report::tests::sample_report();
        report.left.steps.truncate(1);
        let title = "Output of dry runs and of commands such as `bricklayer node drain` with `-o json`";
        assert_schema("outcome", title, &Document::new(ChangeOutcome::of_run(&report, ""), None));
    }

    #[test]
    fn the_history_schema_is_up_to_date() {
        let document = Document::new(outage_history::tests::eventful(), None);
        assert_schema("history", "Output of `bricklayer status --history -o json`", &document);
    }

    #[test]
    fn the_versions_schema_is_up_to_date() {
        let version =
            SpecVersion::read("1\t2-0a0b0c\t1-aaaaaa\tc1\t0.2.1\tf00\t2027-01-02T10:00:00Z\tann@laptop").unwrap();
        let list = SpecVersions {
            cluster: version.cluster.clone(),
            latest: vec![version.name.clone()],
            versions: vec![version],
        };
        assert_schema("versions", "Output of `bricklayer spec history -o json`", &Document::new(list, None));
    }

    #[test]
    fn the_bench_schema_is_up_to_date() {
        assert_schema(
            "bench",
            "Output of `bricklayer bench -o json`",
            &Document::new(benchmark::tests::sample_benchmark(), None),
        );
    }

    #[test]
    fn the_drill_schema_is_up_to_date() {
        let document = Document::new(drill::tests::sample_drill(), None);
        assert_schema("drill", "Output of `bricklayer drill -o json`", &document);
    }

    #[test]
    fn the_verify_schema_is_up_to_date() {
        let document = Document::new(verification::tests::sample_report(), None);
        assert_schema("verify", "Output of `bricklayer volume verify -o json`", &document);
    }

    #[test]
    fn the_import_schema_is_up_to_date() {
        let document = Document::new(import_report::tests::sample_report(), None);
        assert_schema("import", "Output of `bricklayer import -o json`", &document);
    }

    #[test]
    fn the_services_schema_is_up_to_date() {
        let services = vec![status::tests::service(Some(ServicePhase::Started)), status::tests::service(None)];
        let list = ServiceList { cluster: status::tests::degraded().cluster, services };
        assert_schema("services", "Output of `bricklayer service list -o json`", &Document::new(list, None));
    }

    #[test]
    fn the_snapshots_schema_is_up_to_date() {
        let snapshot = Snapshot {
            name: "2026-01-04T00.00.10Z".to_owned(),
            taken: "2026-01-04T00:00:10Z".parse().unwrap(),
            reason: SnapshotReason::Schedule,
            held: false,
            replaced: Some(ReplacedFiles { files: 3, bytes: 4096 }),
            settings: None,
        };
        let (service, path) = (ServiceName::new("files").unwrap(), AbsPath::new("/srv/files").unwrap());
        let list =
            SnapshotList { cluster: status::tests::degraded().cluster, service, path, snapshots: vec![snapshot] };
        assert_schema("snapshots", "Output of `bricklayer snapshot list -o json`", &Document::new(list, None));
    }

    #[test]
    fn the_backup_schemas_are_up_to_date() {
        let (cluster, name) = (status::tests::degraded().cluster, BackupName::new("nightly").unwrap());
        let (began, ended) = ("2026-01-04T00:00:10Z".parse().unwrap(), "2026-01-04T00:01:10Z".parse().unwrap());
        let (label, kind) = ("20260104-000010F".to_owned(), "full".to_owned());
        let contents = RepositoryContents {
            name: name.clone(),
            source: "the database of service db".to_owned(),
            repository: "/mnt/nas/cluster01/nightly".to_owned(),
            error: None,
            stored: vec![StoredBackup {
                label,
                kind,
                began,
                ended,
                size: Some(23_068_672),
                check: None,
                gap_after: None,
                changes: None,
            }],
        };
        let file = StoredFile { name: "offer.odt".into(), kind: StoredFileKind::File, size: Some(9), modified: began };
        let stored = StoredBackup {
            label: "59c11723".into(),
            kind: "snapshot".into(),
            began,
            ended,
            size: None,
            check: None,
            gap_after: None,
            changes: None,
        };
        let paths = vec![StoredPath { backup: name.clone(), stored, path: "/srv/office".into(), files: vec![file] }];
        let files = Document::new(BackupFiles { cluster: cluster.clone(), paths }, None);
        assert_schema("backup-files", "Output of `bricklayer backup files -o json`", &files);
        let list = BackupList { cluster: cluster.clone(), backups: vec![contents] };
        assert_schema("backups", "Output of `bricklayer backup list -o json`", &Document::new(list, None));
        let message = "backup 20260104-000010F is complete".to_owned();
        let outcome =
            BackupOutcome { cluster, backup: name, completed: true, message, hint: None, node: None, folder: None };
        let title = "Output of `bricklayer backup run`, `verify`, `restore` and `clean` with `-o json`";
        assert_schema("backup-outcome", title, &Document::new(outcome, None));
    }

    #[test]
    fn the_file_history_schema_is_up_to_date() {
        let document = Document::new(file_versions::tests::deleted_folder(), None);
        assert_schema("file-history", "Output of `bricklayer file history -o json`", &document);
    }

    #[test]
    fn the_status_schema_is_up_to_date() {
        let document = Document::new(status::tests::degraded(), None);
        assert_schema("status", "Output of `bricklayer status -o json`", &document);
    }
}
