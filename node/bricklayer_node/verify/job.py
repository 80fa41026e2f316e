"""Runs one comparison or repair of a whole volume, and records its progress and its result."""

import json
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

from ..commands import run, try_run
from ..files import make_folder, read_json, replace_file
from ..image.extents import mounted_root
from .bricks import Brick, is_settled, mounted, read_sets, require_settled, uses_lockstep
from .comparison import MOST_DIFFERENCES, Comparison, Mismatch
from .evidence import examine
from .inner_files import image_ranges, save_inner_files
from .pace import Pace
from .repair import UnrepairedFile, blame, remove_names, repairable, save_versions, unreadable_on_source
from .tree import Names, NoVerdict, from_printable, printable

MOST_LISTED = 100


def store(file: Path, line: str) -> None:
    replace_file(make_folder(file.parent) / file.name, f"{line}\n", 0o600)


def stored_folder(volume: str) -> Path:
    return Path("/var/lib/bricklayer/verify", volume)


def volatile_folder(volume: str) -> Path:
    return Path(f"/run/bricklayer/verify-{volume}")


def outside_bricks(folder: str) -> Path:
    parent = Path(folder).resolve()
    if any((it / ".glusterfs").is_dir() for it in (parent, *parent.parents)):
        raise NoVerdict(f"{parent} is in a brick")
    return parent


