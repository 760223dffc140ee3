"""matrix.py DIRECTORY PHASE [ARGUMENTS]: the phases of one row. `run` imposes and lifts the condition between them."""
import os
import pickle
import re
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from app import App, Failure, eventually
from commands import COMMANDS, SUBSET

import namespace  # from tests/lib; start this file through its shell script

namespace.require()

# What the message of a prevented command must name; under the other conditions, the node.
CAUSES = {"disk-full": "disk|No space", "failed-rollout": "migrate|rollout|update|in use", "no-capacity": "memory"}


class Cell:
    def __init__(self, name, condition, nodes, app):
        self.name, self.condition, self.nodes, self.app = name, condition, nodes, app
        self.failure, self.code, self.output, self.seconds = None, None, "", 0

    @property
    def command(self):
        return COMMANDS[self.name]

    def expand(self, text):
        return text.format(app=self.app.name, **self.nodes)

    def prepare(self):
        if self.command.standby:
            (self.app.directory / "compose.override.yaml").write_text("services: {db: {x-orlop: {standby: 5s}}}")
        self.app.must("up")
        eventually(self.app.write, "db does not respond")
        self.first_rows = set(self.app.rows)
        for line in self.command.setup:
            self.app.must(self.expand(line))
        if self.name == "snapshot-rollback":
            eventually(self.app.write, "db does not respond")
        self.last_row = str(self.app.writes)
        self.replicas_before = self.app.replicas()
        self.certificates_before = self.app.must("ca ls")

    def await_standby(self):
        eventually(lambda: re.search(f"{self.app.name}/db .* (ready|no quorum) ", self.app.orlop("status")[1]), "db gets no standby")

    def fail_rollout(self):
        code, output = self.app.orlop("RELEASE=bad up web")
        if code != 6:
            raise Failure(f"a release whose migration fails exits with {code}: {output}")

    def why_agrees(self):
        healthy, self.why = self.app.why()
        responds = {"web": self.app.web, "db": self.app.read}
        self.silent = [name for name in responds if name not in self.command.stops and not responds[name]()]
        if "down" in self.command.setup and self.code:
            return not healthy or not self.silent
        if self.silent:  # only a volume's dead node or its full disk excuses an outage
            excused = self.condition == "disk-full" or self.condition == "volume-node-down" and self.silent == ["db"]
            return excused and not healthy and self.nodes["victim"] in self.why
        return True

    def names_cause(self):
        causes = CAUSES.get(self.condition, self.nodes["victim"]), self.command.cause
        return any(cause and re.search(cause, self.output) for cause in causes)

    def run(self):
        started = time.monotonic()
        self.code, self.output = self.app.orlop(self.expand(self.command.line))
        self.seconds = time.monotonic() - started
        result = f"exit code {self.code}: {self.output[-700:]}"
        if self.command.refused:
            if not self.code or self.expand(self.command.refused) not in self.output or self.command.effect(self):
                raise Failure(f"it must be refused; {result}")
        elif not self.code:
            eventually(lambda: self.command.effect(self), f"it has no effect; {result}")
        elif self.condition not in self.command.prevented_by:
            raise Failure(f"the condition must not prevent it; {result}")
        elif self.code not in (1, 4, 6) or not self.names_cause():
            raise Failure(f"it does not report the cause; {result}")
        eventually(self.why_agrees, lambda: f"{self.silent} do not respond, and `why` says: {self.why}\n{result}")

    def undo(self):
        if self.command.undo:  # it fails if the command changed nothing
            self.app.orlop(self.expand(self.command.undo))

    def is_healthy(self):
        healthy, text = self.app.why()
        # If a failover has moved db to the only scheduler, this warning is correct.
        return healthy or self.command.standby and re.findall(r"\[([a-z_.]+)\]", text) == ["standby.no_quorum"]

    def converge(self):
        app = self.app
        # Without help first, unless an operator has stopped something or deployed a bad release.
        if not self.command.stops and "down" not in self.command.setup and self.condition != "failed-rollout":
            eventually(lambda: self.is_healthy() and app.replicas() and app.read(), lambda: f"it does not recover: {app.why()[1]}")
        if app.variables["RELEASE"] == "bad":
            app.variables["RELEASE"] = "1"
            app.write_file()
        eventually(lambda: not app.orlop("up")[0], lambda: f"`up` fails afterwards: {app.orlop('up')}")
        eventually(lambda: self.is_healthy() and app.serves(app.variables["RELEASE"]) and app.write(), lambda: f"it does not converge: {app.why()[1]}")
        kept = set(app.rows) if not self.command.discards else self.first_rows if self.name == "snapshot-rollback" else set()
        eventually(lambda: kept <= app.read(), lambda: f"acknowledged writes are lost: {sorted(kept - app.read())}")
        if "bad" in app.releases:
            raise Failure("the release whose migration failed has served a request")


