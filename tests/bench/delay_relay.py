"""delay_relay.py MILLISECONDS LISTEN:TARGET...: relays TCP between loopback ports, with that delay in each direction."""

import asyncio
import contextlib
import functools
import sys

DELAY_S = int(sys.argv[1]) / 1000


async def forward(reader, writer):
    loop = asyncio.get_running_loop()
    with contextlib.suppress(ConnectionError):
        while data := await reader.read(1 << 20):
            loop.call_later(DELAY_S, writer.write, data)
    await asyncio.sleep(DELAY_S)
    writer.close()


async def relay(port, client_reader, client_writer):
    server_reader, server_writer = await asyncio.open_connection("127.0.0.1", port)
    await asyncio.gather(forward(client_reader, server_writer), forward(server_reader, client_writer))


async def main():
    for pair in sys.argv[2:]:
        listen, target = map(int, pair.split(":"))
        await asyncio.start_server(functools.partial(relay, target), "127.0.0.1", listen)
    await asyncio.Event().wait()


asyncio.run(main())
