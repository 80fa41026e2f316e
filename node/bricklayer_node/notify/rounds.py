"""One round: observes the cluster, announces what is due, and delivers what is waiting."""

from __future__ import annotations

import json
import time
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from functools import partial
from pathlib import Path

from ..files import age_of, make_folder, read_json, replace_file
from ..pacemaker import observe_cluster
from .causes import find_causes
from .channels import Channel
from .cluster_checks import awaited_nodes, check_cluster, find_events
from .delivery import Courier
from .findings import EXPECTED_SECONDS, Announcement, Finding, Site
from .incidents import Review, Work
from .ledger import Ledger, Message
from .node_checks import NodeChecks
from .peers import Report, fetch_reports, is_watched_by_others, publish
from .service_checks import ServiceChecks
from .situation import derive
from .system import STORED, VOLATILE, in_children

MARKERS = Path("/var/lib/bricklayer")
# A node announces only what the nodes before it have missed for this long.
HEAD_START = 90
NODE_CHECK_SECONDS = 25
AFTER_WORK_SECONDS = 60


@dataclass
class Memory:
    """What this node keeps between its rounds, until it reboots."""

    started: float = field(default_factory=time.time)
    joined: float = field(default_factory=time.time)
    next_check: float = 0
    findings: list[Finding] = field(default_factory=list)
    events: list[Finding] = field(default_factory=list)
    causes: list[Finding] = field(default_factory=list)
    noticed: dict[str, float] = field(default_factory=dict)
    seen: dict[str, float] = field(default_factory=dict)
    owners: dict[str, str] = field(default_factory=dict)
    since: dict[str, float] = field(default_factory=dict)
    arrivals: dict[str, float] = field(default_factory=dict)
    retries: dict[str, tuple[float, float]] = field(default_factory=dict)

    @staticmethod
    def load() -> Memory:
        with suppress(TypeError):
            memory = Memory(**read_json(VOLATILE / "memory"))
            memory.findings = [Finding(*it) for it in memory.findings]
            memory.events = [Finding(*it) for it in memory.events]
            memory.causes = [Finding(*it) for it in memory.causes]
            return memory
        return Memory()


def planned_work() -> Work:
    """Each use of the lease touches its lock. A run that was killed leaves the lease, or the folder of its drill."""
    if age_of(MARKERS / "drill/service") < EXPECTED_SECONDS:
        return Work.DRILL
    limit = EXPECTED_SECONDS if Path("/run/bricklayer/lease").exists() else AFTER_WORK_SECONDS
    return Work.CHANGE if age_of(Path("/run/bricklayer/lock")) < limit else Work.NONE


def store_ledger(text: str) -> None:
    # A writer that a slow disk has held up was killed, and has left its draft.
    for draft in make_folder(STORED).glob(".ledger*"):
        draft.unlink()
    replace_file(STORED / "ledger", text)


class Round:
    def __init__(self, site: Site, channels: list[Channel]) -> None:
        make_folder(VOLATILE)
        self.site, self.memory = site, Memory.load()
        self.is_drained = (MARKERS / "drained").exists()
        # A drained node does not watch the others, so its heartbeat would hide their loss.
        self.channels = [it for it in channels if not (it.is_heartbeat and self.is_drained)]
        self.cluster = observe_cluster(with_constraints=True)
        self.ledger = Ledger()
        for folder in (STORED, VOLATILE):
            self.ledger.merge(read_json(folder / "ledger"))
        self.reports: dict[str, Report] = {}

    def run(self) -> bool:
        """Returns whether the next round should follow soon."""
        site, memory, cluster = self.site, self.memory, self.cluster
        if not cluster:
            memory.joined = time.time()
        is_out = self.is_drained or (MARKERS / "stopped").exists() or (not cluster and is_watched_by_others())
        if is_out:
            memory = self.memory = Memory(retries=memory.retries, arrivals=memory.arrivals)
        else:
            self.check_node()
        self.exchange()
        review = None if is_out else self.review()
        posted = self.announce(review) if review else None
        courier = Courier(self.ledger, memory.arrivals, memory.retries, bool(review and review.expects_alarm()))
        courier.deliver(self.channels, site.node, sorted(self.reports), posted)
        memory.arrivals = courier.arrivals
        self.share()
        replace_file(VOLATILE / "memory", json.dumps(asdict(memory)))
        rows = (f"waiting\t{it.name}\t{len(self.ledger.waiting(it.name))}\n" for it in self.channels)
        replace_file(VOLATILE / "queues", "".join(rows))
        return bool(review and review.changes) or any(map(courier.has_work, self.channels))

    def check_node(self) -> None:
        memory, headlines = self.memory, self.ledger.announced()
        memory.noticed = {key: memory.noticed.get(key, time.time()) for key in headlines}
        if self.cluster:
            memory.causes = find_causes(self.cluster, self.site.node, memory.causes)
        if time.monotonic() >= memory.next_check:
            announced = {key: Announcement(text, memory.noticed[key]) for key, text in headlines.items()}
            memory.findings = NodeChecks(self.site, self.cluster, announced).run()
            memory.next_check = time.monotonic() + NODE_CHECK_SECONDS

    def exchange(self) -> None:
        if self.cluster:
            self.reports = fetch_reports(self.cluster.online)
        for report in self.reports.values():
            self.ledger.merge(report.ledger)
        self.share()

    def share(self) -> None:
        report = Report(self.memory.joined, self.memory.findings + self.memory.causes, self.ledger.copy())
        if self.cluster:
            publish(report, self.reports.get(self.site.node))
        self.reports[self.site.node] = report
        text = json.dumps(report.ledger)
        replace_file(VOLATILE / "ledger", text)
        # A root disk that is full or stalled is a reason for a message, so it must not prevent one.
        if read_json(STORED / "ledger") != json.loads(text):
            in_children({"ledger": partial(store_ledger, text)}, 2)

    def review(self) -> Review:
        memory, work = self.memory, planned_work()
        if self.cluster and self.cluster.has_dc:
            new = list(find_events(self.cluster, memory.seen, memory.owners, memory.started))
            memory.events += [it for it in work.unplanned(memory.events + new) if it in new]
        announced = self.ledger.announced().keys()
        memory.events = [it for it in memory.events if announced.isdisjoint([it.key, *it.causes])]
        reported = [it for _, report in sorted(self.reports.items()) for it in report.findings]
        if self.cluster:
            memory.events = list(map(ServiceChecks(self.cluster, reported).explained, memory.events))
        awaited = awaited_nodes(self.cluster) if self.cluster else []
        findings = [*memory.events, *check_cluster(self.cluster, self.site, time.time(), reported, awaited), *reported]
        return Review(self.ledger, findings, work, memory.since, time.monotonic())

    def announce(self, review: Review) -> Message | None:
        # The oldest member has seen the most. A node without Pacemaker may have an outdated ledger.
        members = sorted(self.reports, key=lambda node: (self.reports[node].joined, node))
        news = review.announce(HEAD_START * (members.index(self.site.node) if self.cluster else 1))
        if not news:
            return None
        situation = derive(self.site, self.cluster, news.present)
        title, body = news.title(self.site, situation), news.body(self.site, situation, time.strftime("%F %T %Z"))
        print(title)
        message = self.ledger.post(
            title, body, bool(news.begun), [it.name for it in self.channels if not it.is_heartbeat]
        )
        self.share()
        return message
