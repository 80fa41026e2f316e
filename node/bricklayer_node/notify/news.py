"""Writes the subject and the text of a message."""

from __future__ import annotations

from typing import NamedTuple

from .findings import Finding, Site, headline
from .situation import Situation

# The lines of services do not count.
LONGEST_LIST = 12
LABELS = {"healthy": "OK", "stopped": "OK", "atRisk": "AT RISK", "unknown": "UNKNOWN", "down": "DOWN"}


def capped(lines: list[str]) -> list[str]:
    return lines[:LONGEST_LIST] + ([f"and {len(lines) - LONGEST_LIST} more"] if len(lines) > LONGEST_LIST else [])


def first_lines(situation: Situation, site: Site) -> list[str]:
    """The paragraphs with the effect, the cause, the action, and the problems that have other causes."""
    lines = [f"{LABELS[situation.severity]}: {situation.effect}."]
    if situation.cause:
        lines.append(f"Cause: {situation.cause.rstrip('.')}.")
    if (action := situation.action) and (command := action["command"]):
        place = f"on {command['node']}, as root" if command["node"] else site.place()
        lines.append(f"Action: {action['advice']}. Type this {place}:\n\n    {command['line']}")
    elif action:
        lines.append(f"Action: {action['advice']}.")
    others = capped(situation.other_problems)
    return ["\n".join(lines), *(["\n- ".join(["Other problems:", *others])] if others else [])]


def shortened(finding: Finding) -> Finding:
    """The first lines already have the reason and the advice, except for a mere symptom."""
    is_symptom = finding.fault and finding.fault["kind"] == "symptom"
    return finding if finding.is_fine or is_symptom else finding._replace(text=finding.headline())


def service_line(name: str, findings: list[Finding]) -> str:
    """An outage says all about its service. Otherwise, the line has the last move and the last failure."""
    if outage := next((it for it in findings if it.key == f"service {name}" and not it.is_fine), None):
        return outage.text
    texts = {it.key: it.text for it in findings}
    first, *others = dict.fromkeys(texts[key] for key in sorted(texts, reverse=True))
    return ", and ".join([first, *(it.removeprefix(f"service {name} ") for it in others)])


def lines_of(findings: list[Finding], listed: set[str]) -> list[str]:
    """Leaves out the services and the other lines in `listed`, and adds its own to it."""
    others = list(dict.fromkeys(it.text for it in findings if not it.service() and it.text not in listed))
    listed.update(others)
    lines = capped(others)
    for name in sorted({it.service() for it in findings} - listed - {""}):
        lines.append(service_line(name, [it for it in findings if it.service() == name]))
        listed.add(name)
    return lines


class News(NamedTuple):
    begun: list[Finding]
    ended: list[Finding]
    lasting: list[Finding]
    # The problems that the situation follows from.
    present: list[Finding]

    def title(self, site: Site, situation: Situation | None) -> str:
        parts = [it.headline() for it in self.begun[:1]]
        if situation:
            first = situation.effect + (f" ({headline(situation.cause)})" if situation.cause else "")
            # An earlier problem can be worse than the one that this message is about.
            parts = [first, *(f"new: {it}" for it in parts if self.lasting and it not in first)]
        if self.ended:
            ended = min(self.ended, key=lambda it: not it.key.startswith("node "))
            word = "resolved" if self.begun or self.lasting or self.present else "all clear"
            parts.append(f"{word}: {ended.headline()}")
        return f"{site.cluster}: {'; '.join(parts)}"

    def body(self, site: Site, situation: Situation | None, when: str) -> str:
        parts = [*(first_lines(situation, site) if situation else ()), f"{site.node} reports at {when}."]
        listed: set[str] = set()
        for heading, findings in (("New", self.begun), ("Resolved", self.ended), ("Still open", self.lasting)):
            if lines := lines_of(list(map(shortened, findings)) if situation else findings, listed):
                parts.append("\n- ".join([f"{heading}:", *lines]))
        return "\n\n".join([*parts, f"For details, run {site.command('status')} {site.place()}.\n"])
