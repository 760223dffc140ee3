"""Steps that roll back, and check what returns and what stays."""
import re
from dataclasses import replace

import app
from checkpoint import SILENCE, Complaints, eventually, latest_requests, switched_off
from history import Command, Interval
from steps.kind import step
from steps.releases import accept, announce, roll_out
from world import World

ROLLBACK = f"app rollback {app.NAME}"
SHORTEST_ROLLOUT = 1  # seconds; the `monitor` of web


def knows_current_values(world: World) -> bool:
    """After a restore or a command that failed, only Orlop knows which secrets and stores a rollback would keep."""
    rejected = {*world.history.rejected, *world.rejecting}
    versions = {world.latest.store_version(), *world.clients.store_versions.values()}
    return versions == {world.accepted.store_version()} and all(
        release.store_version() in versions and (release.number in rejected or release.secrets() == world.accepted.secrets())
        for release in world.pending)


def default_result(world: World, old: app.Release) -> app.Release | None:
    """What a default rollback to `old` deploys, unless the test cannot tell."""
    now = world.accepted
    # The stores' version has the network as text and the setting as a variable. If both have changed, the rollback is refused.
    if not knows_current_values(world) or (old.network != now.network and replace(now, network=old.network).store_version() != old.store_version()):
        return None
    return replace(old, store_setting=now.store_setting, store_image=now.store_image, token=now.token_number())


def is_disturbed(world: World, command: Command) -> bool:
    """Whether containers may be missing, or may have started again by themselves."""
    since = Interval(command.start, world.clock.now())
    return bool(switched_off(world)) or any(span.victims and span.overlaps(since) for span in world.history.spans)


async def check_result(world: World, release: app.Release, command: Command) -> None:
    """The release's code serves, with the secrets, variables and stores that it has kept, and no migration has run."""
    expected = {each for each in app.definitions(world.features, release) if each.service in ("web", "api", *world.stores)}
    services = {each.service for each in expected}

    async def check() -> Complaints:
        if is_disturbed(world, command):
            return {}
        reports = [r for r in world.history.reports if not r.one_off]
        running = {r.definition for r in reports if r.definition.service in services and r.end > world.clock.now() - SILENCE}
        served = {r.release for probe in world.clients.probes() if probe[0] == "port" for r in latest_requests(world, probe)}
        complaints = {("wrong-rollback", each.service): f"{each} {'runs' if each in running else 'is missing'}" for each in running ^ expected}
        if served != {release.number}:
            complaints["wrong-rollback", "port"] = f"releases {sorted(served)} serve instead of {release.number}"
        for report in reports:
            if report.definition.service in ("migrate", "seed") and report.start > command.start:
                complaints["wrong-rollback", report.definition.service] = "it has run again"
        return complaints

    if command.code == 0:
        await eventually(world, check)


async def roll_back(world: World, release: app.Release, options: str) -> Command:
    announce(world, release)
    command = await world.orlop(f"{ROLLBACK} {options}")
    accept(world, release, command)
    return command


@step("app rollback", needs="updated !staged")
async def rollback_all(world: World) -> None:
    revision, release = world.revisions[-2:][0]
    await roll_back(world, release, f"--all --to {revision}")


@step("app rollback", needs="updated !staged", follows="upgraded", share=0.5)
async def rollback(world: World) -> None:
    """The code returns. The secrets, the stores' setting and the stores' image stay."""
    revision, old = world.revisions[-2:][0]
    if release := default_result(world, old):
        await check_result(world, release, await roll_back(world, release, f"--to {revision}"))
    else:
        await rollback_all(world)


@step("app rollback", needs="updated !staged")
async def rollback_code(world: World) -> None:
    """web serves the old number, but containers keep their environment and secrets, and so report their current definition."""
    (revision, old), now = world.revisions[-2:][0], world.accepted

    # An old command can have an address in another network. Stores whose image is the same would get their old command.
    stores_stay = old.network == now.network and (old.store_setting == now.store_setting or old.store_image != now.store_image)
    if not knows_current_values(world) or not stores_stay or old.number == now.number:
        await rollback(world)
        return
    release = replace(now, number=old.number, token=now.token_number(), environment=now.environment_number())
    await check_result(world, release, await roll_back(world, release, f"--code-only --to {revision}"))


@step("app rollback", needs="!staged !stopped !failure !cordoned", sets="updated", share=0.4)
async def rollback_twice(world: World) -> None:
    """Two operators react to a bad release. The second rollback must not undo the first, nor go further back."""
    if not world.revisions or world.revisions[-1][1] != world.accepted or not knows_current_values(world):
        return
    revision, old = world.revisions[-1]
    if (await roll_out(world)).code != 0 or not (release := default_result(world, old)):
        return
    announce(world, release)
    first = await world.orlop(f"{ROLLBACK} -d --to {revision}")
    if first.code != 0:
        return
    second = await world.orlop(ROLLBACK)

    # On a slow machine the first one may be over. The second then rightly goes further back, to a release that only Orlop knows.
    undoes_first = re.search(rf"restores revision {world.revisions[-1][0]}\b", second.output)
    if "still rolling out" not in second.output and not undoes_first and second.end - first.start > SHORTEST_ROLLOUT:
        for _, earlier in world.revisions:
            kept = replace(earlier, store_setting=release.store_setting, store_image=release.store_image, token=release.token)
            announce(world, kept)
        await roll_out(world)
        return
    accept(world, release, second)
    await check_result(world, release, second)
