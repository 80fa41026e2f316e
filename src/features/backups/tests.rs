//! Tests the rules for backups.

use super::rules::host_key;
use crate::desired::sections::backups::BackupRepository;

const SPEC: &str = include_str!("../../../tests/specs/quickstart.yaml");
const VALID: &str = "service: db, repository: {directory: /mnt/nas}, password: {env: P}";
const SSH: &str = "ssh: {host: nas, user: u, path: /b, key: {env: K}, hostKey: 'nas ssh-ed25519 AAAAC3+/= root@nas'}";
const S3: &str = "s3: {endpoint: 'https://s3.example.com:9000/', bucket: b, key: {env: K}, secret: {env: S}}";

fn load(spec: &str, backup: &str) -> crate::spec::LoadedSpec {
    crate::spec::from_bytes("t.yaml", format!("{spec}backups:\n  nightly: {{{backup}}}\n").into())
}

/// The codes of the findings in the section.
fn codes(spec: &str, backup: &str) -> Vec<&'static str> {
    let findings = load(spec, backup).findings.into_iter().map(|located| located.finding);
    findings.filter(|it| it.path.0.first().is_some_and(|key| key == "backups")).map(|it| it.code).collect()
}

#[test]
fn each_mistake_in_a_backup_has_one_finding() {
    let with = |repository: &str| VALID.replace("directory: /mnt/nas", repository);
    let paths = ["/", ".", "~/my backups", "Büro/db/", "R&D/backup$"]
        .map(|path| with(&SSH.replace("path: /b", &format!("path: {path}"))));
    let keys = ["verify: never", "allowLocalRepository: true", "keep: 1y", "keep: {daily: 7, monthly: 12}"]
        .map(|key| format!("{VALID}, {key}"));
    let bucket = with(&S3.replace("bucket: b", "bucket: b, path: prod/db, uriStyle: host"));
    assert_eq!(codes(SPEC, &format!("{VALID}}}\n  other: {{{VALID}")), ["second-backup"]);
    let second = format!("{VALID}}}\n  other: {{{}", with(SSH));
    for valid in [VALID.to_owned(), with(SSH), with(S3), bucket, second].into_iter().chain(paths).chain(keys) {
        assert_eq!(codes(SPEC, &valid), [""; 0], "{valid}");
    }
    for (backup, code) in [
        (VALID.replace("service: db", "service: bd"), "backup-source"),
        (VALID.replace("service: db", "volume: data"), "database-left-out"),
        (VALID.replace("service: db, ", ""), "backup-source"),
        (format!("{VALID}, stop: true"), "backup-source"),
        (with("directory: nas"), "bad-value"),
        (with(&SSH.replace("path: /b", "path: '/b*'")), "bad-value"),
        (with(&S3.replace("s3.example.com", "192.0.2.9")), "repository-by-address"),
        (with(&S3.replace("s3.example.com", "[2001:db8::1]")), "bad-repository"),
        (with(&S3.replace("example.com:9000/'", "eu-west-1.amazonaws.com', region: us-east-2")), "bad-repository"),
        (with(&S3.replace("bucket: b", "bucket: b.example")), "bad-repository"),
        (with("directory: /data/backups"), "repository-in-cluster"),
        (with("directory: /bricks/data/backups"), "repository-in-cluster"),
        (with(&SSH.replace("host: nas", "host: node02")), "repository-in-cluster"),
        (with(&SSH.replace("user: u", "user: \"u\\nProxyCommand x\"")), "bad-repository"),
        (with(&SSH.replace("AAAA", "SHA256:")), "bad-repository"),
        (with(&SSH.replace("ssh-ed25519", "ed25519")), "bad-repository"),
        (with(&S3.replace("https", "http")), "bad-repository"),
        (with(&S3.replace("bucket: b", "bucket: b/folder")), "bad-repository"),
        (with(&S3.replace("bucket: b", "bucket: b, region: '$(id)'")), "bad-repository"),
    ] {
        assert_eq!(codes(SPEC, &backup), [code], "{backup}");
    }
    for setting in ["archive_command: 'true'", "wal_level: minimal"] {
        let spec = SPEC.replace("/data/pgsql}", &format!("/data/pgsql, settings: {{{setting}}}}}"));
        assert_eq!(codes(&spec, VALID), ["archive-setting"]);
    }
}

#[test]
fn only_an_endpoint_of_amazons_s3_has_a_region() {
    for (host, region) in [
        ("s3.eu-west-1", "eu-west-1"),
        ("S3.EU-WEST-1", "eu-west-1"),
        ("s3-eu-west-1", "eu-west-1"),
        ("s3-fips.dualstack.us-gov-west-1", "us-gov-west-1"),
        ("bucket.vpce-1a2b-5e61.s3.eu-west-1.vpce", "eu-west-1"),
        ("s3-external-1", "us-east-1"),
        ("ec2-192-0-2-1.compute-1", "us-east-1"),
        ("s3-server-123.elb.eu-west-1", "us-east-1"),
    ] {
        let repository = S3.replace("s3.example.com", &format!("{host}.amazonaws.com"));
        let spec = load(SPEC, &VALID.replace("directory: /mnt/nas", &repository)).spec.unwrap();
        let BackupRepository::S3(s3) = &spec.backups["nightly"].repository else { panic!("it has `s3`") };
        assert_eq!(s3.region(), region, "{host}");
    }
}

#[test]
fn a_host_key_is_taken_from_a_pasted_line() {
    let spec = load(SPEC, &VALID.replace("directory: /mnt/nas", SSH)).spec.unwrap();
    let BackupRepository::Ssh(ssh) = &spec.backups["nightly"].repository else { panic!("it has `ssh`") };
    assert_eq!(host_key(ssh).as_deref(), Some("ssh-ed25519 AAAAC3+/="));
}
