//! Which steps of `apply` share a round, on a simulated cluster.

use std::fs;

use serde_json::Value;

use super::Folder;

#[test]
fn several_volumes_are_set_up_side_by_side() {
    let (folder, nodes) = (Folder::new(), bricklayer::spec::templates::simulated_nodes("office"));
    let program = |name| format!("container: {{name: {name}, image: docker.io/a/b:1}}");
    let services =
        ["a", "b", "c"].map(|it| format!("  {it}: {{storage: 1GiB, resources: [{}]}}\n", program(it))).concat();
    folder.write("bricklayer.yaml", &format!("{nodes}\nservices:\n{services}"));
    for secret in ["status.password", "pdu.community"] {
        folder.write(secret, "x");
    }
    folder.run("apply --yes", 0);

    // The journal has a line before a command, and one with its outcome. A round writes all of the first kind first.
    let journal = fs::read_to_string(folder.0.path().join(".bricklayer/office/journal")).unwrap();
    let entries: Vec<Value> = journal.lines().map(|it| serde_json::from_str(it).unwrap()).collect();
    for verb in ["create", "set", "start"] {
        let is_step = |it: &&Value| ["a", "b", "c"].iter().any(|name| it["step"] == format!("volume/{name}/{verb}"));
        let began = entries.iter().filter(is_step).take_while(|it| it.get("outcome").is_none());
        assert_eq!(began.count(), 3, "{verb}: {journal}");
    }
}
