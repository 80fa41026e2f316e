"""The parts of a Compose application that need no Podman."""

import base64
import contextlib
import io
import os
import socket
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path
from unittest import mock

from bricklayer_node.containers import apparmor, firewall, hosts, launch, networks, podman, settings, storage
from bricklayer_node.containers.application import outdated, with_images
from bricklayer_node.containers.jobs import JobRecord

IMAGE = podman.Image("id", "", [], {})


def definition(name, **fields):
    return settings.Definition(name, "id", "/srv/app", "always", False, 10, [], **fields)


class InFolder(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name).resolve()


class Updates(unittest.TestCase):
    def test_only_changed_containers_their_followers_and_their_jobs_restart(self):
        def needs(condition, restart=False):
            return {"condition": condition, "restart": restart, "required": True}

        old = {
            "db": definition("db"),
            "job": definition("job", depends_on={"db": needs("healthy")}),
            "web": definition("web", depends_on={"job": needs("completed")}),
            "tunnel": definition("tunnel", depends_on={"web": needs("started", restart=True)}),
        }
        self.assertEqual(outdated(old, old), set())
        self.assertEqual(outdated(old, {**old, "db": replace(old["db"], image="new")}), {"db"})
        self.assertEqual(outdated(old, {**old, "web": replace(old["web"], image="new")}), {"web", "tunnel", "job"})

    def test_settings_of_a_later_release_are_refused(self):
        keys = 'w\timage\t"i"\nw\tstorage\t"/s"\nw\trestart\t"always"\nw\tstop_grace_period\t1\n'
        keys += "w\tports\t[]\nw\tis_job\tfalse\n"
        text = '#\tformat\t1\n#\tsecrets\t["hunter2", "1"]\n' + keys + 'w\tenvironment A\t"b\u2028\\n"\n'
        read = settings.parse("shop", text)
        self.assertEqual(read.containers["w"].environment, {"A": "b\u2028\n"})
        self.assertEqual(read.masked("1: hunter2"), "1: ***")
        for later in (text.replace("format\t1", "format\t2"), text + "w\tnew\t1\n"):
            self.assertRaisesRegex(OSError, "earlier version .* restart shop`", settings.parse, "shop", later)


class ShortForm(InFolder):
    def test_secrets_are_masked_and_no_part_of_the_checksum_of_a_service(self):
        text = '#\tformat\t1\n#\tsecrets\t[]\nw\timage\t"i"\nw\tstorage\t""\nw\trestart\t"always"\n'
        text += "w\tstop_grace_period\t1\nw\tports\t[]\nw\tis_job\tfalse\nw\toptions options\t[]\n"
        secret = settings.SECRETS_FOLLOW + 'w\tenvironment A\t"hunter2"\n'
        read = settings.parse("shop@w", text + secret)
        self.assertEqual((read.containers["w"].environment, read.masked("hunter2")), ({"A": "hunter2"}, "***"))
        checksums = []
        with mock.patch.object(settings, "FOLDER", self.folder):
            for name, own in (("shop@w", text), ("shop@w", text + secret), ("shop2", text), ("shop", text)):
                (self.folder / name).write_text(own)
                checksums.append(settings.checksum("shop@w"))
        self.assertEqual([it == checksums[0] for it in checksums], [True, True, True, False])

    def test_options_reach_podman_without_the_defaults_of_docker(self):
        volume = {"kind": "host", "source": str(self.folder), "read_only": True, "label": "z"}
        options = {"options": ["--cap-drop=ALL", "--network=host"]}
        own = definition("w", options=options, network_mode="host", volumes={"/a": volume})
        site = launch.Site("shop@w", self.folder, None, None, None)
        words = list(launch.Launch(site, own, IMAGE, [], [], None).arguments(self.folder))
        self.assertLessEqual({"--name=bricklayer-w", "--cap-drop=ALL", f"--volume={self.folder}:/a:ro,z"}, {*words})
        self.assertEqual([it for it in words if it.startswith(("--cap-add", "--sysctl"))], [])

    def test_each_container_of_a_service_keeps_an_address_of_its_own(self):
        with mock.patch.object(networks, "FOLDER", self.folder), mock.patch.object(firewall, "STATE", self.folder):
            found = [str(networks.join("bricklayer-shop", it).address) for it in ("db", "web", "db")]
        self.assertEqual(found, ["10.88.128.254", "10.88.128.253", "10.88.128.254"])


class Jobs(InFolder):
    def test_a_job_runs_again_only_after_a_change_of_itself_or_of_a_container_that_waits_for_it(self):
        web = definition("web", depends_on={"job": {"condition": "completed"}})
        all = {"job": definition("job"), "web": web, "other": definition("other")}
        JobRecord.of("job", all, self.folder).complete()
        for name, is_complete in {"job": False, "web": False, "other": True}.items():
            changed = {**all, name: replace(all[name], image="new")}
            self.assertEqual(JobRecord.of("job", changed, self.folder).is_complete(), is_complete, name)


