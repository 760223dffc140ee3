"""Steps that copy, move and restore data."""
import re
import shlex
from dataclasses import replace
from math import inf

import app
from history import Command, Divergence, Read, Reset, Unmet
from steps.kind import step
from steps.releases import announce
from world import Copy, World

SCOPES = "app app db volume path"
KEEP_ONE = "--keep-last 1 --keep-daily 0 --keep-weekly 0 --keep-monthly 0"
SPARE = 4  # the machine of the second cluster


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
    before = Copy("", world.clock.now(), world.latest, world.circumstances())
    world.span("restore", "repair")
    for name in copy.circumstances:
        world.span(f"saved:{name}", "rollout")
    latest = world.latest
    if scope in ("app", "db"):
        announce(world, copy.release)
    if scope == "db":
        world.history.deployed |= app.with_password_of(world.history.deployed, copy.release)
    if scope != "app":
        world.latest = latest  # db may keep its old revision until the next deployment
    selection = {"app": "", "db": "db", "volume": f"volume:{app.NAME}_data", "path": "db --path /data/rows"}[scope]
    consent = "--allow old-credential" if scope in ("app", "db") else ""  # for the saved secrets and the stores' setting
    line = f"restore --from {copy.source} {consent} {app.NAME} {selection}"
    command = await reset(world, line, world.stores if scope == "app" else ["db"], copy.start)
    for node, store in re.findall(r"node m(\d) is unreachable, but (\w+) may still be serving", command.output):
        world.history.divergences.append(Divergence(command.start, inf, store, int(node)))
    kept = re.search(r"to get the replaced data back, .* --from ([\w-]+)", command.output)
    # The snapshot cannot have the data of a node that is down.
    if kept and not world.failures and "is unreachable" not in command.output:
        world.replaced = replace(before, source=kept[1]), scope
    return command


@step("snapshot create, snapshot copy", sets="snapshot", follows="rejected", weight=2, share=0.5, overlap="any", copy="none m1 m2 m3")
async def snapshot(world: World, copy: str) -> None:
    name = f"at-{world.clock.now() * 1000:.0f}"
    command = await world.orlop(f"snapshot create --binds --name {name}")
    if command.code == 0:
        world.snapshots.append(Copy(name, command.start, world.latest, world.circumstances()))
        if copy != "none":
            await world.orlop(f"snapshot copy {name} {copy}")


@step("restore", needs="snapshot !staged !stopped", weight=3, share=0.8, sets="restored", scope=SCOPES)
async def restore_snapshot(world: World, scope: str) -> None:
    if world.snapshots:
        await restore(world, world.snapshots[-1], scope)


@step("restore", needs="snapshot !staged !stopped", sets="restored", scope=SCOPES)
async def restore_file(world: World, scope: str) -> None:
    if world.snapshots:
        copy, file = world.snapshots[-1], world.machines.directory / f"exported-{len(world.history.commands)}"
        if (await world.orlop(f"snapshot export {copy.source} {file}")).code == 0:
            await restore(world, Copy(str(file), copy.start, world.latest, world.circumstances()), scope)


@step("restore", needs="restored !staged !stopped", weight=2, share=0.6)
async def restore_replaced(world: World) -> None:
    """The last restore was a mistake."""
    if world.replaced:
        await restore(world, *world.replaced)


@step("snapshot rm", needs="snapshot", overlap="any")
async def remove_snapshot(world: World) -> None:
    if world.snapshots:
        await world.orlop(f"snapshot rm {world.snapshots.pop(0).source}")


@step("snapshot export, snapshot import", needs="snapshot !staged")
async def reimport_snapshot(world: World) -> None:
    if world.snapshots:
        copy, name = world.snapshots[-1], f"imported-{len(world.history.commands)}"
        file = world.machines.directory / name
        if (await world.orlop(f"snapshot export {copy.source} {file}")).code == 0:
            if (await world.orlop(f"snapshot import --name {name} {file}")).code == 0:
                world.snapshots.append(Copy(name, copy.start, world.latest, world.circumstances()))


