"""Steps that use a sandbox beside the app. A row that it has synced must survive every pause, drain and failure."""
from checkpoint import Complaints, eventually
from history import Command, Unmet
from steps.kind import step
from world import World


async def install(world: World) -> bool:
    async def create() -> Command:
        command = await world.orlop("sandbox create --timeout 24h")
        world.sandbox, world.sandbox_rows = command.output.strip(), {"first"}
        return command

    # The start command runs again when the sandbox boots after a power cut.
    template = "sandbox template create base --image base --memory 128m --disk 64m --start 'echo first >>rows && sync' --ready 'test -s rows'"
    return await world.require_success(lambda: world.orlop(template)) and await world.require_success(create)


async def run_and_check(world: World, script: str) -> bool:
    command = await world.orlop(f"sandbox exec -T {world.sandbox} sh -c '{script} && cat rows'")
    if command.code == 0 and (lost := world.sandbox_rows - set(command.output.split())):
        world.history.unmet.append(Unmet(command.start, command.end, "lost-write", "sandbox", f"rows {sorted(lost)} are missing"))
    return command.code == 0


@step("sandbox resume, sandbox exec", needs="sandbox", weight=4, share=1, overlap="any")
async def sandbox_write(world: World) -> None:
    row = f"row-{len(world.history.commands)}"
    await world.orlop(f"sandbox resume --timeout 24h {world.sandbox}")
    if await run_and_check(world, f"echo {row} >>rows && sync"):
        world.sandbox_rows.add(row)
        world.clock.log(f"  the sandbox has {len(world.sandbox_rows)} rows")


@step("sandbox pause", needs="sandbox", weight=4, share=1, overlap="any")
async def sandbox_pause(world: World) -> None:
    await world.orlop(f"sandbox pause {world.sandbox}")


@step("sandbox create, sandbox rm", needs="sandbox", weight=2, share=1, overlap="any", end="rm expire")
async def sandbox_create(world: World, end: str) -> None:
    """If either command fails, the timeout still removes the sandbox."""
    command = await world.orlop("sandbox create --timeout 20s")
    if command.code == 0 and end == "rm":
        await world.orlop(f"sandbox rm {command.output.strip()}")


async def remove(world: World) -> bool:
    async def resumes() -> Complaints:
        await world.orlop(f"sandbox resume --timeout 24h {world.sandbox}")
        return {} if await run_and_check(world, "true") else {("outage", "sandbox"): "it runs no command after the repair"}

    async def none_left() -> Complaints:
        command = await world.machines.orlop(world.witness(), "sandbox ls -q")
        return {("leftover", "sandbox"): command.output} if command.code != 0 or command.output else {}

    return "sandbox" not in world.features or (
        await eventually(world, resumes) and await world.require_success(lambda: world.orlop(f"sandbox rm {world.sandbox}"))
        and await eventually(world, none_left) and await world.require_success(lambda: world.orlop("sandbox template rm base")))
