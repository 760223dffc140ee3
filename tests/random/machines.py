"""Runs commands on the machines, and calls the functions of cluster.sh."""
import asyncio
import os
import re
import shlex
import sys
from asyncio.subprocess import DEVNULL, PIPE, STDOUT, Process
from pathlib import Path

import app
from clock import Clock
from history import Command

COMMAND_LIMIT = 240  # seconds; only ends a command that would hang


class Machines:
    def __init__(self, directory: Path, clock: Clock) -> None:
        self.directory, self.clock = directory, clock
        self.holders: dict[int, str] = {}  # for each machine that has power, a process in its namespaces
        self.lock = asyncio.Lock()
        self.responses = asyncio.StreamReader()

    async def connect(self, nodes: tuple[int, ...]) -> None:
        await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(self.responses), sys.stdin)
        for node in nodes:
            self.holders[node] = await self.shell(f"namespace_holder {node}")

    async def shell(self, line: str) -> str:
        async with self.lock:
            print(line, flush=True)
            code = await self.responses.readline()
            output = (self.directory / "output").read_text().strip()
        if code != b"0\n":
            raise RuntimeError(f"`{line}` failed: {output}")
        return output

    async def power_off(self, node: int) -> None:
        del self.holders[node]
        await self.shell(f"power_off {node}")

    async def power_on(self, node: int) -> None:
        await self.shell(f"power_on {node}")
        self.holders[node] = await self.shell(f"namespace_holder {node}")

    async def reboot(self, node: int) -> None:
        await self.power_off(node)
        await self.power_on(node)

    def project(self, node: int) -> Path:
        """A machine's project directory, as seen from outside."""
        return self.directory / "projects" / str(node)

    def rows_on_disk(self, node: int, store: str, app_name: str = app.NAME) -> frozenset[int]:
        """Reads a copy that no container serves."""
        state = self.directory / str(node) / "state"
        files = {"db": state.glob(f"volumes/{app_name}_data/_data/rows"), "queue": state.glob("*/*/anon*/**/rows"),
                 "files": self.project(node).glob("files/rows")}[store]
        return frozenset(int(row) for file in files for row in re.findall(r"\d+", file.read_text()))

    async def spawn(self, node: int, *words: str) -> Process:
        """Like `on` in tests/lib/cluster.sh, but concurrent. The process dies with the driver."""
        paths = {"ORLOP_RUN_DIR": f"{self.directory}/{node}/run", "ORLOP_STATE_DIR": f"{self.directory}/{node}/state"}
        return await asyncio.create_subprocess_exec(
            "setpriv", "--pdeathsig=KILL", "nsenter", "--target", self.holders[node], "--net", "--mount", "--uts",
            f"--wdns={self.directory}/projects/{app.NAME}", *words, env=os.environ | paths, stdin=DEVNULL, stdout=PIPE, stderr=STDOUT)

    async def orlop(self, node: int, line: str) -> Command:
        start = self.clock.now()
        if node not in self.holders:
            return Command(start, start, line, 4, f"m{node} has no power")
        process = await self.spawn(node, "orlop", *shlex.split(line))
        output = asyncio.create_task(process.communicate())
        try:
            code = await self.clock.limit(COMMAND_LIMIT, process.wait())
        except TimeoutError:
            code = None
        finally:
            if process.returncode is None:
                process.kill()
        return Command(start, self.clock.now(), line, code, (await output)[0].decode(errors="replace"))
