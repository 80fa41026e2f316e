//! Follows the wiki of `docs/programs.md`, saves pages through `MediaWiki`'s API, and restores them on new nodes.

use serde_json::Value;

use super::guide::{Guide, assert_none_lost};
use crate::lab::harness::Release;

/// `Null` if the wiki does not answer.
fn api(guide: &Guide, fields: &[&str]) -> Value {
    let fields: String = fields.iter().flat_map(|field| [" --data-urlencode '", field, "'"]).collect();
    let url = format!("{}/mediawiki/api.php", guide.address("wiki"));
    let curl = format!("curl -sS -m 20 -b cookies -c cookies -d format=json{fields} {url}");
    serde_json::from_str(&guide.lab.shell(&curl).stdout).unwrap_or_default()
}

fn token(guide: &Guide, kind: &str) -> String {
    let answer = api(guide, &["action=query", "meta=tokens", &format!("type={kind}")]);
    answer["query"]["tokens"][format!("{kind}token")].as_str().unwrap_or_default().to_owned()
}

fn log_in(guide: &Guide) {
    guide.lab.shell("rm -f cookies; tr -d '\\n' <admin.password >typed").exits(0);
    let token = format!("lgtoken={}", token(guide, "login"));
    assert_eq!(api(guide, &["action=login", "lgname=Admin", "lgpassword@typed", &token])["login"]["result"], "Success");
}

/// Logs in, and returns a client that appends a number to a page.
pub fn writer(guide: &Guide) -> impl Fn(u64) -> bool + Sync {
    log_in(guide);
    let token = format!("token={}", token(guide, "csrf"));
    move |number| {
        let text = format!("appendtext= {number}");
        api(guide, &["action=edit", "title=Numbers", &text, &token])["edit"]["result"] == "Success"
    }
}

pub fn page(guide: &Guide) -> String {
    log_in(guide);
    let answer = api(guide, &["action=parse", "page=Numbers", "prop=wikitext"]);
    answer["parse"]["wikitext"]["*"].as_str().expect("the page exists").to_owned()
}

fn restore_on_new_nodes(guide: &Guide) {
    guide.run("backup run nightly").exits(0);
    guide.lab.run_for_all("destroy").exits(0);
    guide.lab.run(&["up", "--bare", "node01", "node02"]).exits(0);
    guide.run("apply").exits(3).prints("backup restore");
    for backup in ["nightly-wiki-files", "nightly-wiki"] {
        guide.run(&format!("backup restore {backup} --to latest --allow destructive")).exits(0);
    }
    guide.run("apply").exits(0);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_saved_page_survives_power_cuts_and_the_loss_of_all_nodes() {
    let guide = Guide::on_bare_nodes(Release::Bookworm, "wiki.yaml");
    let (init, rest) = include_str!("../../../../docs/programs.md").split_once("Adapt the lines").unwrap();
    guide.follow(init);
    guide.edit("{directory: /mnt/nas}", guide.lab.run(&["repository", "ssh"]).exits(0).stdout.trim());
    guide.follow(rest);
    assert_eq!(api(&guide, &["action=parse", "page=Main Page"])["error"]["code"], "readapidenied");

    let written = guide.write_through_failures("wiki", writer(&guide));
    assert_none_lost(&written, &page(&guide));
    restore_on_new_nodes(&guide);
    assert_none_lost(&written, &page(&guide));
}
