//! Lets applications use a folder of a share, and a NAS that hangs.

use std::fs;
use std::time::{Duration, Instant};

use super::{PDU, Shop};
use crate::lab::harness::{FinishedCommand, Release};
use crate::lab::soak::office::guide::{Guide, NODES, RECOVERY, await_that};

const SERVICES: &str = "  files:
    storage: {size: 1GiB, filesystem: xfs}
    with: web
    resources:
      - samba:
          users: {ann: {password: {file: ./password}}, bob: {password: {file: ./password}}}
          shares: {office: {path: /srv/files/office, write: [ann, bob], recycle: true}}
      - compose: ./reader.yaml
  web:
    resources:
      - ip: {address: 192.168.7.81/24}
accounts: {ann: {uid: 3001}, bob: {uid: 3002}}
backups:
  nightly: {service: files, password: {file: ./password}, repository: {directory: /var/backups}, allowLocalRepository: true}
";
/// Nothing but its process shows the id to which `archive` drops.
const COMPOSE: &str = "services:
  archive:
    image: example/copy:1
    user: root
    init: true
    entrypoint: [socat, 'EXEC:sleep infinity,setuid=4711', PIPE]
    volumes: [/srv/files/office/Scans:/scans]
  export:
    image: example/copy:1
    user: root
    init: true
    entrypoint: [sh, -c, 'exec 3>>/nas/log 4>/data/open; while sleep 1; do date >&3; done']
    volumes: [/mnt/nas/export:/nas, ./data:/data]
";
const READER: &str = "services:
  reader: {image: example/copy:1, init: true, entrypoint: [sleep, infinity], volumes: ['/srv/files/office:/office:ro']}
";
/// The kernel of the lab has no client of NFS. A FUSE daemon that is stopped hangs in the same way.
const NAS: &str = r"apt-get -qq update && apt-get -qq -y install sshfs acl >/dev/null &&
    mkdir -p /var/nas/export /mnt/nas/export
    printf '#!/bin/sh\nexec /usr/lib/openssh/sftp-server\n' >/usr/local/bin/nas && chmod +x /usr/local/bin/nas";
const MOUNT: &str = "umount -l /mnt/nas; systemctl kill -s KILL nas; sleep 1
    systemd-run --collect -u nas sshfs -f -o allow_other,ssh_command=/usr/local/bin/nas nas:/var/nas /mnt/nas
    until mountpoint -q /mnt/nas; do sleep 0.2; done";

impl Shop {
    fn smb(&self, user: &str, commands: &str) -> FinishedCommand {
        self.guide.lab.shell(&format!("PASSWD_FILE=password smbclient -U {user} //192.168.7.81/office -c '{commands}'"))
    }

    fn as_archive(&self, script: &str) -> FinishedCommand {
        self.guide
            .lab
            .try_sh(self.active(), &format!("podman exec -u 4711:4711 bricklayer-shop_archive sh -ec '{script}'"))
    }

    fn assert_both_sides_can_write(&self, name: &str) {
        let lab = &self.guide.lab;
        await_that("the archive writes", RECOVERY, || self.as_archive("touch /scans/probe").code == 0);
        let script =
            format!("cd /scans; mkdir -m 755 {name}; umask 077; echo own >{name}/own; echo plain >{name}/plain");
        self.as_archive(&format!("{script}; chmod 644 {name}/plain")).exits(0);
        let commands = format!("cd Scans/{name}; get own own; put password own; put password plain; put password new");
        assert!(!self.smb("ann", &commands).exits(0).stdout.contains("NT_STATUS"));
        assert_eq!(fs::read_to_string(lab.path("own")).unwrap(), "own\n");
        self.smb("bob", &format!("put password moved; rename moved Scans/{name}/moved")).exits(0);
        self.as_archive(&format!(
            "cd /scans/{name}; for it in own plain new moved; do grep Long $it; echo >>$it; done"
        ))
        .exits(0);
        lab.sh(self.active(), &format!("podman exec bricklayer-files_reader cat /office/Scans/{name}/own"));
    }

