"""A step in which the operator removes a dead node, which later returns with its disk."""
from math import inf

import app
import remedies
from checkpoint import checkpoint
from history import Loss
from steps import failures, nodes, standby
from steps.kind import step
from world import Failure, World


async def rejoin(world: World, node: int) -> None:
    witness, proxies = world.witness(), sorted(world.clients.proxies)
    await world.machines.power_on(node)
    token = (await world.orlop("token create --role scheduler", witness)).output.split()[0]
    if await world.require_success(lambda: world.orlop(f"join 192.0.2.{witness} --again --force --token {token}", node)):
        await nodes.proxies(world, ",".join(f"m{proxy}" for proxy in proxies))


@step("node demote, node rm, volume rm, data rm", needs="!two-servers !files !sandbox !failure !stopped !staged !cordoned",
      weight=2, share=0.4, overlap="never", node="db queue web move-target move-target")
async def remove_dead_node(world: World, node: str) -> None:
    """No store may start without its data until a command names that. A move's target dies as soon as the command has ended."""
    since = world.clock.now()
    if node == "move-target":
        victim = world.node("db") % len(world.nodes) + 1
        if (await world.orlop(f"move db m{victim}", downtime=app.targets_of("db", world.features))).code != 0:
            return
        world.clients.hosts["db"] = victim
    else:
        victim = world.node(node)

    # Its containers also accept rows between its boot and the rejoin.
    losses = [Loss(since, inf, store, victim) for store in world.stores]
    world.history.losses += losses
    failures.begin(world, "node-removed", Failure(frozenset({victim}), lambda: rejoin(world, victim), evicts=True, silences=True))
    await world.machines.power_off(victim)
    await standby.await_status(world, rf"node\.down +m{victim}")

    has_previous_copy = " previous " in (await world.orlop(f"data ls {app.NAME}")).output
    await world.require_success(lambda: world.orlop(f"node demote m{victim}"))
    await world.require_success(lambda: world.orlop(f"node rm --force m{victim}"))
    await remedies.follow_until_stores_serve(world, ["db"], may_give_up=not has_previous_copy)
    if not await remedies.follow_until_stores_serve(world, world.stores, may_give_up=True) or not await checkpoint(world):
        return

    await failures.repair(world)
    for loss in losses:
        loss.end = world.clock.now()
