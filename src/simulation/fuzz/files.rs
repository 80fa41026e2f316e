//! Damaged specs and configurations: each gives a result or a located error, and never a panic.

use std::fs;
use std::sync::LazyLock;

use super::mutator::mutate;
use super::samples;
use crate::import::{self, SecretFiles};
use crate::input::tests::in_every_encoding;
use crate::input::{self, InputKind};
use crate::model::{Facts, Intent, Severity, Source};
use crate::simulation::seeds::{Rng, check_seeds};
use crate::tools::recorded_output;
use crate::view::diagnostics;
use crate::{plan, report, spec};

/// The shipped specs, without the comments that would take most of the damage.
static SPECS: LazyLock<Vec<String>> = LazyLock::new(|| {
    let is_content = |line: &&str| !line.trim_start().starts_with('#');
    let read = |path| fs::read_to_string(path).unwrap().split_inclusive('\n').filter(is_content).collect();
    [samples("specs", "yaml"), samples("src/spec", "yaml")].concat().into_iter().map(read).collect()
});

static CONFIGURATIONS: LazyLock<Vec<String>> = LazyLock::new(|| {
    let files = samples("src/import/cluster_conf", "conf").into_iter();
    let recorded = ["76-service-started/cibadmin-Q.txt", "78-moved/cibadmin-Q.txt", "60-shapes/volume-info.txt"];
    let recorded = recorded.map(|name| recorded_output::read(name).stdout);
    files.map(|path| fs::read_to_string(path).unwrap()).chain(recorded).collect()
});

/// A damaged sample as a file. Some have another encoding, with a damaged byte.
fn damaged(rng: &mut Rng, samples: &[String]) -> Vec<u8> {
    let sample = rng.pick(samples);
    let text = mutate(rng, sample);
    if rng.chance(95) || text.is_empty() {
        return text.into_bytes();
    }
    let mut bytes = rng.pick(&in_every_encoding(&text)).clone();
    let at = rng.below(bytes.len());
    bytes[at] = rng.next().to_le_bytes()[0];
    bytes
}

#[test]
fn a_damaged_spec_is_usable_or_has_a_located_error() {
    check_seeds(100, &[], "a_damaged_spec_is_usable_or_has_a_located_error", |seed| {
        let loaded = spec::from_bytes("any.yaml", damaged(&mut Rng::new(seed), &SPECS));
        let text = &loaded.source.text;
        let drawn = diagnostics::human(&loaded.source, &loaded.findings, false);
        let has_error = loaded.findings.iter().any(|located| located.finding.severity == Severity::Error);
        assert_eq!(loaded.spec.is_none(), has_error, "{text}\n{drawn}");
        for located in &loaded.findings {
            let marked = text.get(located.at.start..located.at.end);
            assert!(marked.is_some_and(|marked| !marked.contains('\n')), "{text}\n{located:?}");
        }
        let Some(valid) = loaded.spec else { return Ok(()) };
        _ = (plan::draft(&valid, &Facts::default(), &Intent::default()), report::runbook(&valid));
        let written = spec::write(&valid, &Vec::new());
        let is_same = spec::from_bytes("any.yaml", written.clone().into_bytes()).spec == Some(valid);
        if is_same { Ok(()) } else { Err(format!("the written spec differs:\n{text}\n{written}")) }
    });
}

#[test]
fn a_damaged_configuration_is_imported_or_refused() {
    check_seeds(100, &[], "a_damaged_configuration_is_imported_or_refused", |seed| {
        let bytes = damaged(&mut Rng::new(seed), &CONFIGURATIONS);
        let Ok(text) = input::decode(&bytes, InputKind::Configuration) else { return Ok(()) };
        let lines = text.split('\n').count();
        match import::from_files(&[Source { name: "any.xml".to_owned(), text }], SecretFiles::new("secrets")) {
            Ok(draft) => _ = spec::from_bytes("any.yaml", spec::write(&draft.spec, &draft.comments).into_bytes()),
            Err(error) => assert!(error.at.is_none_or(|(line, _)| line as usize <= lines), "{error}"),
        }
        Ok(())
    });
}
