"""What the languages have in common."""

import time
from collections.abc import Callable, Iterator
from typing import Any, Protocol

Event = dict[str, Any]
POLL_S = 0.2
INTERRUPT_S = 15  # code that ignores an interrupt for this long loses its process


class RunnerLost(Exception):
    """The process has exited or was killed, and the context's state with it."""


class Runner(Protocol):
    def run(self, code: str, lasting: dict[str, str], temporary: dict[str, str], cancelled: Callable[[], bool]) -> Iterator[Event]:
        """Sets the variables, the temporary ones only for this call, and runs the code."""

    def kill(self) -> None:
        """Any thread may call this. A call in progress then raises RunnerLost."""

    def close(self) -> None:
        """Kills the process, and releases everything."""


class Interrupter:
    """Interrupts a call once it is cancelled."""

    def __init__(self, cancelled: Callable[[], bool], interrupt: Callable[[], None]) -> None:
        self.cancelled, self.interrupt = cancelled, interrupt
        self.deadline: float | None = None

    def check(self) -> None:
        if self.deadline is None and self.cancelled():
            self.deadline = time.monotonic() + INTERRUPT_S
            self.interrupt()
        if self.deadline is not None and time.monotonic() > self.deadline:
            raise RunnerLost("earlier code has ignored the interrupt at its timeout")


def output_event(stream: str, text: str) -> Event:
    return {"type": stream, "text": text, "timestamp": time.time_ns()}


def error_event(name: str, value: str, traceback: str = "") -> Event:
    return {"type": "error", "name": name, "value": value, "traceback": traceback}
