#!/bin/sh
# Builds the C examples and writes guests.lock: what they were built from and with.
# Needs clang 22 and its wasm-ld; CLANG names another clang. The guests and the lock stand in
# git, so that nobody needs a C compiler to run the tests; guests_test.go fails when a source
# has moved on without them.
set -eu
cd "$(dirname "$0")"

# shellcheck source=../toolchains.sh
. ../toolchains.sh
toolchain_c # sets CLANG, and installs what is missing

flags="--target=wasm32-unknown-unknown -std=c23 -O2 -Wall -Wextra -Werror -nostdlib -ffreestanding -mbulk-memory -msimd128 -mmutable-globals -Wl,--no-entry -Wl,--strip-all -Wl,--stack-first -Wl,-z,stack-size=1048576 -Wl,--export=__stack_pointer"

for source in examples/*/*.c conformance/*.c; do
    name=${source%.c}
    # shellcheck disable=SC2086 # the flags are words
    "$CLANG" $flags -o "$name.wasm" "$source"
    chmod 644 "$name.wasm"
done

{
    echo "# Written by build.sh. SHA-256 of every source and of the guest that it became."
    echo "toolchain $("$CLANG" --version | head -n 1)"
    echo "flags $flags"
    for file in build.sh wasmill*.h examples/*/*.c conformance/*.c examples/*/*.wasm conformance/*.wasm; do
        echo "sha256 $(sha256sum "$file" | cut -d' ' -f1) $file"
    done
} >guests.lock
