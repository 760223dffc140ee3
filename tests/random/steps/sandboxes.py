"""Steps that use a sandbox beside the app. A row that it has synced must survive every pause, drain and failure."""
from checkpoint import Complaints, eventually
from history import Command, Unmet
from steps.kind import step
from world import World

TENANT = "agents"


async def orlop(world: World, line: str) -> Command:
    return await world.orlop(f"--tenant {TENANT} {line}")


async def create_template(world: World) -> Command:
    """The start command runs again when the sandbox boots after a power cut."""
    return await orlop(world, "sandbox template create base --image base --memory 128m --disk 64m --share-memory "
                              "--start 'echo first >>rows && sync' --ready 'test -s rows'")


async def install(world: World) -> bool:
    async def create() -> Command:
        command = await orlop(world, "sandbox create --timeout 24h")
        world.sandbox, world.sandbox_rows = command.output.strip(), {"first"}
        return command

    return (await world.require_success(lambda: world.orlop(f"tenant create {TENANT} --keep-sandboxes yes"))
            and await world.require_success(lambda: create_template(world)) and await world.require_success(create))


async def run_and_check(world: World, script: str) -> bool:
    command = await orlop(world, f"sandbox exec -T {world.sandbox} sh -c '{script} && cat rows'")
    if command.code == 0 and (lost := world.sandbox_rows - set(command.output.split())):
        world.history.unmet.append(Unmet(command.start, command.end, "lost-write", "sandbox", f"rows {sorted(lost)} are missing"))
    return command.code == 0


@step("sandbox resume, sandbox exec", needs="sandbox", weight=4, share=1, overlap="any")
async def sandbox_write(world: World) -> None:
    row = f"row-{len(world.history.commands)}"
    await orlop(world, f"sandbox resume --timeout 24h {world.sandbox}")
    if await run_and_check(world, f"echo {row} >>rows && sync"):
        world.sandbox_rows.add(row)
        world.clock.log(f"  the sandbox has {len(world.sandbox_rows)} rows")


@step("sandbox pause", needs="sandbox", weight=4, share=1, overlap="any")
async def sandbox_pause(world: World) -> None:
    await orlop(world, f"sandbox pause {world.sandbox}")


@step("sandbox create, sandbox rm", needs="sandbox", weight=2, share=1, overlap="any", end="rm expire")
async def sandbox_create(world: World, end: str) -> None:
    """If either command fails, the timeout still removes the sandbox."""
    command = await orlop(world, "sandbox create --timeout 20s")
    if command.code == 0 and end == "rm":
        await orlop(world, f"sandbox rm {command.output.strip()}")


@step("sandbox template", needs="sandbox", weight=1, share=1, overlap="any")
async def sandbox_template(world: World) -> None:
    """Whether or not the replacement succeeds, a template of that name remains."""
    await create_template(world)


async def remove(world: World) -> bool:
    async def resumes() -> Complaints:
        await orlop(world, f"sandbox resume --timeout 24h {world.sandbox}")
        return {} if await run_and_check(world, "true") else {("outage", "sandbox"): "it runs no command after the repair"}

    async def creates() -> Complaints:
        command = await orlop(world, "sandbox create --timeout 5s")
        return {("outage", "template"): command.output} if command.code != 0 else {}

    async def none_left() -> Complaints:
        command = await world.machines.orlop(world.witness(), f"sandbox ls -q --tenant {TENANT}")
        return {("leftover", "sandbox"): command.output} if command.code != 0 or command.output else {}

    return "sandbox" not in world.features or (
        await eventually(world, resumes) and await eventually(world, creates)
        and await world.require_success(lambda: orlop(world, f"sandbox rm {world.sandbox}"))
        and await eventually(world, none_left) and await world.require_success(lambda: orlop(world, "sandbox template rm base")))
