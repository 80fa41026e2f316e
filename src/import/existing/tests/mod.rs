//! Tests of importing a typical hand-built CIB and its volumes.

mod dependencies;
mod machines;
mod omissions;

use std::collections::BTreeSet;

use crate::desired::{Exception, HealGate, check_all};
use crate::import::{Draft, SecretFiles, from_files};
use crate::model::{ImportResult, Source};
use crate::tools::pacemaker::OWNED;

/// The CIB of a web shop: a fence device with a password, a group with ids of its own, a clone, and constraints of
/// several kinds.
const CIB: &str = r#"<cib epoch="7" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="p-1" name="cluster-name" value="shop"/>
        <nvpair id="p-2" name="stonith-enabled" value="true"/>
        <nvpair id="p-3" name="no-quorum-policy" value="freeze"/>
      </cluster_property_set>
    </crm_config>
    <nodes><node id="1" uname="web1"/><node id="2" uname="web2"/><node id="far" uname="far" type="remote"/></nodes>
    <resources>
      <primitive id="bmc" class="stonith" type="fence_ipmilan">
        <instance_attributes id="bmc-ia">
          <nvpair id="bmc-1" name="ip" value="10.0.0.9"/>
          <nvpair id="bmc-2" name="password" value="hunter2"/>
          <nvpair id="bmc-3" name="pcmk_host_list" value="web1,web2"/>
        </instance_attributes>
      </primitive>
      <group id="shop.all">
        <primitive id="vip_1" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="vip-ia"><nvpair id="vip-1" name="ip" value="10.0.0.5"/><nvpair id="vip-2" name="cidr_netmask" value="24"/></instance_attributes>
        </primitive>
        <primitive id="files" class="ocf" provider="heartbeat" type="Filesystem">
          <instance_attributes id="files-ia"><nvpair id="f-1" name="device" value="web1:/data"/><nvpair id="f-2" name="directory" value="/srv/shop"/><nvpair id="f-3" name="fstype" value="glusterfs"/></instance_attributes>
          <operations><op id="f-op" name="stop" interval="0" timeout="90"/></operations>
        </primitive>
        <primitive id="db" class="ocf" provider="heartbeat" type="mysql">
          <instance_attributes id="db-ia"><nvpair id="d-1" name="datadir" value="/srv/shop/db"/><nvpair id="d-2" name="test_passwd" value="hunter3"/></instance_attributes>
        </primitive>
      </group>
      <clone id="dlm-clone"><primitive id="dlm" class="ocf" provider="pacemaker" type="controld"/></clone>
      <primitive id="alone" class="systemd" type="nginx"/>
    </resources>
    <constraints>
      <rsc_location id="prefers" rsc="shop.all" node="web1" score="50"/>
      <rsc_location id="ruled" rsc="shop.all"><rule id="r" score="-INFINITY"/></rsc_location>
      <rsc_order id="first" first="dlm-clone" then="shop.all"/>
    </constraints>
    <rsc_defaults><meta_attributes id="defaults"><nvpair id="s-1" name="resource-stickiness" value="0"/></meta_attributes></rsc_defaults>
  </configuration>
</cib>
"#;

/// Test output of `gluster volume info --xml`: a volume with both replicas on one node.
const VOLUMES: &str = "<cliOutput><opRet>0</opRet><volInfo><volumes><volume><name>data</name><status>1</status>
<replicaCount>2</replicaCount><disperseCount>0</disperseCount><arbiterCount>0</arbiterCount><typeStr>Replicate</typeStr>
<bricks><brick>web1-storage:/b/1/x<name>web1-storage:/b/1/x</name></brick><brick>web1-storage:/b/2/x<name>web1-storage:/b/2/x</name></brick></bricks>
<options><option><name>performance.cache-size</name><value>64MB</value></option></options>
</volume></volumes></volInfo></cliOutput>";

fn import(files: &[(&str, &str)]) -> Draft {
    let files = files.iter().map(|(name, text)| Source { name: (*name).to_owned(), text: (*text).to_owned() });
    from_files(&files.collect::<Vec<_>>(), SecretFiles::new("shop.secrets")).unwrap_or_else(|error| panic!("{error}"))
}

