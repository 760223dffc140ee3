"""Learns of automatic failovers as the operator does: from `orlop events`."""
import re
from datetime import datetime

import app
from history import Loss
from world import World

EVENT = re.compile(r"failover of db from m(\d) to m\d: writes from (\S+) to (\S+) may be lost")


async def record(world: World) -> bool:
    """Adds the new ones to the history. Returns whether there were any."""
    output = (await world.machines.orlop(world.witness(), "events --no-follow --since 24h")).output
    new = set(EVENT.findall(output)) - world.failovers
    for node, *times in new:
        start, end = (world.clock.at(datetime.fromisoformat(text).timestamp()) for text in times)
        world.clock.log(f"  db has failed over from m{node}; writes from {start:.1f} to {end:.1f} s may be lost")
        world.history.losses.append(Loss(start, end, "db", int(node)))
        world.span("failed-over", downtime=app.targets_of("db", world.features)).start = start
    world.failovers |= new
    return bool(new)
