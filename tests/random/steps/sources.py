"""A step that deploys a release through a Git source, and the server of its repository."""
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import app
from steps.kind import step
from steps.releases import accept, announce, next_release, send
from world import World


def git(repository: Path, *arguments: str, given: bytes = b"") -> bytes:
    settings = ["-c", "user.name=Test", "-c", "user.email=test@example.org"]
    return subprocess.run(["git", "-C", repository, *settings, *arguments], input=given, check=True, capture_output=True).stdout


def serve(repository: Path) -> ThreadingHTTPServer:
    """Git's smart HTTP protocol, for fetches only."""
    class Handler(BaseHTTPRequestHandler):
        def respond(self, kind: str, body: bytes) -> None:
            self.send_response(200)
            self.send_header("Content-Type", f"application/x-git-upload-pack-{kind}")
            self.end_headers()
            self.wfile.write(body)

        def do_GET(self) -> None:
            refs = git(repository, "upload-pack", "--stateless-rpc", "--advertise-refs", ".")
            self.respond("advertisement", b"001e# service=git-upload-pack\n0000" + refs)

        def do_POST(self) -> None:
            request = self.rfile.read(int(self.headers["Content-Length"]))
            # It exits with an error after the first round of a shallow fetch, whose request ends early.
            upload = subprocess.run(["git", "upload-pack", "--stateless-rpc", repository], input=request, check=False, capture_output=True)
            self.respond("result", upload.stdout)

        def log_message(self, *_: object) -> None:
            pass

    server = ThreadingHTTPServer((app.CLIENT_ADDRESS, 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


async def remove_source(world: World) -> None:
    if world.has_source:
        world.has_source = (await world.orlop(f"source rm {app.NAME}")).code not in (0, 5)


# A source rejects the writable bind mount of `files`.
@step("source add, source pause, source resume, source sync, source rm", needs="!files !staged !stopped", sets="updated")
async def push(world: World) -> None:
    release = next_release(world)
    repository = world.machines.directory / f"release-{release.number}"
    repository.mkdir()
    app.write_project(repository, world.features, release)
    for line in ("init -q", "add .", "commit -qm release"):
        git(repository, *line.split())
    announce(world, release)
    with serve(repository) as server:
        world.has_source = True
        await world.orlop(f"source add --replace -d {app.NAME} http://{app.CLIENT_ADDRESS}:{server.server_port}/shop.git")
        for verb in ("pause", "resume", "sync"):
            await world.orlop(f"source {verb} {app.NAME}")
        await remove_source(world)
        server.shutdown()
    accept(world, release, await send(world, release))  # waits for the rollout
