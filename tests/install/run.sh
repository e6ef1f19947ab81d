#!/bin/sh
# Installs the broker and the clients outside the checkout, then produces, transforms and consumes with each of them:
#
#     tests/install/run.sh [go] [python] [ts]        all clients by default
#
# The documented commands run unchanged. Git redirects the public repository URL to a local copy of the working tree.
# WASMILL names a broker binary to use instead of installing one.
set -eu
root=$(cd "$(dirname "$0")/../.." && pwd)
programs=$root/tests/install/testdata
module=github.com/wasmill/wasmill
version=v0.0.1
work=$(mktemp -d)
broker=
trap 'stop_broker; rm -rf "$work"' EXIT
trap 'exit 1' INT TERM

fail() {
    echo "install test: $1" >&2
    exit 1
}

# documented FILE COMMAND... runs a command that FILE must contain, ignoring double quotes.
documented() {
    file=$1
    shift
    tr -d '"' <"$root/$file" | grep -qF -- "$*" || fail "$file does not contain the command: $*"
    "$@"
}

# enter NAME starts a scenario in an empty directory. NAME is also its topic.
enter() {
    scenario=$1
    mkdir "$work/$scenario"
    cd "$work/$scenario"
}

enter_clone() {
    enter "$1"
    git clone --quiet "https://$module" .
}

create_repository() {
    enter repository
    git init --quiet
    git --work-tree="$root" add --all
    git -c user.name=test -c user.email=test@example.com -c commit.gpgSign=false commit --quiet --message snapshot
    git -c tag.gpgSign=false tag "$version"
    export GIT_ALLOW_PROTOCOL=file GIT_CONFIG_COUNT=2
    export GIT_CONFIG_KEY_0="url.file://$PWD.insteadOf" GIT_CONFIG_VALUE_0="https://$module"
    export GIT_CONFIG_KEY_1="url.file://$PWD.insteadOf" GIT_CONFIG_VALUE_1="https://$module.git"
}

# The test version must not enter the user's module cache, which serves only as a source of dependencies.
isolate_go() {
    GOPROXY="file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)"
    export GOPROXY GOMODCACHE="$work/modules" GONOPROXY=$module GONOSUMDB=$module GOBIN="$work/bin" GOWORK=off
    export GOFLAGS="-modcacherw -trimpath -gcflags=all=-dwarf=false -buildvcs=false" CGO_ENABLED=0
}

start_broker() {
    mkfifo ready
    "$wasmill" serve --data data --http 127.0.0.1:0 --log-level warn >ready &
    broker=$!
    exec 3<ready
    read -r _ _ _ WASMILL_SERVER _ <&3 || fail "the broker did not start"
    export WASMILL_SERVER
    "$wasmill" module push --builtin pii
}

stop_broker() {
    if [ -n "$broker" ] && kill "$broker"; then wait "$broker" || echo "the broker exited with status $?" >&2; fi
    broker=
}

# verify COMMAND... runs a program that produces a value to a topic and prints the records of that topic.
verify() {
    "$wasmill" topic create "$scenario" --partitions 1 >/dev/null
    "$wasmill" pipeline set "$scenario" --stage pii >/dev/null
    got=$("$@" "$WASMILL_SERVER" "$scenario" '{"mail":"ann@example.org"}')
    [ "$got" = '{"mail":"[email]"}' ] || fail "$scenario consumed '$got' instead of the masked record"
    echo "ok $scenario"
}

command_line() {
    echo "$3" | "$wasmill" produce --server "$1" "$2" >&2
    "$wasmill" consume --server "$1" "$2"
}

install_broker() {
    stop_broker
    rm -rf "$GOBIN"
    enter "$1"
    wasmill=${WASMILL:-$GOBIN/wasmill}
    [ -n "${WASMILL:-}" ] || documented README.md go install "$module/cmd/wasmill@latest"
    start_broker
    verify command_line
}

install_go_client() {
    enter "$1"
    cp "$programs/main.go" .
    go mod init example.com/application
    documented docs/clients.md go get "$module/sdk/client/go"
    go mod tidy
    verify go run .
}

test_go() {
    install_go_client go-git
    # The module archive that Go built from the repository is the package that a module proxy serves.
    export GOPROXY="file://$GOMODCACHE/cache/download" GOMODCACHE="$work/modules-from-proxy" GONOPROXY=none
    export GOSUMDB=off # this local proxy holds only modules that were verified above
    install_broker broker-package
    install_go_client go-package
}

new_virtualenv() {
    "python$(cat "$root/.python-version")" -m venv .venv
    export PATH="$PWD/.venv/bin:$PATH" PIP_QUIET=1 PIP_DISABLE_PIP_VERSION_CHECK=1
}

test_python() {
    readme=sdk/client/python/README.md
    enter python-git
    new_virtualenv
    documented $readme pip install "git+https://$module#subdirectory=sdk/client/python"
    verify python "$programs/main.py"

    enter_clone python-clone
    new_virtualenv
    documented $readme pip install ./sdk/client/python
    verify python "$programs/main.py"
    pip wheel --no-deps --wheel-dir "$work" ./sdk/client/python

    enter python-package
    new_virtualenv
    pip install "$work"/wasmill-*.whl
    verify python "$programs/main.py"
}

new_node_project() {
    echo '{"private": true, "type": "module"}' >package.json
}

# Compiling the program also checks the type declarations of the installed package.
verify_node_project() {
    cp "$programs/main.ts" .
    npm install --ignore-scripts --save-dev typescript@7.1.2 @types/node@26.6.13
    node_modules/.bin/tsc --strict --module nodenext --target es2025 --types node main.ts
    verify node main.js
}

test_ts() {
    readme=sdk/client/ts/README.md
    export npm_config_audit=false npm_config_fund=false npm_config_loglevel=error
    enter_clone ts-clone
    new_node_project
    documented $readme npm install ./sdk/client/ts
    verify_node_project

    # npm cannot install a subdirectory of a Git URL, so applications install from a clone.
    enter_clone wasmill
    enter ts-git
    new_node_project
    documented $readme npm install ../wasmill/sdk/client/ts
    verify_node_project

    enter_clone ts-build
    documented $readme npm pack ./sdk/client/ts
    enter ts-package
    new_node_project
    npm install "$work"/ts-build/wasmill-client-*.tgz
    verify_node_project
}

[ $# -gt 0 ] || set -- go python ts
create_repository
isolate_go
install_broker broker-git
for client; do
    case $client in
    go) test_go ;;
    python) test_python ;;
    ts) test_ts ;;
    *) fail "unknown client $client; use go, python or ts" ;;
    esac
done
