#!/bin/sh
# Installs SeaweedFS from conda-forge into the directory given as the argument. It needs micromamba.
set -eu
version=4.18
[ "$(cat "$1/version" 2>/dev/null)" != "$version" ] || exit 0
command -v micromamba >/dev/null || {
    echo "micromamba is not on the PATH; install it, or set WASMILL_TEST_SEAWEEDFS and run go test ./tests/backup" >&2
    exit 1
}
micromamba create --yes --quiet --prefix "$1" --override-channels --channel conda-forge "seaweedfs=$version"
echo "$version" >"$1/version"
