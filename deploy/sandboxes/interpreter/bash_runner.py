"""Runs Bash in one shell, which reads each call's code from a file, and reports its exit status on a pipe."""

import codecs
import contextlib
import fcntl
import os
import select
import shlex
import signal
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

from runner import POLL_S, Event, Interrupter, RunnerLost, error_event, output_event

# The assignments before `source` last only as long as it does.
CALL = """{exports}
trap 'return 130 2>/dev/null' INT
{assignments} source {path} </dev/null {status}>&-
echo $? >&{status}
"""


def assignments(variables: dict[str, str]) -> str:
    """The shell has no way to set other names."""
    return " ".join(f"{name}={shlex.quote(value)}" for name, value in variables.items() if name.isascii() and name.isidentifier())


class Stream:
    def __init__(self, name: str) -> None:
        self.name = name
        self.fd, self.write_end = os.pipe()
        self.decoder = codecs.getincrementaldecoder("utf-8")(errors="replace")

    def read(self) -> Iterator[Event]:
        """One read empties the pipe."""
        if text := self.decoder.decode(os.read(self.fd, fcntl.fcntl(self.fd, fcntl.F_GETPIPE_SZ))):
            yield output_event(self.name, text)


class BashRunner:
    def __init__(self, cwd: str) -> None:
        self.directory = tempfile.TemporaryDirectory(prefix="bash-")
        self.streams = [Stream("stdout"), Stream("stderr")]
        self.status = Stream("status")
        self.count = 0
        self.shell = subprocess.Popen(
            ["bash"],
            cwd=cwd,
            stdin=subprocess.PIPE,
            stdout=self.streams[0].write_end,
            stderr=self.streams[1].write_end,
            pass_fds=[self.status.write_end],
            start_new_session=True,
            bufsize=0,
        )

    def send_call(self, code: str, lasting: dict[str, str], temporary: dict[str, str]) -> None:
        path = Path(self.directory.name, "code")
        path.write_bytes(code.encode(errors="replace"))
        exports = f"export {assignments(lasting)}" if assignments(lasting) else ""
        call = CALL.format(exports=exports, assignments=assignments(temporary), path=path, status=self.status.write_end)
        assert self.shell.stdin
        with contextlib.suppress(BrokenPipeError):  # the caller sees that it has exited
            self.shell.stdin.write(call.encode(errors="replace"))

    def read_output(self) -> Iterator[Event]:
        for stream in self.streams:
            if select.select([stream.fd], [], [], 0)[0]:
                yield from stream.read()

    def run(self, code: str, lasting: dict[str, str], temporary: dict[str, str], cancelled: Callable[[], bool]) -> Iterator[Event]:
        interrupter = Interrupter(cancelled, lambda: self.send_signal(signal.SIGINT))
        self.count += 1
        self.send_call(code, lasting, temporary)
        yield {"type": "number_of_executions", "execution_count": self.count}

        has_ended = False
        while not has_ended:
            readable = select.select([self.status.fd, *(stream.fd for stream in self.streams)], [], [], POLL_S)[0]
            has_ended, has_exited = self.status.fd in readable, self.shell.poll() is not None
            yield from self.read_output()
            if has_exited:
                raise RunnerLost(f"the shell has exited with status {self.shell.returncode}")
            interrupter.check()

        if status := int(os.read(self.status.fd, 64)):
            yield error_event("ExitStatus", str(status))

    def send_signal(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.shell.pid, number)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)

    def close(self) -> None:
        self.kill()
        self.shell.communicate()
        for stream in (*self.streams, self.status):
            os.close(stream.fd)
            os.close(stream.write_end)
        self.directory.cleanup()
