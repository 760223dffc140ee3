"""Steps that act on the app's containers."""
import re

import app
from steps.data import reset
from steps.kind import step
from steps.releases import roll_out, send
from world import World

SERVICES = "web web api db queue files"
NO_CHECKOUT = f"--project-directory / -p {app.NAME}"


@step("scale", weight=2, share=0.4, overlap="any", replicas="1 2 4 5")
async def scale(world: World, replicas: str) -> None:
    world.span("scaled", "rollout")
    await world.orlop(f"scale {world.while_staged('--wait-timeout 10')} web={replicas}")


@step("restart", needs="!staged", service=SERVICES)
async def restart(world: World, service: str) -> None:
    await world.orlop(f"restart {service}", downtime=app.targets_of(service, world.features))


@step("stop, kill, pause", needs="!stopped !staged", sets="stopped", how="stop kill pause", service=SERVICES)
async def stop(world: World, how: str, service: str) -> None:
    world.span("paused" if how == "pause" else "stopped", "start", app.targets_of(service, world.features))
    world.start_command = f"{'unpause' if how == 'pause' else 'start'} {service}"
    await world.orlop(f"{how} {service}")


@step("start, unpause", needs="stopped !failure !cordoned", sets="!stopped", weight=3, share=1, overlap="never")
async def start(world: World) -> None:
    await world.orlop(world.start_command)
    world.happened("start")


@step("rm", needs="!stopped !staged !failure !cordoned", share=0.15, overlap="never", service="web db files")
async def recreate(world: World, service: str) -> None:
    await world.orlop(f"rm -f -s {service}", downtime=app.targets_of(service, world.features))
    await roll_out(world)


@step("down, create, volume rm", needs="!stopped !staged !failure !cordoned", share=0.2, overlap="never", volumes="keep restore down rm")
async def reinstall(world: World, volumes: str) -> None:
    down = await reset(world, "down -v" if volumes == "down" else "down", ["queue", "db"] if volumes in ("down", "rm") else ["queue"])
    if volumes == "rm":
        await world.orlop(f"volume rm {app.NAME}_data")
    world.revisions.clear()
    await send(world, world.accepted, "create")
    await world.require_success(lambda: roll_out(world))
    kept = re.search(r"kept as snapshot ([\w-]+)", down.output)
    if volumes == "restore" and kept:
        world.span("restore", "repair")
        await reset(world, f"restore --from {kept[1]}", ["queue"], down.start)


@step("job run", needs="job", overlap="any")
async def run_job(world: World) -> None:
    await world.orlop("job run job")


@step("run, exec, cp, commit", share=0.2, overlap="any", how="run exec cp commit", service=SERVICES)
async def use_container(world: World, how: str, service: str) -> None:
    lines = {"run": f"run --rm -T --no-deps {service} /server once", "exec": f"exec -T {service} /server exit 0",
             "cp": f"cp compose.yaml {service}:/", "commit": f"commit {service} committed"}
    await world.orlop(lines[how], downtime=app.targets_of(service, world.features) if how == "commit" else ())  # it pauses the container


@step("run", needs="!staged !stopped !failure", share=0.4, overlap="never", service="web api job")
async def run(world: World, service: str) -> None:
    """Without a checkout, and then from one. The service's dependencies may be deployed from that, unless it was rejected."""
    line = f"run --rm -T {service} /server once"
    await world.orlop(f"{NO_CHECKOUT} {line}")
    latest = world.latest
    if latest.number in world.history.rejected:
        await world.orlop(line)
    elif latest.store_version() == world.accepted.store_version():  # the test has no model for a mixture of stores
        await send(world, world.accepted, line)
        world.latest = latest


@step("image rm, image tag", needs="!failure", share=0.15, overlap="never")
async def remove_image(world: World) -> None:
    """A forced removal takes only the tag of a deployed image."""
    listed = await world.orlop("image ls -q --filter reference=server")
    digest = re.search(r"sha256:\w+", listed.output)
    if digest:
        await world.orlop("image rm --force server")
        await world.require_success(lambda: world.orlop(f"image tag {digest[0]} server"))


@step("stop, start", needs="!stopped !staged !failure !cordoned", follows="rejected", weight=3, share=0.2, overlap="never")
async def stop_and_start(world: World) -> None:
    world.span("stopped", "start", world.everything)
    await world.orlop("stop")
    await world.orlop("start")
    world.happened("start")


@step("volume prune, network prune, image prune", share=0.2, overlap="any", what="volume network image")
async def prune(world: World, what: str) -> None:
    await world.orlop(f"{what} prune -f" + ("" if what == "network" else " -a"))