    fn assert_users_keep_their_rights(&self) {
        let (lab, node) = (&self.guide.lab, self.active());
        self.smb("ann", "cd Scans; put password private; put password common; put password old; del old").exits(0);
        let only_ann = "smbcacls -U ann //192.168.7.81/office Scans/private -S 'ACL:S-1-22-1-3001:ALLOWED/0/FULL'";
        lab.shell(&format!("PASSWD_FILE=password {only_ann}")).exits(0);
        self.as_archive("cat /scans/private").exits(0);
        // Many images do this at each start.
        lab.sh(node, "podman exec bricklayer-shop_archive sh -c 'chown -R 4711:4711 /scans; chmod -R 700 /scans'");
        self.smb("ann", "put password Scans/private").exits(0);
        self.smb("bob", "put password Scans/common").exits(0);
        self.smb("bob", "get Scans/private copy").exits(1).prints("ACCESS_DENIED");
        self.smb("ann", r#"get "Recycle Bin/ann/Scans/old" copy"#).exits(0);
        self.smb("bob", r#"get "Recycle Bin/ann/Scans/old" copy"#).exits(1).prints("ACCESS_DENIED");
        lab.sh(node, "! setpriv --reuid=4712 --regid=4712 --clear-groups ls /srv/files/office");
    }

    fn await_export(&self) {
        let (lab, node) = (&self.guide.lab, self.active());
        lab.sh(node, ": >/var/nas/export/log");
        lab.wait_until_within(RECOVERY, node, "test -s /var/nas/export/log");
    }

    fn assert_a_nas_that_hangs_stops_no_move(&self) {
        let (guide, lab) = (&self.guide, &self.guide.lab);
        let [first, second] = guide.active_and_standby("shop");
        let signal = |name| lab.sh(first, &format!("systemctl kill -s {name} nas"));
        let is_reported = |text| guide.run("status").unwrapped_stdout().contains(text);
        signal("STOP");
        await_that("status names the NAS", RECOVERY, || is_reported("waits for the NAS /mnt/nas/export"));
        guide.run("plan").prints("the NAS at /mnt/nas/export does not answer");
        signal("CONT");
        self.await_export();

        lab.sh(second, "umount /mnt/nas");
        signal("STOP");
        let began = Instant::now();
        lab.sh(first, &format!("crm_resource --move --resource web --node {second}"));
        lab.wait_for_service_on(second, "shop");
        assert!(began.elapsed() < Duration::from_secs(80));
        await_that("status names the NAS", RECOVERY, || is_reported("which is not mounted"));
        lab.sh(second, "! ls /mnt/nas/export/* && ! podman container exists bricklayer-shop_export");
        for node in NODES {
            lab.sh(node, MOUNT);
        }
        self.await_export();
        lab.sh(first, "! crm_mon -1f | grep -i 'fail' && ! stonith_admin --history '*' | grep node0");
        lab.wait_until(first, "! grep bricklayer-nas /proc/mounts");
        lab.sh(second, &format!("crm_resource --clear --resource web; {MOUNT}"));
        self.await_export();
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn applications_use_a_folder_of_a_share_and_outlast_a_nas_that_hangs() {
    let shop = Shop::new(Guide::on_prepared_nodes(Release::Bookworm, "office.yaml"), &[SERVICES, PDU].concat());
    let (guide, lab) = (&shop.guide, &shop.guide.lab);
    guide.edit("      - ip: {address: 192.168.7.83/24}\n", "");
    fs::write(lab.path("shop/compose.yaml"), COMPOSE).unwrap();
    fs::write(lab.path("reader.yaml"), READER).unwrap();
    for node in NODES {
        lab.sh(node, NAS);
    }
    guide.run("apply").exits(3).prints("/mnt/nas/export is on a disk of node01");
    for node in NODES {
        lab.sh(node, MOUNT);
    }
    guide.run("apply").exits(0);

    // Otherwise, the first scheduled backup would stop the applications during the checks below.
    let samba = || NODES.map(|node| lab.sh(node, "systemctl show --property=MainPID bricklayer-samba"));
    let before = samba();
    guide.run("backup run nightly").exits(0);
    assert_eq!(samba(), before);
    await_that("the shop runs again", RECOVERY, || lab.owner(NODES[0], "shop").is_some());

    shop.assert_both_sides_can_write("first");
    shop.assert_users_keep_their_rights();
    shop.await_export();
    shop.assert_a_nas_that_hangs_stops_no_move();
    shop.smb("ann", "rename Scans Earlier").exits(0);
    lab.wait_until(shop.active(), "podman exec bricklayer-shop_archive test ! -e /scans/first");
    shop.assert_both_sides_can_write("second");
}
