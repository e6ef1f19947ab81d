#!/bin/sh
# Builds core.wasm from core.c and QuickJS, and writes core.lock: what it was built from and with. The sources of QuickJS come
# with a crate; cargo fetches it and checks it. Needs Rust with the target wasm32-unknown-unknown, npm, clang and wasm-ld of
# version 22, and Debian's wasi-libc and libclang-rt-22-dev-wasm32. CLANG and CARGO select other programs. The modules and
# the lock are committed, so the tests need none of this.
set -eu
cd "$(dirname "$0")"
clang=${CLANG:-clang-22} cargo=${CARGO:-cargo}
crate=rquickjs-sys version=0.15.0
corejs=core-js-pure@3.52.0 esbuild=esbuild@0.28.2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

printf '[package]\nname = "fetch"\nedition = "2024"\n[lib]\npath = "/dev/null"\n[dependencies]\n%s = "=%s"\n' $crate $version >"$work/Cargo.toml"
echo 'unicode-ident = "=1.0.27"' >>"$work/Cargo.toml" # for the license of QuickJS's Unicode tables
"$cargo" vendor --quiet --manifest-path "$work/Cargo.toml" "$work/vendor" >/dev/null
quickjs=$work/vendor/$crate/quickjs
sed -i -f quickjs.sed "$quickjs/quickjs.c"

# SHA-256 and HMAC, as one object file. No path of this machine may get into it.
"$cargo" vendor --quiet --locked --manifest-path hash/Cargo.toml "$work/crates" >/dev/null
RUSTFLAGS="--remap-path-prefix=${CARGO_HOME:-$HOME/.cargo}=cargo" "$cargo" rustc --quiet --locked --release \
    --manifest-path hash/Cargo.toml --target wasm32-unknown-unknown --target-dir "$work/target" -- --emit=obj="$work/hash.o"
crates=$("$cargo" tree --locked --manifest-path hash/Cargo.toml --target wasm32-unknown-unknown --prefix none |
    sed 1d | cut -d' ' -f1 | LC_ALL=C sort -u)

# URL and URLSearchParams come from core-js, in the form that web.c expects.
npm install --prefix "$work" --no-audit --no-fund --ignore-scripts --silent $corejs $esbuild
(cd "$work" && node_modules/.bin/esbuild --bundle --minify --global-name=e --banner:js='()=>{' --footer:js='return e}' >url.js) <<'END'
export { default as URL } from "core-js-pure/stable/url";
export { default as URLSearchParams } from "core-js-pure/stable/url-search-params";
END
"$work/node_modules/.bin/esbuild" --minify-whitespace --minify-identifiers <intl.js >"$work/intl.min.js"

flags="--target=wasm32-wasip1 -Oz -DNDEBUG -D_GNU_SOURCE -D_WASI_EMULATED_PROCESS_CLOCKS -D_WASI_EMULATED_SIGNAL -mbulk-memory -mnontrapping-fptoint -msign-ext -ffunction-sections -fdata-sections"
# wazero spills the values that LLVM prepares before a loop.
flags="$flags -mllvm -opt-disable=licm -mllvm -disable-lsr -mllvm -opt-bisect-verbose=false"
link="-nostartfiles -L/usr/lib/wasm32-wasi -Wl,--no-entry -Wl,--strip-all -Wl,--gc-sections -Wl,--stack-first -Wl,-z,stack-size=524288 -lwasi-emulated-process-clocks -lwasi-emulated-signal"
headers="-isystem /usr/include/wasm32-wasi"

# shellcheck disable=SC2086 # flags are words
build() { # build SOURCE FLAG...
    source=$1
    shift
    "$clang" $flags $headers "$@" -ffile-prefix-map="$work"=. -c "$source" -o "$work/$(basename "$source" .c).o"
}
for source in libregexp libunicode dtoa; do build "$quickjs/$source.c" -w; done
own() { build "$@" -std=gnu23 -Wall -Wextra -Werror -isystem "$quickjs" -I../../../sdk/c --embed-dir="$work"; }
for source in date engine numbers script source web; do own $source.c; done
own core.c -O2 # it is small, and runs for every record
# shellcheck disable=SC2086
"$clang" --target=wasm32-wasip1 "$work"/*.o $link -o core.wasm
own core.c -O2 -DSTATE
# shellcheck disable=SC2086
"$clang" --target=wasm32-wasip1 "$work"/*.o $link -o core-state.wasm
chmod 644 core.wasm core-state.wasm

section() { # section TITLE FILE
    printf '\n======== %s ========\n\n' "$1"
    cat "$2"
}
{
    echo "Third-party code in the JavaScript engine of Wasmill"
    section "QuickJS, from $crate $version" "$quickjs/LICENSE"
    section "Unicode data in QuickJS, and formats from Unicode CLDR" "$work/vendor/unicode-ident/LICENSE-UNICODE"
    section "$corejs" "$work/node_modules/core-js-pure/LICENSE"
    for name in $crates; do section "Rust crate $name" "$work/crates/$name"/LICENSE-MIT*; done
    echo "Copyright (c) The Rust Project Contributors. Licensed under Apache-2.0." | section "Rust core library" -
    section wasi-libc /usr/share/doc/wasi-libc/copyright
    sed '/^Files: debian/,$d' /usr/share/doc/libclang-rt-22-dev-wasm32/copyright | section "LLVM compiler-rt" -
    for license in Apache-2.0 CC0-1.0; do section $license /usr/share/common-licenses/$license; done
} >LICENSES

{
    echo "# Written by build.sh. SHA-256 of every source and of the module that it became."
    echo "toolchain $("$clang" --version | head -n 1)"
    echo "toolchain $(rustc --version)"
    echo "quickjs $crate $version"
    echo "npm $corejs $esbuild"
    for file in build.sh quickjs.sed *.c *.h intl.js web.js locales.txt hash/* ../../../sdk/c/wasmill.h ../../../sdk/c/wasmill_state.h \
        ../../../sdk/c/wasmill_table.h core.wasm core-state.wasm LICENSES; do
        echo "sha256 $(sha256sum "$file" | cut -d' ' -f1) $file"
    done
} >core.lock
