"""Steps that do real damage without recording it, to show that the test notices. No seed chooses them."""
from dataclasses import replace

from steps.kind import step
from steps.releases import send
from world import World


@step(share=0)
async def sabotage_drop_write(world: World) -> None:
    await world.clients.get(("db", world.witness()), "/drop-next-write")


@step(share=0)
async def sabotage_serve_rejected(world: World) -> None:
    """Deploys the last rejected release without its defect, so that no request fails."""
    if world.history.rejected:
        await send(world, replace(world.accepted, number=max(world.history.rejected)))
