"""`notify run` works until the cluster is calm. `notify test` sends a message to each channel."""

from __future__ import annotations

import json
import time
from pathlib import Path

from ..commands import PROGRAMS
from ..files import age_of, read_text
from .channels import Channel
from .delivery import send_all
from .findings import Site
from .ledger import Message
from .rounds import Round
from .system import SETTINGS

ALERT_FILE = Path("/run/crm/bricklayer-alert")
ROUND_SECONDS = 5
AFTER_ALERT_SECONDS = 20
# The next run starts with the program that `apply` has installed meanwhile.
LONGEST_RUN = 600


def read_site() -> Site:
    names = json.loads((SETTINGS / "site").read_bytes())
    return Site(**names, spec=read_text(SETTINGS / "spec").strip(), has_controls=(PROGRAMS / "bricklayer").exists())


def read_channels() -> list[Channel]:
    return [Channel(file) for file in sorted(SETTINGS.glob("*.json"))]


def run() -> None:
    deadline = time.monotonic() + LONGEST_RUN
    while time.monotonic() < deadline:
        if not Round(read_site(), read_channels()).run() and age_of(ALERT_FILE) > AFTER_ALERT_SECONDS:
            return
        time.sleep(ROUND_SECONDS)


def test() -> None:
    site = read_site()
    body = f"{site.node} can reach you. There is nothing to do.\n"
    message = Message.unlisted(f"{site.cluster}: test from {site.node}", body)
    for channel, receipt in send_all(dict.fromkeys(read_channels(), message)).items():
        print(channel.name, receipt.reason or "-", sep="\t")


def main(command: str) -> None:
    {"run": run, "test": test}[command]()
