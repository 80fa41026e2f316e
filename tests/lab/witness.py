#!/usr/bin/python3
"""Does to a volume what programs do to files, and checks that everything it has synced is still there.

Run it as root on the machine of the lab, with the lab's LAB_NAME or LAB_DIR:

    tests/lab/witness.py /tmp/witness --seed 7 &
    touch /tmp/witness/pause          # /tmp/witness/paused appears; remove `pause` to go on
    touch /tmp/witness/stop; wait $!  # or Ctrl-C

It works in MOUNT/witness, which it empties first, on the node that runs the service. Each operation also runs on
STATE/tree on this machine, and is listed in STATE/log. The trees must be equal after each failover, kill or error, and
at the end. Only the operation in flight may be incomplete, and it is then repeated.

It exits with 1 at the first difference. Its last line is "operations=N starts=N errors=N". An undisturbed program has
one start and no errors.
"""

from __future__ import annotations

import argparse
import contextlib
import ctypes
import fcntl
import json
import mmap
import os
import random
import shutil
import signal
import stat
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Operation = dict[str, Any]
Tree = dict[str, dict[str, Any]]

MAX_NAMES, MAX_DEPTH, MAX_SIZE, MAX_HELD = 40, 3, 150_000, 6
NAMES = [*"abcdefgh", "two words", "-rf", "new\nline", "ü日", "\udcff", "'\"$(x)*\\", ".dot", "x (deleted)", "n" * 255]
NAME_CHANGES = {"create", "mkdir", "symlink", "link", "rename", "unlink", "rmdir"}
WRITES = {"write", "append", "lock", "held_write", "mapped_write"}
LAST_CHECK_SECONDS = 120

# Python's own mappings keep a descriptor open, which those of other programs need not do.
LIBC = ctypes.CDLL(None, use_errno=True)
LIBC.mmap.restype = ctypes.c_void_p
LIBC.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_long]
LIBC.msync.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int]
LIBC.munmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t]
MS_SYNC = 4


@contextlib.contextmanager
def opened(path: Path, flags: int = os.O_RDONLY) -> Iterator[int]:
    descriptor = os.open(path, flags, 0o644)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


def fsync(path: Path) -> None:
    with opened(path) as descriptor:
        os.fsync(descriptor)


