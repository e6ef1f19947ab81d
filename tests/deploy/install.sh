#!/bin/sh
# Installs the tools of this directory's tests into DIR/bin: kubernetes-validate from PyPI, and Prometheus with
# promtool from the PATH or from Debian's package. The package is only unpacked, so no service starts.
set -eu
dir=${1:?usage: install.sh DIR}
schemas=kubernetes-validate==1.37.0
[ "$(cat "$dir/installed" 2>/dev/null)" != "$schemas" ] || exit 0

"python$(cat "$(dirname "$0")/../../.python-version")" -m venv --clear "$dir"
cd "$dir"
bin/pip install --quiet --disable-pip-version-check "$schemas"
if ! { command -v prometheus && command -v promtool; } >/dev/null; then
    if ! { apt-get -qq download prometheus || { apt-get -qq update && apt-get -qq download prometheus; }; }; then
        echo "cannot download Debian's prometheus package; put prometheus and promtool on the PATH" >&2
        exit 1
    fi
    dpkg-deb --extract prometheus_*.deb debian
    rm prometheus_*.deb
    PATH=$PWD/debian/usr/bin:$PATH
fi
ln -s "$(command -v prometheus)" "$(command -v promtool)" bin/
echo "$schemas" >installed
