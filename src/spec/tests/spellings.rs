//! Tests of specs as people save and type them: each gives the spec of the clean file, or a message with the cause.

use super::*;
use crate::input::tests::in_every_encoding;

const CLEAN: &str = "\
apiVersion: bricklayer/v1
cluster: c
transport: {ssh: {user: root, port: 22, sudo: true}}
nodes: {n1: {id: 1}, n2: {id: 2}, n3: {id: 3}}
volumes:
  data:
    replica: 3
    bricks: [n1:/b/data, n2:/b/data, n3:/b/data]
    options: {auth.allow: 10.0.0.1}
mounts:
  data: {volume: data, path: /data, nodes: [n1, n2]}
  more: {volume: data, path: /more, nodes: [n1, n2]}
tls: false
failoverDomains:
";

#[track_caller]
fn edited(from: &str, to: &str) -> String {
    assert!(CLEAN.contains(from), "{from}");
    CLEAN.replacen(from, to, 1)
}

#[track_caller]
fn assert_same(file: impl Into<Vec<u8>>) {
    let [loaded, clean] = [file.into(), CLEAN.into()].map(|bytes| from_bytes("test.yaml", bytes));
    assert_eq!(loaded.findings, [], "{}", loaded.source.text);
    assert_eq!(loaded.spec.unwrap(), clean.spec.unwrap());
}

/// Asserts that the edit causes an error with this message and hint.
#[track_caller]
fn assert_error(from: &str, to: &str, expected: &str) {
    let loaded = from_bytes("test.yaml", edited(from, to).into_bytes());
    let errors = loaded.findings.into_iter().map(|l| l.finding).filter(|finding| finding.severity == Severity::Error);
    let errors: Vec<_> =
        errors.map(|error| format!("{} ({})", error.message, error.hint.unwrap_or_default())).collect();
    assert!(errors.iter().any(|error| error == expected), "{to}: {errors:#?}");
}

#[test]
fn the_encoding_and_the_line_ends_do_not_matter() {
    for line_end in ["\n", "\r\n", "\r"] {
        in_every_encoding(&CLEAN.replace('\n', line_end)).into_iter().for_each(assert_same);
    }
    assert_findings(&edited("replica: 3", "replica: x").replace('\n', "\r"), &["7:14 wrong-type"]);
}

#[test]
fn empty_documents_are_ignored() {
    for (before, after) in [("", "---\n"), ("---\n---\n", "...\n"), ("%YAML 1.2\n---\n", "---\n# old\n--- null\n")] {
        assert_same([before, CLEAN, after].concat());
    }
    assert_findings("---\n---\n", &["1:1 empty"]);
    assert_findings(&format!("{CLEAN}---\n---\na: b\n"), &["16:1 second-document"]);
}

#[test]
fn every_spelling_of_yaml_gives_the_same_spec() {
    let comments = format!("bricks:\n{}      [", "    # comment\n".repeat(500));
    for (from, to) in [
        ("sudo: true", "sudo: True"),
        ("sudo: true", "sudo: !!bool TRUE"),
        ("port: 22", "port: 0x16"),
        ("port: 22", "port: 0o26"),
        ("port: 22", "port: +22"),
        ("port: 22", "port: !!int '22'"),
        ("cluster: c", "cluster: !!str c"),
        ("cluster: c", "cluster: ! c"),
        ("cluster: c", "cluster:\tc"),
        ("cluster: c", "? cluster\n: >-\n  c"),
        ("cluster: c", "\"cluster\": \"\\x63\""),
        ("nodes: {", "nodes: !!map {"),
        ("bricks: [", "bricks: !!seq ["),
        ("bricks: [", &comments),
        ("failoverDomains:", "failoverDomains: NULL"),
        ("failoverDomains:", "failoverDomains: !!null ''"),
        (
            "[n1, n2]}\n  more: {volume: data, path: /more, nodes: [n1, n2]",
            "&n [n1, n2]}\n  more: {volume: data, path: /more, nodes: *n",
        ),
        ("path: /data", "path: /data/"),
        ("n2:/b/data", "n2:/b//data//"),
        ("n2:/b/data", "{node: n2, path: /b/data/}"),
    ] {
        assert_same(edited(from, to));
    }
    let name = from_bytes("test.yaml", edited("cluster: c", "cluster: NULL").into_bytes()).spec.unwrap().cluster;
    assert_eq!(name.as_str(), "NULL");
}

