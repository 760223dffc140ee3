"""The wait after each step, until everything works that should. Downtime ends at a checkpoint, not after a fixed time."""
import asyncio
from collections.abc import Awaitable, Callable
from itertools import dropwhile

import app
import diverged
import failovers
import reports
import side_apps
from history import Probe, Request, Span, Unmet
from oracle import hidden_rows
from world import World

PATIENCE = 120  # seconds; more than oracle.STATUS_GRACE plus clients.REQUEST_LIMIT
# A probe works after this many successes in a row. Requests to web are spread over its replicas.
STREAKS = {"route": 10, "port": 6}
STORE_STREAK = 2
SILENCE = 3  # seconds without a report, after which a container has stopped
EXIT_NOT_READY = 6
# These problems describe a failed operation, and last until the operator repeats it.
OPERATION_PROBLEMS = ("rollout.", "job.", "backup.", "snapshot.", "service.")

Complaints = dict[tuple[str, str], str]  # (kind, subject): text


async def eventually(world: World, check: Callable[[], Awaitable[Complaints]]) -> bool:
    start = world.clock.now()
    while complaints := await check():
        waited = world.clock.now() - start
        if waited > PATIENCE:
            world.history.unmet += [Unmet(start, start + waited, kind, subject, text) for (kind, subject), text in complaints.items()]
            return False
        await asyncio.sleep(0.3 if waited < 10 else 2)
    return True


def cordon_blocked_a_command(world: World) -> bool:
    """A cordon or drain came during a command. If that had stopped a store already, its successor waits for the node."""
    cordons = [cordon.start for cordon, until in world.open if until == "activate"]
    steps = [step for step in world.history.spans if step.name in ("cordon", "drain") and any(step.start <= t <= step.end for t in cordons)]
    return any(command.code == EXIT_NOT_READY and step.overlaps(command) for step in steps for command in world.history.commands)


def switched_off(world: World) -> set[str]:
    """The targets that the operator has stopped, or whose restart a failure or a cordon may be blocking."""
    blocked = world.failures or cordon_blocked_a_command(world)
    return {target for span, until in world.open if isinstance(span, Span) and (until == "start" or blocked) for target in span.downtime}


def must_work(world: World, probe: Probe) -> bool:
    target, node = probe
    victims, hosts = world.victims(), world.clients.hosts
    if target in switched_off(world) or node in victims or len(world.failures) > 1:
        return False
    if target not in app.WEB:
        return hosts[target] not in victims
    if "web-needs-db" in world.features and hosts["db"] in victims:
        return False
    return all(failure.evicts for failure in world.failures) or bool(world.web_hosts - victims)


def latest_requests(world: World, probe: Probe) -> list[Request]:
    """The probe's last streak of requests, without the newest ones if they are still in flight."""
    requests = dropwhile(lambda request: request.error == "pending", reversed(world.clients.sent[probe][-100:]))
    return list(requests)[:STREAKS.get(probe[0], STORE_STREAK)]


def client_complaints(world: World, since: float) -> Complaints:
    complaints: Complaints = {}
    for probe in world.clients.probes():
        target, requests = probe[0], latest_requests(world, probe)
        errors = [r.error or "no response" for r in requests if r.error or r.start < since] if requests else ["no response"]
        if not world.failures and any(r.release in world.rejecting for r in requests):
            complaints["rejected-release", target] = "a rejected release keeps serving"
        elif errors and must_work(world, probe):
            complaints["outage", target] = f"requests through m{probe[1]} keep failing: {errors[-1]}"
        elif errors and target not in switched_off(world) and world.history.statuses[-1].health == "healthy":
            complaints["false-health", target] = f"status is healthy while requests through m{probe[1]} keep failing"
    if "job" in world.features and not world.failures and "job" not in switched_off(world):
        if not any(run.start > since for run in world.history.job_runs):
            complaints["outage", "job"] = "the scheduled job does not run"
    # This also shows that the containers' reports arrive.
    for service in ({"db"} | world.features & {"api"}) - switched_off(world):
        if not world.failures and not reports.versions(world.history, service, since):
            complaints.setdefault(("outage", service), "no container reports that it runs")
    return complaints


