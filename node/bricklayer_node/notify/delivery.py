"""Decides which node delivers a message and when, and records the results for `status`."""

from __future__ import annotations

import time
from contextlib import suppress
from functools import partial

from ..files import replace_file
from .channels import Channel, Receipt
from .ledger import Ledger, Message
from .system import STORED, VOLATILE, in_children

SEND_SECONDS = 20
# A delivery begins in the first half of a turn, and so ends within it.
TURN_SECONDS = 2 * SEND_SECONDS
LONGEST_BACKOFF = 600
# Every second run of the timer.
HEARTBEAT_SECONDS = 50


def send_all(messages: dict[Channel, Message]) -> dict[Channel, Receipt]:
    outcomes = in_children({f"send.{it.name}": partial(it.send, messages[it]) for it in messages}, SEND_SECONDS)
    results = {it: Receipt(*value or (False, error)) for it, (value, error) in zip(messages, outcomes.values())}
    for channel, (_, reason, _) in results.items():
        failure = VOLATILE / f"failed.{channel.name}"
        if reason:
            replace_file(failure, reason)
            continue
        failure.unlink(missing_ok=True)
        with suppress(OSError):
            STORED.mkdir(parents=True, exist_ok=True)
            (STORED / f"worked.{channel.name}").touch()
    return results


class Courier:
    """The author of a message tries first. Then the nodes take turns, because only one may have a working network."""

    def __init__(
        self, ledger: Ledger, arrivals: dict[str, float], retries: dict[str, tuple[float, float]], expects_alarm: bool
    ) -> None:
        # `retries` has the time of the next attempt, and the last backoff.
        self.ledger, self.retries, self.now = ledger, retries, time.monotonic()
        self.expects_alarm = expects_alarm
        self.arrivals = {it.id: arrivals.get(it.id, self.now) for it in ledger.messages}

    def is_ready(self, channel: Channel) -> bool:
        # A successful `notify test` ends the backoff.
        must_pause = channel.is_heartbeat or (VOLATILE / f"failed.{channel.name}").exists()
        return not must_pause or self.now >= self.retries.get(channel.name, (0, 0))[0]

    def has_work(self, channel: Channel) -> bool:
        return self.is_ready(channel) and (channel.is_heartbeat or bool(self.ledger.waiting(channel.name)))

    def deliver(self, channels: list[Channel], node: str, nodes: list[str], posted: Message | None) -> None:
        has_turn = 0 <= time.time() % (TURN_SECONDS * len(nodes)) - TURN_SECONDS * nodes.index(node) < SEND_SECONDS
        # A new message does not inherit the backoff of an older one.
        for name in posted.awaited_by if posted else ():
            self.retries.pop(name, None)
        chosen = {}
        for channel in filter(self.has_work, channels):
            if channel.is_heartbeat:
                chosen[channel] = Message.unlisted("", "")
                continue
            oldest = self.ledger.waiting(channel.name)[0]
            # After a power cut, this node may not know that another one has delivered an all-clear.
            is_outdated = self.expects_alarm and not any(it.is_alarm for it in self.ledger.waiting(channel.name))
            is_due = has_turn and self.now - self.arrivals[oldest.id] > TURN_SECONDS and not is_outdated
            if oldest == posted or is_due:
                chosen[channel] = oldest
        receipts = self.send(chosen)
        # If the newest message gets through, the refusal was about the text. That message has all that is still open.
        refused = (it for it in chosen if receipts[it].is_refused and not it.is_heartbeat)
        waiting = {it: self.ledger.waiting(it.name) for it in refused}
        receipts.update(self.send({it: messages[-1] for it, messages in waiting.items() if len(messages) > 1}))
        for channel, receipt in receipts.items():
            backoff = min(max(2 * self.retries.pop(channel.name, (0, 0))[1], TURN_SECONDS), LONGEST_BACKOFF)
            if channel.is_heartbeat:
                self.retries[channel.name] = (self.now + HEARTBEAT_SECONDS, 0)
            elif receipt.is_delivered:
                for message in waiting.get(channel, [chosen[channel]]):
                    self.ledger.mark_delivered(message, channel.name)
            else:
                self.retries[channel.name] = (self.now + backoff, backoff)

    def send(self, messages: dict[Channel, Message]) -> dict[Channel, Receipt]:
        receipts = send_all(messages)
        for channel, receipt in receipts.items():
            if receipt.reason:
                print(f"the delivery to {channel.name} has failed: {receipt.reason}")
        return receipts
