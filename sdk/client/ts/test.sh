#!/bin/sh
# Checks the types of the TypeScript client and runs its tests against a real broker: WASMILL names its binary, else it is built.
# Needs Node, npm and Go. The conformance suite builds its own broker.
set -eu
cd "$(dirname "$0")"
npm install --no-audit --no-fund --no-package-lock --loglevel=error
if [ -z "${WASMILL:-}" ]; then
	WASMILL=$PWD/build/wasmill
	(cd ../../.. && CGO_ENABLED=0 go build -o "$WASMILL" ./cmd/wasmill)
fi
export WASMILL
npm test
cd ../../..
WASMILL_CLIENTS=ts go test -count=1 -timeout 20m ./tests/clients
