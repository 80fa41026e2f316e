"""Simulates a Shelly Gen1, a Shelly Gen2 or a Tasmota plug, as the vendors document their local interfaces.

`smart_plug.py DIRECTORY ADDRESS KIND NODE LAB CGROUP...` powers a node of the lab. The file `mode` in the directory can
hold `silent` or `stuck`. The tests of the Python package use the class with a load of their own.
"""

from __future__ import annotations

import base64
import hashlib
import json
import os
import re
import subprocess
import sys
import threading
import time
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Protocol
from urllib.parse import parse_qsl, urlsplit

PASSWORD = "it's $ecret&+"
Reply = tuple[int, Any]


class Load(Protocol):
    def supply(self, has_power: bool) -> None: ...
    def watts(self) -> float: ...
    def mode(self) -> str: ...


class SmartPlug(ThreadingHTTPServer):
    """It has the settings of a used plug: off after a blackout, and with a timer."""

    def __init__(self, address: tuple[str, int], kind: str, mac: str, load: Load) -> None:
        super().__init__(address, Handler)
        self.kind, self.mac, self.load, self.password = kind, mac, load, PASSWORD
        self.is_on, self.starts_on, self.auto_on, self.meters_while_off = True, False, 1.0, False
        self.has_meter = self.has_timed_power = True
        self.timer: threading.Timer | None = None
        self.nonces: dict[str, int] = {}
        self.requests: list[str] = []

    def switch(self, is_on: bool, back_after: float = 0) -> None:
        if self.timer:
            self.timer.cancel()
        self.is_on = is_on
        if self.load.mode() != "stuck":
            self.load.supply(is_on)
        if seconds := back_after or (0 if is_on else self.auto_on):
            self.timer = threading.Timer(seconds, self.switch, [not is_on])
            self.timer.daemon = True
            self.timer.start()