#[test]
fn a_cluster_gives_a_valid_spec_with_everything_that_it_can_express() {
    let draft = import(&[("cib.xml", CIB), ("volumes.xml", VOLUMES)]);
    let spec = &draft.spec;
    assert!(!check_all(spec).has_errors());
    assert_eq!((spec.cluster.as_str(), spec.nodes.len()), ("shop", 2));
    let service = &spec.services["shop.all"];
    assert_eq!(
        crate::desired::pacemaker_ids::members(spec.services.keys().next().unwrap(), service),
        ["vip_1", "files", "db"]
    );
    assert_eq!(service.heal_gate, HealGate::Off, "the cluster has no heal gates");
    assert!(spec.failover_domains["shop.all"].nodes.contains_key("web1"));
    assert!(spec.exceptions.contains_key(&Exception::SetOnOneNode), "{:?}", spec.exceptions);
    let text = crate::spec::write(spec, &draft.comments);
    assert!(!text.contains("hunter"), "{text}");
    assert_eq!(draft.secrets.values().values().collect::<Vec<_>>(), ["hunter2"]);
    let mut read = crate::spec::from_bytes("shop.yaml", text.into_bytes()).spec.unwrap();
    // One controller cannot switch two nodes.
    assert_eq!(read.errors_if_new.drain(..).map(|it| it.code).collect::<Vec<_>>(), ["ignored-plugs"]);
    assert_eq!(read, *spec);
}

