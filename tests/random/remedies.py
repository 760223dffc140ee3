"""Runs the commands that `status` advises for a store that has lost its disk or its node."""
import re

import app
import failovers
from checkpoint import Complaints, eventually
from history import Reset
from world import World


async def advised_commands(world: World) -> list[str]:
    return [line for problem in await world.problems() for line in re.findall(r"`orlop ([^`]*)`", f"{problem['remedy']} {problem['text']}")]


async def follow_for(world: World, store: str, may_give_up: bool) -> None:
    """A failover comes first, because it keeps most of the data."""
    lines = await advised_commands(world)
    failover = next((line for line in lines if line.startswith("failover") and store == "db"), None)
    removal = next((line for line in lines if re.match(r"volume rm .*_data" if store == "db" else rf"data rm .*{store}", line)), None)
    if failover:
        # The operator knows that the node is off, or has confirmed the loss.
        line = failover if "--force" in failover else f"{failover} --force"
        failovers.record_command(world, await world.orlop(f"{line} --yes", downtime=app.targets_of("db", world.features)))
    elif removal and may_give_up:
        command = await world.orlop(removal, downtime=app.targets_of(store, world.features))
        if command.code == 0:
            world.history.resets.append(Reset(command.start, command.end, store))


async def follow_until_stores_serve(world: World, stores: list[str], may_give_up: bool) -> bool:
    """Ends when they respond from nodes without a failure."""
    async def check() -> Complaints:
        await failovers.record(world)
        waiting = [store for store in stores if world.node(store) in world.victims()]
        for store in waiting:
            await follow_for(world, store, may_give_up)
        return {("outage", store): "no remedy that status shows brings it back" for store in waiting}
    return await eventually(world, check)
