"""Users, tokens, ACLs, quotas and secrets (docs/auth.md)."""

import math
from collections.abc import Mapping
from typing import Any

from ._transport import NO_CONTENT, Transport, segment

Json = dict[str, Any]


class AsyncSecurity:
    """Administers access. Arguments and results have the fields of the HTTP API. Made by AsyncClient.security."""

    def __init__(self, transport: Transport):
        self._transport = transport

    async def whoami(self) -> Json:
        """The caller's principal, groups and authentication method."""
        return await self._object("GET", "/v1/auth/whoami", None, "principal")

    async def check(self, operation: str, resource_type: str, name: str = "", *, principal: str = "") -> Json:
        """Whether the ACLs allow an operation, by default for the caller. The result has `allowed` and `reason`."""
        query = {"operation": operation, "resource_type": resource_type, "name": name, "principal": principal}
        return await self._object("POST", "/v1/auth/check", query, "allowed")

    async def users(self) -> list[Json]:
        """The users that have a password."""
        return await self._list("users")

    async def set_user(self, name: str, password: str) -> None:
        """Creates a user or changes the password."""
        await self._object("PUT", f"/v1/users/{segment(name)}", {"password": password}, "name")

    async def delete_user(self, name: str) -> None:
        """Deletes a user."""
        await self._delete("users", name)

    async def tokens(self) -> list[Json]:
        """The tokens, without their secrets."""
        return await self._list("tokens")

    async def create_token(self, principal: str = "", *, expires_in: float = 0, description: str = "") -> Json:
        """Creates a token that expires after `expires_in` seconds. Only this result has the field `token`.

        Without a principal, the caller's password is exchanged for a login token.
        """
        spec = {"principal": principal, "description": description, "expires_in_ms": math.ceil(expires_in * 1000)}
        return await self._object("POST", "/v1/tokens", spec, "token", repeatable=False)

    async def revoke_token(self, token_id: str) -> None:
        """Revokes a token."""
        await self._delete("tokens", token_id)

    async def acls(self, principal: str = "") -> list[Json]:
        """The ACLs of a principal, or all of them."""
        return await self._list("acls", query={"principal": principal} if principal else None)

    async def create_acls(self, *acls: Mapping[str, str]) -> list[Json]:
        """Adds ACLs and returns them with their roles expanded."""
        return list((await self._object("POST", "/v1/acls", {"acls": list(map(dict, acls))}, "acls"))["acls"])

    async def delete_acls(self, *acls: Mapping[str, str]) -> list[Json]:
        """Deletes ACLs and returns those that existed."""
        return list((await self._object("POST", "/v1/acls/delete", {"acls": list(map(dict, acls))}, "acls"))["acls"])

    async def roles(self) -> list[Json]:
        """The built-in roles."""
        return await self._list("roles")

    async def quotas(self) -> list[Json]:
        """The quotas."""
        return await self._list("quotas")

    async def set_quota(self, principal: str, **limits: int) -> None:
        """Replaces the limits of a principal, such as `requests_per_second=100`."""
        await self._object("PUT", f"/v1/quotas/{segment(principal)}", limits, "principal")

    async def delete_quota(self, principal: str) -> None:
        """Removes the limits of a principal."""
        await self._delete("quotas", principal)

    async def secrets(self) -> list[Json]:
        """The names of the secrets, without their values."""
        return await self._list("secrets")

    async def set_secret(self, name: str, value: str) -> None:
        """Creates or replaces a secret."""
        await self._object("PUT", f"/v1/secrets/{segment(name)}", {"value": value}, "name")

    async def delete_secret(self, name: str) -> None:
        """Deletes a secret."""
        await self._delete("secrets", name)

    async def _object(self, method: str, path: str, body: object, expect: str, **options: Any) -> Json:
        return dict(await self._transport.call(method, path, body, expect=expect, **options))

    async def _list(self, kind: str, **options: Any) -> list[Json]:
        return list((await self._object("GET", f"/v1/{kind}", None, kind, **options))[kind])

    async def _delete(self, kind: str, name: str) -> None:
        await self._transport.call("DELETE", f"/v1/{kind}/{segment(name)}", expect=NO_CONTENT)
