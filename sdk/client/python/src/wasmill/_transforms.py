"""Modules and write pipelines (docs/transform-reference.md)."""

from collections.abc import Mapping, Sequence
from typing import Any, Literal

from ._connectors import Json, JsonList
from ._transport import NO_CONTENT, Transport, segment

_CONTENT_TYPES = {"wasm": "application/wasm", "javascript": "text/javascript", "python": "text/x-python"}
# Seconds added to the timeout of an upload, which the broker answers when it has compiled the module.
_COMPILE_WAIT = 300


def _module_path(name: str, version: int | None = None) -> str:
    return f"/v1/modules/{segment(name)}" + ("" if version is None else f"?version={version:d}")


def _pipeline_path(topic: str) -> str:
    return f"/v1/topics/{segment(topic)}/pipeline"


def _condition(version: int | None) -> dict[str, Any]:
    """The options of a change that requires a version. A repetition would conflict with the first attempt."""
    return {} if version is None else {"headers": {"If-Match": f'"{version:d}"'}, "repeatable": False}


class AsyncTransforms:
    """Administers modules and write pipelines. Arguments and results have the fields of the HTTP API."""

    def __init__(self, transport: Transport):
        self._transport = transport

    async def push_module(
        self, name: str, code: bytes | str, *, language: Literal["wasm", "javascript", "python"] = "wasm"
    ) -> Json:
        """Uploads a compiled module, or a script of one file. Code that equals the latest version adds no version."""
        if language not in _CONTENT_TYPES:
            raise ValueError(f"language must be one of {', '.join(_CONTENT_TYPES)}, not {language!r}")
        if language == "wasm" and isinstance(code, str):
            raise TypeError("code must be the bytes of a module; for a script, set language")
        data = code.encode() if isinstance(code, str) else code
        options = {"data": data, "content_type": _CONTENT_TYPES[language], "expect": "version", "wait": _COMPILE_WAIT}
        return dict(await self._transport.call("PUT", _module_path(name), **options))

    async def modules(self) -> JsonList:
        """Describes the latest version of each module."""
        return list((await self._transport.call("GET", "/v1/modules", expect="modules"))["modules"])

    async def module(self, name: str, *, version: int | None = None) -> Json:
        """Describes a version of a module; by default the latest."""
        return dict(await self._transport.call("GET", _module_path(name, version), expect="version"))

    async def delete_module(self, name: str, *, version: int | None = None) -> None:
        """Deletes a version of a module; by default all of them."""
        await self._transport.call("DELETE", _module_path(name, version), expect=NO_CONTENT)

    async def set_pipeline(self, topic: str, stages: Sequence[Mapping[str, Any]], *, if_version: int | None = None) -> Json:
        """Sets a topic's write pipeline. It raises VERSION_CONFLICT if `if_version` is not the current version."""
        body = {"stages": [dict(stage) for stage in stages]}
        return dict(
            await self._transport.call("PUT", _pipeline_path(topic), body, expect="version", **_condition(if_version))
        )

    async def pipeline(self, topic: str) -> Json:
        """Describes a topic's write pipeline, with the statistics of its stages."""
        return dict(await self._transport.call("GET", _pipeline_path(topic), expect="version"))

    async def delete_pipeline(self, topic: str, *, if_version: int | None = None) -> None:
        """Removes a topic's write pipeline."""
        await self._transport.call("DELETE", _pipeline_path(topic), expect=NO_CONTENT, **_condition(if_version))
