"""Steps that do real damage without recording it, to show that the test notices. No seed chooses them."""
from dataclasses import replace

from steps.kind import step
from steps.releases import send
from world import World


@step(share=0)
async def sabotage_drop_write(world: World) -> None:
    await world.clients.get(("db", world.witness()), "/drop-next-write")


@step(needs="secrets", share=0)
async def sabotage_secret(world: World) -> None:
    """Deploys the accepted release again, with a token that the oracle does not know."""
    (world.machines.project(world.witness()) / "token").write_text("another-token\n")
    await world.orlop("up")


@step(share=0)
async def sabotage_serve_rejected(world: World) -> None:
    """Deploys the last rejected release without its defect, so that no request fails."""
    if world.history.rejected:
        await send(world, replace(world.accepted, number=max(world.history.rejected), token=0, environment=0))