class Handler(BaseHTTPRequestHandler):
    server: SmartPlug

    def do_GET(self) -> None:
        plug, url = self.server, urlsplit(self.path)
        plug.requests.append(self.path)
        self.extra_headers: dict[str, str] = {}
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if plug.load.mode() == "silent":
            self.rfile.read(1)
            return
        reply = getattr(self, plug.kind)(url.path, dict(parse_qsl(url.query)), body)
        if reply:
            text = json.dumps(reply[1]).encode() if reply[1] else b""
            self.send_response(reply[0])
            for name, value in {"Content-Length": str(len(text)), **self.extra_headers}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(text)

    do_POST = do_GET

    def log_message(self, *_: Any) -> None:
        pass

    def shelly1(self, path: str, query: dict[str, str], _: bytes) -> Reply:
        plug = self.server
        if path == "/shelly":
            return 200, {"type": "SHPLG-S", "mac": plug.mac, "auth": bool(plug.password), "num_outputs": 1}
        login = base64.b64encode(f"admin:{plug.password}".encode()).decode()
        if plug.password and self.headers["Authorization"] != f"Basic {login}":
            self.extra_headers["WWW-Authenticate"] = 'Basic realm="Login"'
            return 401, None
        if path == "/status":
            meters = [{"power": plug.load.watts(), "is_valid": True}] if plug.has_meter else []
            return 200, {"relays": [{"ison": plug.is_on}], "meters": meters, "mac": plug.mac}
        if path == "/relay/0":
            if "turn" in query:
                plug.switch(query["turn"] == "on", float(query.get("timer", 0)))
            return 200, {"ison": plug.is_on, "has_timer": "timer" in query}
        if path == "/settings/relay/0":
            plug.starts_on = query.get("default_state", "on" if plug.starts_on else "off") == "on"
            plug.auto_on = float(query.get("auto_on", plug.auto_on))
            return 200, {"default_state": "on" if plug.starts_on else "off", "auto_on": plug.auto_on, "auto_off": 0.0}
        return 404, None

    def has_digest(self, realm: str) -> bool:
        def sha256(text: str) -> str:
            return hashlib.sha256(text.encode()).hexdigest()

        plug, given = self.server, dict(re.findall(r'(\w+)="?([^",]+)', self.headers.get("Authorization", "")))
        nonce, count = given.get("nonce", ""), given.get("nc", "0")
        if nonce not in plug.nonces or int(count, 16) <= plug.nonces[nonce] or given.get("algorithm") != "SHA-256":
            return False
        plug.nonces[nonce] = int(count, 16)
        login, request = sha256(f"admin:{realm}:{plug.password}"), sha256(f"{self.command}:{self.path}")
        return given.get("response") == sha256(f"{login}:{nonce}:{count}:{given.get('cnonce')}:auth:{request}")

    def shelly2(self, path: str, _: dict[str, str], body: bytes) -> Reply:
        plug = self.server
        name = f"shellyplusplugs-{plug.mac.lower()}"
        if path == "/shelly":
            return 200, {"id": name, "mac": plug.mac, "gen": 2, "app": "PlusPlugS", "auth_en": bool(plug.password)}
        if plug.password and not self.has_digest(name):
            nonce = base64.b64encode(os.urandom(16)).decode()
            plug.nonces[nonce] = 0
            challenge = f'Digest qop="auth", realm="{name}", nonce="{nonce}", algorithm=SHA-256'
            self.extra_headers["WWW-Authenticate"] = challenge
            return 401, None
        if path != "/rpc":
            return 404, None
        request = json.loads(body)
        method, values, frame = request["method"], request["params"], {"id": request["id"], "src": name}
        result: dict[str, Any]
        if values.get("id") != 0:
            return 200, {**frame, "error": {"code": -105, "message": f"Argument 'id', value {values['id']} not found!"}}
        if method == "Switch.GetStatus":
            result = {"id": 0, "output": plug.is_on, **({"apower": plug.load.watts()} if plug.has_meter else {})}
        elif method == "Switch.Set":
            result = {"was_on": plug.is_on}
            plug.switch(values["on"], values.get("toggle_after", 0))
        elif method == "Switch.GetConfig":
            state = "on" if plug.starts_on else "off"
            result = {"id": 0, "initial_state": state, "auto_on": plug.auto_on > 0, "auto_off": False}
        elif method == "Switch.SetConfig":
            plug.starts_on, plug.auto_on = values["config"]["initial_state"] == "on", values["config"]["auto_on"]
            result = {"restart_required": False}
        else:
            return 200, {**frame, "error": {"code": 404, "message": f"No handler for {method}"}}
        return 200, {**frame, "result": result}

    def tasmota(self, path: str, query: dict[str, str], _: bytes) -> Reply | None:
        plug = self.server
        if path != "/cm":
            return 404, None
        # With the default of `SetOption128`, it closes the connection.
        if not self.headers.get("Referer", "").startswith(f"http://{plug.server_address[0]!s}"):
            return None
        if plug.password and (query.get("user"), query.get("password")) != ("admin", plug.password):
            return 401, {"WARNING": "Need user=<username>&password=<password>"}
        command, _space, value = query.get("cmnd", "").partition(" ")
        return 200, self.tasmota_command(command, value)

    def tasmota_command(self, command: str, value: str) -> dict[str, Any]:
        plug = self.server
        if command == "Status":
            watts = round(plug.load.watts()) if plug.is_on or plug.meters_while_off else 0
            pages: dict[str, dict[str, Any]] = {
                "5": {"StatusNET": {"Mac": ":".join(re.findall("..", plug.mac))}},
                "10": {"StatusSNS": {"ENERGY": {"Power": watts}} if plug.has_meter else {}},
                "11": {"StatusSTS": {"POWER": "ON" if plug.is_on else "OFF"}},
            }
            return pages[value]
        if command == "TimedPower" and plug.has_timed_power:
            return {command: "Empty"}
        if command == "Power1" or (command == "TimedPower1" and plug.has_timed_power):
            milliseconds, _, state = value.rpartition(",")
            plug.switch(state == "1", int(milliseconds or 0) / 1000)
            return {"POWER": "ON" if plug.is_on else "OFF"}
        if command == "PowerOnState":
            plug.starts_on = value == "1" if value else plug.starts_on
            # In mode 5, `PulseTime` switches a relay on again.
            return {command: 1 if plug.starts_on else 5}
        if command == "PulseTime1":
            plug.auto_on = int(value) / 10 if value else plug.auto_on
            return {command: {"Set": round(plug.auto_on * 10), "Remaining": 0}}
        if command == "SetOption21":
            plug.meters_while_off = value == "1" if value else plug.meters_while_off
            return {command: "ON" if plug.meters_while_off else "OFF"}
        return {"Command": "Unknown"}


class LabNode:
    """It draws 6 W, and up to 20 W more for the processes that want a processor. The nodes share the real ones."""

    def __init__(self, folder: Path, node: str, lab: str, groups: list[str]) -> None:
        self.folder, self.node, self.lab, self.groups = folder, node, lab, groups

    def supply(self, has_power: bool) -> None:
        subprocess.Popen([self.lab, "outlet", self.node, "on" if has_power else "off"], start_new_session=True)

    def states(self) -> list[str]:
        states = []
        for folder, _, _ in os.walk(next((it for it in self.groups if os.path.isdir(it)), self.groups[0])):
            with suppress(OSError):
                for pid in Path(folder, "cgroup.procs").read_text().split():
                    with suppress(OSError):
                        states.append(Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][:1])
        return states

    def watts(self) -> float:
        processors, loads = len(os.sched_getaffinity(0)), []
        for _ in range(4):
            states = self.states()
            if not states:
                return 0.0
            loads.append(min(states.count("R") / processors, 1))
            time.sleep(0.05)
        return round(6 + 20 * sum(loads) / len(loads), 1)

    def mode(self) -> str:
        return (self.folder / "mode").read_text().strip()


def main(directory: str, address: str, kind: str, node: str, lab: str, *groups: str) -> None:
    folder = Path(directory)
    plug = SmartPlug((address, 80), kind, f"02AB000000{node[-2:]}", LabNode(folder, node, lab, list(groups)))
    (folder / "password").touch(0o600)
    (folder / "password").write_text(PASSWORD + "\n")
    (folder / "pid").write_text(f"{os.getpid()}\n")
    plug.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
