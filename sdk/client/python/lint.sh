#!/bin/sh
# Installs the Python client and its development tools into .venv, then checks its style and types.
set -eu
cd "$(dirname "$0")"
python=python$(cat ../../../.python-version)
[ -x ".venv/bin/$python" ] || "$python" -m venv --clear .venv
.venv/bin/python -m pip --quiet --disable-pip-version-check install --editable . pytest==9.2.0 mypy==2.5.0 ruff==0.17.9
.venv/bin/ruff check
.venv/bin/ruff format --check
.venv/bin/mypy