class Copies(InFolder):
    def prepare(self, files, executables=None):
        volumes = {"/conf": {"kind": "copy", "source": "project/conf", "read_only": False}}
        encoded = {f"conf/{name}": base64.b64encode(it).decode() for name, it in files.items()}
        with mock.patch("os.chown"), contextlib.redirect_stdout(io.StringIO()):
            uses = storage.uses(definition("web", volumes=volumes, files=encoded), IMAGE)
            (self.folder / "compose").mkdir(exist_ok=True)
            storage.Storage(str(self.folder)).copy(uses, {} if executables is None else {"web": executables})
        return self.folder / "compose/project/conf"

    def test_the_change_of_a_program_stays_until_the_user_edits_the_file_and_is_then_kept(self):
        conf = self.prepare({"a": b"first", "b": b"#!\xff", "c": b"old"})
        (conf / "a").write_text("of the program")
        self.prepare({"a": b"first", "b": b"#!\xff"})
        self.assertEqual({it.name: it.read_bytes() for it in conf.iterdir()}, {"a": b"of the program", "b": b"#!\xff"})
        self.assertTrue(os.access(conf / "b", os.X_OK))
        self.prepare({"a": b"second", "b": b"new"})
        self.assertEqual((conf / "a").read_text(), "second")
        kept = [it.read_text() for it in self.folder.glob("compose/replaced/*/project/conf/*")]
        self.assertCountEqual(kept, ["of the program", "old"])

    def test_an_empty_folder_is_created_but_not_behind_a_link(self):
        conf, outside = self.prepare({"a": b"file"}), self.folder / "outside"
        outside.mkdir()
        (conf / "link").symlink_to(outside)
        with mock.patch("os.chown"), contextlib.redirect_stdout(io.StringIO()):
            storage.Storage(str(self.folder)).make_folders([], {"web": ["conf/a", "conf/b/c", "conf/link/d"]})
        self.assertTrue((conf / "a").is_file() and (conf / "b/c").is_dir())
        self.assertEqual(list(outside.iterdir()), [])

    def test_a_copy_is_executable_if_the_file_of_the_user_is(self):
        def executable(files, names):
            conf = self.prepare(files, names and [f"conf/{it}" for it in names])
            return {it.name for it in conf.iterdir() if it.stat().st_mode & 0o111}

        files = {"sourced": b"#!/bin/sh", "program": b"true"}
        self.assertEqual(executable(files, ["program"]), {"program"})
        self.assertEqual(executable(files, ["sourced"]), {"sourced"})

    def test_a_script_that_an_earlier_release_has_made_executable_stays_so(self):
        conf = self.prepare({"start": b"#!/bin/sh"})
        (self.folder / "compose/modes.json").unlink()
        self.prepare({"start": b"#!/bin/sh"}, [])
        self.assertTrue((conf / "start").stat().st_mode & 0o100)

    def test_a_container_does_not_start_without_a_path_of_the_node(self):
        def options(source):
            volumes = {"/a": {"kind": "host", "source": source, "read_only": True}}
            start = launch.Launch(None, definition("web", volumes=volumes), IMAGE, [], [], None)
            with mock.patch("os.path.exists", return_value=False):
                return list(start.volume_options(self.folder))

        self.assertEqual(options("/etc/timezone"), [])
        self.assertRaisesRegex(OSError, "/mnt/media does not exist", options, "/mnt/media")

    def test_only_an_application_of_an_earlier_release_keeps_starting_without_a_path(self):
        def start(name, source):
            volumes = {"/a": {"kind": "host", "source": str(self.folder / source), "read_only": True}}
            web = definition("web", volumes=volumes)
            web.storage = str(self.folder / name)
            storage.Storage(web.storage).create_missing(storage.uses(web, IMAGE))
            with mock.patch("builtins.print"):
                return list(launch.Launch(None, web, IMAGE, [], [], None).volume_options(self.folder))

        (self.folder / "old/compose").mkdir(parents=True)
        (self.folder / "new").mkdir()
        for _ in range(2):
            self.assertEqual(start("old", "media"), [])
            self.assertRaises(OSError, start, "old", "added")
            self.assertRaises(OSError, start, "new", "media")

    def test_no_copy_follows_a_link_of_a_container(self):
        conf, outside = self.prepare({"a": b"first"}), self.folder / "outside"
        outside.mkdir()
        (outside / "a").write_text("of the node")
        (conf / "a").unlink()
        (conf / "a").symlink_to(outside / "a")
        (conf / "below").symlink_to(outside)
        self.prepare({"a": b"second"})
        self.assertRaises(OSError, self.prepare, {"a": b"second", "below/a": b"third"})
        self.assertEqual([(conf / "a").read_text(), (outside / "a").read_text()], ["second", "of the node"])

    def test_each_volume_of_an_image_is_on_the_storage_unless_another_one_has_it(self):
        volumes = {"/a": {"kind": "volume", "source": "volumes/a", "read_only": False}}
        container = definition("db", volumes=volumes, tmpfs={"/t": []})
        all = {"db": container, "copy": definition("copy", volumes_from={"db": True})}
        images = {"db": IMAGE._replace(volumes=["/a", "/a/b", "/ab/c", "/t"]), "copy": IMAGE}
        found = [
            {path: it["source"] for path, it in with_images(own, all, images).volumes.items()} for own in all.values()
        ]
        self.assertEqual(found, [{"/a": "volumes/a", "/ab/c": "anonymous/db/ab-c"}, {"/ab/c": "anonymous/db/ab-c"}])

    def test_a_volume_of_an_image_within_a_folder_of_the_project_gets_its_own_folder(self):
        kinds = {"/a": "folder", "/a/own": "volume", "/h": "host"}
        volumes = {path: {"kind": kind, "source": f"project{path}", "read_only": False} for path, kind in kinds.items()}
        image = IMAGE._replace(volumes=["/a", "/a/b/c", "/a/own", "/a/t/d", "/ab", "/h/e"])
        uses = storage.uses(definition("mq", volumes=volumes, tmpfs={"/a/t": []}), image)
        self.assertEqual([it.source for use in uses for it in storage.nested_volumes(use)], ["project/a/b/c"])


