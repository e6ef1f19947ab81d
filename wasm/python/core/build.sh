#!/bin/sh
# Builds core.wasm.gz from core.c and CPython, library.bin from CPython's standard library, and core.lock: what they were built
# from and with. Needs Debian 12 with deb-src entries for its main and security archives, and the packages dpkg-dev, make,
# python3.11, clang-22, lld-22, llvm-22, wasi-libc and libclang-rt-22-dev-wasm32. The results are committed, so the tests need
# none of this.
#
# CPython takes minutes to build. To keep it for the next run, name a directory as the argument.
set -eu
cd "$(dirname "$0")"
clang=${CLANG:-clang-22} python=${PYTHON:-/usr/bin/python3.11}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
kept=${1:-$work}
cpython=$kept/cpython

mkdir -p "$kept"
if ! cmp -s cpython.sh "$kept/built"; then
    ./cpython.sh "$kept"
    cp cpython.sh "$kept/built"
fi
PYTHONHASHSEED=0 "$python" library.py "$cpython" library.bin
"$python" -c 'import sys; print(*sorted(sys.stdlib_module_names), "wasmill")' | fold -sw 120 | sed 's/ $//' >standard.txt

flags="--target=wasm32-wasip1 -O2 -DNDEBUG -mbulk-memory -mnontrapping-fptoint -msign-ext -std=gnu23 -Wall -Wextra -Werror"
for source in core.c files.c stack.c ../../interpreter/stub/script.c; do
    # shellcheck disable=SC2086 # flags are words
    "$clang" $flags -isystem /usr/include/wasm32-wasi -isystem "$cpython" -isystem "$cpython/Include" -isystem "$kept/zlib" \
        -I../../../sdk/c -ffile-prefix-map="$kept"=. -c "$source" -o "$work/$(basename "$source" .c).o"
done
wrapped=$(grep -oh '__wrap_[a-z_]*(' core.c files.c | sed 's/^__wrap_\(.*\)(/-Wl,--wrap=\1/' | sort -u)
# shellcheck disable=SC2086
"$clang" --target=wasm32-wasip1 "$work"/*.o "$cpython/libpython.a" $wrapped -nostartfiles -L/usr/lib/wasm32-wasi \
    -Wl,--no-entry,--strip-all,--compress-relocations,--gc-sections,--stack-first,-z,stack-size=1048576 \
    -lwasi-emulated-getpid -lwasi-emulated-process-clocks -lwasi-emulated-signal -o "$work/core.wasm"
gzip -9n <"$work/core.wasm" >core.wasm.gz

section() { # section TITLE FILE
    printf '\n======== %s ========\n\n' "$1"
    cat "$2"
}
{
    echo "Third-party code in the Python interpreter of Wasmill"
    echo "CPython has Debian's corrections. The modules random, socket and zoneinfo are changed to use the broker's data."
    section "CPython, and the software that it incorporates" "$cpython/Doc/license.rst"
    sed -n '/^Copyright notice/,$p' "$kept/zlib/README" | section zlib -
    section wasi-libc /usr/share/doc/wasi-libc/copyright
    sed '/^Files: debian/,$d' /usr/share/doc/libclang-rt-22-dev-wasm32/copyright | section "LLVM compiler-rt" -
    for license in Apache-2.0 CC0-1.0; do section $license /usr/share/common-licenses/$license; done
} >LICENSES

{
    echo "# Written by build.sh. SHA-256 of every source and of the module that it became."
    echo "toolchain $("$clang" --version | head -n 1)"
    echo "toolchain $("$python" --version)"
    for file in "$kept"/*.tar.*; do echo "source $(sha256sum <"$file" | cut -d' ' -f1) $(basename "$file")"; done
    for file in *.sh *.c *.h library.py lib/*.py ../../interpreter/stub/script.c ../../../sdk/c/wasmill.h \
        ../../../sdk/c/wasmill_state.h ../../../sdk/c/wasmill_table.h core.wasm.gz library.bin standard.txt LICENSES; do
        echo "sha256 $(sha256sum "$file" | cut -d' ' -f1) $file"
    done
} >core.lock
