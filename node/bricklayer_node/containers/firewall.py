"""Opens the published ports of containers, and no others.

Podman forwards any packet to a container, and turns the node into a router. A table of nftables ends both. A firewall
such as ufw drops all that is forwarded, so iptables gets rules behind its own.
"""

from __future__ import annotations

import re
import socket
from pathlib import Path

from ..commands import run, succeeds
from ..files import locked, read_text, replace_file
from . import outgoing
from .podman import podman

TABLE = ("inet", "bricklayer-containers")
STATE = Path("/run/bricklayer/containers")
# The interfaces between which the node did not route before its first container.
UNROUTED = STATE / "unrouted"
# The third byte of each private network.
NUMBERS = range(128, 256)
# In the form that `iptables -S` prints.
FORWARD = [
    rule
    for bridge in ("podman0", "podman-+")
    for rule in (
        f"FORWARD -i {bridge} -j ACCEPT",
        f"FORWARD -o {bridge} -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j ACCEPT",
    )
]
NAME_SERVER = [f"INPUT -i podman-+ -p {it} -m {it} --dport 53 -j ACCEPT" for it in ("udp", "tcp")]
PORT_FILES = ("etc/systemd/system/bricklayer-container-*.service", "run/bricklayer-compose-*/settings")
PUBLISHED = re.compile(r'"--publish=([\d.]+:[\d-]+:[\d-]+/udp)"')


def bridge(number: int) -> str:
    return f"podman-{number}"


def unrouted_interfaces() -> list[str]:
    if not UNROUTED.exists():
        is_router = Path("/proc/sys/net/ipv4/ip_forward").read_text().strip() != "0"
        names = [it for _, it in socket.if_nameindex() if it != "lo" and '"' not in it and not it.startswith("podman")]
        replace_file(
            UNROUTED, " ".join(it for it in names if not is_router and not Path(f"/sys/class/net/{it}/master").exists())
        )
    return UNROUTED.read_text().split()


def table(unrouted: list[str]) -> str:
    def names(all: list[str]) -> str:
        return "{ " + ", ".join(all) + " }"

    # With br_netfilter, the packets within a bridge also count as forwarded.
    same_bridge = [f'"{it}" . "{it}"' for it in ("podman0", *map(bridge, NUMBERS))]
    quoted = [f'"{it}"' for it in unrouted if len(unrouted) > 1]
    rules = [
        "type filter hook forward priority filter - 1",
        "ct state established,related accept",
        "ct original ip daddr 127.0.0.0/8 drop",
        "ct status dnat accept",
        f"iifname . oifname {names(same_bridge)} accept",
        'oifname "podman0" drop',
        'oifname "podman-*" drop',
        *(
            f"iifname {one} oifname {names([it for it in quoted if it != one])} meta nfproto ipv4 drop"
            for one in quoted
        ),
    ]
    name = " ".join(TABLE)
    return "\n".join(
        [f"table {name}", f"delete table {name}", f"table {name} {{", "chain forward {", *rules, "}", "}", ""]
    )


def install() -> None:
    with locked(STATE / "lock"):
        run("nft", "--file", "-", stdin=table(unrouted_interfaces()))
        present = run("iptables", "--wait", "-S").splitlines()
        added = [
            f"{verb} {it}"
            for verb, all in (("-A", FORWARD), ("-I", NAME_SERVER))
            for it in all
            if f"-A {it}" not in present
        ]
        if added:
            run("iptables-restore", "--wait", "--noflush", stdin="\n".join(["*filter", *added, "COMMIT", ""]))


def is_lost() -> bool:
    """A restart of nftables.service removes all rules, also those of Podman."""
    return UNROUTED.exists() and not succeeds("nft", "--terse", "list", "table", *TABLE, seconds=5)


def repair() -> None:
    print("the firewall has lost the rules for containers: adding them again")
    install()
    outgoing.restore()
    podman("network", "reload", "--all")
    forget_flows(
        *(it for unit in PORT_FILES for file in Path("/").glob(unit) for it in PUBLISHED.findall(read_text(file)))
    )


def check_local_ports(*ports: str) -> None:
    """Podman reserves no port. One on an address that all programs share would take the clients of another one.

    Each port has the form of Podman's `--publish`.
    """
    for address, outside, inside in (it.rsplit(":", 2) for it in ports if it.startswith(("127.0.0.1:", "0.0.0.0:"))):
        first, _, last = outside.partition("-")
        is_udp = inside.endswith("/udp")
        for port in range(int(first), int(last or first) + 1):
            with socket.socket(type=socket.SOCK_DGRAM if is_udp else socket.SOCK_STREAM) as probe:
                # Connections that have just ended are no obstacle.
                probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, not is_udp)
                try:
                    probe.bind((address, port))
                except OSError as error:
                    raise OSError(f"{address}:{port} cannot be published: {error.strerror}") from None


def forget_flows(*ports: str) -> None:
    """The kernel sends the UDP packets of a steady client to where its first one went, even if that was nowhere.

    Each port has the form of Podman's `--publish`.
    """
    for address, outside, _ in (it.rsplit(":", 2) for it in ports if it.endswith("/udp")):
        matches = [] if address == "0.0.0.0" else ["--orig-dst", address]
        # It fails if there is no such flow.
        succeeds("conntrack", "--delete", "--proto", "udp", *matches, *([] if "-" in outside else ["--dport", outside]))
