"""Brings the containers of an application in line with its settings."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from .. import snapshots
from ..commands import RESTART_IS_USELESS, TRY_LATER, one_line, within
from ..files import replace_file
from . import firewall, hosts, nas, networks, outgoing, podman, settings
from .container import Container
from .jobs import JobRecord
from .launch import Launch, Site
from .podman import Image
from .settings import Definition, Settings
from .storage import Storage, create_paths, declared_volumes, uses

# systemd kills all that is left after 90 s.
STOP_SECONDS = 80
# A container that was killed this long ago may wait for a NAS.
KILL_SECONDS = 2
# How long a restart waits for the start, which depends on the other containers.
START_SECONDS = 60


def outdated(old: dict[str, Definition], new: dict[str, Definition], others: Collection[str] = ()) -> set[str]:
    """The containers that have changed, those that restart with them, and the jobs that they wait for."""
    names = {it for it in old.keys() | new.keys() if old.get(it) != new.get(it) or it in others}
    links = [(it.name, other, link) for it in new.values() for other, link in it.depends_on.items()]
    while followers := {name for name, other, link in links if link["restart"] and other in names} - names:
        names |= followers
    return names | {other for name, other, link in links if name in names and link["condition"] == "completed"}


def with_images(container: Definition, all: dict[str, Definition], images: dict[str, Image]) -> Definition:
    """Adds what only the images say. A tag that is pulled again often has the same id."""
    volumes = {} if container.is_short_form else declared_volumes(container, images[container.name])
    for name, read_only in container.volumes_from.items():
        volumes.update(
            {path: {**it, "read_only": read_only} for path, it in declared_volumes(all[name], images[name]).items()}
        )
    volumes.update(container.volumes)
    return nas.with_found_paths(replace(container, image=images[container.name].id, volumes=volumes))


class Application:
    def __init__(self, site: Site) -> None:
        self.site = site
        self.settings = Settings("", {}, [], {}, {})
        self.containers: dict[str, Container] = {}
        self.addresses = networks.Addresses(site.service)
        self.lock = threading.Lock()

    def log(self, text: str) -> None:
        print(one_line(self.settings.masked(text)))

    def update(self, accepted: Callable[[], None] = lambda: None) -> None:
        """All that is likely to fail comes before the first container stops."""
        with self.lock:
            new = settings.parse(self.site.service, (settings.FOLDER / self.site.service).read_bytes().decode())
            by_name = podman.inspect(it.image for it in new.containers.values())
            images = {name: by_name[it.image] for name, it in new.containers.items()}
            wanted = {name: with_images(it, new.containers, images) for name, it in new.containers.items()}
            new_files = self.settings.with_other_files(new)
            changed = outdated({name: it.definition for name, it in self.containers.items()}, wanted, new_files)
            firewall.install()
            if not self.containers:
                self.keep(new)
            first = next(iter(wanted.values()))
            if not first.is_short_form:
                accepted()
            volumes = [use for name, it in wanted.items() for use in uses(it, images[name]) if use.kind != "nas"]
            storage = Storage(first.storage)
            with_new_folder = create_paths(volumes) if first.is_short_form else storage.create_missing(volumes)
            networks.check_subnets(wanted.values())
            if self.containers:
                # If a later step fails, the next plan has these containers again, even after the edit is undone.
                self.keep(self.settings.without(changed))
            self.stop(changed)
            self.site.nas.release_others(wanted.values())
            self.site.shared.follow({name: (it, images[name]) for name, it in wanted.items()})
            if first.storage:
                snapshots.take_before_update(Path(first.storage).resolve(), settings.checksum(self.site.service))
            if not first.is_short_form:
                # A program can write its files while it stops.
                storage.copy(volumes, new.executables)
                storage.make_folders(volumes, new.folders)
            attachments = self.addresses.attach(wanted)
            outgoing.install(self.site.service, networks.sources(wanted, attachments))
            everyone = [it for own in attachments.values() for it in own]
            for name, container in self.containers.items():
                container.set_neighbours(hosts.entries(attachments[name], everyone))
            for name in sorted(changed & wanted.keys()):
                neighbours = hosts.entries(attachments[name], everyone)
                record = JobRecord.of(name, wanted, self.site.folder if first.is_short_form else storage.root)
                launch = Launch(self.site, wanted[name], images[name], attachments[name], neighbours, record)
                self.start(launch, is_new=name in with_new_folder)
            self.keep(new)
            if first.is_short_form:
                self.await_start(self.containers[first.name])
                accepted()

    def await_start(self, container: Container) -> None:
        """The next resource of the service starts after a `container`. If that cannot start, another node may."""
        within(START_SECONDS, lambda: bool(container.conditions or container.failures))
        if container.failures and not container.conditions:
            raise OSError(self.settings.masked(f"{container.definition.name} {container.state[0]}"))

    def start(self, launch: Launch, *, is_new: bool) -> None:
        self.note_change()
        container = self.containers[launch.definition.name] = Container(launch, is_new, self.containers, self.log)
        container.start()

    def note_change(self) -> None:
        """The supervisor then gives a `check` the time of a start."""
        with suppress(OSError):
            (self.site.folder / "started").touch()

    def restart(self, name: str) -> None:
        """Restarts one container and its followers with the settings that they have. A job runs again."""
        with self.lock:
            launches = {own: it.launch for own, it in self.containers.items()}
            if name not in launches:
                raise OSError(f"the application runs without a container {name}: apply the spec first")
            definitions = {own: it.definition for own, it in launches.items()}
            names = outdated(definitions, definitions, [name])
            self.stop(names)
            try:
                launches[name].record.forget()
            finally:
                for own in sorted(names):
                    self.start(launches[own], is_new=False)
            container = self.containers[name]
        if not within(START_SECONDS, lambda: "started" in container.conditions):
            raise OSError(f"{name} {container.state[0]}")

    def keep(self, running: Settings) -> None:
        """A plan compares the spec with this copy."""
        self.settings = running
        replace_file(self.site.folder / "settings", running.text, 0o600)

    def stop(self, names: Collection[str]) -> None:
        """A container stops before those that it depends on."""
        left, deadline = {it for it in names if it in self.containers}, time.monotonic() + STOP_SECONDS
        while left:
            self.note_change()
            free = left - {other for it in left for other in self.containers[it].definition.depends_on} or set(left)
            for name in free:
                self.containers[name].stop(deadline)
            began = time.monotonic()
            for name in free:
                self.await_end(self.containers[name], began, deadline)
                del self.containers[name]
            left -= free

    def await_end(self, container: Container, began: float, deadline: float) -> None:
        killed_at = min(began + container.definition.stop_grace_period, deadline)
        while container.is_alive():
            if (now := time.monotonic()) > killed_at + KILL_SECONDS:
                self.site.nas.abort(container.definition, only_faulty=now < deadline + KILL_SECONDS)
            container.join(0.2)

    def check(self) -> tuple[int, str]:
        """Each container restarts by itself, so no result asks Pacemaker for a recovery."""
        if self.lock.locked() or not self.settings.text:
            return TRY_LATER, "its volumes and containers are being prepared"
        containers = dict(self.containers)
        states = [(name, *(self.site.nas.problem(it.definition) or it.state)) for name, it in containers.items()]
        states += [(name, "is missing", True) for name in self.settings.containers.keys() - containers.keys()]
        problems = [
            (not is_lasting, text.startswith("waits"), f"{name} {text}") for name, text, is_lasting in states if text
        ]
        if not problems:
            return 0, ""
        is_starting, _, text = min(problems)
        return TRY_LATER if is_starting else RESTART_IS_USELESS, one_line(self.settings.masked(text))


def clean(service: str) -> None:
    """Podman still has the containers of a program that was killed, and their ports."""
    podman.remove(*podman.podman("ps", "--all", "--quiet", f"--filter=label={podman.LABEL}={service}").split())
    outgoing.install(service, {})
