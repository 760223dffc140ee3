"""What steps work with: the cluster, the clients, and what the operator has done so far."""
import asyncio
import json
import re
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from math import inf
from pathlib import Path
from typing import Literal

import app
from clients import Clients
from clock import Clock
from history import Command, History, Interval, Span, Status, Unmet
from machines import COMMAND_LIMIT, Machines

# The events that intervals can wait for. An interval ends at the first checkpoint after its event.
Event = Literal[
    "step",  # the current step has ended
    "repair",  # no failure is left
    "takeover",  # the second of two servers has taken over, or no failure is left
    "start",  # the stopped services were started
    "stores",  # all stores run the version that was last deployed
    "activate",  # all nodes accept containers again
    "decision",  # the canary stage has ended
    "rollout",  # a deployment has succeeded, so no earlier request is still pending
    "never",
]
HOME = 2  # an app with a bind mount is always deployed from this node


@dataclass
class Failure:
    victims: frozenset[int]
    undo: Callable[[], Awaitable[object]]
    evicts: bool = False  # Orlop replaces the victim's stateless replicas
    silences: bool = False  # commands on the victim get no response


@dataclass
class Copy:
    """A snapshot or a complete backup."""
    source: str  # for `restore --from`
    start: float
    release: app.Release
    circumstances: set[str]  # the names of the spans that were open


class World:
    def __init__(self, directory: Path, features: frozenset[str], tasks: asyncio.TaskGroup) -> None:
        self.features, self.nodes, self.stores = features, app.nodes(features), app.stores(features)
        self.everything = frozenset({*app.PORTS, "api", "job"})
        self.clock, self.history = Clock(), History(features)
        self.machines = Machines(directory, self.clock)
        self.clients = Clients(self.history, self.clock, tasks)
        self.open: list[tuple[Interval, Event]] = []
        self.failures: list[Failure] = []
        self.failovers: set[tuple[str, ...]] = set()  # the events that are in the history
        self.leader = 1
        self.workers: set[int] = set()  # the nodes that a takeover has removed from the schedulers
        self.web_hosts: set[int] = set()  # the nodes whose replicas responded at the last checkpoint
        self.accepted = self.latest = app.Release()  # the last release that was rolled out, and the last that was sent
        self.release_count = 0
        self.sent: list[app.Release] = []  # every release that was sent, restored or rolled back to
        self.pending: list[app.Release] = []  # those since `accepted`, each of which may have taken effect
        self.revisions: list[tuple[int, app.Release]] = []  # of accepted releases
        self.rejecting: set[int] = set()  # rejected releases that may still be stopping
        self.snapshots: list[Copy] = []
        self.backups: list[Copy] = []
        self.replaced: tuple[Copy, str] | None = None  # what the last restore has kept, and its scope
        self.repository = ""  # the arguments that name it
        self.has_source = False  # a failure may have kept the step from removing it
        self.side_apps: set[str] = set()  # likewise
        self.sandbox = ""  # its ID
        self.sandbox_rows: set[str] = set()  # that it has acknowledged
        self.variables: dict[str, bool] = {}  # whether each exists, after its last acknowledged change
        self.variable_count = 0
        self.start_command = ""  # undoes the last `stop` step

    def span(self, name: str, until: Event = "step", downtime: Iterable[str] = (), victims: Iterable[int] = ()) -> Span:
        span = Span(self.clock.now(), inf, name, frozenset(downtime), frozenset(victims), stopped=until == "start")
        self.history.spans.append(span)
        self.open.append((span, until))
        return span

    def happened(self, event: Event) -> None:
        self.open = [(interval, "step" if until == event else until) for interval, until in self.open]

    def end(self, event: Event) -> None:
        """Ends the intervals that wait for the event, without a checkpoint."""
        for interval, until in self.open:
            if until == event:
                interval.end = self.clock.now()
        self.open = [entry for entry in self.open if entry[1] != event]

    def circumstances(self) -> set[str]:
        return {span.name for span in self.history.spans if span.end == inf}

    def while_staged(self, timeout_option: str) -> str:
        """For commands that rightly wait for the end of a canary stage."""
        return timeout_option if "staged" in self.circumstances() else ""

    def victims(self) -> set[int]:
        return {node for failure in self.failures for node in failure.victims}

    def node(self, name: str) -> int:
        """Resolves a step's argument: m1 to m3, `leader`, or a service for the node on which it runs."""
        if name == "leader":
            return self.leader
        return int(name[1]) if re.fullmatch(r"m\d", name) else self.clients.hosts["port" if name == "web" else name]

    def witness(self) -> int:
        """The node on which the operator works: one without a failure, if there is one."""
        return min(self.machines.holders, key=lambda node: (node in self.victims() | self.workers, node != HOME))

    async def orlop(self, line: str, node: int = 0, downtime: Iterable[str] = (), harmful: bool = False) -> Command:
        """Runs a command, which may fail. `downtime` has the targets that it interrupts according to the manual.

        Only a `harmful` command may be refused for its consequences."""
        node = node or self.witness()
        if downtime:
            self.span("downtime", "repair", downtime)
        command = await self.machines.orlop(node, line)
        self.history.commands.append(command)
        self.clock.log(f"  m{node}$ orlop {line}: exit code {command.code}")
        if command.code != 0:
            for text in command.output.splitlines()[-4:]:
                self.clock.log(f"    {text}")
            if downtime:
                self.span("pending", "rollout", downtime)  # the request of a blocked command stays in effect
        if "add --allow" in command.output and not harmful:
            self.note_unmet(command, "needless-refusal", " ".join(command.output.split())[-300:])
        if command.code == 2:
            raise RuntimeError(f"usage error in `{line}`")
        return command

    def note_unmet(self, command: Command, kind: str, text: str) -> None:
        self.history.unmet.append(Unmet(command.start, command.end, kind, command.line.split()[0], f"`{command.line}`: {text}"))

    async def require_success(self, action: Callable[[], Awaitable[Command]]) -> bool:
        """For a command on a repaired cluster. An overload can block it, so it is then repeated."""
        deadline = self.clock.now() + COMMAND_LIMIT
        while (command := await action()).code != 0 and "overload" in self.circumstances() and self.clock.now() < deadline:
            await asyncio.sleep(5)
        if command.code != 0:
            self.note_unmet(command, "command-fails", " ".join(command.output.split())[-300:])
        return command.code == 0

    async def problems(self) -> list[dict[str, str]]:
        """Empty if `status` fails."""
        output = (await self.machines.orlop(self.witness(), "status --format json")).output
        return json.JSONDecoder().raw_decode(output, output.index("{"))[0]["problems"] if "{" in output else []

    async def status(self, node: int) -> Status:
        command = await self.machines.orlop(node, "status --format json")
        if command.code not in (0, 8, 9):
            self.history.commands.append(command)
            return Status(command.start, command.end, "", (command.output.strip(),))
        report = json.JSONDecoder().raw_decode(command.output, command.output.index("{"))[0]
        if report["has_leader"]:
            self.leader = int(report["leader"][1])
        return Status(command.start, command.end, report["health"], tuple(problem["code"] for problem in report["problems"]))
