"""Tells a slow call from a broker that is frozen or cut off from its cluster, long before the call times out."""

import asyncio
import time
from collections.abc import Callable, Coroutine
from typing import Any

import aiohttp

PROBE_AFTER, PROBE_EVERY = 0.75, 2.0  # seconds until the first probe during a call, and between later ones
PROBE_TIMEOUT = 4.0  # seconds that a broker may ignore a probe


class Watchdog:
    """Probes one broker while calls wait for it. It calls `leave` if the broker is not ready."""

    def __init__(self, url: str, leave: Callable[[], None]):
        self._url, self._leave = url + "/readyz", leave
        self._probe: asyncio.Task[bool] | None = None
        self._probed = self._responded = float("-inf")

    async def watch[T](self, session: aiohttp.ClientSession, exchange: Coroutine[Any, Any, T]) -> T:
        """The result of `exchange`. Cancels it and raises a timeout if the broker is frozen."""
        call, pause = asyncio.ensure_future(exchange), PROBE_AFTER
        try:
            while not (await asyncio.wait([call], timeout=pause))[0]:
                probe, pause = self._shared_probe(session), PROBE_EVERY
                await asyncio.wait([call, probe], return_when=asyncio.FIRST_COMPLETED)
                if not call.done() and not probe.cancelled() and probe.result():
                    raise TimeoutError("the broker has stopped responding, also to /readyz")
            result = call.result()
            self._responded = time.monotonic()
            return result
        finally:
            call.cancel()
            await asyncio.gather(call, return_exceptions=True)

    async def close(self) -> None:
        if self._probe is not None:
            self._probe.cancel()
            await asyncio.gather(self._probe, return_exceptions=True)
            self._probe = None

    def _shared_probe(self, session: aiohttp.ClientSession) -> asyncio.Task[bool]:
        if self._probe is None or (self._probe.done() and time.monotonic() - self._probed > PROBE_AFTER):
            self._probe = asyncio.ensure_future(self._is_frozen(session))
        return self._probe

    async def _is_frozen(self, session: aiohttp.ClientSession) -> bool:
        start, timeout = time.monotonic(), aiohttp.ClientTimeout(total=PROBE_TIMEOUT)
        try:
            async with session.get(self._url, timeout=timeout, allow_redirects=False) as response:
                await response.read()
                if response.status == 503:
                    self._leave()
        except TimeoutError:
            # A probe that overran its timeout shows that this event loop was blocked, not the broker.
            return self._responded < start and time.monotonic() - start < PROBE_TIMEOUT + 0.5
        except aiohttp.ClientError, OSError:
            pass  # the call has its own connection and its own error
        finally:
            self._probed = time.monotonic()
        return False
