"""A clock that stops while the machine does not run the test, so that a stall uses up no deadline."""
import asyncio
import sys
import time
from collections.abc import Awaitable
from typing import TypeVar

TICK = 0.25
T = TypeVar("T")


class Clock:
    def __init__(self) -> None:
        self.counted = 0.0
        self.last_tick = time.monotonic()

    def now(self) -> float:
        elapsed = time.monotonic() - self.last_tick
        # It still creeps forward when a tick is late, which keeps events in order.
        return self.counted + min(elapsed, TICK) + elapsed / 1000

    async def tick(self) -> float:
        """Must be called in a loop. Returns by how many seconds the tick was late."""
        await asyncio.sleep(TICK)
        previous = self.last_tick
        self.counted, self.last_tick = self.now(), time.monotonic()
        return self.last_tick - previous - TICK

    async def limit(self, seconds: float, work: Awaitable[T]) -> T:
        task, deadline = asyncio.ensure_future(work), self.now() + seconds
        try:
            while not task.done():
                if self.now() >= deadline:
                    raise TimeoutError("timeout")
                await asyncio.wait([task], timeout=max(deadline - self.now(), TICK))
            return task.result()
        finally:
            task.cancel()

    def log(self, text: str) -> None:
        print(f"{self.now():6.1f} {text}", file=sys.stderr, flush=True)
