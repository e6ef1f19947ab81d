#!/bin/sh
# Builds the plugins, and updates Cargo.lock, LICENSES, plugins.lock and the list of released modules. Needs cargo and Go. The results
# are committed, so that building and testing Wasmill needs no Rust; plugins_test.go fails if a source is newer. With a directory as
# its argument, it writes only the modules, and there. The tests run the modules that they find in $PLUGINS.
set -eu
cd "$(dirname "$0")"
target=wasm32-unknown-unknown
# shellcheck source=../sdk/toolchains.sh
. ../sdk/toolchains.sh
toolchain_rust # sets CARGO, and installs what is missing

"$CARGO" fetch ${1:+--locked} # for all targets, because build scripts run on the host; it locks new crates and upgrades none
flags="-C target-feature=+simd128 -C link-arg=-zstack-size=65536 --cfg getrandom_backend=\"custom\""
# wazero compiles jump tables and vectorized arithmetic poorly, and spills the values that LLVM prepares before a loop.
flags="$flags -C jump-tables=no -C no-vectorize-slp -C llvm-args=-opt-disable=licm -C llvm-args=-disable-lsr"
flags="$flags -C llvm-args=-unroll-runtime=false -C llvm-args=-opt-bisect-verbose=false" # or LLVM logs every pass
# No path of this machine gets into a module.
paths="--remap-path-prefix=$(dirname "$PWD")=."
for crates in "${CARGO_HOME:-$HOME/.cargo}"/registry/src/*; do
    paths="$paths --remap-path-prefix=$crates=crates"
done
# Cargo hashes the absolute path of a dependency outside the workspace into its symbols, which changes the order of the
# code. The build therefore runs in a workspace of links that contains the SDK.
workspace=../bin/cargo/workspace
rm -rf "$workspace"
mkdir -p "$workspace"
for manifest in */Cargo.toml; do
    ln -s "$PWD/${manifest%/*}" "$workspace/"
done
ln -s "$PWD/../sdk/rust" "$workspace/sdk"
cp Cargo.lock "$workspace/"
sed -e 's|[.][.]/sdk/rust|sdk|' -e 's|^exclude = .*|exclude = ["sdk"]|' Cargo.toml >"$workspace/Cargo.toml"

rm -f ../bin/cargo/"$target"/release/*.wasm # of plugins that are gone; cargo puts the others back
build() {
    RUSTFLAGS="$flags $paths" "$CARGO" build --manifest-path "$workspace/Cargo.toml" --locked --offline --release \
        --target "$target" --target-dir ../bin/cargo "$@"
}
# The crates of one build share the features of their libraries, and validate needs all those of regex.
build --workspace --exclude validate
build --package validate

if [ $# -gt 0 ]; then
    mkdir -p "$1"
    cp ../bin/cargo/"$target"/release/*.wasm "$1/"
    exit
fi
released=../core/stream/builtin/released.txt
for module in ../bin/cargo/"$target"/release/*.wasm; do
    name=$(basename "$module" .wasm)
    cp "$module" "$name/"
    chmod 644 "$name/$name.wasm"
    entry="$(sha256sum "$module" | cut -d' ' -f1) $name"
    grep -qxF "$entry" "$released" || echo "$entry" >>"$released"
done
CARGO=$CARGO RUSTFLAGS=$flags go run ../cmd/internal/cratenotices >../bin/cargo/LICENSES
mv ../bin/cargo/LICENSES LICENSES
{
    echo "# Written by build.sh. SHA-256 of every source and of the module that it became."
    echo "toolchain $("${RUSTC:-rustc}" --version)"
    echo "flags $flags"
    for file in build.sh Cargo.toml Cargo.lock ../sdk/rust/src/*.rs ../sdk/rust/src/*/*.rs ../sdk/rust/Cargo.toml */Cargo.toml */build.rs */src/*.rs */*.wasm LICENSES; do
        echo "sha256 $(sha256sum "$file" | cut -d' ' -f1) $file"
    done
} >plugins.lock
ls -l ./*/*.wasm
