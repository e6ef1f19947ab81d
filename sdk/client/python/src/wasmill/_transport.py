"""Calls to the broker, repeated where that helps and does no harm."""

import asyncio
import functools
import json
import random
import re
import time
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, NamedTuple
from urllib.parse import quote, unquote, urljoin, urlsplit

import aiohttp
import orjson

from ._credentials import Authorization, CredentialOptions, Credentials
from ._errors import WasmillError
from ._watchdog import Watchdog

FIRST_PAUSE, LAST_PAUSE = 0.05, 2.0  # seconds between two attempts, at most
HUNG_AFTER = 0.5  # seconds that a response must be overdue for a cancelled call to count against its server
MAX_REDIRECTS = 10
NO_CONTENT = "204"  # as `expect`: the call has no response body
BINARY_FETCH = "application/vnd.wasmill.fetch"  # as `expect`: the body has this media type and is returned as bytes
RAW_PLACES = "raw_places"  # as `expect`: the array "records" of a produce response is returned unparsed, as this field
_RECORDS_ARRAY = re.compile(rb'"records"\s*:\s*\[')  # no string can contain this, because its quotes would be escaped
_CERTIFICATE_ALERT = re.compile(r"ALERT_(\w*CERTIFICATE|UNKNOWN_CA)")


class Response(NamedTuple):
    body: Any
    headers: Mapping[str, str]


class _Request(NamedTuple):
    method: str
    path: str
    query: Mapping[str, str | int] | None
    data: bytes | None
    headers: Mapping[str, str]
    wait: float
    expect: str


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
            shown = re.sub(r"(?<=://).*@", "", url)
            raise ValueError(f"invalid server address {shown!r}: use http[s]://HOST:PORT[/PREFIX]")
    return [url.rstrip("/") for url in urls]


def _split_userinfo(urls: list[str], options: CredentialOptions) -> tuple[list[str], CredentialOptions]:
    """Moves USER:PASSWORD@ from the addresses, which errors quote, to the options."""
    users = {(parts.username, parts.password) for parts in map(urlsplit, urls)}
    if users == {(None, None)}:
        return urls, options
    if len(users) > 1 or options.get("username") or options.get("password"):
        raise ValueError("the server addresses have conflicting credentials; pass username and password instead")
    username, password = (unquote(part or "") for part in users.pop())
    return [re.sub(r"(?<=://)[^/]*@", "", url) for url in urls], {**options, "username": username, "password": password}


def _origin(url: str) -> tuple[str, str]:
    parts = urlsplit(url)
    return parts.scheme, parts.netloc.lower().removesuffix(":443" if parts.scheme == "https" else ":80")


def _load(raw: bytes, expect: str) -> Any:
    if expect == RAW_PLACES and (found := _RECORDS_ARRAY.search(raw)):
        end = raw.index(b"]", found.end())  # a place contains no array and no text
        body = orjson.loads(raw[: found.end()] + raw[end:])
        return body | {RAW_PLACES: raw[found.end() - 1 : end + 1]} if isinstance(body, dict) else body
    return (orjson if expect == "records" else json).loads(raw)  # orjson rounds the large integers of settings


