"""The app's clients. They connect from the LAN to every node, and receive the job's reports."""
import asyncio
import itertools
import re
import socket
from collections import defaultdict

import app
from clock import Clock
from history import History, Probe, Read, Request, Span

REQUEST_LIMIT = 20
INTERVALS = {"route": 0.3, "port": 0.5}
WRITE_INTERVAL = 1.0


async def exchange(probe: Probe, path: str) -> tuple[int, list[str]]:
    """Returns the status and the words of the body."""
    loop, response = asyncio.get_running_loop(), b""
    with socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK) as connection:
        await loop.sock_connect(connection, (f"192.0.2.{probe[1]}", app.PORTS[probe[0]]))
        await loop.sock_sendall(connection, f"GET {path} HTTP/1.0\r\nHost: {app.HOST}\r\n\r\n".encode())
        while data := await loop.sock_recv(connection, 65536):
            response += data
    match = re.match(r"HTTP/1.. (\d+) .*?content-length: (\d+).*?\r\n\r\n(.*)", response.decode(), re.I | re.S)
    if not match or len(match[3]) != int(match[2]):
        raise ConnectionError("incomplete response")
    return int(match[1]), match[3].split()


class Clients:
    def __init__(self, history: History, clock: Clock, tasks: asyncio.TaskGroup) -> None:
        self.history, self.clock, self.tasks = history, clock, tasks
        self.proxies = {1, 2}
        self.hosts: dict[str, int] = defaultdict(int)  # the node that last responded for each target
        self.sent: dict[Probe, list[Request]] = defaultdict(list)  # unlike the history, with the requests in flight
        self.store_versions: dict[str, str] = {}
        self.rows = itertools.count(1)

    def probes(self) -> list[Probe]:
        targets = ["route", "port", *app.stores(self.history.features)]
        return [(target, node) for target in targets for node in app.nodes(self.history.features) if target != "route" or node in self.proxies]

    async def get(self, probe: Probe, path: str) -> tuple[int, list[str]]:
        return await self.clock.limit(REQUEST_LIMIT, exchange(probe, path))

    def note_server(self, request: Request, host: int, version: str) -> None:
        if request.target in app.WEB:
            request.release = int(version)
        else:
            self.store_versions[request.target] = version
            if request.host not in (0, host):
                self.history.spans.append(Span(request.start, self.clock.now(), f"{request.target}-relocated"))
        request.host = self.hosts[request.target] = host

    async def request(self, probe: Probe) -> None:
        target, now = probe[0], self.clock.now()
        request = Request(now, now, *probe, error="pending", host=self.hosts[target], row=0 if target in app.WEB else next(self.rows))
        self.sent[probe].append(request)
        try:
            status, words = await self.get(probe, f"/write/{request.row}" if request.row else "/page")
            request.error = "" if status == 200 else f"status {status}"
            if words and re.fullmatch(r"m\d", words[0]):
                self.note_server(request, int(words[0][1]), words[1])
            elif status == 200:
                request.error = "response from another server"
        except OSError as error:
            request.error = str(error)
        request.end = self.clock.now()
        self.history.requests.append(request)

    async def send(self, target: str) -> None:
        """Sends requests at a steady rate, without waiting for the responses."""
        while True:
            for probe in self.probes():
                if probe[0] == target:
                    self.tasks.create_task(self.request(probe))
            await asyncio.sleep(INTERVALS.get(target, WRITE_INTERVAL))

    async def read(self, probe: Probe) -> Read | None:
        start = self.clock.now()
        try:
            _, words = await self.get(probe, "/rows")
        except OSError:
            return None
        return Read(start, self.clock.now(), probe[0], frozenset(int(word) for word in words[2:] if word.isdigit()))

    async def receive_report(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            release = int((await reader.readuntil(b"\r\n\r\n")).split()[1][1:])
            self.history.job_runs.append(Request(self.clock.now(), self.clock.now(), "job", 0, release=release))
            writer.write(b"HTTP/1.0 200 OK\r\n\r\n")
        except (OSError, asyncio.IncompleteReadError):
            pass  # the run or its node was killed
        finally:
            writer.close()

    async def start(self) -> None:
        self.tasks.create_task((await asyncio.start_server(self.receive_report, app.CLIENT_ADDRESS, 80)).serve_forever())
        for target in app.PORTS:
            self.tasks.create_task(self.send(target))
