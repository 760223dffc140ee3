"""Runs Python in a Jupyter kernel, and translates its messages."""

import contextlib
import os
import queue
import re
import signal
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, cast

from jupyter_client.blocking.client import BlockingKernelClient
from jupyter_client.manager import KernelManager

from runner import POLL_S, Event, Interrupter, RunnerLost, error_event, output_event

START_S = 600  # an emulated guest takes minutes
COLORS = re.compile("\x1b\\[[0-9;]*m")
FORMATS = {
    "text/plain": "text",
    "text/html": "html",
    "text/markdown": "markdown",
    "text/latex": "latex",
    "image/svg+xml": "svg",
    "image/png": "png",
    "image/jpeg": "jpeg",
    "application/pdf": "pdf",
    "application/json": "json",
    "application/javascript": "javascript",
    "e2b/data": "data",
}


def result_event(bundle: dict[str, Any], is_main: bool) -> Event:
    event = {FORMATS[kind]: value for kind, value in bundle.items() if kind in FORMATS}
    text = event.get("text")
    if isinstance(text, str) and len(text) > 1 and text[0] == text[-1] and text[0] in "'\"":
        event["text"] = text[1:-1]
    if extra := {kind: value for kind, value in bundle.items() if kind not in FORMATS}:
        event["extra"] = extra
    return {**event, "type": "result", "is_main_result": is_main}


def translate(kind: str, content: dict[str, Any]) -> Event | None:
    match kind:
        case "execute_input":
            return {"type": "number_of_executions", "execution_count": content["execution_count"]}
        case "stream":
            return output_event(content["name"], content["text"])
        case "execute_result" | "display_data" | "update_display_data":
            return result_event(content["data"], kind == "execute_result")
        case "error":
            return error_event(content["ename"], content["evalue"], COLORS.sub("", "\n".join(content["traceback"])))
    return None


class PythonRunner:
    def __init__(self, cwd: str) -> None:
        self.directory = tempfile.TemporaryDirectory(prefix="kernel-")
        self.must_set_variables = True
        files = Path(self.directory.name)
        # A TCP port would be reachable through the sandbox's host names.
        self.manager = KernelManager(  # type: ignore[no-untyped-call]
            transport="ipc", ip=str(files / "socket"), connection_file=str(files / "connection.json")
        )
        setup = Path(__file__).with_name("kernel_setup.py")
        self.manager.start_kernel(cwd=cwd, extra_arguments=[f"--IPKernelApp.exec_files={setup}", "--HistoryManager.enabled=False"])
        self.client = cast(BlockingKernelClient, self.manager.client())
        self.client.start_channels(stdin=False, hb=False, control=False)
        self.client.wait_for_ready(timeout=START_S)

    def follow(self, request_id: str, interrupter: Interrupter) -> Iterator[Event]:
        while True:
            try:
                message = self.client.get_iopub_msg(timeout=POLL_S)
            except queue.Empty:
                if not self.manager.is_alive():
                    raise RunnerLost("Python has exited or was killed, maybe for lack of memory") from None
                interrupter.check()
                continue

            if message["parent_header"].get("msg_id") != request_id:
                continue
            if message["content"].get("execution_state") == "idle":
                return
            if event := translate(message["msg_type"], message["content"]):
                yield event
            interrupter.check()

    def run(self, code: str, lasting: dict[str, str], temporary: dict[str, str], cancelled: Callable[[], bool]) -> Iterator[Event]:
        if lasting or temporary or self.must_set_variables:
            request_id = self.client.execute(f"get_ipython().prepare_call({lasting!a}, {temporary!a})", silent=True, stop_on_error=False)
            yield from self.follow(request_id, Interrupter(lambda: False, self.kill))
        self.must_set_variables = bool(temporary)

        request_id = self.client.execute(code, allow_stdin=False, stop_on_error=False)
        yield from self.follow(request_id, Interrupter(cancelled, lambda: self.send_signal(signal.SIGINT)))
        self.discard_replies()

    def discard_replies(self) -> None:
        """The replies repeat what the output has said, and would pile up unread."""
        with contextlib.suppress(queue.Empty):
            while True:
                self.client.get_shell_msg(timeout=0)

    def send_signal(self, number: int) -> None:
        pid = getattr(self.manager.provisioner, "pid", None)
        try:
            if pid:
                os.killpg(pid, number)
        except ProcessLookupError:
            pass

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)

    def close(self) -> None:
        self.client.stop_channels()
        self.manager.shutdown_kernel(now=True)
        self.directory.cleanup()
