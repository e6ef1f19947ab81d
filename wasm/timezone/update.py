"""Writes zoneinfo.zip from the latest release of tzdata, the Python project's build of the IANA database."""

import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path


def main() -> None:
    with tempfile.TemporaryDirectory() as work:
        subprocess.run([sys.executable, "-m", "pip", "download", "--only-binary=:all:", "tzdata"], cwd=work, check=True)
        (wheel,) = Path(work).glob("*.whl")
        target = Path(__file__).with_name("zoneinfo.zip")
        with zipfile.ZipFile(wheel) as source, zipfile.ZipFile(target, "w") as archive:
            archive.comment = source.read("tzdata/zoneinfo/tzdata.zi").splitlines()[0]  # the IANA version
            for name in sorted(source.read("tzdata/zones").decode().split()):
                archive.writestr(zipfile.ZipInfo(name), source.read(f"tzdata/zoneinfo/{name}"))


if __name__ == "__main__":
    main()