class Files:
    """Runs operations on HOME/tree."""

    def __init__(self, home: Path, *, is_btrfs: bool = False) -> None:
        self.root, self.is_btrfs = home / "tree", is_btrfs
        self.descriptors: dict[int, int] = {}
        self.mappings: dict[int, int] = {}

    def reset(self) -> None:
        if self.root.exists():
            shutil.rmtree(self.root)
        self.root.mkdir()

    def run(self, operation: Operation) -> None:
        kind, path, value = operation["kind"], self.root / operation["path"], operation["value"]
        if kind in WRITES:
            self.write(kind, path, **value)
            return
        {
            "create": lambda: os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644)),
            "mkdir": path.mkdir,
            "symlink": lambda: os.symlink(value, path),
            "link": lambda: os.link(self.root / value, path),
            "rename": lambda: os.rename(self.root / value, path),
            "unlink": path.unlink,
            "rmdir": path.rmdir,
            "truncate": lambda: os.truncate(path, value),
            "chmod": lambda: os.chmod(path, value),
            "chown": lambda: os.lchown(path, *value),
            "setxattr": lambda: os.setxattr(path, value[0], value[1].encode()),
            "removexattr": lambda: os.removexattr(path, value),
        }[kind]()
        self.sync(operation)

    def write(self, kind: str, path: Path, offset: int, length: int, seed: int, handle: int) -> None:
        data = random.Random(seed).randbytes(length)
        if kind == "mapped_write":
            self.write_mapped(path, handle, offset, data)
            return
        with contextlib.ExitStack() as stack:
            if kind == "held_write":
                if handle not in self.descriptors:
                    self.descriptors[handle] = os.open(path, os.O_RDWR)
                descriptor = self.descriptors[handle]
            else:
                descriptor = stack.enter_context(opened(path, os.O_RDWR | (os.O_APPEND if kind == "append" else 0)))
            if kind == "lock":
                lock: Any = fcntl.flock if seed % 2 else fcntl.lockf
                lock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
                stack.callback(lock, descriptor, fcntl.LOCK_UN)
            if os.pwrite(descriptor, data, offset) != length:
                raise OSError("short write")
            os.fsync(descriptor)

    def write_mapped(self, path: Path, handle: int, offset: int, data: bytes) -> None:
        if handle not in self.mappings:
            with opened(path, os.O_RDWR) as descriptor:
                address = LIBC.mmap(None, MAX_SIZE, mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_SHARED, descriptor, 0)
            if address == ctypes.c_void_p(-1).value:
                raise OSError(ctypes.get_errno(), "mmap failed")
            self.mappings[handle] = address
        ctypes.memmove(self.mappings[handle] + offset, data, len(data))
        if LIBC.msync(self.mappings[handle], MAX_SIZE, MS_SYNC):
            raise OSError(ctypes.get_errno(), "msync failed")

    def release(self, handle: int) -> None:
        if handle in self.descriptors:
            os.close(self.descriptors.pop(handle))
        if handle in self.mappings:
            LIBC.munmap(self.mappings.pop(handle), MAX_SIZE)

    def sync(self, operation: Operation) -> None:
        kind, path = operation["kind"], self.root / operation["path"]
        if kind == "rename":
            fsync((self.root / operation["value"]).parent)
        if kind == "create":
            fsync(path)
        if kind in NAME_CHANGES:
            fsync(path.parent)
        elif stat.S_ISREG(path.lstat().st_mode):
            fsync(path)
        elif not self.is_btrfs:
            self.sync_journal()
        # btrfs has no journal in the order of the changes. Its fsync covers only that file or directory.
        elif path.is_symlink():
            with opened(self.root) as descriptor:
                if LIBC.syncfs(descriptor):
                    raise OSError(ctypes.get_errno(), "syncfs failed")
        else:
            fsync(path)

    def sync_journal(self) -> None:
        """A symlink has no fsync, and a brick ignores that of a directory. Syncing a later change covers both."""
        with opened(self.root.with_name("barrier"), os.O_WRONLY | os.O_CREAT | os.O_APPEND) as descriptor:
            os.write(descriptor, b".")
            os.fsync(descriptor)

    def scan(self) -> Tree:
        tree: Tree = {}
        first_names: dict[int, str] = {}
        paths = sorted(self.root.iterdir())
        while paths:
            path = paths.pop()
            name, status = str(path.relative_to(self.root)), path.lstat()
            entry = tree[name] = {"mode": stat.filemode(status.st_mode), "owner": f"{status.st_uid}:{status.st_gid}"}
            if stat.S_ISLNK(status.st_mode):
                entry["target"] = os.readlink(path)
                continue
            entry.update({key: os.getxattr(path, key).hex() for key in os.listxattr(path) if key.startswith("user.")})
            if stat.S_ISDIR(status.st_mode):
                paths += sorted(path.iterdir())
            else:
                entry["links"] = f"{status.st_nlink} to {first_names.setdefault(status.st_ino, name)}"
                entry["data"] = path.read_bytes().decode("latin-1")
        return tree


def is_running(program: str) -> bool:
    for name in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if (name / "comm").read_text().strip() == program:
                return True
    return False


def serve(mount: str, program: str) -> None:
    """Answers calls of `Files` on a node. It ends with the service's program, so that it does not delay an unmount."""
    files = Files(Path(mount, "witness"), is_btrfs=f" {mount} btrfs " in Path("/proc/mounts").read_text())
    with contextlib.ExitStack() as stack:
        for line in sys.stdin:
            if program and not is_running(program):
                return
            method, *arguments = json.loads(line)
            try:
                if method == "attach":
                    files.root.parent.mkdir(exist_ok=True)
                    # With an open file, the mount cannot disappear between two operations.
                    result = stack.enter_context(opened(files.root.parent))
                else:
                    result = getattr(files, method)(*arguments)
                print(json.dumps({"result": result}), flush=True)
            except OSError as error:
                print(json.dumps({"error": f"{method}: {error!a} {error.filename!a}"}), flush=True)


