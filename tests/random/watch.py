"""Background tasks that record `status`, and notice when the machine is too busy to run the nodes.

Orlop's own timeouts are in real time: an update waits 2 s for the nodes to stop using a replica. So an overload is a failure,
although no step injected it."""
import asyncio
import os

from world import World

STALL = 2  # seconds
MAX_LOAD_PER_CPU = 25
# A node that cannot keep up with its network configuration is reported as down after 30 s.
DETECTION_DELAY = 35


def overloaded(world: World, sign: str) -> None:
    if "overload" not in world.circumstances():
        world.clock.log(f"overload: {sign}")
        world.span("overload", victims=world.nodes).start -= DETECTION_DELAY


async def watch_status(world: World) -> None:
    history = world.history
    while True:
        status = await world.status(world.witness())
        if not history.statuses or status.problems != history.statuses[-1].problems:
            world.clock.log(f"  status: {status.health} {' '.join(status.problems)}")
        history.statuses.append(status)
        if not any(span.victims and span.overlaps(status) for span in history.spans):
            if "node.down" in status.problems or status.end - status.start > STALL:
                overloaded(world, "a node does not respond in time")
        await asyncio.sleep(1.5)


async def watch_cpu(world: World) -> None:
    limit = MAX_LOAD_PER_CPU * (os.cpu_count() or 1)
    while True:
        if await world.clock.tick() > STALL or os.getloadavg()[0] > limit:
            overloaded(world, "processes wait too long for a CPU")


async def watch_disk(world: World) -> None:
    fd = os.open(world.machines.directory / "disk-probe", os.O_WRONLY | os.O_CREAT | os.O_SYNC, 0o600)
    while True:
        write = asyncio.create_task(asyncio.to_thread(os.write, fd, b"."))
        while not (await asyncio.wait([write], timeout=STALL))[0]:
            overloaded(world, "a write waits too long for the disk")
        await asyncio.sleep(1)


WATCHERS = (watch_cpu, watch_disk, watch_status)
