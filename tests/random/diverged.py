"""What the operator does about the copies that a restore, a failover or a node's removal has left behind."""
import re
from math import inf

import app
from oracle import diverged_rows
from world import World

PROBLEM = "data.diverged"
WRITES_LOST = "failover.writes_lost"


async def recover_lost_writes(world: World) -> None:
    """Reads the snapshot of a failover's old primary through a clone, and removes it, as the remedy says."""
    for problem in await world.problems():
        if problem["code"] != WRITES_LOST:
            continue
        lines = re.findall(r"`orlop ([^`]*)`", problem["remedy"])
        if clone := next((line for line in lines if line.startswith("clone")), None):
            is_cloned = (await world.orlop(clone)).code == 0
            for node in world.nodes:
                world.history.recovered |= world.machines.rows_on_disk(node, "db", "recovered")
            await world.orlop("down -v -p recovered")
            if not is_cloned:
                continue
        for line in (line for line in lines if line.startswith("snapshot rm")):
            await world.orlop(line)


async def resolve(world: World) -> dict[tuple[str, str], str]:
    """After a repair: records the rows of each reported copy, and deletes it as its remedy says. Returns what is still open."""
    problems = [problem for problem in await world.problems() if problem["code"] == PROBLEM]
    for divergence in (record for record in world.history.divergences if record.end == inf):
        store, node = divergence.store, divergence.node
        name = "shop_data" if store == "db" else store
        if any(problem["node"] == f"m{node}" and re.search(rf"\b{name}\b", problem["text"]) for problem in problems):
            divergence.kept = world.machines.rows_on_disk(node, store)
        elif diverged_rows(world.history, divergence) and world.clients.hosts[store] != node:
            return {("false-health", store): f"no problem names its diverged copy on m{node}"}
        divergence.end = world.clock.now()

    listing = (await world.machines.orlop(world.witness(), f"data ls {app.NAME}")).output
    for node in re.findall(rf"^{app.NAME}_data .* m(\d) .* diverged ", listing, re.M):
        world.history.recovered |= world.machines.rows_on_disk(int(node), "db")
    for problem in problems:
        for line in re.findall(r"`orlop (\w+ rm [^`]*)`", problem["remedy"]):
            await world.orlop(line)
    return {("stays-unhealthy", PROBLEM): problem["text"] for problem in problems}