class Ended(Exception):
    """The worker was killed, or the service does not run on its node."""


class Failed(Exception):
    """A system call of the worker has failed."""


class Worker:
    """A process that runs `serve`. In a container, it has its own mount namespace and another path to the volume."""

    def __init__(self, options: argparse.Namespace, node: str, in_container: bool) -> None:
        script = 'exec python3 -c "$0" --serve "$1" "$2"'
        if in_container:
            script = 'mount --bind "$1" /mnt && set -- /mnt "$2" && ' + script
        enter = []
        if node != "local":
            enter = [str(Path(__file__).absolute().with_name("lab")), "in", node]
            script = '{ [ -z "$2" ] || pidof -q "$2"; } && grep -qE " $1 (fuse|xfs|btrfs)" /proc/mounts && ' + script
        # The worker is detached, so that its pipes close when it ends, and only its node has to reap it.
        command = [*enter, "setsid", "--fork", *(["unshare", "--mount"] if in_container else []), "sh", "-c", script]
        command += [Path(__file__).read_text(), options.mount, options.beside]
        with (options.state / "stderr").open("a") as errors:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors)
        self.process.wait()

    def call(self, *request: Any) -> Any:
        assert self.process.stdin and self.process.stdout
        with contextlib.suppress(BrokenPipeError):
            os.write(self.process.stdin.fileno(), json.dumps(request).encode() + b"\n")
        line = self.process.stdout.readline()
        if not line.endswith(b"\n"):
            raise Ended
        reply = json.loads(line)
        if "error" in reply:
            raise Failed(reply["error"])
        return reply["result"]

    def close(self) -> None:
        self.process.communicate()