@step("snapshot verify", needs="snapshot", share=0.2)
async def verify_snapshot(world: World) -> None:
    if world.snapshots:
        await world.orlop(f"snapshot verify {world.snapshots[-1].source}")


@step("backup setup, backup run", sets="backup", follows="rejected", weight=1.5)
async def backup(world: World) -> None:
    if not world.repository:
        world.repository = shlex.join((await world.machines.shell("new_repository")).splitlines())
    if not world.backups:
        schedule = await world.machines.shell("distant_schedule")
        await world.orlop(f"backup setup {world.repository} --schedule '{schedule}'")
    command = await world.orlop("backup run")
    if match := re.search(r"backup (\d+) is complete", command.output):
        world.backups.append(Copy(match[1], command.start, world.latest, world.circumstances()))


@step("restore", needs="backup !staged !stopped", weight=2, share=0.7, sets="restored", scope=SCOPES)
async def restore_backup(world: World, scope: str) -> None:
    if world.backups:
        await restore(world, world.backups[-1], scope)


@step("backup prune", needs="backup", weight=1.5, share=0.5)
async def expire_backups(world: World) -> None:
    """The last complete backup must survive the shortest retention, even if later ones are incomplete."""
    if world.backups:
        await world.orlop(f"backup setup {KEEP_ONE}")
        await backup(world)
        await world.orlop("backup prune")


@step("restore", needs="backup !failure", share=0.5, overlap="never", takeover="no yes")
async def second_cluster(world: World, takeover: str) -> None:
    """A drill restores the last backup onto a spare machine. Even after a takeover, it must not delete that backup."""
    if not world.backups:
        return
    machines, copy = world.machines, world.backups[-1]
    await machines.shell(f"spare_on {SPARE}")
    machines.holders[SPARE] = await machines.shell(f"namespace_holder {SPARE}")
    command = await world.orlop(f"restore --cluster --from {copy.source} {world.repository}", SPARE)
    if takeover == "yes":
        await world.orlop(f"backup setup --force {KEEP_ONE}", SPARE)
        await world.orlop("backup run", SPARE)
        await world.require_success(lambda: world.orlop("backup setup --force"))
    del machines.holders[SPARE]
    await machines.shell(f"spare_off {SPARE}")
    if command.code == 0:
        world.history.reads += [Read(copy.start, command.end, store, machines.rows_on_disk(SPARE, store)) for store in world.stores]
    else:
        world.history.unmet.append(Unmet(command.start, command.end, "command-fails", "restore", command.output[-300:]))
    await machines.shell(f"spare_erase {SPARE}")


@step("backup verify", needs="backup", share=0.2)
async def verify_backup(world: World) -> None:
    await world.orlop(f"backup verify {app.NAME}")


@step("clone", needs="!failure", follows="rejected", weight=2, share=0.15, overlap="never")
async def clone(world: World) -> None:
    """Neither the clone nor its removal may affect the original."""
    await world.orlop(f"clone --binds {app.NAME} copy")
    await world.orlop("down -v -p copy")


@step("preview enable, preview up, preview rm, preview disable", needs="!failure", share=0.15, overlap="never")
async def preview(world: World) -> None:
    """Neither the preview nor its removal may affect the original."""
    file = world.machines.directory / "preview" / "compose.yaml"
    file.parent.mkdir(exist_ok=True)
    file.write_text("{services: {db: {image: server, pull_policy: never, command: [/server, web, '1', '200'], stop_signal: SIGKILL, "
                    "volumes: ['data:/data']}}, volumes: {data: }}")
    await world.orlop(f"preview enable {app.NAME} --domain preview.test")
    await world.orlop(f"-p {app.NAME} -f {file} preview up branch --wait-timeout 60")
    await world.orlop(f"-p {app.NAME} preview rm branch --wait-timeout 60")
    await world.orlop(f"preview disable {app.NAME}")


@step("move", needs="!staged", share=0.4, service="db db queue files web", to="m1 m2 m3")
async def move(world: World, service: str, to: str) -> None:
    await world.orlop(f"move --binds {service} {to}", downtime=app.targets_of(service, world.features))
