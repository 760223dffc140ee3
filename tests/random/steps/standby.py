"""Steps that start db from its standby copy."""
import re
from functools import partial

import app
import failovers
from checkpoint import Complaints, checkpoint, eventually
from history import Command, Unmet
from steps import failures, nodes
from steps.kind import step
from world import World


async def await_status(world: World, pattern: str) -> bool:
    async def check() -> Complaints:
        output = (await world.machines.orlop(world.witness(), "status")).output
        return {} if re.search(pattern, output) else {("stays-unhealthy", "standby"): f"status never shows /{pattern}/"}
    return await eventually(world, check)


async def await_ready(world: World) -> bool:
    return await await_status(world, rf"{app.NAME}/db .* ready ")


async def await_automatic_failover(world: World) -> None:
    async def check() -> Complaints:
        await failovers.record(world)
        return {("outage", "db"): "its ready standby does not take over"} if world.node("db") in world.victims() else {}
    await eventually(world, check)


def record_lost_writes(world: World, command: Command) -> None:
    if not failovers.record_command(world, command) and "overload" not in world.circumstances():
        world.history.unmet.append(Unmet(command.start, command.end, "command-fails", "failover", command.output[-300:]))


@step("failover", needs="standby", weight=2, share=0.8, overlap="any")
async def failover(world: World) -> None:
    """Without --force, the command loses nothing or fails. With `max-loss`, it may wait for the lease, and report a loss."""
    command = await world.orlop("failover --yes db", downtime=app.targets_of("db", world.features))
    if "max-loss" in world.features:
        failovers.record_command(world, command)


@step("failover", needs="standby !two-servers !failure !stopped !staged !cordoned", sets="failure killed", weight=2, share=0.8, overlap="never")
async def lose_primary(world: World) -> None:
    """A ready standby must take over, with `max-loss` by itself, and only the rows of the reported interval may be lost."""
    if not await await_ready(world):
        return
    victim = world.node("db")
    await failures.kill_node(world, "db", "1")
    if "max-loss" in world.features:
        await await_automatic_failover(world)
        return
    await await_status(world, rf"node\.down +m{victim}")
    command = await world.orlop("failover --force --yes db", downtime=app.targets_of("db", world.features))
    record_lost_writes(world, command)


async def rejoin_as_scheduler(world: World, node: int, survivor: int) -> None:
    """The steps of the manual for a server that has returned as a worker."""
    world.span("rejoin", victims={node})
    token = (await world.orlop("token create --role scheduler", survivor)).output.split()[0]
    for line, where in ((f"node drain m{node}", survivor), (f"node rm --force m{node}", survivor),
                        (f"join 192.0.2.{survivor} --again --token {token}", node)):
        if not await world.require_success(partial(world.orlop, line, where)):
            return
    world.workers.clear()
    await nodes.proxies(world, "m1,m2")


@step("recover", needs="two-servers !failure !stopped !staged !cordoned", weight=4, share=1, overlap="never", node="leader db")
async def take_over(world: World, node: str) -> None:
    """One of two servers dies. After one command the other must serve everything, and the first must be able to return."""
    if not await await_ready(world):
        return
    victim = world.node(node)
    survivor, had_db, was_leader = 3 - victim, victim == world.node("db"), victim == world.leader
    await failures.kill_node(world, node, "1")
    await await_status(world, rf"recover --lost m{victim} --failover" if was_leader else rf"node\.down +m{victim}")
    if not await world.require_success(lambda: world.orlop(f"recover --lost m{victim} --failover --yes")):
        return
    if had_db:
        record_lost_writes(world, next(command for command in reversed(world.history.commands) if command.line.startswith("recover")))
        world.clients.hosts["db"] = survivor
    world.workers.add(victim)

    # Unlike downtime, this span explains failed requests without exempting them from the checkpoint.
    world.span("takeover", victims=world.nodes)
    world.end("takeover")
    if not await checkpoint(world):
        return

    await failures.repair(world)
    if await checkpoint(world):
        await rejoin_as_scheduler(world, victim, survivor)
