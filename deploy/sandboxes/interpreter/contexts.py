"""A context is one process of a language, with its state. It runs one call at a time."""

import json
import os
import threading
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path

from bash_runner import BashRunner
from python_runner import PythonRunner
from runner import POLL_S, Event, Runner, RunnerLost, error_event, output_event

LANGUAGES: dict[str, Callable[[str], Runner]] = {"python": PythonRunner, "bash": BashRunner}
CONTEXTS_MAX = 32  # creating one needs no access token
HOME = "/home/user"
SETTINGS = Path("/run/orlop/sandbox.json")


class RequestError(Exception):
    def __init__(self, status: int, text: str) -> None:
        super().__init__(text)
        self.status = status


def sandbox_variables() -> dict[str, str]:
    """The process may have started in the template, or in the sandbox that this one is a fork of."""
    return dict(json.loads(SETTINGS.read_bytes())["env"]) if SETTINGS.exists() else {}


class Context:
    def __init__(self, language: str, cwd: str) -> None:
        self.id, self.language, self.cwd = str(uuid.uuid4()), language, cwd
        self.lock = threading.Lock()
        self.runner: Runner | None = None
        self.variables: dict[str, str] = {}  # of the sandbox, as the runner has them
        self.unreported_loss = ""
        self.is_removed = False

    def describe(self) -> dict[str, str]:
        return {"id": self.id, "language": self.language, "cwd": self.cwd}

    def start(self) -> Runner:
        if self.is_removed:
            raise RunnerLost("the context was removed")
        if not self.runner:
            try:
                self.runner, self.variables = LANGUAGES[self.language](self.cwd), {}
            except (OSError, RuntimeError) as error:
                raise RunnerLost(f"cannot start {self.language}: {error}") from error
        return self.runner

    def stop(self) -> None:
        if self.runner:
            self.runner.close()
        self.runner = None

    def run(self, code: str, temporary: dict[str, str], cancelled: Callable[[], bool]) -> Iterator[Event]:
        if self.unreported_loss:
            yield output_event("stderr", f"warning: the context has lost its state: {self.unreported_loss}\n")
        self.unreported_loss = ""
        try:
            runner = self.start()
            changed = {name: value for name, value in sandbox_variables().items() if self.variables.get(name) != value}
            self.variables |= changed
            yield from runner.run(code, changed, temporary, cancelled)
        except RunnerLost as error:
            self.stop()
            self.unreported_loss = str(error) if cancelled() else ""
            yield error_event("ContextLost", f"{error}; the context's state is lost")

    def execute(self, code: str, temporary: dict[str, str], cancelled: Callable[[], bool]) -> Iterator[Event]:
        while not self.lock.acquire(timeout=POLL_S):
            if cancelled():
                return
        try:
            yield from self.run(code, temporary, cancelled)
        finally:
            self.lock.release()

    def restart(self) -> None:
        while not self.lock.acquire(timeout=POLL_S):
            if runner := self.runner:
                runner.kill()
        try:
            self.stop()
            self.unreported_loss = ""
            if not self.is_removed:
                self.start()
        except RunnerLost as error:
            raise RequestError(500, str(error)) from error
        finally:
            self.lock.release()


class Contexts:
    def __init__(self) -> None:
        self.lock = threading.RLock()
        self.by_id: dict[str, Context] = {}
        self.defaults: dict[str, Context] = {}

    def all(self) -> list[Context]:
        return list(self.by_id.values())

    def find(self, context_id: str) -> Context:
        context = self.by_id.get(context_id)
        if not context:
            raise RequestError(404, f"Context {context_id} not found")
        return context

    def create(self, language: str, cwd: str) -> Context:
        cwd = cwd or (HOME if os.path.isdir(HOME) else "/")
        if language.lower() not in LANGUAGES:
            raise RequestError(400, f"the language '{language}' is not supported; this image has {' and '.join(LANGUAGES)}")
        if not os.path.isdir(cwd):
            raise RequestError(400, f"cwd '{cwd}' does not exist")

        with self.lock:
            if len(self.by_id) >= CONTEXTS_MAX:
                raise RequestError(429, f"a sandbox can have at most {CONTEXTS_MAX} contexts")
            context = Context(language.lower(), cwd)
            context.restart()
            self.by_id[context.id] = context
            return context

    def default(self, language: str) -> Context:
        with self.lock:
            context = self.defaults.get(language.lower())
            if not context or context.is_removed:
                context = self.defaults[language.lower()] = self.create(language, "")
            return context

    def remove(self, context_id: str) -> None:
        with self.lock:
            context = self.find(context_id)
            context.is_removed = True
            del self.by_id[context_id]
        context.restart()
