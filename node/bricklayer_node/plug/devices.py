"""The local interfaces of Shelly Gen1, of Shelly Gen2 and later, and of Tasmota."""

from __future__ import annotations

import json
import re
from abc import ABC, abstractmethod
from collections.abc import Mapping
from http import HTTPStatus
from typing import Any, NamedTuple
from urllib.parse import quote, urlencode

from ..commands import try_run
from .connection import DEFAULT_USER, Connection, PlugError


class Reading(NamedTuple):
    is_on: bool
    watts: float


class Plug(ABC):
    """One outlet. The first one has the number 1."""

    def __init__(self, connection: Connection, outlet: int, mac: object, has_password: bool) -> None:
        self.connection, self.outlet, self.has_password = connection, outlet, has_password
        self.mac = re.sub("[^0-9A-F]", "", mac.upper()) if isinstance(mac, str) else ""
        if not self.mac:
            raise connection.error("does not report its MAC address")

    def read(self) -> Reading:
        is_on, watts = self.raw_reading()
        if not isinstance(is_on, bool):
            raise self.connection.error(f"reports no state for outlet {self.outlet}")
        if not isinstance(watts, (int, float)):
            raise self.connection.error(f"has no power meter for outlet {self.outlet}; use a model that has one")
        return Reading(is_on, abs(watts))

    @abstractmethod
    def raw_reading(self) -> tuple[object, object]:
        """Whether the relay is on, and the watts."""

    @abstractmethod
    def switch(self, *, on: bool) -> None: ...

    @abstractmethod
    def interrupt(self, seconds: int) -> None:
        """Switches off. The plug itself switches on again, so that needs no node."""

    @abstractmethod
    def configure(self) -> None:
        """Makes it switch on after a blackout, and removes its automatic timers. It writes only what differs."""


def at(value: Any, *keys: str | int) -> Any:
    """`None` if the answer lacks one of the keys."""
    try:
        for key in keys:
            value = value[key]
    except (LookupError, TypeError):
        return None
    return value


class ShellyGen1(Plug):
    def get(self, path: str, **values: object) -> dict[str, Any]:
        return self.connection.get_with_basic_login(f"{path}?{urlencode(values)}" if values else path)

    def raw_reading(self) -> tuple[object, object]:
        status = self.get("/status")
        meter = at(status, "meters", self.outlet - 1)
        has_own_meter = len(status.get("meters", [])) == len(status.get("relays", [])) and at(meter, "is_valid")
        return at(status, "relays", self.outlet - 1, "ison"), at(meter, "power") if has_own_meter else None

    def switch(self, *, on: bool) -> None:
        self.get(f"/relay/{self.outlet - 1}", turn="on" if on else "off")

    def interrupt(self, seconds: int) -> None:
        self.get(f"/relay/{self.outlet - 1}", turn="off", timer=seconds)

    def configure(self) -> None:
        path, desired = f"/settings/relay/{self.outlet - 1}", {"default_state": "on", "auto_on": 0, "auto_off": 0}
        if not desired.items() <= self.get(path).items():
            self.get(path, **desired)


class ShellyGen2(Plug):
    def call(self, method: str, **values: object) -> Any:
        request = {"id": 1, "method": f"Switch.{method}", "params": {"id": self.outlet - 1, **values}}
        answer = self.connection.post_with_digest_login("/rpc", json.dumps(request))
        if not isinstance(answer.get("result"), dict):
            raise self.connection.error(f"refuses Switch.{method}: {at(answer, 'error', 'message')}")
        return answer["result"]

    def raw_reading(self) -> tuple[object, object]:
        status = self.call("GetStatus")
        return status.get("output"), status.get("apower")

    def switch(self, *, on: bool) -> None:
        self.call("Set", on=on)

    def interrupt(self, seconds: int) -> None:
        self.call("Set", on=False, toggle_after=seconds)

    def configure(self) -> None:
        desired = {"initial_state": "on", "auto_on": False, "auto_off": False}
        if not desired.items() <= self.call("GetConfig").items():
            self.call("SetConfig", config=desired)