class Job:
    def __init__(self, volume: str, arguments: Sequence[str]) -> None:
        self.volume, self.arguments = volume, arguments
        last = read_json(stored_folder(volume) / "result")
        # A quick comparison must not hide what a full one has found.
        self.contents = arguments[0] != "quick" or bool(last.get("contents") and last.get("different"))
        self.pace = Pace(int(arguments[1]), self.report)
        self.state: dict[str, object] = {"arguments": arguments, "phase": "comparing"}
        self.unreadable: set[str] = set()
        self._began = time.monotonic()

    def report(self, **changes: object) -> None:
        self.state.update(changes, entries=self.pace.entries, bytes=self.pace.bytes, unreadable=sorted(self.unreadable))
        self.state["seconds"] = int(time.monotonic() - self._began)
        store(volatile_folder(self.volume) / "job", json.dumps(self.state))

    def run(self) -> None:
        try:
            action, folder, *rest = self.arguments[2:] or ("", "")
            if not action:
                self._verify()
            elif action == "save":
                self._save(outside_bricks(folder), list(map(from_printable, rest)))
            else:
                self._repair(outside_bricks(folder), rest, is_chosen=action == "overwrite")
            self.report(phase="done")
        except (NoVerdict, OSError) as error:
            print(f"no result: {error}")
            self.report(failure=str(error))

    @contextmanager
    def _compared(
        self, bricks: Sequence[Brick], is_writable: bool = False, roots: Sequence[Names] = ((),)
    ) -> Iterator[Comparison]:
        self.report(phase="comparing")
        with ExitStack() as stack:
            trees = [stack.enter_context(mounted(it, volatile_folder(self.volume), is_writable)) for it in bricks]
            comparison = Comparison(trees, self.contents, self.pace, roots)
            comparison.run(lambda: require_settled(self.volume, trees))
            yield comparison
            self.unreadable |= comparison.unreadable

    def _verify(self) -> None:
        began, different, busy = int(time.time()), 0, 0
        listed: list[object] = []
        for bricks in read_sets(self.volume):
            with self._compared(bricks) as comparison:
                different, busy = different + comparison.different, busy + comparison.busy
                for difference in sorted(comparison.differences, key=lambda it: it.path):
                    hosts = [[bricks[at].host for at in it] for it in difference.groups()]
                    print(difference.kind, hosts, printable(difference.path))
                    if len(listed) < MOST_LISTED:
                        listed.append({"nodes": hosts, **self._describe(comparison, difference)})
        result = {
            "formatVersion": 1,
            "ended": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
            "contents": self.contents,
            "entries": self.pace.entries,
            "bytes": self.pace.bytes,
            "busy": busy,
            "different": different,
            "differences": listed,
            "unreadable": sorted(self.unreadable),
        }
        store(stored_folder(self.volume) / "result", json.dumps(result))
        if self.contents:
            store(stored_folder(self.volume) / "last-full", json.dumps({"began": began}))

    def _describe(self, comparison: Comparison, difference: Mismatch) -> dict[str, object]:
        difference = examine(comparison, difference, contents=self.contents)
        return {
            "path": printable(difference.path),
            "kind": difference.kind,
            "intact": [comparison.trees[at].host for at in sorted(difference.intact)],
            "imageRanges": image_ranges(comparison, difference),
        }

    def _save(self, parent: Path, paths: Sequence[Names]) -> None:
        """Compares only these paths, and changes nothing on the bricks."""
        for number, bricks in enumerate(read_sets(self.volume), 1):
            with self._compared(bricks, roots=paths) as comparison:
                # One of the paths can be in the directory of another.
                unique = {it.path: it for it in comparison.differences}.values()
                comparison.differences = [examine(comparison, it, contents=True) for it in unique]
                if not unique:
                    continue
                folder = self._saved_folder(parent)
                self.report(phase="saving", saved=str(folder))
                save_versions(comparison, folder / f"set{number}", -1)
                if root := mounted_root(self.volume):
                    save_inner_files(comparison, root, folder / "image")

    def _repair(self, parent: Path, own_hosts: Sequence[str], *, is_chosen: bool) -> None:
        for number, bricks in enumerate(read_sets(self.volume), 1):
            source = next((at for at, it in enumerate(bricks) if it.host in own_hosts and it.has_data), None)
            if source is None:
                continue
            with self._compared(bricks, is_writable=True) as comparison:
                if comparison.different > MOST_DIFFERENCES:
                    raise NoVerdict(f"more than {MOST_DIFFERENCES} files differ; replace the damaged brick instead")
                comparison.differences = [examine(comparison, it, contents=True) for it in comparison.differences]
                skipped = unreadable_on_source(comparison, source)
                if not self._select(comparison, source, skipped, is_chosen):
                    continue
                folder = self._saved_folder(parent)
                self.report(phase="saving", saved=str(folder))
                skipped += save_versions(comparison, folder / f"set{number}", source)
                run("sync", "--file-system", folder)
                print(f"saved all readable versions of {comparison.different} files in {folder}")
                differences = self._select(comparison, source, skipped, is_chosen)
                require_settled(self.volume, comparison.trees)
                self.report(phase="healing")
                remove_names(comparison, differences, source)
                blame(bricks, differences, source)
                self._await_heal(comparison)

    def _select(
        self, comparison: Comparison, source: int, skipped: Sequence[UnrepairedFile], is_chosen: bool
    ) -> list[Mismatch]:
        """Returns the differences to repair, and records a skipped file for the hint."""
        if skipped:
            example = max(skipped, key=lambda it: bool(it.readers))
            self.state["skipped"] = {"path": printable(example.path), "readers": example.readers}
        excluded = comparison.unsettled + [it.difference for it in skipped]
        return repairable(comparison.differences, source, excluded, is_chosen=is_chosen)

    def _saved_folder(self, parent: Path) -> Path:
        """Only root can enter it, because the copies lack the protection of their directories."""
        parent.mkdir(parents=True, exist_ok=True)
        prefix = f"{self.volume}-{time.strftime('%Y%m%d', time.gmtime())}-"
        return Path(str(self.state.get("saved") or tempfile.mkdtemp(prefix=prefix, dir=parent)))

    def _await_heal(self, comparison: Comparison) -> None:
        while not is_settled(self.volume, comparison.trees):
            if not uses_lockstep(self.volume):
                try_run("gluster", "volume", "heal", self.volume)
            time.sleep(5)
