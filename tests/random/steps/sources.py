"""Steps that deploy through Git sources, and the server of their repositories."""
import subprocess
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import app
import side_apps
from history import Unmet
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


# A source rejects a commit that would leave the data of `files` behind on its node.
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


def commit_side_app(repository: Path, version: str) -> None:
    (repository / "settings").mkdir(exist_ok=True)
    (repository / "settings/version").write_text(version)
    (repository / "Dockerfile").write_text('FROM server\nRUN ["/server", "exit", "0"]\nCOPY settings/version /\n')
    (repository / "compose.yaml").write_text(
        "services: {notes: {build: ., command: [/server, web, '1', '200'], stop_signal: SIGKILL, volumes: ['./settings:/settings']}}")
    for line in ("init -q", "add .", f"commit -qm {version}"):
        git(repository, *line.split())


async def expect_file(world: World, path: str, content: str, kind: str) -> None:
    copy = world.machines.directory / "side-app-file"
    command = await world.orlop(f"-p {side_apps.PRODUCTION} cp notes:{path} {copy}")
    found = copy.read_text() if command.code == 0 else "nothing" if "no such file" in command.output.lower() else content
    if found != content:
        world.history.unmet.append(Unmet(command.start, command.end, kind, "promotion", f"{path} has {found}, not {content}"))


async def promote_side_app(world: World, repository: Path, url: str) -> None:
    """Stops at the first command that fails."""
    staging, production = side_apps.STAGING, side_apps.PRODUCTION

    async def succeed(*lines: str) -> bool:
        for line in lines:
            if (await world.orlop(line)).code != 0:
                return False
        return True

    release = (f"source sync --wait --wait-timeout 60s {staging}", f"promote -y --wait-timeout 60s {staging} {production}")
    if not await succeed(f"source add --replace -d --build --base-image server {staging} {url}",
                         f"source add --replace -d --promote-only {production} {url}", *release,
                         f"-p {production} cp {repository}/settings/version notes:/settings/written"):
        return
    commit_side_app(repository, "second")
    if await succeed(*release):
        await expect_file(world, "/version", "second", "never-deployed")
        await expect_file(world, "/settings/version", "second", "never-deployed")
        await expect_file(world, "/settings/written", "first", "lost-write")


# A server that joins again loses the data of the side apps.
@step("promote", needs="!two-servers", share=0.15)
async def promote(world: World) -> None:
    """Builds two commits without root, and promotes them to an app with a writable relative mount."""
    repository = Path(tempfile.mkdtemp(prefix="side-app-", dir=world.machines.directory))
    commit_side_app(repository, "first")
    with serve(repository) as server:
        await promote_side_app(world, repository, f"http://{app.CLIENT_ADDRESS}:{server.server_port}/notes.git")
        world.side_apps |= {side_apps.STAGING, side_apps.PRODUCTION}
        await side_apps.remove(world)
        server.shutdown()
