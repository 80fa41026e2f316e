"""The fence agent `fence_bricklayer_plug`. It switches only a plug that was proven to power its target."""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Mapping
from contextlib import suppress

from .connection import PlugError
from .devices import Plug, Reading, connect
from .records import Settings, powers, read_settings

# After this time, the plug switches on by itself. It is long enough for the firmware to notice the loss of power.
OFF_SECONDS = 20
# A power supply keeps an idle computer running for a moment. A node that has cut its own power must not outlive this.
DRAIN_SECONDS = 5.0
POLL_SECONDS = 0.5
# A running computer draws more.
OFF_WATTS = 1.0
GLUSTERD_PORT = 24007
PROBE_SECONDS = 1.0
STATUS_OFF = 2

OPTIONS = {
    "action": "Fencing action",
    "delay": "Seconds to wait before fencing",
    "ip": "Address of the plug",
    "ipport": "TCP port of the plug",
    "nodename": "Node that the plug powers",
    "outlet": "Number of the outlet, from 1",
    "password": "Password of the plug",
    "password_script": "Command that prints the password",
    "username": "User of a Shelly Gen1, if it is not admin",
}
ACTIONS = ("on", "off", "reboot", "status", "monitor", "metadata")


def metadata() -> str:
    parameters = "".join(
        f'<parameter name="{name}" unique="0" required="{int(name == "ip")}"><content type="string"/>'
        f'<shortdesc lang="en">{text}</shortdesc></parameter>\n'
        for name, text in OPTIONS.items()
    )
    actions = "".join(f'<action name="{name}"/>\n' for name in ACTIONS)
    return (
        '<?xml version="1.0"?>\n<resource-agent name="fence_bricklayer_plug" shortdesc="Shelly and Tasmota plugs">\n'
        "<longdesc>Switches a node through a smart plug with a power meter.</longdesc>\n"
        f"<parameters>\n{parameters}</parameters>\n<actions>\n{actions}</actions>\n</resource-agent>"
    )


def is_off(reading: Reading) -> bool:
    return not reading.is_on and reading.watts < OFF_WATTS


def still_answers(address: str) -> bool:
    """Only an accepted connection counts, because a firewall can refuse one in the name of a dead node."""
    answered = threading.Event()

    def probe() -> None:
        with suppress(OSError), socket.create_connection((address, GLUSTERD_PORT), PROBE_SECONDS):
            answered.set()

    # The lookup of a name has no timeout.
    threading.Thread(target=probe, daemon=True).start()
    return answered.wait(PROBE_SECONDS)


def confirm_off(plug: Plug, target: str, address: str) -> None:
    """Only readings count as evidence. If the plug is on again before they are complete, the fencing fails."""
    deadline, off_since = time.monotonic() + OFF_SECONDS, None
    while True:
        asked = time.monotonic()
        reading = plug.read()
        if not reading.is_on and off_since is None:
            off_since = time.monotonic()
        if off_since is not None and is_off(reading) and asked - off_since >= DRAIN_SECONDS - PROBE_SECONDS:
            break
        if reading.is_on and off_since is not None:
            raise plug.connection.error(f"was on again before {target} was certainly off; check its meter and timers")
        if asked > deadline:
            raise plug.connection.error(f"does not switch off: it still shows {reading.watts:.0f} W")
        time.sleep(POLL_SECONDS)
    if still_answers(address):
        raise plug.connection.error(f"is off, but {target} still runs; it has a battery, a UPS or a second power cord")


def plug_of(target: str, options: Mapping[str, str], settings: Settings) -> Plug:
    plug = connect(options)
    if target != settings.node and powers(plug, settings.node):
        raise plug.connection.error(f"powers {settings.node} and not {target}; swap the addresses in the spec")
    if not powers(plug, target):
        raise plug.connection.error(f"is not known to power {target}; run `bricklayer apply`, which measures that")
    return plug


def run(options: Mapping[str, str]) -> int:
    action, target = options.get("action", "reboot"), options.get("nodename", "")
    if action not in ACTIONS:
        raise PlugError(f"Unrecognised action '{action}'")
    if action == "metadata":
        print(metadata())
        return 0
    if action == "monitor":
        connect(options).read()
        return 0
    settings = read_settings()
    if target not in settings.addresses:
        raise PlugError(f"`nodename` must be one of {', '.join(settings.addresses)}")
    if action in ("off", "reboot"):
        time.sleep(float(options.get("delay", "0").rstrip("s")))
    plug = plug_of(target, options, settings)
    before = plug.read()
    if action == "status":
        has_load = before.is_on and before.watts >= OFF_WATTS
        print(f"Status: {'ON' if has_load else 'OFF'}")
        return 0 if has_load else STATUS_OFF
    if action == "on":
        plug.switch(on=True)
        if not plug.read().is_on:
            raise plug.connection.error("does not switch on")
        return 0
    if action == "off":
        plug.switch(on=False)
    else:
        plug.interrupt(OFF_SECONDS)
    confirm_off(plug, target, settings.addresses[target])
    if action == "reboot" and not before.is_on:
        # The vendors do not say whether the timer also starts for a relay that is off. The node is fenced in any case.
        with suppress(PlugError):
            plug.switch(on=True)
    return 0
