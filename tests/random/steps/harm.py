"""A step whose requests would harm the database. They have no --allow, so they must change nothing."""
import json

import app
from steps.kind import step
from world import HOME, World

RENAMED = f"{app.NAME}_renamed"


@step("scale, up", follows="killed", weight=2, share=0.5, overlap="any", request="scale rename")
async def harm(world: World, request: str) -> None:
    """Any failure will do, because the cluster may be unable to answer. A request that takes effect later shows as lost writes."""
    file = world.machines.directory / "renamed.json"
    file.write_text(json.dumps({"volumes": {"data": {"name": RENAMED}}}))
    line = "scale -d db=2" if request == "scale" else f"up -d -f compose.yaml -f {file}"
    command = await world.orlop(line, HOME if "files" in world.features else 0, harmful=True)
    if command.code == 0:
        world.note_unmet(command, "harm-done", "it was not refused")
    for listing, trace in (("app history", "db=2"), ("volume ls", RENAMED)):
        if trace in (await world.machines.orlop(world.witness(), listing)).output:
            world.note_unmet(command, "harm-done", f"`{listing}` shows {trace} afterwards")
