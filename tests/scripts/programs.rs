//! Tests the scripts that describe running and failed programs.

use std::fs;

use bricklayer::model::Script;

use super::catalog;
use super::sandbox::Sandbox;

const SOCKETS: &str = r#"udp UNCONN 0 0 0.0.0.0:51820 0.0.0.0:*
tcp LISTEN 0 511 *:80 *:* users:(("apache2",pid=21,fd=4),("apache2",pid=20,fd=4))
tcp LISTEN 0 244 0.0.0.0:5432 0.0.0.0:* users:(("postgres",pid=30,fd=5))
tcp LISTEN 0 128 [::]:22 [::]:* users:(("sshd",pid=40,fd=3),("systemd",pid=1,fd=9))"#;
const MAPS: &str = "1-2 r-xp 0 08:01 7    /usr/sbin/old program (deleted)
2-3 r-xp 0 08:01 8    /usr/lib/libc.so.6
3-4 rw-s 0 00:01 9    /dev/zero (deleted)
4-5 r-xp 0 00:01 9    /memfd:jit (deleted)
5-6 r--p 0 08:01 9    /usr/lib/locale/locale-archive (deleted)
";

#[test]
fn query_programs_names_the_unit_or_the_resource_of_each_process() {
    let sandbox = Sandbox::with_folders(&["cgroups/system.slice/apache2.service"]);
    sandbox
        .write("cgroups/system.slice/apache2.service/memory.stat", "anon 5000000000\nfile 99\nshmem 7\nanon_thp 1\n");
    for (pid, unit, parent) in [(20, "apache2", 1), (21, "apache2", 20), (30, "pacemaker", 1), (40, "ssh", 1)] {
        fs::create_dir_all(sandbox.path(&format!("processes/{pid}"))).unwrap();
        let write = |name: &str, text: &str| sandbox.write(&format!("processes/{pid}/{name}"), text);
        write("cgroup", &format!("0::/system.slice/{unit}.service\n"));
        write("stat", &format!("{pid} (a b) S {parent} 1 1\n"));
        write("environ", "PASSWORD=secret\0OCF_RESOURCE_INSTANCE=db-postgresql\0A=b\0");
        write("maps", MAPS);
    }
    sandbox.fake_program("ss", &format!("cat {}", sandbox.write("sockets", SOCKETS)));
    let script = catalog::script("query-programs");
    let text =
        script.text.replace("/proc/", &sandbox.path("processes/")).replace("/sys/fs/cgroup", &sandbox.path("cgroups"));
    assert_eq!(
        sandbox.stdout(Script { text: text.leak(), ..script }, &["apache2.service"]).replace('\t', "|"),
        "memory|apache2.service|5000000007
replaced|apache2.service|/usr/sbin/old program
replaced|db-postgresql|/usr/sbin/old program
listens|-|udp 0.0.0.0:51820 -
listens|apache2.service|tcp *:80 apache2
listens|db-postgresql|tcp 0.0.0.0:5432 postgres
listens|ssh.service|tcp [::]:22 systemd
"
    );
}

#[test]
fn query_failure_prefers_a_taken_port_to_the_errors_that_follow_from_it() {
    let sandbox = Sandbox::new();
    let bind = "(98)Address already in use: AH00072: make_sock: could not bind to address 0.0.0.0:80";
    let log = sandbox.write("log", &format!("{bind}\nno listening sockets available\nAH00015: Unable to open logs\n"));
    sandbox.fake_program("journalctl", &format!("case $* in *short-unix*) echo 5.0 ;; *) cat {log} ;; esac"));
    let cause = sandbox.stdout(catalog::script("query-failure"), &["wiki-apache2", "start", "apache2.service"]);
    assert_eq!(cause.trim_end(), bind);
}

#[test]
fn a_brick_hangs_only_if_connections_wait_at_every_look() {
    let hung = |first: [u8; 3], later: [u8; 3]| {
        let sandbox = Sandbox::new();
        let list = |file: &str, waiting: [u8; 3]| {
            let line =
                |(waiting, process)| format!("LISTEN {waiting}   1024 0.0.0.0:1 0.0.0.0:* users:(({process},fd=7))\n");
            let processes = [r#""glusterfsd",pid=7"#, r#""glusterfsd",pid=79"#, r#""sshd",pid=40"#];
            sandbox.write(file, &waiting.into_iter().zip(processes).map(line).collect::<String>())
        };
        let (first, later) = (list("first", first), list("later", later));
        sandbox.fake_program("ss", &format!("cat {first}"));
        sandbox.fake_program("sleep", &format!("cp {later} {first}"));
        sandbox.stdout(catalog::script("query-hung-bricks"), &[])
    };
    assert_eq!(hung([1, 10, 1], [1, 12, 1]), "7\n79\n");
    assert_eq!(hung([1, 0, 0], [1, 1, 0]), "7\n");
    assert_eq!(hung([0, 1, 0], [1, 0, 0]), "");
    assert_eq!(hung([0, 0, 1], [0, 0, 1]), "");
}
