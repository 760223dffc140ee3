"""Runs plans, each on its own cluster, and reads their verdicts."""
import asyncio
import json
import subprocess
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from oracle import Violation
from plan import Plan

SKIPPED = 77


@dataclass
class Trial:
    plan: Plan
    directory: Path
    code: int = 0  # of cluster.sh
    steps: int = 0  # that ran
    summary: str = "no verdict"
    violations: list[Violation] = field(default_factory=list)

    async def run(self) -> None:
        self.directory.mkdir(parents=True)
        (self.directory / "plan").write_text(str(self.plan))
        with open(self.directory / "log", "w") as log:
            # However this process ends, the script gets one SIGTERM and removes its cluster.
            process = subprocess.Popen(["setpriv", "--pdeathsig=TERM", Path(__file__).with_name("cluster.sh"), self.directory],
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        try:
            while process.poll() is None:
                await asyncio.sleep(0.5)
        finally:
            process.terminate()
            self.code = process.wait()
        if self.code == 0 or (self.directory / "verdict.json").exists():
            self.read_verdict()

    def read_verdict(self) -> None:
        verdict = json.loads((self.directory / "verdict.json").read_text())
        self.steps = verdict["steps"]
        self.violations = [Violation(**(v | {"circumstances": frozenset(v["circumstances"])})) for v in verdict["violations"]]
        self.summary = f"{self.steps} of {len(self.plan.steps)} steps, {verdict['requests']} requests, {verdict['writes']} acknowledged writes"
        if not verdict["complete"]:
            self.summary += "; ended early"
        if verdict["overloads"]:
            self.summary += f"; overloads of the machine: {verdict['overloads']}"


def run_all(trials: list[Trial], jobs: int, finished: Callable[[Trial], None] = lambda trial: None) -> None:
    waiting = iter(trials)

    async def worker() -> None:
        for trial in waiting:
            await trial.run()
            finished(trial)

    async def workers() -> None:
        await asyncio.gather(*(worker() for _ in range(jobs)))

    asyncio.run(workers())
