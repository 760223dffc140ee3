"""Judges a history. No I/O."""
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import groupby, pairwise
from math import inf

from app import WEB
from history import Divergence, History, Interval, Loss, Report, Request, Span

# `status` may take a minute to report something that could still be starting.
STATUS_GRACE = 75
# A client keeps failing while its failures are at most this far apart.
FAILURE_GAP = 10
# A failure this soon after a container's exit may keep the scheduler from learning of it.
RESULT_DELAY = 2

Finding = tuple[str, str, Interval, str]  # kind, subject, when, text


@dataclass(frozen=True)
class Violation:
    kind: str
    subject: str
    circumstances: frozenset[str]
    text: str

    def __str__(self) -> str:
        return f"{self.kind} {self.subject}: {self.text} [{' '.join(sorted(self.circumstances))}]"


def diverged_rows(history: History, divergence: Divergence | Loss) -> set[int]:
    """The rows that the old container has acknowledged since the restore, or since the standby's copy."""
    return {r.row for r in history.requests if (r.target, r.host) == (divergence.store, divergence.node) and not r.error and r.overlaps(divergence)}


def required_rows(history: History, store: str, time: float) -> set[int]:
    """The rows that a read or a copy must have if it starts at `time`."""
    rows: set[int] = set()
    since = -inf
    resets = [reset for reset in history.resets if reset.store == store and reset.start < time]
    if resets:
        last = resets[-1]
        rows, since = required_rows(history, store, last.saved), last.end
        if not last.succeeded:  # it may or may not have taken effect
            rows &= required_rows(history, store, last.start)
    rows |= {r.row for r in history.requests if r.target == store and not r.error and since < r.start and r.end < time}
    for divergence in history.divergences:
        diverged = diverged_rows(history, divergence)
        rows -= diverged if time < divergence.end else diverged & divergence.kept
    for loss in history.losses:
        rows -= diverged_rows(history, loss)
    return rows


def hidden_rows(history: History, served: frozenset[int]) -> set[int]:
    """Of the rows that db has left on another node, those that it does not serve and that were in no listed copy.

    A later command that replaces the data may have dropped the ones that it served."""
    resets = [reset.start for reset in history.resets if reset.store == "db"]
    losses = [loss for loss in history.losses if loss.store == "db" and not any(start > loss.start for start in resets)]
    return {row for loss in losses for row in diverged_rows(history, loss)} - served - history.recovered


def lost_writes(history: History) -> Iterator[Finding]:
    reported: set[int] = set()
    previous: dict[str, float] = {}
    for read in history.reads:
        lost = required_rows(history, read.store, read.start) - read.rows - reported
        if lost:
            reported |= lost
            yield ("lost-write", read.store, Interval(previous.get(read.store, 0), read.end),
                   f"{len(lost)} acknowledged rows are missing, from {min(lost)} to {max(lost)}")
        previous[read.store] = read.end


def wrong_releases(history: History) -> Iterator[Finding]:
    for release, since in history.rejected.items():
        responses, runs = ([r for r in records if r.release == release and r.start > since] for records in (history.requests, history.job_runs))
        # One run of the job may have been created before the rejection.
        for r in responses[:1] + runs[1:2]:
            yield "rejected-release", r.target, r, f"release {release} runs after its rejection"
    for stage in history.canaries:
        exposed = [r for r in history.requests if r.target == "port" and r.release == stage.release and r.end < stage.end]
        if exposed:
            kind = "defect-promoted" if stage.defective else "canary-exposed"
            yield kind, "port", exposed[0], f"release {stage.release} serves the published port, and has not passed its canary stage"


def wrong_definitions(history: History) -> Iterator[Finding]:
    """Each at its first appearance, because later containers only repeat it."""
    seen = set(history.deployed)
    for report in history.reports:
        if report.definition not in seen:
            seen.add(report.definition)
            service, version, secrets = report.definition
            yield ("never-deployed", service, Interval(report.start, report.start),
                   f"version {version} runs with {' and '.join(secrets) or 'no secrets'}, which it was not deployed with")


def reports_of(history: History, service: str, release: int) -> list[Report]:
    """Without one-off containers, which run the definition in the operator's checkout."""
    return [r for r in history.reports if r.definition[:2] == (service, str(release)) and not r.one_off]


def rejected_services(history: History) -> Iterator[Finding]:
    """For the services that clients do not see."""
    for release, since in history.rejected.items():
        for report in [r for r in reports_of(history, "api", release) if r.end > since][:1]:
            time = max(since, report.start)
            yield "rejected-release", "api", Interval(time, time), f"release {release} runs after its rejection"
    for release in history.bad_migrations:
        for previous, run in pairwise(reports_of(history, "migrate", release)):
            result_may_be_lost = any(span.victims and span.overlaps(Interval(previous.start, previous.end + RESULT_DELAY)) for span in history.spans)
            if not result_may_be_lost:
                yield "rejected-release", "migrate", run, f"the failed migration of release {release} runs again"


def explains(span: Span, request: Request) -> bool:
    if not span.overlaps(request):
        return False
    if request.target in span.downtime:
        return True
    # Any node may have a web replica. A store is affected only by its own node, and by the one that the client connects to.
    return bool(span.victims if request.target in WEB else span.victims & {request.node, request.host})


def failed_requests(history: History) -> Iterator[Finding]:
    defective = {stage.release for stage in history.canaries if stage.defective}  # wrong_releases judges their responses
    for r in history.requests:
        if r.error and r.release not in defective and not any(explains(span, r) for span in history.spans):
            yield "failed-request", r.target, r, f"{r.error} through m{r.node}"


def false_health(history: History) -> Iterator[Finding]:
    stops = [span for span in history.spans if span.stopped]
    failures = sorted((r for r in history.requests if r.error and not any(explains(span, r) for span in stops)), key=lambda r: r.start)
    for health, group in groupby(history.statuses, lambda status: status.health):
        if health != "healthy":
            continue
        statuses = list(group)
        outages: dict[str, Interval] = {}
        for r in failures:
            if not statuses[0].end <= r.start <= statuses[-1].start:
                continue
            outage = outages.setdefault(r.target, Interval(r.start, r.start))
            if outage.end - outage.start < STATUS_GRACE:
                outages[r.target] = Interval(outage.start if r.start - outage.end <= FAILURE_GAP else r.start, r.start)
        for target, outage in outages.items():
            if outage.end - outage.start >= STATUS_GRACE:
                yield "false-health", target, outage, f"status was healthy while requests failed for {STATUS_GRACE} s"


def unfinished(history: History) -> Iterator[Finding]:
    for command in history.commands:
        if command.code is None:
            yield "command-hangs", command.line.split()[0], command, f"`{command.line}` did not end"
        elif command.code < 0:
            yield "command-crashes", command.line.split()[0], command, f"`{command.line}` died of signal {-command.code}"
    for unmet in history.unmet:
        yield unmet.kind, unmet.subject, unmet, unmet.text


def judge(history: History) -> list[Violation]:
    """The first violation of each kind, subject and set of circumstances."""
    found: dict[object, Violation] = {}
    for rule in (lost_writes, wrong_releases, wrong_definitions, rejected_services, failed_requests, false_health, unfinished):
        for kind, subject, when, text in rule(history):
            spans = [span for span in history.spans if span.overlaps(when)]
            circumstances = history.features | {span.name for span in spans} | {"failure" for span in spans if span.victims}
            found.setdefault((kind, subject, circumstances), Violation(kind, subject, circumstances, f"at {when.start:.1f} s, {text}"))
    return list(found.values())
