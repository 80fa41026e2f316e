//! Sets up nginx and `MariaDB` on bare nodes from a spec alone, changes their files, and breaks them.

use std::fs;
use std::thread::sleep;
use std::time::Duration;

use crate::lab::harness::{FinishedCommand, Lab, Release};

const NODES: [&str; 2] = ["node01", "node02"];
const SPEC: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/lab/soak/programs.yaml");
const TOKEN: &str = "not-for-any-log";
const RECOVERY: Duration = Duration::from_secs(180);

struct Office {
    lab: Lab,
    spec: String,
}

impl Office {
    #[track_caller]
    fn edit(&self, from: &str, to: &str) {
        let text = fs::read_to_string(&self.spec).unwrap();
        assert!(text.contains(from), "the spec has no `{from}`");
        fs::write(&self.spec, text.replace(from, to)).unwrap();
    }

    fn run(&self, command: &str) -> FinishedCommand {
        let run = self.lab.bricklayer(&command.split(' ').chain([&*self.spec]).collect::<Vec<_>>());
        assert!(!run.stdout.contains(TOKEN) && !run.stderr.contains(TOKEN), "the output has the secret");
        run
    }

    fn get(&self, path: &str) -> String {
        let url = format!("http://192.168.7.80/{path}");
        self.lab.run(&["admin", "curl", "-fsS", "--noproxy", "*", "-m", "10", &url]).exits(0).stdout.clone()
    }

    fn sql(&self, node: &str, query: &str) -> String {
        self.lab.sh(node, &format!("mariadb -Ne '{query}'")).trim().to_owned()
    }

    fn recoveries(&self) -> usize {
        let log = self.lab.sh("node01", "journalctl -q -u bricklayer-supervisor");
        assert!(!log.contains("Traceback"), "{log}");
        log.matches("Pacemaker recovers it").count()
    }

    /// The first spec has a mistake for each program. Only one node has an earlier account, which shifts its free ids.
    fn deploy() -> Self {
        let lab = Lab::up_bare(Release::Bookworm, &NODES);
        lab.sh("node02", "useradd --system --user-group --uid 103 ups");
        lab.shell(&format!("umask 077; printf {TOKEN} >token")).exits(0);
        let spec = lab.spec_from(SPEC, &[("autoindex", "autoindx"), ("max_connections", "max_conections")]);
        let office = Self { lab, spec };
        office.run("apply --yes").exits(3).prints("unknown directive \"autoindx\"").prints("max_conections");
        office.edit("autoindx", "autoindex");
        office.edit("max_conections", "max_connections");
        office.run("apply --yes").exits(0);
        for service in ["web", "maria"] {
            office.run(&format!("service relocate {service} --to node01 --yes")).exits(0);
        }
        office.run("status").exits(0);
        assert_eq!([office.get("text"), office.get("token")], ["first `id` \"/text\" ä", TOKEN]);
        assert_eq!(office.lab.sh("node01", "stat -c '%a %u %G' /srv/www/sites/main"), "2750 3001 www-data\n");
        office.sql("node01", "CREATE DATABASE app; CREATE TABLE app.kept AS SELECT 42");
        office
    }

    fn change_files(&self) {
        let master = || self.lab.sh("node01", "cat /run/nginx.pid");
        let before = master();
        self.edit("return 200 'first", "retrun 200 'second");
        self.run("apply --yes").exits(1).prints("unknown directive \"retrun\"");
        self.run("status").exits(2).prints("has not accepted its new files");
        self.edit("retrun", "return");
        self.run("plan -v").exits(2).prints("retrun");
        self.run("apply --yes").exits(0).prints("reload web-nginx");
        assert!(self.get("text").starts_with("second"));

        self.edit("max_connections", "max_conections");
        self.run("apply --yes --allow disruptive --timeout 3m").exits(3).prints("max_conections");
        self.edit("max_conections", "max_connections");
        self.run("apply --yes").exits(0);
        self.run("service relocate maria --to node01 --yes").exits(0);

        self.edit("= 50", "= 60");
        self.edit("content: one", "content: two");
        self.edit("secret: {file: ./token}", "content: public");
        self.run("plan -v").exits(2);
        self.run("apply --yes").exits(3).prints("restart maria-mariadb").prints("restart web-Dummy");
        assert_eq!(self.sql("node01", "SELECT @@max_connections"), "50");
        self.run("apply --yes --allow disruptive").exits(0);
        assert_eq!(self.sql("node01", "SELECT @@max_connections"), "60");
        assert_eq!(master(), before, "nginx was restarted");
    }

