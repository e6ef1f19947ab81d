#!/bin/sh
# Builds the guests of C, Rust and AssemblyScript - examples, conformance guests, and new
# projects from the templates - and the module that runs JavaScript, with the real
# toolchains, and takes records through them, golden vectors included:
#
#     sdk/test-langs.sh [c] [rust] [ts] [js]        all by default
#
# Toolchains that are missing are installed, see toolchains.sh. One that cannot be had fails
# the script. CLANG and CARGO name others than those that the path finds.
set -eu
cd "$(dirname "$0")"
sdk=$PWD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export PROJECTS="$work/projects"
. ./toolchains.sh

# project LANG MODULE SOURCE makes a new project in $work/LANG/my-transform, tests it, and takes its module. Then it builds the
# example for that language in docs/plugins.md.
project() {
    dir=$work/$1/my-transform
    "$work/wasmill" plugin new my-transform --lang "$1" --dir "$dir" >/dev/null
    (cd "$dir" && PATH="$work:$PATH" make test)
    case $2 in *.wasm) cp "$dir/$2" "$PROJECTS/$1.wasm" ;; esac
    awk -v fence='```' -v lang="$1" '$0 == fence {on = 0} on {print} $0 == fence lang {on = 1}' ../docs/plugins.md >"$dir/$3"
    [ -s "$dir/$3" ] || fail "test-langs.sh: docs/plugins.md has no example in $1"
    "$work/wasmill" plugin build "$dir"
}

test_c() {
    project c my-transform.wasm transform.c
    "$SDK/c/build.sh"
    go test -count=1 ./c
}

test_rust() {
    project rust target/wasm32-wasip1/release/my_transform.wasm src/lib.rs
    "$SDK/rust/build.sh"
    (cd "$SDK/rust" && "$CARGO" test --quiet --features derive && "$CARGO" check --quiet --no-default-features --target wasm32-unknown-unknown)
}

test_ts() {
    project ts my-transform.wasm assembly/index.ts
    "$SDK/assemblyscript/build.sh"
}

test_js() { # the module takes the place of the one in git while its tests are built
    mkdir -p "$work/wasm/javascript"
    cp -r ../wasm/javascript/core "$work/wasm/javascript"
    "$work/wasm/javascript/core/build.sh"
    echo "{\"Replace\":{\"$(dirname "$sdk")/wasm/javascript/core/core.wasm\":\"$work/wasm/javascript/core/core.wasm\"}}" >"$work/overlay"
    project js my-transform.js my-transform.js
    "$work/wasmill" plugin new typed --lang typescript --dir "$work/typed" >/dev/null
    "$work/wasmill" plugin test "$work/typed"
    go test -count=1 -overlay "$work/overlay" ./js
}

langs=${*:-c rust ts js}
for lang in $langs; do
    case $lang in
    c | ts | js) "toolchain_$lang" ;;
    rust) toolchain_rust_wasi ;;
    *) fail "test-langs.sh: no language $lang; there are c, rust, ts and js" ;;
    esac
done
export CLANG="${CLANG:-}" CARGO="${CARGO:-}"
go build -o "$work/wasmill" ../cmd/wasmill
export SDK="$work/sdk" # built anew there, and tested in the place of what stands in git
mkdir -p "$SDK" "$PROJECTS"
cp -r toolchains.sh spec c rust assemblyscript "$SDK"
for lang in $langs; do "test_$lang"; done
[ "$langs" = js ] || go test -count=1 -tags langs ./langs
