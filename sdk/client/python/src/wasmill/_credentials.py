"""The Authorization header and the TLS settings of a client."""

import asyncio
import base64
import inspect
import ipaddress
import os
import re
import ssl
from collections.abc import Awaitable, Callable
from typing import TypedDict
from urllib.parse import urlsplit

from ._errors import WasmillError

TokenSource = Callable[[], str | Awaitable[str]]
File = str | os.PathLike[str]

_SHORTEST_REDACTED = 8  # a shorter credential could match the field names of a response


class CredentialOptions(TypedDict, total=False):
    """The keyword arguments of a client that concern authentication and TLS."""

    token: str | TokenSource | None
    username: str | None
    password: str | None
    ca_file: File | None
    cert_file: File | None
    key_file: File | None


class Authorization:
    """A value of the Authorization header. It is not a string, so that repr does not show it."""

    def __init__(self, scheme: str, secret: str):
        self._secret = secret
        self.value = f"{scheme} {secret}"

    def redact(self, text: bytes) -> bytes:
        """Removes the credential from an error response. Some proxies quote the request's headers."""
        return text.replace(self._secret.encode(), b"[redacted]") if len(self._secret) >= _SHORTEST_REDACTED else text


def _bearer(token: object) -> Authorization:
    if not isinstance(token, str) or not re.fullmatch(r"[!-~]+", token.strip()):
        raise ValueError("a token must be one word of printable ASCII characters")
    return Authorization("Bearer", token.strip())


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def _basic(username: str | None, password: str | None, servers: list[str]) -> Authorization:
    if not username or not password or ":" in username:
        raise ValueError("set both a user name, without a colon, and a password")
    for url in map(urlsplit, servers):
        if url.scheme != "https" and not _is_loopback(url.hostname or ""):
            raise ValueError(f"a password is not sent unencrypted to {url.geturl()}; use an https address")
    return Authorization("Basic", base64.b64encode(f"{username}:{password}".encode()).decode())


def _tls_context(options: CredentialOptions) -> ssl.SSLContext | None:
    ca, cert, key = options.get("ca_file"), options.get("cert_file"), options.get("key_file")
    if key and not cert:
        raise ValueError("key_file requires cert_file")
    if not ca and not cert:
        return None
    context = ssl.create_default_context(cafile=ca)
    if cert:
        context.load_cert_chain(cert, key)
    return context


class Credentials:
    """Supplies the Authorization header and the TLS context."""

    def __init__(self, servers: list[str], options: CredentialOptions):
        token, username, password = options.get("token"), options.get("username"), options.get("password")
        self._source = token if callable(token) else None
        self._header: Authorization | None = None
        self._calling = asyncio.Lock()  # held during a call of the source
        if username is not None or password is not None:
            if token is not None:
                raise ValueError("set either a token, or a user name and a password")
            self._header = _basic(username, password, servers)
        elif token is not None and self._source is None:
            self._header = _bearer(token)
        self.tls = _tls_context(options)
        self.configured = bool(self._source or self._header or options.get("cert_file"))

    async def get(self, limit: float, refused: Authorization | None = None) -> Authorization | None:
        """The header, if any. The token source is called if there is no token yet, or if the current one is `refused`.

        Requests that were refused with the same token share one call, which may take `limit` seconds.
        """
        if self._source is not None and self._header in (None, refused):
            async with self._calling:
                if self._header in (None, refused):
                    try:
                        self._header = _bearer(await asyncio.wait_for(_call(self._source), limit))
                    except Exception as e:
                        raise WasmillError("TOKEN_UNAVAILABLE", f"cannot get a token: {type(e).__name__}: {e}") from e
        return self._header


async def _call(source: TokenSource) -> str:
    """A blocking source runs in a thread, so that it does not hold up other requests."""
    token = source() if inspect.iscoroutinefunction(source) else await asyncio.to_thread(source)
    return token if isinstance(token, str) else await token