async def status_complaints(world: World, tolerated: tuple[str, ...]) -> Complaints:
    silent = {node for failure in world.failures if failure.silences for node in failure.victims}
    if switched_off(world) & app.WEB:
        tolerated += ("route.",)
    if {"cordoned", "drained"} & set(world.circumstances()):
        tolerated += ("standby.missing", "standby.no_room")  # that node may be the standby
    if not world.failures:
        await side_apps.remove(world)
    if world.has_source:
        tolerated += ("source.",)
    if world.history.divergences or world.history.losses:
        tolerated += (diverged.PROBLEM,)  # the checkpoint resolves it
    if world.workers:
        tolerated += ("standby.no_quorum",)
    for node in set(world.nodes) - silent - world.workers:
        status = await world.status(node)
        if diverged.WRITES_LOST in status.problems and not world.failures:
            await diverged.recover_lost_writes(world)
        if not status.health:
            return {("no-status", "status"): f"status keeps failing on m{node}: {status.problems[0]}"}
        problems = [code for code in status.problems if not code.startswith(tolerated)]
        if problems and not world.failures:
            return {("stays-unhealthy", code): "status reports this although everything is repaired" for code in problems}
    return {}


async def await_api_revert(world: World) -> None:
    """If api does not return, the oracle reports that. The run can continue, because the app still works."""
    deadline, rejected = world.clock.now() + PATIENCE, set(map(str, world.rejecting))
    while world.clock.now() < deadline and rejected & reports.versions(world.history, "api", world.clock.now() - SILENCE):
        await asyncio.sleep(0.5)


async def checkpoint(world: World, healthy: bool = False) -> bool:
    """Waits for the clients and `status`, and reads the stores. With `healthy`, no problem at all may remain."""
    if not world.failures:
        await await_api_revert(world)
    # Status comes first, because a node that is returning can still disturb the clients.
    status_ok = await eventually(world, lambda: status_complaints(world, () if healthy else OPERATION_PROBLEMS))
    since = world.clock.now()
    reads = {}

    async def check() -> Complaints:
        nonlocal since
        if complaints := client_complaints(world, since):
            return complaints
        if (world.history.divergences or world.history.losses) and not world.failures:
            await diverged.recover_lost_writes(world)
            if complaints := await diverged.resolve(world):
                return complaints
        for probe in [(store, world.witness()) for store in world.stores]:
            if must_work(world, probe):
                if not (read := await world.clients.read(probe)):
                    return {("outage", probe[0]): "its rows cannot be read"}
                reads[probe] = read
        if "max-loss" in world.features and await failovers.record(world):
            since = world.clock.now()
            return {("outage", "db"): "it keeps failing over"}
        db = reads.get(("db", world.witness()))
        if db and not world.failures and (rows := hidden_rows(world.history, db.rows)):
            return {("hidden-write", "db"): f"{len(rows)} acknowledged rows, from {min(rows)}, are not served, and in no copy that Orlop lists"}
        return {}

    if not status_ok or not await eventually(world, check):
        world.history.reads += reads.values()
        return False
    now = world.clock.now()
    world.web_hosts = {r.host for probe in world.clients.probes() if probe[0] in app.WEB
                       for r in latest_requests(world, probe) if not r.error and r.start > since}
    if not world.failures:
        world.happened("repair")
        world.happened("takeover")
        if set(world.clients.store_versions.values()) == {world.latest.store_version()}:
            world.happened("stores")
        world.history.rejected |= dict.fromkeys(world.rejecting, now)
        world.rejecting.clear()
    world.end("step")
    for read in reads.values():
        read.end = world.clock.now()  # so that this step is no circumstance of a later loss
        world.history.reads.append(read)
    return True
