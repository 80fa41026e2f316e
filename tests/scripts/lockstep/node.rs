//! A fake node with one brick and a mounted volume. Its `/proc` and `/sys` are plain folders, and its `PATH` has only
//! stand-ins and file utilities. So a script cannot reach the real firewall, systemd or processes.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Output;

use bricklayer::model::Script;

use super::{AGENT_SCRIPT, functions};
use crate::scripts::sandbox::Sandbox;
use crate::scripts::stderr;

pub const RECORD: &str = "var/lib/bricklayer/lockstep/vol/record";
pub const VOLATILE: &str = "run/bricklayer/lockstep-vol";
pub const GROUP: &str = "sys/fs/cgroup/bricklayer-lockstep-vol";

const STAND_INS: &str = "Filesystem attrd_updater crm_attribute date dd getfattr kill mv nft python3 rm ss stat \
                         stonith_admin sync systemd-notify timeout umount";
const UTILITIES: &str = "awk cat cut find grep ln ls mkdir readlink sed sort touch tr xargs";

const VOLFILE: &str = "\
volume vol-client-0
    type protocol/client
    option remote-host host-a
    option remote-subvolume ./brick
end-volume
volume vol-client-1
    type protocol/client
    option remote-host host-b
    option remote-subvolume ./brick
end-volume
volume vol-replicate-0
    type cluster/replicate
    option quorum-type fixed
    option quorum-count 2
    subvolumes vol-client-0 vol-client-1
end-volume";

const FILES: &[(&str, &str)] = &[
    ("brick/.glusterfs/indices/xattrop/xattrop-base", ""),
    ("client-count", "quorum-count=2"),
    ("mnt/file", ""),
    ("proc/5000001/comm", "glusterfs"),
    ("proc/5000001/task/77/comm", "glfs_fuseproc"),
    ("proc/5000001/task/77/syscall", "19 0x5 0x0"),
    ("proc/5000002/comm", "glusterfsd"),
    ("proc/5000002/stat", "5000002 (glusterfsd) S 1"),
    ("proc/5000003/comm", "postgres"),
    ("proc/5000004/comm", "healer"),
    ("proc/5000005/comm", "job"),
    ("proc/5000006/comm", "lockstep"),
    ("proc/sys/kernel/random/boot_id", "boot-0"),
    ("proc/sys/kernel/random/uuid", "a2-0"),
    ("programs.sh", include_str!("programs.sh")),
    ("run/bricklayer/lockstep-vol/pid", "5000006"),
    ("sys/fs/cgroup/bricklayer-lockstep-vol/cgroup.procs", "5000001"),
    ("sys/fs/cgroup/bricklayer-lockstep-vol/readers/cgroup.events", "frozen 1"),
    ("sys/fs/cgroup/bricklayer-lockstep-vol/readers/cgroup.freeze", "0"),
    ("sys/fs/cgroup/bricklayer-lockstep-vol/readers/cgroup.freeze.seen", "0"),
    ("var/lib/glusterd/vols/vol/trusted-vol.tcp-fuse.vol", VOLFILE),
    ("var/run/gluster/vols/vol/host-a.-brick.pid", "5000002"),
];

pub struct LockstepNode(pub Sandbox);

impl LockstepNode {
    pub fn new() -> Self {
        let node = Self(Sandbox::with_folders(&["proc/5000001/task/77/fd", "resource.d"]));
        let sandbox = &node.0;
        for (file, text) in FILES {
            node.write(file, text);
        }
        let mount_point = fs::canonicalize(sandbox.path("mnt")).unwrap();
        node.write("proc/mounts", &format!("localhost:/vol {} fuse.glusterfs rw 0 0", mount_point.display()));
        symlink(mount_point, sandbox.path("proc/5000003/cwd")).unwrap();
        symlink("/dev/fuse", sandbox.path("proc/5000001/task/77/fd/5")).unwrap();
        symlink("../bin", sandbox.path("resource.d/heartbeat")).unwrap();
        for name in STAND_INS.split(' ') {
            sandbox.fake_program(name, r#". "$NODE/programs.sh""#);
        }
        let folders = std::env::var_os("PATH").unwrap();
        for name in UTILITIES.split(' ') {
            let real = std::env::split_paths(&folders).map(|folder| folder.join(name)).find(|file| file.exists());
            symlink(real.unwrap(), sandbox.path(&format!("bin/{name}"))).unwrap();
        }
        node
    }

    pub fn write(&self, file: &str, line: &str) {
        fs::create_dir_all(Path::new(&self.0.path(file)).parent().unwrap()).unwrap();
        self.0.write(file, &format!("{line}\n"));
    }

    pub fn read(&self, file: &str) -> Option<String> {
        fs::read_to_string(self.0.path(file)).ok().map(|text| text.trim_end().to_owned())
    }

    /// The effects of the last run, in order.
    pub fn effects(&self) -> Vec<String> {
        self.0.read("effects").lines().map(str::to_owned).collect()
    }

    /// Returns `succeeded` or `failed` for each action, or nothing if the daemon has ended. `fault` sets a variable of
    /// the stand-ins.
    pub fn act(&mut self, given: &str, actions: &str, fault: &str) -> String {
        let variables = [("GIVEN", given), ("ACTION", actions), ("FAULT", &format!("DAEMON {fault}"))];
        let output = self.run(&[functions(), include_str!("daemon.sh")].concat(), &[], &variables);
        assert_eq!(stderr(&output), "", "{actions} after `{given}` {fault}");
        String::from_utf8(output.stdout).unwrap().trim_end().to_owned()
    }

    /// Returns the exit status of the resource agent.
    pub fn run_agent(&mut self, action: &str, faults: &[(&'static str, &str)]) -> i32 {
        let parameters = [
            ("OCF_ROOT", "."),
            ("OCF_RESOURCE_INSTANCE", "db-mount"),
            ("OCF_RESKEY_device", "localhost:/vol"),
            ("OCF_RESKEY_directory", "mnt"),
            ("OCF_RESKEY_options", "acl"),
        ];
        let output = self.run(AGENT_SCRIPT, &[action], &[&parameters, faults].concat());
        assert!(!stderr(&output).contains("not found"), "{}", stderr(&output));
        output.status.code().unwrap()
    }

    fn run(&mut self, script: &str, args: &[&str], variables: &[(&'static str, &str)]) -> Output {
        self.0.write("effects", "");
        self.write("proc/uptime", "100.00 0");
        let folder = ("NODE", self.0.path("").trim_end_matches('/').to_owned());
        self.0.environment = variables.iter().map(|&(name, value)| (name, value.to_owned())).chain([folder]).collect();
        // These paths stay relative, because the scripts take a process id from the third part of a path.
        let script = script.replace("/proc/", "./proc/").replace("/sys/fs/", "./sys/fs/");
        self.0.run(Script { name: "lockstep", text: [include_str!("shell.sh"), &script].concat().leak() }, args, "")
    }
}
