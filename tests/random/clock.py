"""A clock that stops while the machine does not run the test, so that a stall uses up no deadline."""
import asyncio
import sys
import time
from bisect import bisect
from collections.abc import Awaitable
from typing import TypeVar

TICK = 0.25
T = TypeVar("T")


class Clock:
    def __init__(self) -> None:
        self.counted = 0.0
        self.last_tick = time.monotonic()
        self.ticks = [(time.time(), 0.0)]

    def at(self, unix_time: float) -> float:
        """What this clock showed, or will show, at a time that Orlop reports."""
        index = max(bisect(self.ticks, (unix_time,)), 1)
        tick_time, counted = self.ticks[index - 1]
        estimate = counted + unix_time - tick_time
        return min(estimate, self.ticks[index][1]) if index < len(self.ticks) else estimate

    def now(self) -> float:
        elapsed = time.monotonic() - self.last_tick
        # It still creeps forward when a tick is late, which keeps events in order.
        return self.counted + min(elapsed, TICK) + elapsed / 1000

    async def tick(self) -> float:
        """Must be called in a loop. Returns by how many seconds the tick was late."""
        await asyncio.sleep(TICK)
        previous = self.last_tick
        self.counted, self.last_tick = self.now(), time.monotonic()
        self.ticks.append((time.time(), self.counted))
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