#[test]
fn outlets_and_secrets_stay_as_they_are_and_levels_are_imported_together() {
    let levels = r#"<fencing-topology>
      <fencing-level id="l-1" target="web1" index="1" devices="bmc"/>
      <fencing-level id="l-2" target="web1" index="2" devices="unknown"/>
    </fencing-topology></configuration>"#;
    let cib = CIB
        .replace(r#"name="pcmk_host_list" value="web1,web2""#, r#"name="pcmk_host_map" value="web1:1;web2:2,3""#)
        .replace(r#"name="datadir" value="/srv/shop/db""#, r#"name="additional_parameters" value="--password=hunter4""#)
        .replace("</configuration>", levels);
    let draft = import(&[("cib.xml", &cib), ("volumes.xml", VOLUMES)]);
    let plugs = draft.spec.fence_devices.values().flat_map(|device| device.plugs.values());
    assert_eq!(plugs.collect::<Vec<_>>(), ["1", "2,3"]);
    assert!(draft.spec.fence_levels.is_empty(), "the second level of web1 would be removed");
    let text = crate::spec::write(&draft.spec, &draft.comments);
    assert!(!text.contains("hunter") && !format!("{:?}", draft.elements).contains("hunter"), "{text}");
}

#[test]
fn the_saved_cib_of_a_cluster_that_bricklayer_has_built_is_not_imported() {
    let tag = format!(r#"<tags><tag id="{OWNED}"><obj_ref id="shop.all"/></tag></tags></configuration>"#);
    let text = CIB.replace("</configuration>", &tag);
    let error =
        from_files(&[Source { name: "cib.xml".to_owned(), text }], SecretFiles::new("shop.secrets")).unwrap_err();
    assert!(error.to_string().contains("bricklayer has built this cluster"), "{error}");
    assert!(error.hint.contains("import --live"), "{}", error.hint);
}

#[test]
fn the_report_has_every_resource_constraint_and_property_once() {
    let draft = import(&[("cib.xml", CIB), ("volumes.xml", VOLUMES)]);
    let document = roxmltree::Document::parse(CIB).unwrap();
    let kinds = ["primitive", "group", "clone", "rsc_location", "rsc_order", "node"];
    let expected = document.descendants().filter(|node| {
        let in_properties =
            || node.ancestors().any(|above| ["crm_config", "rsc_defaults"].contains(&above.tag_name().name()));
        kinds.contains(&node.tag_name().name()) || (node.has_tag_name("nvpair") && in_properties())
    });
    let lines: Vec<u32> = expected.map(|node| document.text_pos_at(node.range().start).row).collect();
    let reported: Vec<_> = draft.elements.iter().filter(|element| element.file.as_deref() == Some("cib.xml")).collect();
    for line in &lines {
        let count = |all: &mut dyn Iterator<Item = usize>| all.filter(|found| *found == *line as usize).count();
        let expected = count(&mut lines.iter().map(|line| *line as usize));
        assert_eq!(
            count(&mut reported.iter().filter_map(|element| element.line)),
            expected,
            "line {line}: {reported:#?}"
        );
    }
    let unmanaged = draft.elements.iter().filter(|element| element.result == ImportResult::Unmanaged);
    let unmanaged: BTreeSet<&str> = unmanaged.map(|element| element.element.as_str()).collect();
    let expected = [
        "clone dlm-clone",
        "node far",
        "nvpair no-quorum-policy",
        "nvpair resource-stickiness",
        "nvpair test_passwd",
        "primitive alone",
        "primitive dlm",
        "rsc_location ruled",
        "rsc_order first",
    ];
    assert_eq!(unmanaged, expected.into());
}

#[test]
fn a_group_that_is_left_out_takes_its_mount_with_it() {
    let draft = import(&[("cib.xml", &CIB.replace("10.0.0.5", "127.0.0.1")), ("volumes.xml", VOLUMES)]);
    assert!(draft.spec.services.is_empty(), "a loopback address is not accepted");
    assert!(draft.spec.mounts.is_empty() && draft.spec.failover_domains.is_empty());
}

#[test]
fn a_new_cluster_name_and_a_new_node_id_are_reported() {
    let cib = CIB.replace(r#"value="shop""#, r#"value="shop example""#).replace(r#"id="2""#, r#"id="1""#);
    let draft = import(&[("cib.xml", &cib)]);
    let changed = draft.elements.iter().filter(|element| element.result == ImportResult::Changed);
    assert_eq!(changed.map(|it| it.element.as_str()).collect::<Vec<_>>(), ["nvpair cluster-name", "node web2"]);
    assert_eq!((draft.spec.cluster.as_str(), draft.spec.nodes["web2"].id), ("shop-example", Some(2)));
}

#[test]
fn a_fencing_delay_is_recommended_unless_the_cluster_has_one() {
    let is_recommended =
        |cib: &str| import(&[("cib.xml", cib)]).suggestions.iter().any(|it| it.text.contains("pcmk_delay_max"));
    assert!(is_recommended(CIB));
    assert!(!is_recommended(&CIB.replace("no-quorum-policy", "priority-fencing-delay").replace("freeze", "15s")));
}

#[test]
fn a_saved_brick_belongs_to_the_node_with_the_most_similar_name_or_to_a_new_node() {
    let node = |files: &[(&str, &str)]| import(files).spec.volumes["data"].bricks[0].node.to_string();
    let (cib, volumes) = (CIB.replace("web2", "web1b.example.com"), VOLUMES.replace("web1", "web1b"));
    assert_eq!(node(&[("cib.xml", &cib), ("volumes.xml", &volumes)]), "web1b.example.com");
    assert_eq!(node(&[("volumes.xml", &VOLUMES.replace("web1-storage", "2001:db8::1"))]), "2001-db8--1");
}

#[test]
fn the_report_has_every_volume_and_option() {
    let elements = import(&[("volumes.xml", VOLUMES)]).elements;
    let starts = (1..).zip(VOLUMES.lines()).filter(|(_, text)| text.contains("<volume>") || text.contains("<option>"));
    assert!(elements.iter().filter_map(|element| element.line).eq(starts.map(|(line, _)| line)), "{elements:?}");
}

#[test]
fn a_device_without_a_list_of_nodes_can_fence_all_of_them() {
    let cib = CIB
        .replace("fence_ipmilan", "fence_sbd")
        .replace(r#"name="ip" value="10.0.0.9""#, r#"name="devices" value="/dev/sdb""#);
    let cib: Vec<&str> = cib.lines().filter(|line| !line.contains("bmc-2") && !line.contains("bmc-3")).collect();
    let spec = import(&[("cib.xml", &cib.join("\n"))]).spec;
    assert_eq!(spec.fence_devices["bmc"].plugs.values().collect::<Vec<_>>(), ["web1", "web2"]);
    assert!(!spec.exceptions.contains_key(&Exception::NoFencing));
}

#[test]
fn a_watchdog_is_imported_if_it_is_the_last_resort_for_every_node() {
    let cib = CIB
        .replace(r#"name="no-quorum-policy" value="freeze""#, r#"name="stonith-watchdog-timeout" value="10s""#)
        .replace(r#"id="far" uname="far" type="remote""#, r#"id="3" uname="web3""#)
        .replace("web1,web2", "web1,web2,web3");
    assert_eq!(import(&[("cib.xml", &cib)]).spec.watchdog, None, "Pacemaker would try only the controller");

    let level = |node, index, device| {
        format!(r#"<fencing-level id="{node}-{index}" target="{node}" index="{index}" devices="{device}"/>"#)
    };
    let levels = ["web1", "web2", "web3"].map(|node| level(node, 1, "bmc") + &level(node, 2, "watchdog")).concat();
    let with_levels =
        cib.replace("<rsc_defaults>", &format!("<fencing-topology>{levels}</fencing-topology><rsc_defaults>"));
    let spec = import(&[("cib.xml", &with_levels)]).spec;
    assert!(spec.watchdog.is_some() && spec.fence_levels["web3"].len() == 1);

    let (start, end) = (cib.find(r#"<primitive id="bmc""#).unwrap(), cib.find("<group").unwrap());
    let spec = import(&[("cib.xml", &[&cib[..start], &cib[end..]].concat())]).spec;
    assert!(spec.watchdog.is_some() && !spec.exceptions.contains_key(&Exception::NoFencing));
}