def _parse(status: int, headers: Mapping[str, str], raw: bytes, expect: str, auth: Authorization | None) -> Any:
    """The body of a broker's successful response. Raises WasmillError for anything else."""
    if status == 200 and expect == BINARY_FETCH == headers.get("Content-Type"):
        return raw
    if auth and status >= 300:
        raw = auth.redact(raw)
    try:
        body = _load(raw, expect if status < 300 else "")
    except ValueError:
        body = None
    if status == 204 and expect in ("", NO_CONTENT):
        return None
    delay = headers.get("Retry-After", "")
    delay_ms = int(delay) * 1000 if delay.isdecimal() else 0
    if isinstance(body, dict):
        if status < 300 and expect != NO_CONTENT and (not expect or expect in body):
            return body
        if status >= 400 and "name" in body and "retriable" in body:
            raise WasmillError.of({"status": status, **({"retry_after_ms": delay_ms} if status == 429 else {}), **body})
    detail = " ".join(raw[:160].decode(errors="replace").split()) or "empty body"
    if status < 300:
        raise WasmillError("INVALID_RESPONSE", f"not a broker's response: {detail}", status=status, retriable=True)
    if status < 400:
        target = headers.get("Location", "another address").encode(errors="replace")
        detail = (
            f"redirect to {(auth.redact(target) if auth else target).decode()} not followed; configure the final address"
        )
    retriable = status in (408, 429) or (status >= 500 and status not in (501, 505))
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

    def __init__(self, servers: list[str], timeout: float, retry_for: float, credentials: CredentialOptions):
        self._servers, credentials = _split_userinfo(_base_urls(servers), credentials)
        self._credentials = Credentials(self._servers, credentials)
        self._tls_refused: set[int] = set()  # servers whose last request failed because of a certificate
        self._current = 0
        self._timeout = timeout
        self.retry_for = retry_for
        self._session: aiohttp.ClientSession | None = None
        self._watchdogs = [Watchdog(url, functools.partial(self._leave, n)) for n, url in enumerate(self._servers)]

    async def close(self) -> None:
        for watchdog in self._watchdogs:
            await watchdog.close()
        if self._session is not None:
            await self._session.close()
            self._session = None

    async def retrying[T](self, attempt: Callable[[], Awaitable[T]], repeatable: bool = True) -> T:
        """Retries for `retry_for` seconds, and beyond that until every address has been tried once.

        An attempt that is not `repeatable` is retried only if the broker did not execute it.
        """
        clock = asyncio.get_running_loop().time
        until, pause = clock() + self.retry_for, FIRST_PAUSE
        untried = len(self._servers) if self.retry_for > 0 else 0
        refusal = None  # the latest error response
        while True:
            try:
                return await attempt()
            except WasmillError as e:
                if e.name != "UNREACHABLE":
                    refusal = e
                elif refusal is not None:
                    e.args = (f"{e}, after the server had responded with {refusal}",)
                untried -= 1
                advised = e.fields.get("retry_after_ms", 0) / 1000
                if e.name != "THROTTLING_QUOTA_EXCEEDED":
                    advised = min(advised, self.retry_for / 2)
                rest = max(pause * random.uniform(0.5, 1), advised)
                if not e.retriable or not (repeatable or e._refused_early) or (clock() + rest > until and untried <= 0):
                    raise
            await asyncio.sleep(rest)
            pause = min(2 * pause, LAST_PAUSE)

    async def call(self, method: str, path: str, body: Any = None, **options: Any) -> Any:
        """The JSON of the response to `request`, None without one."""
        return (await self.request(method, path, body, **options)).body

    async def request(
        self, method: str, path: str, body: Any = None, *, repeatable: bool = True, **options: Any
    ) -> Response:
        """once, with a body in JSON, and again while that fails with a retriable error."""
        if body is not None:
            options |= {"data": json.dumps(body).encode(), "content_type": "application/json"}
        return await self.retrying(lambda: self.once(method, path, **options), repeatable)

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
        """One attempt, and a second one if a 401 response leads to a new token.

        The broker may take `wait` seconds longer than the timeout.

        `expect` is a field that the response must have, or a constant above. It tells a result from a proxy's page.
        """
        sent = {**(headers or {}), **({"Content-Type": content_type} if content_type else {})}
        request = _Request(method, path, query, data, sent, wait, expect)
        auth = await self._credentials.get(self._timeout)
        try:
            return await self._send(request, auth)
        except WasmillError as e:
            if e.status != 401 or auth is None:
                raise
            renewed = await self._credentials.get(self._timeout, refused=auth)
            if renewed is None or renewed.value == auth.value:
                raise
        return await self._send(request, renewed)

    async def _send(self, request: _Request, auth: Authorization | None) -> Response:
        if self._session is None:
            self._session = aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0, ssl=self._credentials.tls or True))
        method, path, _, _, _, wait, expect = request
        session, server, start = self._session, self._current, time.monotonic()
        url = self._servers[server] + path
        try:
            exchange = self._exchange(session, url, request, auth)
            if len(self._servers) > 1:
                exchange = self._watchdogs[server].watch(session, exchange)
            response, raw = await exchange
            self._tls_refused.discard(server)
            return Response(_parse(response.status, response.headers, raw, expect, auth), response.headers)
        except (aiohttp.ClientError, OSError) as e:
            self._leave(server)
            # The repr of a ClientResponseError can include the request's headers.
            cause = None if isinstance(e, aiohttp.ClientResponseError) else e
            raise self._unreachable(server, f"{method} {url}: {str(e) or 'timed out'}", e) from cause
        except WasmillError as e:
            if e.retriable and (e.status >= 500 or e.status < 300):
                self._leave(server)
            raise
        except asyncio.CancelledError:
            if time.monotonic() - start > wait + HUNG_AFTER:
                self._leave(server)
            raise

    async def _exchange(
        self, session: aiohttp.ClientSession, url: str, request: _Request, auth: Authorization | None
    ) -> tuple[aiohttp.ClientResponse, bytes]:
        """Sends a request and follows its redirects. Returns the last response and its body."""
        method, _, query, data, headers, wait, _ = request
        timeout = aiohttp.ClientTimeout(total=self._timeout + wait, sock_connect=self._timeout)
        for _ in range(MAX_REDIRECTS + 1):
            async with session.request(
                method,
                url,
                params=query,
                data=data,
                headers={**headers, "Authorization": auth.value} if auth else headers,
                timeout=timeout,
                allow_redirects=False,
            ) as response:
                raw = await response.read()
            if (target := _safe_redirect(response)) is None or not self._may_go_to(target):
                break
            url, query = target, None
        return response, raw

    def _may_go_to(self, url: str) -> bool:
        """Credentials follow a redirect only to the origin of a configured address."""
        return not self._credentials.configured or _origin(url) in map(_origin, self._servers)

    def _unreachable(self, server: int, detail: str, error: Exception) -> WasmillError:
        """A rejected certificate is not retried once it has occurred at all addresses."""
        refused = isinstance(error, aiohttp.ClientConnectorCertificateError) or _CERTIFICATE_ALERT.search(str(error))
        (self._tls_refused.add if refused else self._tls_refused.discard)(server)
        unsent = bool(refused) or isinstance(error, aiohttp.ClientConnectorError)
        return WasmillError("UNREACHABLE", detail, retriable=len(self._tls_refused) < len(self._servers), unsent=unsent)

    def _leave(self, server: int) -> None:
        """Moves to the next address, unless a concurrent call has already done so."""
        if self._current == server:
            self._current = (server + 1) % len(self._servers)
