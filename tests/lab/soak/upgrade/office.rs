//! Builds an office from the templates of a release, and follows the upgrade steps of the changelog that apply to it.

use super::{assert_only_defaults_wait, deploy_several_volumes, release_binary};
use crate::lab::harness::inbox::Inbox;
use crate::lab::harness::{Release, binary};
use crate::lab::soak::office::guide::Guide;
use crate::lab::soak::office::whole::{assert_keeps_writes, smb, write_spec};

const SERVICES: [&str; 3] = ["files", "wiki", "db"];
const MAKES_FOLDER: &str = "ExecStartPre=install -d -o www-data -m 750 /srv/wiki/data\n";

/// The wiki has created its search index with `MyISAM`, because the release does not enforce `InnoDB`.
fn convert_tables(guide: &Guide) {
    let convert = "/usr/local/lib/bricklayer/mariadb-wiki wiki convert";
    guide.run("status").exits(2).prints("wiki.searchindex (MyISAM)").prints(convert);
    guide.lab.sh(guide.active_and_standby("wiki")[0], convert);
}

fn sync_uploads(guide: &Guide) {
    guide.edit(MAKES_FOLDER, &format!("{MAKES_FOLDER}                ExecStartPre=chattr +S /srv/wiki/data\n"));
    guide.run("apply --allow disruptive").exits(0);
    guide.lab.sh(guide.active_and_standby("wiki")[0], "chattr -R +S /srv/wiki/data");
}

fn restart_on_the_new_images(guide: &Guide) {
    for service in SERVICES {
        guide.run(&format!("service restart {service}")).exits(0);
    }
    guide.run("apply").exits(0);
    for service in SERVICES {
        guide.lab.sh(guide.active_and_standby(service)[0], &format!("fstrim /srv/{service}"));
    }
    guide.run("runbook").exits(0);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_upgrade_steps_take_an_office_to_this_version_with_all_its_data() {
    let guide = &Guide::on_bare_nodes(Release::Bookworm, "office.yaml");
    guide.lab.install(release_binary());
    write_spec(guide, &Inbox::open(&guide.lab));
    deploy_several_volumes(|| guide.run("apply"));
    guide.lab.shell("echo 42 EUR >offer").exits(0);
    smb(guide, "put offer").exits(0);
    guide.run("backup run nightly").exits(0);
    smb(guide, "del offer").exits(0);

    let steps: [&dyn Fn(); 7] = [
        &|| guide.lab.install(binary()),
        &|| _ = guide.run("validate").exits(0),
        &|| assert_only_defaults_wait(&guide.run("apply")),
        &|| _ = guide.run("apply --allow disruptive").exits(0),
        &|| convert_tables(guide),
        &|| sync_uploads(guide),
        &|| restart_on_the_new_images(guide),
    ];
    assert_keeps_writes(guide, |write| {
        for (number, step) in (1..).zip(steps) {
            assert!(write(number), "a service refuses write {number}");
            step();
        }
    });
    guide.run("plan").exits(0);
    guide.run("status").exits(0);
    guide.run("backup restore --only office/offer").exits(0);
    smb(guide, "get offer -").exits(0).prints("42 EUR");
}
