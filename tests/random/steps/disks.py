"""Steps in which disks fail, vanish or lose power."""
import asyncio

import remedies
from checkpoint import checkpoint
from steps import failures, standby
from steps.kind import ANY_NODE, step
from world import Failure, World

FAULTS = "full read-only hung"


async def break_disk(world: World, victim: int, disk: str, fault: str) -> None:
    machines = world.machines
    begin, end = {"full": ("fill_disk", "empty_disk"), "read-only": ("abort_disk", ""), "hung": ("freeze_disk", "thaw_disk")}[fault]

    async def undo() -> None:
        await (machines.shell(f"{end} {victim} {disk}") if end else machines.reboot(victim))

    failures.begin(world, f"disk-{fault}", Failure(frozenset({victim}), undo, silences=disk == "state"))
    await machines.shell(f"{begin} {victim} {disk}")


@step(needs="disks !failure", sets="failure", weight=2, share=0.7, overlap="any", node=ANY_NODE, disk="state volumes-disk", fault=FAULTS,
      hold=failures.HOLDS)
async def disk_fault(world: World, node: str, disk: str, fault: str, hold: str) -> None:
    await break_disk(world, world.node(node), disk, fault)
    await asyncio.sleep(int(hold))


@step("failover", needs="disks standby !two-servers !failure !stopped !staged !cordoned", sets="failure", weight=4, share=1, overlap="never",
      fault=FAULTS)
async def lose_disk(world: World, fault: str) -> None:
    """A ready standby must take over from a node that is up, with `max-loss` by itself."""
    if not await standby.await_ready(world):
        return
    await break_disk(world, world.node("db"), "volumes-disk" if "volumes-disk" in world.features else "state", fault)
    if "max-loss" in world.features:
        await standby.await_automatic_failover(world)
    else:
        await remedies.follow_until_stores_serve(world, ["db"], may_give_up=False)


@step(needs="disks !failure", share=0.5, overlap="any")
async def cut_all_power(world: World) -> None:
    world.span("power-cut", "repair", world.everything, world.nodes)
    await world.machines.shell("halt_all")
    for node in world.nodes:
        await world.machines.reboot(node)


@step("failover", needs="!failure !stopped !staged !cordoned", weight=2, share=0.6, overlap="never", remedy="wait failover failover")
async def boot_without_data_disk(world: World, remedy: str) -> None:
    """db must wait for its volume, or fail over. The disk then comes back, with the rows that the standby lacked."""
    machines, victim = world.machines, world.node("db")
    has_quorum = "two-servers" not in world.features
    fails_over = "standby" in world.features and has_quorum and (remedy == "failover" or "max-loss" in world.features)
    if fails_over and not await standby.await_ready(world):
        return

    failures.begin(world, "node-killed", Failure(frozenset({victim}), lambda: machines.shell(f"show_volumes {victim}"), evicts=True, silences=True))
    await machines.power_off(victim)
    await machines.shell(f"hide_volumes {victim}")
    await machines.power_on(victim)
    await standby.await_status(world, r"volume\.missing|failover\.")
    if fails_over and await remedies.follow_until_stores_serve(world, ["db"], may_give_up=False):
        await checkpoint(world)
        await standby.await_ready(world)
    await failures.repair(world)
