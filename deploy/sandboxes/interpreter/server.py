"""server.py [PORT]: serves the protocol of E2B's code interpreter in a sandbox. Orlop checks the access token of /execute."""

import json
import re
import select
import signal
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from contexts import Context, Contexts, RequestError
from runner import Event

PORT = 49999
BODY_MAX = 32 << 20


def optional_text(body: dict[str, Any], name: str) -> str:
    value = body.get(name)
    if value is not None and not isinstance(value, str):
        raise RequestError(400, f"`{name}` must be a string")
    return value or ""


def read_variables(body: dict[str, Any]) -> dict[str, str]:
    variables = body.get("env_vars") or {}
    if not isinstance(variables, dict) or not all(
        name and "=" not in name and isinstance(value, str) and "\0" not in name + value for name, value in variables.items()
    ):
        raise RequestError(400, "`env_vars` must map names to strings")
    return variables


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    contexts: Contexts
    has_left = False

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        """The log is in the sandbox's memory, so it has only errors."""

    def begin_response(self, status: int, headers: dict[str, str]) -> None:
        self.send_response(status)
        # Orlop authorizes a connection by its first request.
        for name, value in {"Connection": "close", **headers}.items():
            self.send_header(name, value)
        self.end_headers()

    def respond(self, status: int, content_type: str, text: str) -> None:
        body = text.encode(errors="replace")
        self.begin_response(status, {"Content-Type": content_type, "Content-Length": str(len(body))})
        self.wfile.write(body)

    def read_body(self) -> dict[str, Any]:
        length = self.headers.get("Content-Length", "0")
        if "Transfer-Encoding" in self.headers or not re.fullmatch("[0-9]{1,12}", length):
            raise RequestError(411, "the request needs a Content-Length header")
        if int(length) > BODY_MAX:
            raise RequestError(413, f"a request can have at most {BODY_MAX >> 20} MiB")
        try:
            body = json.loads(self.rfile.read(int(length)) or "{}")
        except (ValueError, RecursionError) as error:
            raise RequestError(400, f"the body is not JSON: {error}") from None
        if not isinstance(body, dict):
            raise RequestError(400, "the body must be a JSON object")
        return body

    def client_has_left(self) -> bool:
        """The client sends nothing after its request, so a readable socket is a closed one."""
        self.has_left = self.has_left or bool(select.select([self.connection], [], [], 0)[0])
        return self.has_left

    def send_chunk(self, data: bytes) -> None:
        try:
            self.wfile.write(b"%x\r\n%s\r\n" % (len(data), data))
        except OSError:
            self.has_left = True

    def send_event(self, event: Event) -> None:
        self.send_chunk(json.dumps(event).encode() + b"\n")

    def find_context(self, body: dict[str, Any]) -> Context:
        context_id, language = optional_text(body, "context_id"), optional_text(body, "language")
        if context_id and language:
            raise RequestError(400, "give either `context_id` or `language`")
        return self.contexts.find(context_id) if context_id else self.contexts.default(language or "python")

    def execute(self) -> None:
        body = self.read_body()
        code, variables, context = optional_text(body, "code"), read_variables(body), self.find_context(body)
        self.begin_response(200, {"Content-Type": "application/x-ndjson", "Transfer-Encoding": "chunked"})
        for event in context.execute(code, variables, self.client_has_left):
            self.send_event(event)
        self.send_event({"type": "end_of_execution"})
        self.send_chunk(b"")

    def run_call(self, route: list[str]) -> object:
        match route:
            case ["GET", "health"]:
                return "OK"
            case ["GET", "contexts"]:
                return [context.describe() for context in self.contexts.all()]
            case ["POST", "contexts"]:
                body = self.read_body()
                return self.contexts.create(optional_text(body, "language") or "python", optional_text(body, "cwd")).describe()
            case ["POST", "contexts", context_id, "restart"]:
                self.contexts.find(context_id).restart()
            case ["DELETE", "contexts", context_id]:
                self.contexts.remove(context_id)
            case _:
                raise RequestError(404, "no such endpoint")
        return None

    def dispatch(self) -> None:
        route = [self.command, *self.path.partition("?")[0].split("/")[1:]]
        try:
            if route == ["POST", "execute"]:
                self.execute()
            else:
                self.respond(200, "application/json", json.dumps(self.run_call(route)))
        except RequestError as error:
            self.respond(error.status, "text/plain; charset=utf-8", str(error))

    do_GET = do_POST = do_DELETE = dispatch


def main() -> None:
    # A shell ignores SIGINT in what it starts with `&`. Bash would inherit that, and could not be interrupted.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    Handler.contexts = Contexts()
    Handler.contexts.default("python")  # so that it is in the template's memory
    ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1]) if sys.argv[1:] else PORT), Handler).serve_forever()


if __name__ == "__main__":
    main()
