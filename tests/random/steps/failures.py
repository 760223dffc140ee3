"""Steps that inject failures. A failure lasts until `repair`; `hold` is the time in seconds before the run continues."""
import asyncio
import sys

import app
from steps.kind import ANY_NODE, step
from world import Failure, World

# Shorter than Orlop needs to notice anything, enough for a node failure, and enough for a failed link.
HOLDS = "1 8 16"
LISTENER = "import socket\nserver = socket.create_server(('', 80))\nprint(flush=True)\nwhile True: server.accept()[0].close()"


def begin(world: World, name: str, failure: Failure) -> None:
    world.clock.log(f"  {name}: {' '.join(f'm{node}' for node in sorted(failure.victims))}")
    world.span(name, "repair", victims=failure.victims)
    world.failures.append(failure)
    if "max-loss" in world.features and len(world.failures) > 1:  # without a quorum, db loses its lease
        world.span("no-quorum", "repair", app.targets_of("db", world.features))
    if "two-servers" in world.features and world.leader in failure.victims:  # the other server cannot replace anything
        world.span("no-quorum", "takeover", world.everything)


@step(needs="!killed", sets="failure killed", overlap="any", node=ANY_NODE, hold=HOLDS)
async def kill_node(world: World, node: str, hold: str) -> None:
    victim = world.node(node)
    begin(world, "node-killed", Failure(frozenset({victim}), lambda: world.machines.power_on(victim), evicts=True, silences=True))
    await world.machines.power_off(victim)
    await asyncio.sleep(int(hold))


@step(needs="!failure", sets="failure", overlap="any", node=ANY_NODE, daemon="agent scheduler", hold=HOLDS)
async def freeze(world: World, node: str, daemon: str, hold: str) -> None:
    victim = world.node(node)
    begin(world, f"{daemon}-frozen", Failure(frozenset({victim}), lambda: world.machines.shell(f"thaw {victim}"), silences=daemon == "scheduler"))
    await world.machines.shell(f"signal_daemon {victim} {daemon} STOP")
    await asyncio.sleep(int(hold))


@step(needs="!killed", share=0.2, overlap="any", node=ANY_NODE, daemon="agent scheduler keeper proxy")
async def kill_daemon(world: World, node: str, daemon: str) -> None:
    """The supervisor restarts it."""
    world.span(f"{daemon}-killed", "repair", victims={world.node(node)})
    await world.machines.shell(f"signal_daemon {world.node(node)} {daemon} KILL")


@step(needs="!failure", sets="failure", weight=2, share=0.6, overlap="any", node=ANY_NODE, cut="full full inbound outbound link data data", hold=HOLDS)
async def partition(world: World, node: str, cut: str, hold: str) -> None:
    """Drops packets between this node and the others; with `link`, one other. Clients still reach every node."""
    victim, shell = world.node(node), world.machines.shell
    peers = [victim % len(world.nodes) + 1] if cut == "link" else [peer for peer in world.nodes if peer != victim]
    paths = [(victim, peer) for peer in peers if cut != "inbound"] + [(peer, victim) for peer in peers if cut != "outbound"]
    victims = frozenset([victim, *peers] if cut == "link" else [victim])
    undo = "repair" if cut == "data" else f"machine_heal {victim}"
    begin(world, f"{cut}-partition", Failure(victims, lambda: shell(undo), evicts=cut not in ("link", "data")))
    for source, destination in paths:
        await shell(f"drop iifname m{source} oifname m{destination}" if cut == "data" else f"cut_path {source} {destination}")
    await asyncio.sleep(int(hold))


@step(needs="!failure", sets="failure", share=0.15, overlap="never")
async def occupy_port(world: World) -> None:
    """Another program listens on port 80 of a node without a proxy."""
    for victim in sorted(set(world.nodes) - world.clients.proxies)[:1]:
        process = await world.machines.spawn(victim, sys.executable, "-c", LISTENER)

        async def undo() -> None:
            if process.returncode is None:
                process.kill()
            await process.wait()

        begin(world, "port-occupied", Failure(frozenset({victim}), undo))
        assert process.stdout
        await process.stdout.readline()


@step(needs="failure", sets="!failure !killed", weight=4, share=1, overlap="never")
async def repair(world: World) -> None:
    while world.failures:
        await world.failures[-1].undo()
        world.failures.pop()
