//! Imports and adopts resources that constraints join.

use crate::import::{SecretFiles, from_files};
use crate::model::{Request, Source};
use crate::simulation::failover::cluster::{Cluster, SMALL};
use crate::simulation::node;

const JOINED: &str = include_str!("../../../import/fixtures/joined.xml");

#[test]
fn joined_resources_become_services_without_a_restart() {
    let mut cluster = Cluster::deployed(SMALL.split_once("services:").unwrap().0);
    for section in ["resources", "constraints"] {
        let (start, end) = (format!("<{section}>"), format!("</{section}>"));
        cluster.replace_in_cib(&start, &JOINED[JOINED.find(&start).unwrap()..JOINED.find(&end).unwrap()]);
    }
    cluster.pass(60);
    let starts = |cluster: &Cluster| ["files", "program", "report"].map(|id| cluster.started(id).unwrap());
    let before = starts(&cluster);
    let text = cluster.run("node01", "cibadmin -Q").replace(r#"<tag id="bricklayer""#, r#"<tag id="other""#);
    let imported =
        from_files(&[Source { name: "cib.xml".to_owned(), text }], SecretFiles::new("secrets")).unwrap().spec;
    let (program, report) = (&imported.services["program-service"], &imported.services["report-service"]);
    assert_eq!((program.resources.len(), report.relations().count()), (2, 2));
    assert_eq!(report.gateway, "192.168.7.1".parse().ok());

    (cluster.spec.services, cluster.spec.failover_domains) = (imported.services, imported.failover_domains);
    cluster.converge();
    cluster.pass(60);
    assert_eq!(starts(&cluster), before);
    let cib = cluster.run("node01", "cibadmin -Q");
    assert!(cib.contains("-5000") && !cib.contains("together") && !cib.contains("gateway-192"), "{cib}");

    cluster.spec.services.get_mut("report-service").unwrap().after.clear();
    cluster.converge();
    cluster.completes(Request::Disable(node("program-service")));
    assert!(cluster.started("program").is_none() && cluster.started("report").is_some());
}
