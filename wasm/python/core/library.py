"""library.py CPYTHON OUTPUT compiles the standard library and lib into the form that files.c reads."""

import importlib.util
import marshal
import struct
import sys
import zlib
from pathlib import Path

# Tools, user interfaces, and modules whose native part is missing.
OMITTED = """
    __hello__ __phello__ _aix_support _osx_support _pydecimal _pyio aifc antigravity asynchat asyncore bz2 cgitb cProfile
    crypt ctypes curses dbm distutils ensurepip idlelib imaplib lib2to3 lzma mailbox msilib nntplib ossaudiodev poplib
    profile pstats pty pydoc_data site smtpd sqlite3 ssl sunau telnetlib test this tkinter tty turtle turtledemo venv wave
"""

# For each file, a text and what replaces it.
CHANGES = {
    "random.py": (
        "_inst = Random()",
        '''class _BatchRandom(Random):
    """Until it is seeded, it has the broker's bytes. They repeat when a call is retried, and differ otherwise."""
    def seed(self, a=None, version=2):
        self._source = SystemRandom() if a is None else super()
        super().seed(0 if a is None else a, version)
    def setstate(self, state):
        self._source = super()
        super().setstate(state)
    def getstate(self):
        if isinstance(self._source, SystemRandom):
            self.seed(self.getrandbits(128))
        return super().getstate()
    def random(self):
        return self._source.random()
    def getrandbits(self, k):
        return self._source.getrandbits(k)
_inst = _BatchRandom()''',
    ),
    "socket.py": (
        "def getfqdn(",
        """def gethostname():
    return "localhost"
def gethostbyaddr(address):
    raise OSError("a transform has no network")
def getfqdn(""",
    ),
    "zoneinfo/_common.py": (
        "    from importlib import resources\n",
        """    import io, _wasmill
    if (data := _wasmill.time_zone(key)) is not None:
        return io.BytesIO(data)
    from importlib import resources
""",
    ),
    "zoneinfo/_tzpath.py": ('sysconfig.get_config_var("TZPATH")', '""'),
}


def compiled(name: str, source: str) -> bytes:
    if name in CHANGES:
        old, new = CHANGES.pop(name)
        assert source.count(old) == 1, name
        source = source.replace(old, new)
    code = compile(source, "/.python/" + name, "exec", dont_inherit=True, optimize=2)
    return importlib.util.MAGIC_NUMBER + bytes(12) + marshal.dumps(code)


def entry(path: str, content: bytes) -> bytes:
    stored = min(content, zlib.compress(content, 9), key=len)
    return struct.pack("<III", len(content), len(stored), len(path) + 1) + path.encode() + b"\0" + stored


def main(cpython: Path, output: Path) -> None:
    assert sys.version_info[:2] == (3, 11), "byte code is specific to a version"
    sources = {}
    for root in cpython / "Lib", Path(__file__).parent / "lib":
        for file in root.rglob("*.py"):
            name = file.relative_to(root)
            if name.parts[0].removesuffix(".py") not in OMITTED.split() and "test" not in name.parts:
                sources[name.as_posix()] = file.read_text("utf-8")
    output.write_bytes(b"".join(entry(f"/.python/{name}c", compiled(name, sources[name])) for name in sorted(sources)))
    assert not CHANGES


main(Path(sys.argv[1]), Path(sys.argv[2]))
