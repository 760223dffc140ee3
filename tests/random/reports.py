"""Receives the datagrams in which each container of the app says what it runs. Those of clones and of the second cluster arrive too."""
import asyncio

import app
from clock import Clock
from history import History, Report


class Receiver(asyncio.DatagramProtocol):
    def __init__(self, history: History, clock: Clock) -> None:
        self.history, self.clock = history, clock
        self.reports: dict[bytes, Report] = {}

    def datagram_received(self, data: bytes, _: object) -> None:
        now = self.clock.now()
        if data not in self.reports:
            _process, mode, service, version, *secrets = data.decode().split()
            self.reports[data] = Report(now, now, app.Definition(service, version, tuple(secrets)), one_off=mode == "once")
            self.history.reports.append(self.reports[data])
        self.reports[data].end = now


async def listen(history: History, clock: Clock) -> None:
    await asyncio.get_running_loop().create_datagram_endpoint(lambda: Receiver(history, clock), (app.CLIENT_ADDRESS, app.REPORT_PORT))


def versions(history: History, service: str, since: float) -> set[str]:
    """The versions of a service that have run since that time."""
    return {r.definition.version for r in history.reports if r.definition.service == service and r.end > since and not r.one_off}
