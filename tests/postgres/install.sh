#!/bin/sh
# Installs Debian's PostgreSQL, unless the machine has one or WASMILL_TEST_POSTGRES names the directory of its programs.
set -eu
cd "$(dirname "$0")/../.."
# shellcheck source=sdk/toolchains.sh
. sdk/toolchains.sh
[ -n "${WASMILL_TEST_POSTGRES:-}" ] || ls /usr/lib/postgresql/*/bin/initdb >/dev/null 2>&1 || debian postgresql