#[test]
fn punctuation_that_yaml_reads_differently_is_named() {
    let no_anchor = "`*` starts an alias in YAML, and there is no such anchor (put the value in quotes:";
    assert_error("{auth.allow: 10.0.0.1}", "\n      auth.allow: *", &format!("{no_anchor} `'*'`)"));
    assert_error("10.0.0.1", "*.example.com", &format!("{no_anchor} `'*.example.com'`)"));
    assert_error(
        "10.0.0.1",
        "@ops",
        "a value without quotes cannot start with `@` (put the value in quotes: `'@ops'`)",
    );
    let comma = |rest: &str, all: &str| {
        format!(
            "a comma ends the value inside `{{}}`, so `{rest}` is a key without a value (put the whole value in quotes: `'{all}'`)"
        )
    };
    assert_error("10.0.0.1", "10.0.0.1,10.0.0.2", &comma("10.0.0.2", "10.0.0.1,10.0.0.2"));
    assert_error("user: root", "user: root,admin", &comma("admin", "root,admin"));
    assert_error("id: 1", "id:1", "`id:1` is a key without a value (add a space after the colon: `id: 1`)");
    let brick = "`n2: /b/data` is a map, not a brick (remove the space after the colon: `n2:/b/data`)";
    assert_error("n2:/b", "n2: /b", brick);
    assert_error("sudo: true", "sudo: yes", "expected `true` or `false`, found `yes` (write `true`)");
    let template =
        "`{{ … }}` is a placeholder of a template, not YAML (render the template first, or put the value in quotes)";
    assert_error("cluster: c", "cluster: {{ name }}", template);
    let fence = "this line belongs to a code block of Markdown (remove this line, and everything outside of the block)";
    assert_error("apiVersion", "```yaml\napiVersion", fence);
}

#[test]
fn a_semicolon_in_a_value_does_not_start_a_hint() {
    assert_error("n2:/b/data", "a; b", "`a; b` is not a brick (write `node:/path`)");
}

#[test]
fn an_unusual_character_in_a_valid_value_is_a_warning() {
    let note = |value: &str| edited("auth.allow: 10.0.0.1", &format!("user.note: {value}"));
    for (value, column) in [("“root”", 26), ("root\u{200b}", 30), ("'a\u{a0}b'", 28), ("a –x", 28)] {
        assert_findings(&note(value), &[&format!("9:{column} unusual-character")]);
        assert!(from_bytes("test.yaml", note(value).into_bytes()).spec.is_some());
    }
    assert_findings(&note("a\u{feff}"), &["9:27 byte-order-mark"]);
    for value in ["\"\\u201Croot\\u201D\"", "Müller", "データ"] {
        assert_findings(&note(value), &[]);
    }
    assert_same(edited("cluster: c", "cluster: c # “the\u{a0}first” – for now"));
}

#[test]
fn an_unusual_character_that_causes_an_error_is_named_in_an_error() {
    let space = "there is a no-break space (U+00A0) here (replace it with a normal space)";
    assert_error("cluster: c", "cluster:\u{a0}c", space);
    assert_error("cluster: c", "cluster: c\u{a0}", space);
    assert_error("    replica", "\u{a0}\u{a0}\u{a0}\u{a0}replica", space);
    assert_error("cluster: c", "cluster: ‘c’", "there is a curly quote (U+2018) here (replace it with `'`)");
    assert_error("cluster: c", "cluster： c", "there is a full-width character (U+FF1A) here (replace it with `:`)");
    assert_error("volumes:", "\u{feff}volumes:", "there is a byte order mark (U+FEFF) here (remove it)");
    let letter = "unknown key `r\u{435}plica`; `\u{435}` (U+0435) is not an ASCII letter (did you mean `replica`?)";
    assert_error("replica", "r\u{435}plica", letter);
}

#[test]
fn the_copies_for_aliases_count_towards_the_limits() {
    let text = format!("a: &a {}\nb: [{}]\n", "x".repeat(100_000), "*a, ".repeat(10));
    assert_findings(&text, &["2:41 alias"]);
    assert_findings(&format!("a: &a {}{}\nb: [[*a]]\n", "[".repeat(14), "]".repeat(14)), &["2:6 too-deep"]);
    assert_findings("a: &a [*a]\n", &["1:8 alias"]);
}

#[test]
fn the_number_of_values_is_limited() {
    assert_findings(&format!("[{}]", "a,".repeat(250_000)), &["1:500000 too-large"]);
}