class Program:
    """Chooses operations that are valid on the local tree. Each must have run before it chooses the next."""

    def __init__(self, root: Path, seed: int) -> None:
        self.root, self.random = root, random.Random(seed)
        # The local inode numbers of the files that stay open or mapped.
        self.held: list[int] = []

    def __iter__(self) -> Iterator[Operation]:
        while True:
            choose = self.random.choice([self.add, self.move, self.remove, self.change, self.write, self.write])
            for kind, path, value in choose():
                yield {"kind": kind, "path": path, "value": value, "container": self.random.random() < 0.3}

    def status(self, name: str) -> os.stat_result:
        return (self.root / name).lstat()

    def names(self, types: str = "-dl", below: str = "") -> list[str]:
        names = sorted(str(path.relative_to(self.root)) for path in (self.root / below).rglob("*"))
        return [name for name in names if stat.filemode(self.status(name).st_mode)[0] in types]

    def pick(self, names: list[str]) -> list[str]:
        return self.random.sample(names, min(1, len(names)))

    def new_name(self, outside: str = "/") -> str:
        parents = [""] + [f"{name}/" for name in self.names("d") if name.count("/") < MAX_DEPTH - 1]
        parents = [parent for parent in parents if not parent.startswith(f"{outside}/")]
        name = self.random.choice(parents) + self.random.choice(NAMES)
        while os.path.lexists(self.root / name):
            name = self.random.choice(parents) + str(self.random.randrange(100))
        return name

    def data(self, name: str, offset: int, end: int = MAX_SIZE) -> dict[str, int]:
        length = min(self.random.choice([1, 100, 4096, 8192, 20_000, 140_000]), end - offset)
        seed = self.random.getrandbits(32)
        return {"offset": offset, "length": length, "seed": seed, "handle": self.status(name).st_ino}

    def release(self, name: str) -> Iterator[tuple[str, str, Any]]:
        """A resync makes a deleted file unusable, so no such file stays open."""
        if (handle := self.status(name).st_ino) in self.held:
            self.held.remove(handle)
            yield "release", name, handle

    def add(self) -> Iterator[tuple[str, str, Any]]:
        for _ in range(min(2, MAX_NAMES - len(self.names()))):
            kind, name = self.random.choice(["create", "create", "mkdir", "mkdir", "symlink", "link"]), self.new_name()
            if kind == "link":
                yield from (("link", name, source) for source in self.pick(self.names("-")))
            else:
                yield kind, name, f"nowhere/{self.random.choice(NAMES)}" if kind == "symlink" else None
            if kind == "create":
                yield "append", name, self.data(name, 0)

    def move(self) -> Iterator[tuple[str, str, Any]]:
        for name in self.pick(self.names()):
            yield "rename", self.new_name(outside=name), name
        for name in self.pick(self.names("-l")) if self.random.random() < 0.4 else []:
            draft = self.new_name()
            yield "create", draft, None
            yield "write", draft, self.data(draft, 0)
            yield from self.release(name)
            yield "rename", name, draft

    def remove(self) -> Iterator[tuple[str, str, Any]]:
        for name in self.pick(self.names()) if len(self.names()) > MAX_NAMES / 2 else []:
            for rescued in self.pick(self.names("d", below=name)):
                yield "rename", self.new_name(outside=name), rescued
            for doomed in [*reversed(self.names(below=name)), name]:
                yield from self.release(doomed)
                yield "rmdir" if stat.S_ISDIR(self.status(doomed).st_mode) else "unlink", doomed, None

    def change(self) -> Iterator[tuple[str, str, Any]]:
        kind = self.random.choice(["chown", "chmod", "setxattr", "setxattr", "truncate"])
        for name in self.pick(self.names({"chown": "-dl", "truncate": "-"}.get(kind, "-d"))):
            key, number = self.random.choice(["user.a", "user.b c"]), self.random.randrange(MAX_SIZE)
            if kind == "setxattr" and key in os.listxattr(self.root / name) and number % 2:
                yield "removexattr", name, key
                continue
            values = {
                "chown": [2000 + number % 5, 3000 + number % 7],
                "chmod": number & 0o777,
                "setxattr": [key, str(number)],
                "truncate": self.random.choice([0, number % 5000, number]),
            }
            yield kind, name, values[kind]

    def write(self) -> Iterator[tuple[str, str, Any]]:
        kind, names = self.random.choice([*sorted(WRITES), "held_write", "mapped_write"]), self.names("-")
        holds = kind in ("held_write", "mapped_write")
        if holds and self.held and self.random.random() < 0.7:
            names = [name for name in names if self.status(name).st_ino in self.held]
        for name in self.pick(names):
            size, handle = self.status(name).st_size, self.status(name).st_ino
            end = size if kind == "mapped_write" else MAX_SIZE
            offset = size if kind == "append" else self.random.randrange(max(1, min(end, size + 10_000)))
            if holds and handle not in self.held:
                self.held.append(handle)
            if len(self.held) > MAX_HELD:
                yield "release", "", self.held.pop(0)
            if offset < end:
                yield kind, name, self.data(name, offset, end)


def is_torn(found: str, old: str, new: str) -> bool:
    """Whether a write that turns `old` into `new` can have left `found`."""
    pairs = zip(old.ljust(len(new), "\0"), new)
    return len(old) <= len(found) <= len(new) and all(byte in pair for byte, pair in zip(found, pairs))


def differences(found: Tree, synced: Tree, before_write: Tree) -> Iterator[str]:
    for name in sorted(found.keys() | synced.keys()):
        if name not in found or name not in synced:
            yield f"{name!a} {'is missing' if name in synced else 'should not exist'}"
            continue
        for key in sorted(found[name].keys() | synced[name].keys()):
            actual, expected = found[name].get(key, ""), synced[name].get(key, "")
            if actual == expected:
                continue
            if key != "data":
                yield f"{name!a}: {key} is {actual!a}, not {expected!a}"
            elif not is_torn(actual, before_write[name].get(key, ""), expected):
                offset = len(os.path.commonprefix([actual, expected]))
                yield f"{name!a}: differs from byte {offset}, has {len(actual)} of {len(expected)} bytes"


