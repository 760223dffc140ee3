"""driver.py TEST_DIRECTORY RESULTS: executes RESULTS/plan on the nodes of cluster.sh, and writes the history and the verdict."""
import asyncio
import json
import os
import sys
from pathlib import Path

import ending
import known
import reports
from checkpoint import checkpoint
from oracle import judge
from plan import Plan, Step, parse
from steps import KINDS, nodes, releases, sandboxes
from watch import WATCHERS
from world import World


async def install(world: World) -> bool:
    world.span("install", downtime=world.everything)
    world.history.statuses.append(await world.status(world.witness()))
    await nodes.proxies(world, "m1,m2")
    if "sandbox" in world.features and not await sandboxes.install(world):
        return False
    await reports.listen(world.history, world.clock)
    await world.clients.start()  # not earlier: a template takes long, and `status` is rightly healthy without the app
    return await world.require_success(lambda: releases.roll_out(world)) and await checkpoint(world, healthy=True)


async def perform(world: World, step: Step) -> None:
    await asyncio.sleep(step.delay or 0)
    world.clock.log(str(step))
    world.span(step.kind)
    await KINDS[step.kind].action(world, **step.arguments)


def can_continue(world: World) -> bool:
    return not world.history.unmet and all(map(known.match, judge(world.history)))


async def execute(world: World, plan: Plan) -> tuple[int, bool]:
    """Returns how many steps ran, and whether the run reached its end. It continues after a known failure if the app still works."""
    count = 0
    if not await install(world):
        return count, False
    for group in plan.groups():
        await asyncio.gather(*(perform(world, step) for step in group))
        count += len(group)
        if not await checkpoint(world) or not can_continue(world):
            return count, False
    for phase in ending.PHASES:
        world.clock.log(f"end: {phase.__name__}")
        if not await phase(world) or not can_continue(world):
            return count, False
    return count, True


async def main(directory: Path, results: Path) -> None:
    plan = parse((results / "plan").read_text())
    async with asyncio.TaskGroup() as tasks:
        world = World(directory, plan.features, tasks)
        history = world.history
        await world.machines.connect(world.nodes)
        for watcher in WATCHERS:
            tasks.create_task(watcher(world))
        count, complete = await execute(world, plan)
        verdict = {"steps": count, "complete": complete, "requests": len(history.requests),
                   "writes": sum(1 for r in history.requests if r.row and not r.error),
                   "overloads": sum(span.name == "overload" for span in history.spans),
                   "violations": [vars(violation) for violation in judge(history)]}
        (results / "verdict.json").write_text(json.dumps(verdict, default=sorted, indent=1))
        (results / "history").write_text(history.text())
        if not complete:
            for line in ("status", "why", "task ls", "volume ls"):
                world.clock.log(f"orlop {line}\n{(await world.machines.orlop(world.witness(), line)).output}")
        # Cancelling all tasks can hang while asyncio is starting a subprocess. The subprocesses die with this one.
        os._exit(0)


if __name__ == "__main__":
    asyncio.run(main(Path(sys.argv[1]), Path(sys.argv[2])))
