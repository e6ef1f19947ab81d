"""Calls to the broker, repeated where that helps and does no harm."""

from __future__ import annotations

import asyncio
import json
import random
import time
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, NamedTuple, TypeVar
from urllib.parse import quote, urljoin, urlsplit

import aiohttp

from ._errors import WasmillError

T = TypeVar("T")

FIRST_PAUSE, LAST_PAUSE = 0.05, 2.0  # seconds between two attempts, at most
HUNG_AFTER = 0.5  # seconds that a response must be overdue for a cancelled call to count against its server
MAX_REDIRECTS = 10
NO_CONTENT = "204"  # as `expect`: the call has no response body


class Response(NamedTuple):
    body: Any
    headers: Mapping[str, str]


def segment(name: str) -> str:
    """A name as a part of a path."""
    return quote(name, safe="")


def _base_urls(servers: list[str]) -> list[str]:
    """An address without a scheme means http, unless another address is https."""
    scheme = "https://" if any(s.lower().startswith("https://") for s in servers) else "http://"
    urls = [s if "://" in s else scheme + s for s in servers if s]
    for url in urls or [""]:
        parts = urlsplit(url)
        if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0 or "?" in url or "#" in url:
            raise ValueError(f"invalid server address {url!r}: use http[s]://HOST:PORT[/PREFIX]")
    return [url.rstrip("/") for url in urls]


def _parse(status: int, headers: Mapping[str, str], raw: bytes, expect: str) -> Any:
    """The JSON of a broker's successful response. Raises WasmillError for anything else."""
    try:
        body = json.loads(raw)
    except ValueError:
        body = None
    if status == 204 and expect in ("", NO_CONTENT):
        return None
    if isinstance(body, dict):
        if status < 300 and expect != NO_CONTENT and (not expect or expect in body):
            return body
        if status >= 400 and "name" in body and "retriable" in body:
            raise WasmillError.of({"status": status, **body})
    detail = " ".join(raw[:160].decode(errors="replace").split()) or "empty body"
    if status < 300:
        raise WasmillError("INVALID_RESPONSE", f"not a broker's response: {detail}", status=status, retriable=True)
    if status < 400:
        detail = f"redirect to {headers.get('Location')} not followed; configure the final address"
    retriable = status in (408, 429) or (status >= 500 and status not in (501, 505))
    delay = headers.get("Retry-After", "")
    delay_ms = int(delay) * 1000 if delay.isdecimal() else 0
    raise WasmillError(f"HTTP_{status}", detail, status=status, retriable=retriable, retry_after_ms=delay_ms)


def _safe_redirect(response: aiohttp.ClientResponse) -> str | None:
    """The target of a redirect, unless it would turn a write into a GET or lead from https to http."""
    keeps_method = response.status in (307, 308) or (response.method == "GET" and response.status in (301, 302, 303))
    if not keeps_method or "Location" not in response.headers:
        return None
    try:
        target = urljoin(str(response.url), response.headers["Location"])
    except ValueError:
        return None
    return target if urlsplit(target).scheme in ("https", response.url.scheme) else None


class Transport:
    """Calls one of several brokers: the one that answered last, or the next when that cannot be reached."""

    def __init__(self, servers: list[str], timeout: float, retry_for: float):
        self._servers = _base_urls(servers)
        self._current = 0
        self._timeout = timeout
        self.retry_for = retry_for
        self._session: aiohttp.ClientSession | None = None

    async def close(self) -> None:
        if self._session is not None:
            await self._session.close()
            self._session = None

    async def retrying(self, attempt: Callable[[], Awaitable[T]]) -> T:
        """Retries for `retry_for` seconds, and beyond that until every address has been tried once."""
        clock = asyncio.get_running_loop().time
        until, pause = clock() + self.retry_for, FIRST_PAUSE
        untried = len(self._servers) if self.retry_for > 0 else 0
        while True:
            try:
                return await attempt()
            except WasmillError as e:
                untried -= 1
                advised = min(e.fields.get("retry_after_ms", 0) / 1000, self.retry_for / 2)
                rest = max(pause * random.uniform(0.5, 1), advised)
                if not e.retriable or (clock() + rest > until and untried <= 0):
                    raise
            await asyncio.sleep(rest)
            pause = min(2 * pause, LAST_PAUSE)

    async def call(self, method: str, path: str, body: Any = None, **options: Any) -> Any:
        """The JSON of the response to `request`, None without one."""
        return (await self.request(method, path, body, **options)).body

    async def request(self, method: str, path: str, body: Any = None, **options: Any) -> Response:
        """once, with a body in JSON, and again while that fails with a retriable error."""
        if body is not None:
            options |= {"data": json.dumps(body).encode(), "content_type": "application/json"}
        return await self.retrying(lambda: self.once(method, path, **options))

    async def once(
        self,
        method: str,
        path: str,
        *,
        query: Mapping[str, str | int] | None = None,
        data: bytes | None = None,
        content_type: str = "",
        headers: Mapping[str, str] | None = None,
        wait: float = 0,
        expect: str = "",
    ) -> Response:
        """One attempt. The broker may take `wait` seconds longer than the timeout.

        `expect` is a field that the response must have, or NO_CONTENT. It tells a result from the page of a proxy.
        """
        if self._session is None:
            self._session = aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0))
        session, server, start = self._session, self._current, time.monotonic()
        url = self._servers[server] + path
        timeout = aiohttp.ClientTimeout(total=self._timeout + wait, sock_connect=self._timeout)
        sent = {**(headers or {}), **({"Content-Type": content_type} if content_type else {})}
        try:
            for _ in range(MAX_REDIRECTS + 1):
                async with session.request(
                    method, url, params=query, data=data, headers=sent, timeout=timeout, allow_redirects=False
                ) as response:
                    raw = await response.read()
                if (target := _safe_redirect(response)) is None:
                    break
                url, query = target, None
            return Response(_parse(response.status, response.headers, raw, expect), response.headers)
        except (aiohttp.ClientError, asyncio.TimeoutError, OSError) as e:
            self._leave(server)
            unsent = isinstance(e, aiohttp.ClientConnectorError)
            detail = f"{method} {url}: {str(e) or 'timed out'}"
            raise WasmillError("UNREACHABLE", detail, retriable=True, unsent=unsent) from e
        except WasmillError as e:
            if e.retriable and (e.status >= 500 or e.status < 300):
                self._leave(server)
            raise
        except asyncio.CancelledError:
            if time.monotonic() - start > wait + HUNG_AFTER:
                self._leave(server)
            raise

    def _leave(self, server: int) -> None:
        """Moves to the next address, unless a concurrent call has already done so."""
        if self._current == server:
            self._current = (server + 1) % len(self._servers)
