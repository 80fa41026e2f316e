"""Keeps clients from the plain port of a program that listens on all addresses of the node."""

from __future__ import annotations

from ..commands import run, succeeds

TABLE = ("inet", "bricklayer-proxy")


def table(closed: list[tuple[int, list[str]]]) -> str:
    name, rules = " ".join(TABLE), ["type filter hook input priority filter - 1", 'iifname "lo" accept']
    for port, open_addresses in closed:
        rules += [f"{'ip6' if ':' in it else 'ip'} daddr {it} tcp dport {port} accept" for it in open_addresses]
        rules.append(f"tcp dport {port} reject with tcp reset")
    new = [f"table {name} {{", "chain input {", *rules, "}", "}"] if closed else []
    return "\n".join([f"table {name}", f"delete table {name}", *new, ""])


def close(closed: list[tuple[int, list[str]]]) -> None:
    run("nft", "--file", "-", stdin=table(closed))


def repair(closed: list[tuple[int, list[str]]]) -> None:
    """A restart of nftables.service removes all rules."""
    if closed and not succeeds("nft", "--terse", "list", "table", *TABLE):
        close(closed)