def tasmota_command(connection: Connection, command: str) -> dict[str, Any]:
    query = urlencode({"user": connection.user, "password": connection.password, "cmnd": command}, quote_via=quote)
    answer = connection.accepted(connection.send(f"/cm?{query}"))
    # Old versions send this with status 200.
    if "password" in str(answer.get("WARNING")):
        raise connection.error("refuses the password")
    if answer.get("Command") in ("Unknown", "Error"):
        raise connection.error(f"refuses `{command}`; it needs Tasmota 13.4 or later")
    return answer


class Tasmota(Plug):
    def run(self, command: str) -> dict[str, Any]:
        return tasmota_command(self.connection, command)

    def raw_reading(self) -> tuple[object, object]:
        state = self.run("Status 11").get("StatusSTS", {})
        relays = [value for name, value in state.items() if re.fullmatch(r"POWER\d*", name)]
        watts = at(self.run("Status 10"), "StatusSNS", "ENERGY", "Power")
        # A power strip can have one meter for all outlets.
        meters = watts if isinstance(watts, list) else [watts]
        is_on = {"ON": True, "OFF": False}.get(at(relays, self.outlet - 1))
        return is_on, at(meters, self.outlet - 1) if len(meters) == len(relays) else None

    def switch(self, *, on: bool) -> None:
        self.run(f"Power{self.outlet} {int(on)}")

    def interrupt(self, seconds: int) -> None:
        # A `Backlog` with a `Delay` would not do, because any other command shortens that delay.
        self.run(f"TimedPower{self.outlet} {seconds * 1000},0")

    def configure(self) -> None:
        # This only lists the timers. An old version must fail now, and not in a failover.
        self.run("TimedPower")
        pulse = f"PulseTime{self.outlet}"
        if at(self.run("PowerOnState"), "PowerOnState") != 1:
            self.run("PowerOnState 1")
        if at(self.run(pulse), pulse, "Set") != 0:
            self.run(f"{pulse} 0")
        # Otherwise, the meter shows 0 W for a relay that is stuck.
        if at(self.run("SetOption21"), "SetOption21") != "ON":
            self.run("SetOption21 1")


def connect(options: Mapping[str, str]) -> Plug:
    """Finds out what kind of plug has the address. Any other device does not get the password."""
    port, outlet = options.get("ipport", "80"), options.get("outlet", "1")
    if "ip" not in options or not (port.isdecimal() and outlet.isdecimal() and int(outlet) > 0):
        raise PlugError("the option `ip` is required, and `ipport` and `outlet` are numbers from 1")
    connection = Connection(options["ip"], int(port), options.get("username", DEFAULT_USER), password(options))
    shelly = connection.send("/shelly").body
    if at(shelly, "mac") and at(shelly, "gen"):
        return ShellyGen2(connection, int(outlet), shelly["mac"], shelly.get("auth_en") is True)
    if at(shelly, "mac") and at(shelly, "type"):
        return ShellyGen1(connection, int(outlet), shelly["mac"], shelly.get("auth") is True)
    probe = connection.send("/cm?cmnd=Status%205")
    has_password = "password" in str(at(probe.body, "WARNING"))
    if not has_password and not (probe.status == HTTPStatus.OK and at(probe.body, "StatusNET")):
        raise PlugError(f"the device at {connection.host} is neither a Shelly nor a Tasmota with its HTTP API on")
    mac = at(tasmota_command(connection, "Status 5"), "StatusNET", "Mac")
    return Tasmota(connection, int(outlet), mac, has_password)


def password(options: Mapping[str, str]) -> str:
    if "password_script" not in options:
        return options.get("password", "")
    printed = try_run("sh", "-c", options["password_script"], seconds=10)
    if printed is None:
        raise PlugError("this node lacks the password of the plug; run `bricklayer apply`")
    return printed.rstrip("\r\n")
