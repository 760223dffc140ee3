#!/usr/bin/python3
"""fail_request.py N COMMAND...: runs an orlop command whose Nth request fails without reaching the scheduler.

Prints "injected: method NUMBER" if the command sent that many requests, and exits with the command's code.
"""

import asyncio
import contextlib
import errno
import itertools
import os
import sys
import tempfile

# Envelope of proto/schema/bus.proto. The client writes its fields in order: kind, stream, method.
KIND_OPEN = b"\x08\x01"
KIND_ERROR = b"\x08\x05"
TEXT = b"injected failure"
ERROR_FIELDS = bytes([6 << 3, errno.EIO, 7 << 3 | 2, len(TEXT)]) + TEXT

request_numbers = itertools.count(1)


def split_varint_field(data):
    end = next(i for i in range(1, len(data)) if data[i] < 0x80) + 1
    return data[:end], data[end:]


def send(writer, frame):
    writer.write(len(frame).to_bytes(4, "big") + frame)


def reject(client, frame):
    stream, rest = split_varint_field(frame.removeprefix(KIND_OPEN))
    method = split_varint_field(rest)[0][1:]
    print("injected: method", sum((b & 0x7F) << 7 * i for i, b in enumerate(method)), file=sys.stderr)
    send(client, KIND_ERROR + stream + ERROR_FIELDS)


async def forward(reader, writer, client=None):
    with contextlib.closing(writer), contextlib.suppress(asyncio.IncompleteReadError, ConnectionError):
        while True:
            frame = await reader.readexactly(int.from_bytes(await reader.readexactly(4), "big"))
            if client and frame.startswith(KIND_OPEN) and next(request_numbers) == int(sys.argv[1]):
                reject(client, frame)
            else:
                send(writer, frame)


async def serve(from_client, to_client):
    with contextlib.suppress(asyncio.CancelledError):
        from_server, to_server = await asyncio.open_unix_connection(os.environ["ORLOP_RUN_DIR"] + "/api.sock")
        await asyncio.gather(forward(from_client, to_server, to_client), forward(from_server, to_client))


async def main():
    with tempfile.TemporaryDirectory() as run_dir:
        async with await asyncio.start_unix_server(serve, run_dir + "/api.sock"):
            command = await asyncio.create_subprocess_exec(*sys.argv[2:], env=os.environ | {"ORLOP_RUN_DIR": run_dir})
            return await command.wait()


sys.exit(asyncio.run(main()))
