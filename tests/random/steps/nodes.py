"""Steps that maintain the nodes and the cluster."""
import app
from steps.kind import ANY_NODE, step
from world import World


@step("node drain", needs="!cordoned", sets="cordoned", weight=2, share=0.4, overlap="any", node=ANY_NODE)
async def drain(world: World, node: str) -> None:
    world.span("drained", "activate")
    # A container with an anonymous volume or a standby may be moved, and cannot run twice meanwhile.
    downtime = {"queue", *(app.targets_of("db", world.features) if "standby" in world.features else ())}
    await world.orlop(f"node drain {world.while_staged('--wait-timeout 10')} m{world.node(node)}", downtime=downtime)


@step("node cordon", needs="!cordoned", sets="cordoned", share=0.15, overlap="any", node=ANY_NODE)
async def cordon(world: World, node: str) -> None:
    world.span("cordoned", "activate")
    await world.orlop(f"node cordon m{world.node(node)}")


@step("node activate", needs="cordoned !failure", sets="!cordoned", weight=2, share=1, overlap="never")
async def activate(world: World) -> None:
    await world.orlop("node activate " + " ".join(f"m{node}" for node in world.nodes))
    world.happened("activate")


@step("node rebalance", needs="!staged", share=0.2, overlap="any")
async def rebalance(world: World) -> None:
    await world.orlop("node rebalance")


@step("node placement", share=0.15, overlap="any", strategy="spread pack")
async def placement(world: World, strategy: str) -> None:
    await world.orlop(f"node placement --strategy {strategy}")


@step("ca rotate", share=0.15, overlap="any")
async def rotate_ca(world: World) -> None:
    await world.orlop("ca rotate")


@step("route set", overlap="never", nodes="m1,m2 m1,m3 m2,m3 m1,m2,m3")
async def proxies(world: World, nodes: str) -> None:
    """Clients leave a proxy before it is removed. `route set` does not wait for a new one to start."""
    chosen = {world.node(name) for name in nodes.split(",")}
    world.clients.proxies &= chosen
    world.span("proxy-change", "repair", {"route"} if not world.failures else ())
    if (await world.orlop("route set " + " ".join(f"--node m{node}" for node in sorted(chosen)))).code == 0:
        world.clients.proxies = chosen


@step(needs="!failure", share=0.2, overlap="never", mtu="1280 1400")
async def set_mtu(world: World, mtu: str) -> None:
    """The operator moves the nodes to a VPN."""
    world.span(f"mtu-{mtu}", "never")
    await world.machines.shell(f"set_mtu {mtu}")


@step(share=0.3, overlap="any", node=ANY_NODE)
async def free_space(world: World, node: str) -> None:
    """The node deletes all that it may, as after a build that has run out of disk space."""
    machine = world.node(node)
    if machine in world.machines.holders:
        (world.machines.directory / str(machine) / "run/build.needs-space").touch()


@step("network pool", needs="!pool", sets="pool", share=0.15, overlap="any")
async def enlarge_pool(world: World) -> None:
    await world.orlop("network pool 10.64.0.0/10")