def step(cell, action, traffic):
    """Runs ACTION on a cell that has not failed; with TRAFFIC, while a client reads and writes."""
    done = threading.Event()

    def client():
        while traffic and not done.is_set():
            cell.app.write()
            cell.app.web()
            done.wait(0.5)

    if cell.failure:
        return
    thread = threading.Thread(target=client)
    thread.start()
    try:
        action(cell)
    except Failure as e:
        cell.failure = f"{action.__name__}: {e}"
        print(f"FAILED: {cell.condition} {cell.name}: {cell.failure}", flush=True)
    finally:
        done.set()
        thread.join()


def each(cells, action, at_once=12, traffic=False):
    with ThreadPoolExecutor(at_once) as pool:
        list(pool.map(lambda cell: step(cell, action, traffic), cells))


def prepare(directory, condition, victim, home, client, address, *names):
    names = names or (COMMANDS if os.environ.get("ORLOP_FULL") else SUBSET[condition])
    total = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    memory = total // (len(names) * 5 // 4 + 4) if condition == "no-capacity" else 8 << 20
    directory.mkdir()
    cells = [Cell(name, condition, dict(victim=victim, home=home, client=client), App(directory / f"app{10 + i}", address, 8000 + i, memory))
             for i, name in enumerate(names)]
    cells[0].app.must(f"node label {home} db=yes")
    each(cells, Cell.prepare, 4)
    for node in "m1", "m2", "m3":  # from now on only its volume keeps db at home
        cells[0].app.must(f"node label {node} db=yes")
    each([c for c in cells if c.command.standby], Cell.await_standby)
    return cells


def use_up_capacity(app, replicas):
    """More replicas than fit, so that they also take what other cells release."""
    (app.directory / "filler.yaml").write_text(
        "services: {filler: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, network_mode: none,"
        " deploy: {replicas: %d, resources: {reservations: {memory: $MEMORY}}}}}" % replicas)
    code, output = app.orlop("-f filler.yaml -p filler up")
    assert code == 6 and "memory" in output, output


def report(cells):
    for c in cells:
        print(f"{c.condition} {c.name}: {'FAILED' if c.failure else 'ok'}, exit code {c.code} after {c.seconds:.1f} s")
    good = [c for c in cells if not c.failure]
    print(f"{cells[0].condition}: {len(cells)} cells, {sum(not c.code for c in good)} done, {sum(bool(c.code) for c in good)} ended with their cause, "
          f"{len(cells) - len(good)} wrong; {sum(len(c.app.rows) for c in cells)} writes acknowledged")
    return len(good) == len(cells)


def main(directory, phase, *arguments):
    saved = Path(directory) / "cells.pickle"
    cells = prepare(Path(directory), *arguments) if phase == "prepare" else pickle.loads(saved.read_bytes())
    if phase == "failed-rollout":
        each(cells, Cell.fail_rollout, traffic=True)
    elif phase == "no-capacity":
        use_up_capacity(cells[0].app, 2 * len(cells) + 16)
    elif phase == "run":
        # In a full cluster, other cells leave updates waiting for capacity, and a cordon would make those fail.
        first = [c for c in cells if c.condition == "no-capacity" and c.name in ("node-cordon", "node-drain")]
        for cell in first:
            step(cell, Cell.run, traffic=True)
            cell.undo()
        each([c for c in cells if not c.command.alone], Cell.run, traffic=True)
        each([c for c in cells if c.command.alone and c not in first], Cell.run, 1, traffic=True)
        # An update that waits for the volume's node would fail if that node returned still cordoned.
        each([c for c in cells if c.command.alone and c.condition == "volume-node-down"], Cell.undo)
    elif phase == "converge":
        each(cells, Cell.undo)
        each(cells, Cell.converge)
        sys.exit(not report(cells))
    saved.write_bytes(pickle.dumps(cells))


main(*sys.argv[1:])
