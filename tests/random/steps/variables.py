"""Steps that change the app's stored variables. An acknowledged change must survive every failure, and a restore of the app."""
from history import Unmet
from steps.kind import step
from world import World


async def change(world: World, line: str, name: str, exists: bool) -> None:
    """After a command that failed, either outcome is right."""
    world.variables.pop(name, None)
    if (await world.orlop(line)).code == 0:
        world.variables[name] = exists


async def check(world: World) -> None:
    before = dict(world.variables)
    command = await world.orlop("env ls -q")
    listed = set(command.output.split())
    # Another step may have changed a variable meanwhile.
    settled = {name: exists for name, exists in before.items() if world.variables.get(name) == exists}
    wrong = sorted(name for name, exists in settled.items() if exists != (name in listed))
    if command.code == 0 and wrong:
        world.history.unmet.append(Unmet(command.start, command.end, "lost-write", "variables", f"the changes of {wrong} are lost"))


@step("env set, env import", sets="variables", overlap="any", how="set import")
async def set_variable(world: World, how: str) -> None:
    world.variable_count += 1
    name = f"VARIABLE_{world.variable_count}"
    file = world.machines.directory / f"{name}.env"
    file.write_text(f"{name}=value\n")
    await change(world, f"env set {name}=value" if how == "set" else f"env import {file}", name, True)
    await check(world)


@step("env rm", needs="variables", overlap="any")
async def remove_variable(world: World) -> None:
    if name := next((name for name, exists in world.variables.items() if exists), ""):
        await change(world, f"env rm {name}", name, False)
    await check(world)
