"""How every run ends: repair, deploy, remove the app, and restore its last backup."""
import os
import shutil
from pathlib import Path

import app
from checkpoint import Complaints, checkpoint, eventually
from steps import data, failures, nodes, releases, sandboxes, services, sources, variables
from world import World


async def recover(world: World) -> bool:
    """Does what an operator would do. After that, `status` must be healthy."""
    if world.failures:
        await failures.repair(world)
        if not await checkpoint(world):
            return False
    world.span("recover")
    await nodes.activate(world)
    await sources.remove_source(world)
    if world.circumstances() & {"stopped", "paused"}:
        await services.start(world)
    # After a failure, the first attempt may meet an operation that is still finishing.
    if (await releases.roll_out(world)).code != 0:
        if not await checkpoint(world) or not await world.require_success(lambda: releases.roll_out(world)):
            return False
    await variables.check(world)
    problems = (await world.status(world.witness())).problems
    if "backup.failed" in problems:
        await data.backup(world)
    if "snapshot.verify_failed" in problems:
        await data.snapshot(world, "none")
        await data.verify_snapshot(world)
    return await checkpoint(world, healthy=True)


def is_container(pid: str) -> bool:
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes().startswith(b"/server\0")
    except OSError:
        return False


async def leftovers(world: World) -> Complaints:
    found: Complaints = {}
    for noun in ("app", "volume", "network", "route"):
        command = await world.machines.orlop(world.witness(), f"{noun} ls")
        if command.code != 0 or app.NAME in command.output:
            found["leftover", noun] = " ".join(command.output.split())
    if found:
        return found
    for node in world.nodes:
        for directory, _, files in os.walk(world.machines.directory / str(node) / "state"):
            if "rows" in files:
                found["leftover", "data"] = directory
        if any(map(is_container, (await world.machines.shell(f"as {node} node_processes")).split())):
            found["leftover", "process"] = f"a container still runs on m{node}"
    return found


async def remove(world: World) -> bool:
    world.span("remove", "start", world.everything)
    return await world.require_success(lambda: data.reset(world, "down -v", world.stores)) and await eventually(world, lambda: leftovers(world))


async def restore_from_nothing(world: World) -> bool:
    """A backup that was called complete must bring back every write that was acknowledged before it."""
    if not world.backups:
        return True
    for node in world.nodes:
        if (files := world.machines.project(node) / "files").exists():
            shutil.rmtree(files)
    restored = await world.require_success(lambda: data.restore(world, world.backups[-1], "app"))
    world.happened("start")
    return restored and await checkpoint(world) and await remove(world)


PHASES = (recover, sandboxes.remove, remove, restore_from_nothing)
