"""Learns what failovers have lost as the operator does: from their output, and from `orlop events`."""
import re
from datetime import datetime

import app
from history import Command, Loss
from world import World

REPORT = re.compile(r"failover of db from m(\d) to m\d: writes (?:from|since) (\S+)(?: to (\S+))? may be lost")


def record_reports(world: World, output: str) -> bool:
    new = set(REPORT.findall(output)) - world.failovers
    for node, *times in new:
        start, end = (world.clock.at(datetime.fromisoformat(text).timestamp()) if text else world.clock.now() for text in times)
        world.clock.log(f"  db has failed over from m{node}; writes from {start:.1f} to {end:.1f} s may be lost")
        world.history.losses.append(Loss(start, end, "db", int(node)))
        world.span("failed-over", downtime=app.targets_of("db", world.features)).start = start
    world.failovers |= new
    return bool(new)


def record_command(world: World, command: Command) -> bool:
    """Returns whether the command has reported a loss."""
    record_reports(world, command.output)
    return bool(REPORT.search(command.output))


async def record(world: World) -> bool:
    """Adds the new ones to the history. Returns whether there were any."""
    return record_reports(world, (await world.machines.orlop(world.witness(), "events --no-follow --since 24h")).output)
