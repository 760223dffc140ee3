"""Steps that copy, move and restore data."""
import re
import shlex
from math import inf

import app
from history import Command, Reset
from steps.kind import step
from steps.releases import announce
from world import Copy, World


async def reset(world: World, line: str, stores: list[str], saved: float = -inf) -> Command:
    """Runs a command that replaces the data of these stores."""
    command = await world.orlop(line, downtime=world.everything)
    for store in stores:
        record = Reset(command.start, command.end if command.code == 0 else inf, store, saved, command.code == 0)
        world.history.resets.append(record)
        if not record.succeeded:
            world.open.append((record, "rollout"))
    return command


async def restore(world: World, copy: Copy, scope: str) -> Command:
    world.span("restore", "repair")
    for name in copy.circumstances:
        world.span(f"saved:{name}", "rollout")
    if scope == "app":
        announce(world, copy.release)
        return await reset(world, f"app rollback {app.NAME} {copy.option} --binds", world.stores, copy.start)
    latest = world.latest
    announce(world, copy.release)  # db returns to its old revision until the next deployment
    world.latest = latest
    return await reset(world, f"app rollback {app.NAME} db {copy.option}", ["db"], copy.start)


@step("snapshot create, snapshot copy", sets="snapshot", weight=2, share=0.5, overlap="any", copy="none m1 m2 m3")
async def snapshot(world: World, copy: str) -> None:
    name = f"at-{world.clock.now() * 1000:.0f}"
    command = await world.orlop(f"snapshot create --binds --name {name}")
    if command.code == 0:
        world.snapshots.append(Copy(f"--snapshot {name}", command.start, world.latest, world.circumstances()))
        if copy != "none":
            await world.orlop(f"snapshot copy {name} {copy}")


@step("app rollback", needs="snapshot !staged !stopped", weight=3, share=0.8, scope="app app db")
async def restore_snapshot(world: World, scope: str) -> None:
    if world.snapshots:
        await restore(world, world.snapshots[-1], scope)


@step("snapshot rm", needs="snapshot", overlap="any")
async def remove_snapshot(world: World) -> None:
    if world.snapshots:
        await world.orlop(f"snapshot rm {world.snapshots.pop(0).option.split()[1]}")


@step("snapshot export, snapshot import", needs="snapshot !staged")
async def reimport_snapshot(world: World) -> None:
    if world.snapshots:
        copy, name = world.snapshots[-1], f"imported-{len(world.history.commands)}"
        file = world.machines.directory / name
        if (await world.orlop(f"snapshot export {copy.option.split()[1]} {file}")).code == 0:
            if (await world.orlop(f"snapshot import --name {name} {file}")).code == 0:
                world.snapshots.append(Copy(f"--snapshot {name}", copy.start, world.latest, world.circumstances()))


@step("snapshot verify", needs="snapshot", share=0.2)
async def verify_snapshot(world: World) -> None:
    if world.snapshots:
        await world.orlop(f"snapshot verify {world.snapshots[-1].option.split()[1]}")


@step("backup setup, backup run", sets="backup", weight=1.5)
async def backup(world: World) -> None:
    if not world.repository:
        world.repository = shlex.join((await world.machines.shell("new_repository")).splitlines())
    if not world.backups:
        await world.orlop(f"backup setup {world.repository}")
    command = await world.orlop("backup run")
    if match := re.search(r"backup (\d+) is complete", command.output):
        world.backups.append(Copy(f"--backup {match[1]}", command.start, world.latest, world.circumstances()))


@step("app rollback", needs="backup !staged !stopped", weight=2, share=0.7, scope="app app db")
async def restore_backup(world: World, scope: str) -> None:
    if world.backups:
        await restore(world, world.backups[-1], scope)


@step("backup verify", needs="backup", share=0.2)
async def verify_backup(world: World) -> None:
    await world.orlop(f"backup verify {app.NAME}")


@step("clone", needs="!failure", share=0.15, overlap="never")
async def clone(world: World) -> None:
    """Neither the clone nor its removal may affect the original."""
    await world.orlop(f"clone --binds {app.NAME} copy")
    await world.orlop("down -v -p copy")


@step("move", needs="!staged", share=0.4, service="db db queue files web", to="m1 m2 m3")
async def move(world: World, service: str, to: str) -> None:
    await world.orlop(f"move --binds {service} {to}", downtime=app.targets_of(service, world.features))