class Starts(unittest.TestCase):
    def test_only_a_container_that_would_get_the_profile_of_podman_gets_ours(self):
        option = "--security-opt=no-new-privileges"
        self.assertTrue(all(apparmor.is_needed([it]) for it in (option, f"{option}=true", f"{option}:true")))
        for others in ([], [f"{option}=false"], [option, "--privileged"], [option, "--security-opt=apparmor=mine"]):
            self.assertFalse(apparmor.is_needed(others), others)

    def test_a_port_on_loopback_is_not_taken_from_a_program(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            port = f"127.0.0.1:{server.getsockname()[1]}:80/tcp"
            self.assertRaisesRegex(OSError, "already in use", firewall.check_local_ports, port)
        firewall.check_local_ports(port)


class Hosts(InFolder):
    def test_a_container_has_the_names_of_its_networks_except_its_own(self):
        def joined(network, address, *aliases):
            return networks.Attachment(network, address, list(aliases), False)

        own = joined("front", "1", "web")
        everyone = [own, joined("front", "2", "web"), joined("front", "3", "db", "sql"), joined("back", "4", "cache")]
        self.assertEqual(hosts.entries([own], everyone), [("3", "db"), ("3", "sql")])

    def test_a_change_keeps_the_file_and_its_other_lines(self):
        (file := self.folder / "hosts").write_text("10.88.128.253\tdatabase\n127.0.0.1\tlocalhost\n")
        with file.open() as mounted:
            hosts.rewrite(file, [("10.88.128.253", "database")], [("10.88.128.9", "db")])
            self.assertEqual(mounted.read(), "10.88.128.9\tdb\n127.0.0.1\tlocalhost\n")


class Images(InFolder):
    def test_links_and_users_are_those_of_the_image(self):
        (self.folder / "real").mkdir()
        (self.folder / "etc").symlink_to("/../real")
        (self.folder / "real/passwd").write_text("root:x:0:0::/:\nnode:x:1000:1001::/:\n")
        (self.folder / "real/group").write_text("staff:x:50:\n")
        for user, ids in {"node": (1000, 1001), "1000": (1000, 1001), "7": (7, 0), "node:staff": (1000, 50)}.items():
            self.assertEqual(podman.user_ids(self.folder, user), ids)


class Networks(InFolder):
    def test_a_container_keeps_its_address_and_each_network_has_its_own_subnet(self):
        def joined(name, address=None):
            wish = {"internal": False, "subnet": None, "gateway": None, "aliases": [name], "address": address}
            return definition(name, networks={"default": wish})

        with mock.patch.object(networks, "FOLDER", self.folder), mock.patch.object(firewall, "STATE", self.folder):
            addresses = networks.Addresses("app")
            first = addresses.attach({"web": joined("web")})
            second = addresses.attach({"db": joined("db"), "web": joined("web")})
            other = networks.Addresses("other").attach({"web": joined("web")})
        found = [str(it[0].address) for it in (first["web"], second["web"], second["db"], other["web"])]
        self.assertEqual(found, ["10.88.128.254", "10.88.128.254", "10.88.128.253", "10.88.129.254"])
