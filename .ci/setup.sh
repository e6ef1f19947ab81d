#!/bin/sh
# Installs the missing tools that CI needs from Debian packages. Go, Rust, Node.js and Python must already be installed.
set -eu
cd "$(dirname "$0")/.."
# shellcheck source=sdk/toolchains.sh
. sdk/toolchains.sh
PATH=$PATH:/usr/sbin

command -v go >/dev/null || fail "go is not on the PATH; install the version that go.mod names"
set --
for tool in make:make git:git gcc:build-essential curl:curl jq:jq openssl:openssl shellcheck:shellcheck \
    kcat:kcat nginx:nginx chromium-headless-shell:chromium-headless-shell; do
    command -v "${tool%:*}" >/dev/null || set -- "$@" "${tool#*:}"
done
python=python$(cat .python-version)
"$python" -c 'import ensurepip' || fail "$python with its venv module is not on the PATH; install it"
[ $# -eq 0 ] || debian "$@"
# Tests use the WebAssembly compilers that they find, so these are installed before any test starts.
toolchain_js
toolchain_rust
{ cargo clippy --version && rustfmt --version; } >/dev/null 2>&1 || rustup component add clippy rustfmt
