"""A real broker for each test that wants one. WASMILL names its binary."""

import os
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest


class Broker:
    """A broker process that can be killed and started again on its data."""

    def __init__(self, data: Path, *flags: str):
        with socket.socket() as s:
            s.bind(("127.0.0.1", 0))
            self.address = f"127.0.0.1:{s.getsockname()[1]}"
        self.url = "http://" + self.address
        self._data = data
        self._flags = flags
        self.start()

    def start(self) -> None:
        command = [
            os.environ["WASMILL"],
            "serve",
            "--data",
            str(self._data),
            "--http",
            self.address,
            "--kafka=off",
            "--peer",
            "127.0.0.1:0",
            *self._flags,
        ]
        self._process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        assert self._process.stdout is not None
        assert b"ready" in self._process.stdout.readline()

    def kill(self) -> None:
        self._process.kill()
        self._process.communicate()


@pytest.fixture
def broker(tmp_path: Path) -> Iterator[Broker]:
    b = Broker(tmp_path / "data")
    yield b
    b.kill()
