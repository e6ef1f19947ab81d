#!/bin/sh
# Builds and tests the web console. Needs Node.js 26 or later.
#
#     build.sh          rebuilds dist and console.lock in core/server/console
#     build.sh lint     checks types, lint and formatting
#     build.sh test     checks that dist is reproducible, then runs the browser tests;
#                       WASMILL names the broker's binary and CHROMIUM the browser's
set -eu
cd "$(dirname "$0")"
embedded=../../core/server/console

if ! cmp -s package-lock.json node_modules/.installed; then
    npm ci --ignore-scripts --loglevel=error
    cp package-lock.json node_modules/.installed
fi
PATH=$PWD/node_modules/.bin:$PATH

case ${1:-build} in
build)
    vite build --logLevel warn
    go test "$embedded" -run '^TestBundleMatchesSources$' -update
    ;;
lint)
    status=0
    tsc || status=1
    eslint --max-warnings 0 . || status=1
    prettier --check --log-level warn . || status=1
    exit "$status"
    ;;
test)
    rebuilt=$(mktemp -d)
    trap 'rm -rf "$rebuilt"' EXIT
    status=0
    vite build --logLevel warn --outDir "$rebuilt"
    if ! diff -rq "$embedded/dist" "$rebuilt"; then
        echo "dist differs from a new build; run make console" >&2
        status=1
    fi
    playwright test || status=1
    exit "$status"
    ;;
*)
    echo "usage: build.sh [lint|test]" >&2
    exit 2
    ;;
esac
