#!/bin/sh
# Installs tpchgen-cli and DuckDB in the directory given as the argument. It needs Python.
set -eu
mkdir -p "$1"
tools=$(cd "$1" && pwd)
cd "$(dirname "$0")"

if ! cmp -s duckdb/requirements.txt "$tools/python.pins"; then
    rm -rf "$tools/python" "$tools/python.pins"
    "python$(cat ../../.python-version)" -m venv "$tools/python"
    "$tools/python/bin/pip" --quiet --disable-pip-version-check install --requirement duckdb/requirements.txt
    cp duckdb/requirements.txt "$tools/python.pins"
fi
