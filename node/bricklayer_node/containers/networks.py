"""The private networks of services.

They are parts of Podman's default network, 10.88.0.0/16, so that one line admits all containers to a database.
`podman network create` would refuse that, so this writes their files.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterable
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path
from typing import Any, NamedTuple

from ..commands import run
from ..files import locked, make_folder, read_json, replace_file
from . import firewall
from .settings import Definition

FOLDER = Path("/etc/containers/networks")


class Network(NamedTuple):
    name: str
    subnet: IPv4Network
    gateway: IPv4Address


def ensure(name: str, wishes: dict[str, Any]) -> Network:
    """A network keeps its bridge, which Podman needs to remove a container that a power cut has left."""
    file = make_folder(FOLDER) / f"{name}.json"
    with locked(firewall.STATE / "lock"):
        old = read_json(file)
        taken = {read_json(it).get("network_interface") for it in FOLDER.glob("*.json") if it != file}
        free = [it for it in firewall.NUMBERS if firewall.bridge(it) not in taken]
        if not free:
            unused = f"delete those of removed services in {FOLDER}"
            raise OSError(f"this node has all {len(firewall.NUMBERS)} possible networks of containers: {unused}")
        number = next((it for it in free if firewall.bridge(it) == old.get("network_interface")), free[0])
        subnet = IPv4Network(wishes.get("subnet") or f"10.88.{number}.0/24")
        gateway = IPv4Address(wishes.get("gateway") or subnet[1])
        new = {
            "name": name,
            "id": hashlib.sha256(name.encode()).hexdigest(),
            "driver": "bridge",
            "network_interface": firewall.bridge(number),
            "subnets": [{"subnet": str(subnet), "gateway": str(gateway)}],
            "internal": wishes.get("internal", False),
            "dns_enabled": True,
            "ipam_options": {"driver": "host-local"},
        }
        if new != old:
            replace_file(file, json.dumps(new))
    return Network(name, subnet, gateway)


def check_subnets(containers: Iterable[Definition]) -> None:
    """The bridge of a subnet would take the traffic of a network of the node."""
    subnets = {IPv4Network(it["subnet"]) for own in containers for it in own.networks.values() if it["subnet"]}
    for route in json.loads(run("ip", "-4", "-json", "route")) if subnets else []:
        if route["dst"] != "default" and not route.get("dev", "").startswith("podman"):
            # A wider route through a gateway only loses these addresses.
            own = IPv4Network(route["dst"])
            if any(own.subnet_of(it) or (own.overlaps(it) and "gateway" not in route) for it in subnets):
                raise OSError(f"a `subnet` in the Compose file overlaps {own} of this node: change or remove it")


def prepare(*names: str) -> None:
    firewall.install()
    for name in names:
        ensure(name, {})


class Attachment(NamedTuple):
    network: Network
    address: IPv4Address
    aliases: list[str]
    is_internal: bool

    def option(self) -> str:
        """With the same MAC address, the other containers reach a new one at once."""
        mac = "02:42:" + self.address.packed.hex(":")
        settings = [f"ip={self.address}", f"mac={mac}", *(f"alias={it}" for it in self.aliases)]
        return f"--network={self.network.name}:{','.join(settings)}"


def sources(all: dict[str, Definition], attachments: dict[str, list[Attachment]]) -> dict[str, str]:
    """The outgoing address of each subnet that has one."""
    pairs = ((it, pair) for it in all.values() for pair in zip(it.networks, attachments[it.name]))
    return {str(own.network.subnet): it.outgoing[name] for it, (name, own) in pairs if name in it.outgoing}


def join(name: str, container: str) -> Attachment:
    """Each `container` of a service has its own program. These share a network, and a list of their addresses in it."""
    network, file = ensure(name, {}), firewall.STATE / f"{name}.addresses"
    with locked(firewall.STATE / "lock"):
        numbers = read_json(file)
        number = numbers.setdefault(container, len(numbers))
        replace_file(file, json.dumps(numbers))
    return Attachment(network, network.subnet[-2 - number], [container], False)


class Addresses:
    """A container keeps its address while the application runs, because nginx and others look a name up only once."""

    def __init__(self, service: str) -> None:
        self.service = service
        self.assigned: dict[tuple[str, str], IPv4Address] = {}

    def attach(self, all: dict[str, Definition]) -> dict[str, list[Attachment]]:
        if any(it.is_short_form for it in all.values()):
            return {it.name: [join(name, it.name) for name in it.networks] for it in all.values()}
        wishes = {(it.name, name): wish for it in all.values() for name, wish in it.networks.items()}
        networks = {name: wish for (_, name), wish in wishes.items()}
        made = {name: ensure(f"bricklayer-{self.service}_{name}", wish) for name, wish in networks.items()}
        fixed = {key: IPv4Address(wish["address"]) for key, wish in wishes.items() if wish["address"]}
        kept = {key: it for key, it in self.assigned.items() if key in wishes and it in made[key[1]].subnet}
        self.assigned = {**{key: it for key, it in kept.items() if it not in fixed.values()}, **fixed}
        attachments: dict[str, list[Attachment]] = {name: [] for name in all}
        for key, wish in wishes.items():
            network = made[key[1]]
            address = self.assigned.get(key) or self.assigned.setdefault(key, self.last_free(network))
            attachments[key[0]].append(Attachment(network, address, wish["aliases"], wish["internal"]))
        return attachments

    def last_free(self, network: Network) -> IPv4Address:
        """Users choose the first ones."""
        taken = {network.gateway, *self.assigned.values()}
        candidates = (network.subnet[-1 - it] for it in range(1, network.subnet.num_addresses - 1))
        if not (address := next((it for it in candidates if it not in taken), None)):
            raise OSError(f"the subnet {network.subnet} has too few addresses: make it larger, or remove `subnet`")
        return address
