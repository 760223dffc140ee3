"""Two small apps beside the main one, for the step that builds and promotes."""
from world import World

STAGING, PRODUCTION = "notes-test", "notes"


async def remove(world: World) -> None:
    """A failure may have kept the step from doing this."""
    for name in sorted(world.side_apps):
        codes = [(await world.orlop(line)).code for line in (f"source rm {name}", f"-p {name} down -v -t 0")]
        if set(codes) <= {0, 5}:
            world.side_apps.discard(name)