class Witness:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options, self.state = options, Path(options.state)
        self.files = Files(self.state)
        self.files.reset()
        self.program = iter(Program(self.files.root, options.seed))
        # The operation that was not acknowledged, and the tree before it.
        self.in_flight: tuple[Operation, Tree] | None = None
        self.operations = self.starts = self.errors = 0

    def log(self, text: str, show: bool = True) -> None:
        now = time.time()
        line = f"{time.strftime('%T', time.gmtime(now))}.{int(now % 1 * 1000):03} {text}"
        with (self.state / "log").open("a") as log:
            print(line, file=log)
        if show:
            print(line, flush=True)

    def follow_service(self) -> None:
        while True:
            for node in self.options.nodes:
                try:
                    self.work_on(node)
                    return
                except Failed as error:
                    self.errors += 1
                    self.log(f"error on {node}: {error}; in flight: {self.in_flight and self.in_flight[0]!a}")
                except Ended:
                    pass
            time.sleep(1)

    def work_on(self, node: str) -> None:
        with contextlib.ExitStack() as stack:
            workers = []
            for in_container in [False] if self.options.no_container else [False, True]:
                workers.append(stack.enter_context(contextlib.closing(Worker(self.options, node, in_container))))
                workers[-1].call("attach")
            if not self.starts:
                workers[0].call("reset")
                workers[0].call("sync_journal")
            self.starts += 1
            self.check(workers[0], node)
            while not (self.state / "stop").exists():
                if (self.state / "pause").exists():
                    # This notices that the service has stopped.
                    workers[0].call("release", 0)
                    (self.state / "paused").touch()
                else:
                    (self.state / "paused").unlink(missing_ok=True)
                    self.step(workers)
                time.sleep(1 / self.options.rate)
            self.check(workers[0], node)

    def step(self, workers: list[Worker]) -> None:
        operation = next(self.program)
        self.log(json.dumps(operation), show=False)
        if operation["kind"] == "release":
            self.files.release(operation["value"])
            for worker in workers:
                worker.call("release", operation["value"])
            return
        self.in_flight = operation, self.files.scan()
        self.files.run(operation)
        workers[-1 if operation["container"] else 0].call("run", operation)
        self.in_flight = None
        self.operations += 1

    def check(self, worker: Worker, node: str) -> None:
        found, synced = worker.call("scan"), self.files.scan()
        operation, before = self.in_flight or ({}, synced)
        kind = operation.get("kind")
        wrong = [] if found == before else list(differences(found, synced, before if kind in WRITES else synced))
        if wrong:
            # A node that is losing power can list a directory as empty. It cannot sync afterwards.
            self.log("\n  ".join([f"the tree on {node} differs; in flight: {operation!a}", *wrong]))
            worker.call("sync_journal")
            sys.exit("FAILED: the tree is not what was synced")
        self.log(f"{len(found)} names on {node} are as synced, after {self.operations} operations")
        if kind in WRITES:
            worker.call("run", {**operation, "kind": "write"})
        elif kind:
            is_done = kind in NAME_CHANGES | {"removexattr"} and found == synced
            worker.call("sync" if is_done else "run", operation)
        self.in_flight = None


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("state", type=Path, metavar="STATE", help="a directory on this machine")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rate", type=float, default=5, help="the most operations per second")
    parser.add_argument("--mount", default="/gldata00")
    parser.add_argument("--nodes", nargs="+", default=["node01", "node02"], help="'local' is this machine")
    parser.add_argument("--beside", default="postgres", help="the service's program; '' needs only the mount")
    parser.add_argument("--no-container", action="store_true", help="use no second mount namespace")
    options = parser.parse_args()
    options.state.mkdir(parents=True, exist_ok=True)
    for name in ("log", "stderr", "stop", "pause", "paused"):
        (options.state / name).unlink(missing_ok=True)
    stop = options.state / "stop"

    def limit_last_check(*_: object) -> None:
        if stop.exists() and time.time() - stop.stat().st_mtime > LAST_CHECK_SECONDS:
            print("FAILED: no node could read the tree for the last check", flush=True)
            # A normal exit would wait for workers that hang.
            os._exit(1)

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stop.touch())
    signal.signal(signal.SIGALRM, limit_last_check)
    signal.setitimer(signal.ITIMER_REAL, 5, 5)
    witness = Witness(options)
    try:
        witness.follow_service()
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        print(f"operations={witness.operations} starts={witness.starts} errors={witness.errors}", flush=True)


if __name__ == "__main__":
    os.umask(0o022)
    if sys.argv[1:2] == ["--serve"]:
        serve(*sys.argv[2:])
    else:
        main()
