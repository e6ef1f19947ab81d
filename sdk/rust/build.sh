#!/bin/sh
# Builds the Rust examples as guests and writes guests.lock: what they were built from and with. Needs cargo, and installs the
# target for guests where it is missing. Guests and lock stand in git, so that nobody needs Rust to run the tests; langs_test.go
# fails when a source has moved on without them.
set -eu
cd "$(dirname "$0")"
target=wasm32-wasip1
# shellcheck source=../toolchains.sh
. ../toolchains.sh
toolchain_rust_wasi # sets CARGO

flags="-C target-feature=+simd128 -C link-arg=--export=__stack_pointer"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
RUSTFLAGS="$flags --remap-path-prefix=$PWD=." "$CARGO" build --release --examples --features derive --target $target --target-dir "$work"
mkdir -p guests
rm -f guests/*.wasm
for source in examples/*.rs; do
    cp "$work/$target/release/examples/$(basename "$source" .rs).wasm" guests/
done
chmod 644 guests/*.wasm

{
    echo "# Written by build.sh. SHA-256 of every source and of the guest that it became."
    echo "toolchain $("${RUSTC:-rustc}" --version)"
    echo "flags $flags"
    for file in build.sh Cargo.toml src/*.rs src/*/*.rs derive/Cargo.toml derive/src/*.rs examples/*.rs guests/*.wasm; do
        echo "sha256 $(sha256sum "$file" | cut -d' ' -f1) $file"
    done
} >guests.lock
