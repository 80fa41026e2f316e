//! Undoes an update of the shop that drops a column.

use std::fs;

use super::{PDU, Shop};
use crate::lab::harness::Release;
use crate::lab::soak::office::guide::Guide;
use crate::lab::soak::snapshots::suggested;

const CREATE: &str = "CREATE TABLE IF NOT EXISTS orders (n bigint PRIMARY KEY)";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn one_command_returns_each_order_from_before_an_update() {
    let shop = Shop::new(Guide::on_prepared_nodes(Release::Trixie, "office.yaml"), PDU);
    let (guide, lab) = (&shop.guide, &shop.guide.lab);
    guide.run("apply").exits(0);
    shop.await_orders();
    let (file, mut failed) = (lab.path("shop/compose.yaml"), None);
    let working = fs::read_to_string(&file).unwrap();
    fs::write(&file, working.replace(CREATE, "ALTER TABLE orders DROP COLUMN IF EXISTS n")).unwrap();
    shop.set_version("broken");
    guide.run("plan").prints("gets a snapshot first");
    let saved = shop.order_during(|| failed = Some(guide.run("apply --allow disruptive")));
    let select = r#"sh -c 'PGPASSWORD=$(cat /run/secrets/db_password) psql -U postgres -c "SELECT n FROM orders"'"#;
    shop.exec("db", select).prints("column \"n\" does not exist");

    let rollback = suggested(failed.unwrap().exits(3), "snapshot rollback");
    lab.run(&["registry", "off"]).exits(0);
    lab.shell(&format!("{rollback} --yes")).exits(0).prints("compose.yaml.~1~");
    shop.await_orders();
    shop.assert_has(&saved);
    shop.get("192.168.7.83/cgi-bin/show").prints("1|");
    assert_eq!(fs::read_to_string(&file).unwrap(), working);
    guide.run("apply").exits(0).prints("no changes");
    guide.run("snapshot list shop").exits(0).prints("before an update").prints("before a rollback");
}