    fn update_and_renumber_the_standby(&self) {
        self.lab.sh("node02", "DEBIAN_FRONTEND=noninteractive apt-get -qy install --reinstall mariadb-server nginx");
        self.lab.sh("node02", "test -z \"$(ls -A /var/lib/mysql)\" && ! systemctl is-active mariadb nginx");
        self.run("plan").exits(0);

        self.lab.sh("node02", "usermod --uid 902 mysql && groupmod --gid 903 mysql");
        let status = self.run("status");
        status.exits(2).prints("cannot fail over").prints("but {uid: 902, gid: 903} on node02");
        self.lab.sh("node02", status.stdout.split('`').find(|it| it.starts_with("groupmod")).expect("a hint"));
        self.run("status").exits(0);
    }

    fn hang_both_programs(&self) {
        self.lab.sh("node01", "systemctl kill --signal=STOP nginx mariadb");
        let status = self.run("status -v");
        status.exits(2).prints("service web does not answer").prints("service maria does not answer");
        status.prints("/var/log/nginx/error.log");
        self.await_recoveries(2);
        self.run("apply --yes").exits(0);
        self.run("status -v").exits(0).prints("no answer within 10 s");

        self.lab.sh("node01", "touch /run/sick");
        self.await_recoveries(3);
        self.lab.sh("node01", "rm /run/sick");
        self.run("apply --yes").exits(0);

        self.edit("tcp: 3306", "tcp: 3307, failAfter: 10s");
        self.run("apply --yes").exits(3).prints("Connection refused");
        self.edit("tcp: 3307, failAfter: 10s", "command: [mariadb, -e, INSERT app.kept VALUES (42)]");
        self.run("apply --yes").exits(0);
        assert_eq!(self.recoveries(), 3, "a wrong check has restarted the database");
    }

    fn await_recoveries(&self, count: usize) {
        let counted = "$(journalctl -q -u bricklayer-supervisor | grep -c 'Pacemaker recovers it')";
        self.lab.wait_until_within(RECOVERY, "node01", &format!("test {counted} -ge {count}"));
    }

    /// Both checks need their volume, which stalls until the lost node is fenced.
    fn lose_the_standby_and_the_fence_device(&self) {
        let before = self.recoveries();
        self.lab.set_hypervisor_mode("hangs");
        self.lab.run(&["cut", "node02"]).exits(0);
        sleep(Duration::from_secs(60));
        let probe = "python3 /usr/local/lib/bricklayer/supervisor probe maria-mariadb";
        assert!(self.lab.sh("node01", probe).contains("no answer"), "the volume has not stalled");
        self.lab.set_hypervisor_mode("works");
        self.lab.wait_until_within(RECOVERY, "node01", "crm_mon -1 | grep 'Online:.*node02'");
        self.run("apply --yes").exits(0);
        assert_eq!(self.recoveries(), before, "a stalled volume has restarted a program");
    }

    fn lose_the_active_node(&self) {
        self.lab.sh("node01", "cd /srv/www/sites/main && echo saved >page && sync page");
        self.lab.run(&["cut", "node01"]).exits(0);
        for service in ["web", "maria"] {
            self.lab.wait_for_service_on("node02", service);
        }
        assert_eq!([self.get("page"), self.sql("node02", "SELECT DISTINCT * FROM app.kept")], ["saved\n", "42"]);
    }

    fn replace_a_directory_with_a_link(&self) {
        self.lab.sh("node02", "mkdir /srv/other && ln -s /srv/other /srv/www/link");
        let settings = "OCF_RESKEY_mount=/srv/www OCF_RESKEY_directory=/srv/www/link OCF_RESKEY_owner=editor:";
        let start = format!("{settings} OCF_RESKEY_mode=0777 /usr/lib/ocf/resource.d/bricklayer/directory start");
        self.lab.try_sh("node02", &start).exits(1).prints("symbolic link");
        assert_eq!(self.lab.sh("node02", "stat -c %U /srv/other"), "root\n");
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn programs_are_set_up_changed_and_recovered() {
    let office = Office::deploy();
    office.change_files();
    office.update_and_renumber_the_standby();
    office.hang_both_programs();
    office.lose_the_standby_and_the_fence_device();
    office.lose_the_active_node();
    office.replace_a_directory_with_a_link();
}
