"""Steps that deploy good and bad releases."""
import asyncio
import re
import shutil
from dataclasses import replace
from math import inf

import app
from history import Canary, Command
from steps.kind import step
from world import HOME, World

CHANGES = "code code code stores network"


def next_release(world: World, change: str = "code", defect: str = "", stage: str = app.Release.stage) -> app.Release:
    world.release_count += 1
    old = world.accepted
    return app.Release(world.release_count, defect, stage, old.network + (change == "network"), old.store_setting + (change == "stores"),
                       world.release_count if change == "image" else old.store_image)


def announce(world: World, release: app.Release) -> None:
    """Records the downtime of a change to this release: a store stops before its replacement starts."""
    if release.network != world.latest.network:
        world.span("network-change", "rollout")
    if release.network != world.accepted.network and (release.defect or release.stage != app.Release.stage):
        # The revert of a network change replaces the stores a second time.
        world.span("network-revert", "rollout", {target for store in world.stores for target in app.targets_of(store, world.features)})
    # After a restore, the stores may run an older release than the last one that was sent.
    if {world.latest.store_version(), *world.clients.store_versions.values()} != {release.store_version()}:
        world.span("store-change", "stores", {target for store in world.stores for target in app.targets_of(store, world.features)})
    world.latest = release
    world.sent.append(release)
    world.pending.append(release)
    world.history.deployed |= app.definitions(world.features, release)


def consent(world: World, release: app.Release) -> list[str]:
    """After a rejection or a complete rollback, the operator's checkout is older than what the app may have run."""
    is_older = {"old-credential:token": any(release.token_number() < other.token_number() for other in world.sent),
                "old-credential:password": any(release.store_setting < other.store_setting for other in world.sent),
                "old-software": any(release.store_image < other.store_image for other in world.sent)}
    return [f"--allow {consequence}" for consequence, applies in is_older.items() if applies]


async def send(world: World, release: app.Release, line: str = "up") -> Command:
    verb, *arguments = line.split()
    line = " ".join([verb, *consent(world, release), *arguments])
    announce(world, release)
    for node in world.nodes:
        app.write_project(world.machines.project(node), world.features, release)
    return await world.orlop(line, HOME if "files" in world.features else 0)


async def send_canary(world: World, release: app.Release, line: str = "up") -> Command:
    """`up` announces that a canary on a new network gets all requests. After a restore, only Orlop knows the old network."""
    canary = Canary(world.clock.now(), inf, release.number, bool(release.defect))
    world.history.canaries.append(canary)
    command = await send(world, release, line)
    if re.search("network default is replaced: .* the canary gets all requests", command.output):
        canary.end = 0
    return command


def accept(world: World, release: app.Release, command: Command) -> None:
    if command.code == 0:
        world.accepted = replace(release, stage=app.Release.stage)
        world.pending.clear()
        if not world.failures:
            world.happened("rollout")
            world.happened("decision")
        if match := re.search(r"revision (\d+)", command.output):
            world.revisions.append((int(match[1]), world.accepted))


async def roll_out(world: World, change: str = "code") -> Command:
    release = next_release(world, change)
    command = await send(world, release)
    accept(world, release, command)
    return command


def reject(world: World, release: app.Release) -> None:
    world.rejecting.add(release.number)
    world.span("after-rejection", "rollout")


@step("up", needs="!staged", sets="updated", weight=2, share=0.8, change=CHANGES)
async def deploy(world: World, change: str) -> None:
    await roll_out(world, change)


@step("up", needs="!staged !failure", sets="updated upgraded", share=0.5)
async def upgrade_stores(world: World) -> None:
    """The stores are ready-made software, and get a new image."""
    release = next_release(world, "image")
    name = app.store_image(release.store_image)
    directory = shutil.copytree(world.machines.directory / "image", world.machines.directory / name)
    (directory / name).touch()
    if (await world.orlop(f"image import {directory} {name}")).code == 0:
        accept(world, release, await send(world, release))


@step("up", needs="migration !staged !stopped", sets="rejected", weight=1.5, share=0.5, change=CHANGES)
async def deploy_bad_migration(world: World, change: str) -> None:
    release = next_release(world, change, "migration")
    world.history.rejected[release.number] = world.clock.now()
    world.history.bad_migrations.add(release.number)
    world.span("after-bad-migration", "rollout")
    await send(world, release)


@step("up", needs="!staged !stopped", sets="rejected", weight=1.5, share=0.5, change=CHANGES)
async def deploy_crash(world: World, change: str) -> None:
    release = next_release(world, change, "crash")
    world.span("after-crash", "rollout")
    if re.search("update failed|rolled back|reverted", (await send(world, release)).output):
        reject(world, release)


# It runs alone, because a canary is rightly promoted if something else makes the old release fail as well.
@step("up", needs="canary !staged !stopped !failure", sets="rejected", weight=2, share=0.5, overlap="never", change=CHANGES)
async def deploy_errors(world: World, change: str) -> None:
    release = next_release(world, change, "errors", "45s")
    if (await send_canary(world, release)).code != 0:
        reject(world, release)
    else:
        world.history.canaries[-1].end = inf


@step("up", needs="canary !staged !stopped !failure", sets="staged", weight=2, share=0.5, overlap="never", change=CHANGES)
async def stage(world: World, change: str) -> None:
    """Starts a canary stage that lasts until `decide`."""
    release = next_release(world, change, stage="1h")
    world.span("staged", "decision")
    if (await send_canary(world, release, "up -d")).code == 0:
        deadline = world.clock.now() + 60  # a drain or a constraint can keep the canary from starting
        while world.clock.now() < deadline and "serving" not in (await world.machines.orlop(world.witness(), "canary ls")).output:
            await asyncio.sleep(1)


@step("canary promote, canary abort", needs="staged", sets="!staged", weight=2, share=1, verdict="promote abort abort")
async def decide(world: World, verdict: str) -> None:
    release = world.latest
    if verdict == "promote":
        world.history.canaries[-1].end = min(world.history.canaries[-1].end, world.clock.now())
    if (await world.orlop(f"canary {verdict}")).code != 0:
        return
    world.happened("decision")
    if verdict == "promote":
        accept(world, release, await send(world, release))  # waits for the rolling update
    else:
        reject(world, release)
