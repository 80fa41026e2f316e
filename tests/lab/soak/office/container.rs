//! Follows `docs/containers.md` with `curl`. The lab's registry moves a tag each time that a node asks for it.

use std::fs;

use super::guide::{Guide, NODES, assert_none_lost};
use crate::lab::harness::{FinishedCommand, Release};

const SAVE: &str = "#!/bin/sh\necho $QUERY_STRING >>/data/log && sync /data/log /data && printf '\\r\\nsaved'\n";
const SHOW: &str = "#!/bin/sh\nprintf '\\r\\n%s|%s' \"$TEXT\" \"$ADMIN_PASSWORD\"\n";
const TEXT: &str = "$HOME ${x} %n \\ \" ' ; # ä\nsecond line";
const SECRET: &str = "$(id) \"a\"=#b\\";

fn get(guide: &Guide, url: &str) -> FinishedCommand {
    guide.lab.run(&["admin", "curl", "-fsS", "--noproxy", "*", "-m", "5", url])
}

fn change_image_and_variables(guide: &Guide) {
    guide.edit("busybox:1.37", "missing:1");
    guide.run("apply").exits(1).prints("missing");
    guide.edit("missing:1", "busybox:1.38");
    guide.edit(":/data\"", ":/elsewhere\"");
    guide.run("apply").exits(3).prints("the image keeps data in /data/cgi-bin");
    guide.edit(":/elsewhere", ":/data");
    guide.edit("TZ: UTC", &format!("TEXT: {}", serde_json::json!(TEXT)));
    fs::write(guide.lab.path("admin.password"), format!("{SECRET}\r\n")).unwrap();
    guide.run("plan").exits(2).prints("site: environment ADMIN_PASSWORD");
    guide.run("apply").exits(3).prints("is interrupted on");
    guide.edit("1.38", "1.39");
    guide.run("apply --allow disruptive").exits(0);
    assert_eq!(get(guide, "192.168.7.83/cgi-bin/show").stdout, format!("{TEXT}|{SECRET}"));
    let [first, second] = NODES
        .map(|node| guide.lab.sh(node, "podman images --format '{{.Repository}} {{.ID}}' | grep ^localhost/ | sort"));
    assert_eq!((&first, first.lines().count()), (&second, 2));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_container_keeps_its_data_and_fails_over_without_a_registry() {
    let guide = Guide::on_bare_nodes(Release::Trixie, "app.yaml");
    let lab = &guide.lab;
    lab.run_for_all("registry").exits(0);
    fs::create_dir_all(lab.path("site/cgi-bin")).unwrap();
    for (name, text) in [("index.html", "Welcome"), ("cgi-bin/save", SAVE), ("cgi-bin/show", SHOW)] {
        fs::write(lab.path(&format!("site/{name}")), text).unwrap();
    }
    lab.shell("chmod +x site/cgi-bin/*").exits(0);
    guide.follow(include_str!("../../../../docs/containers.md"));
    get(&guide, "192.168.7.11").exits(7);
    change_image_and_variables(&guide);

    lab.run(&["registry", "off"]).exits(0);
    let save = |number| get(&guide, &format!("192.168.7.83/cgi-bin/save?{number}")).stdout.ends_with("saved");
    let written = guide.write_through_failures("app", save);
    assert_none_lost(&written, &get(&guide, "192.168.7.83/log").stdout);
    lab.sh(guide.active_and_standby("app")[1], "podman rmi --all --force");
    guide.run("status").exits(2).prints("lacks the image docker.io/library/busybox:1.39");
}
