"""What the cluster has announced, and what it still has to deliver. Each node has a copy.

Copies can be merged in any order and any number of times, so the nodes need no leader and survive a partition.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterable
from contextlib import suppress
from typing import Any, NamedTuple

LEDGER_VERSION = 1
KEPT_MESSAGES = 30


class Message(NamedTuple):
    serial: int
    id: str
    title: str
    body: str
    is_alarm: bool
    # The channels that do not have it yet.
    awaited_by: list[str]

    @staticmethod
    def unlisted(title: str, body: str) -> Message:
        return Message(0, uuid.uuid4().hex, title, body, False, [])


class Ledger:
    def __init__(self) -> None:
        # By key: how often the problem has begun or ended, and its headline while it lasts.
        self.problems: dict[str, tuple[int, str]] = {}
        self.messages: list[Message] = []

    def announced(self) -> dict[str, str]:
        return {key: headline for key, (_, headline) in self.problems.items() if headline}

    def note(self, key: str, headline: str) -> None:
        self.problems[key] = (self.problems.get(key, (0, ""))[0] + 1, headline)

    def post(self, title: str, body: str, is_alarm: bool, channels: list[str]) -> Message:
        # An all-clear that arrives this late, or for the second time after a boot, would mislead.
        self.add([it._replace(awaited_by=[]) for it in self.messages if is_alarm and not it.is_alarm])
        serial = max((it.serial for it in self.messages), default=0) + 1
        self.add([Message(serial, uuid.uuid4().hex, title, body, is_alarm, channels)])
        return self.messages[-1]

    def waiting(self, channel: str) -> list[Message]:
        return [it for it in self.messages if channel in it.awaited_by]

    def mark_delivered(self, message: Message, channel: str) -> None:
        self.add([message._replace(awaited_by=[it for it in message.awaited_by if it != channel])])

    def add(self, messages: Iterable[Message]) -> None:
        known = {it.id: it for it in self.messages}
        for message in messages:
            left = sorted(set(message.awaited_by) & set(known.get(message.id, message).awaited_by))
            known[message.id] = message._replace(awaited_by=left, body=message.body if left else "")
        self.messages = sorted(known.values())[-KEPT_MESSAGES:]

    def merge(self, copy: Any) -> None:
        """Skips a damaged copy. That can repeat a message, whereas a refusal would end all messages."""
        with suppress(TypeError, ValueError, KeyError, AttributeError):
            if copy["formatVersion"] == LEDGER_VERSION:
                for key, (count, headline) in copy["problems"].items():
                    self.problems[key] = max((int(count), str(headline)), self.problems.get(key, (0, "")))
                self.add(Message(*it) for it in copy["messages"])

    def copy(self) -> dict[str, object]:
        return {"formatVersion": LEDGER_VERSION, "problems": dict(self.problems), "messages": list(self.messages)}
