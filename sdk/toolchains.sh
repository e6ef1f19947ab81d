# Sourced by test-langs.sh: finds the toolchains of guests, and installs what is missing, by rustup or from Debian's packages.
# A toolchain that cannot be had ends the script.

fail() {
    echo "$1" >&2
    exit 1
}

# debian PACKAGE...: installs packages and removes none.
debian() {
    echo "installing $*"
    root=
    [ "$(id -u)" = 0 ] || root="sudo -n"
    command -v apt-get >/dev/null || fail "this system has no apt-get: install what Debian calls $*, and try again"
    export DEBIAN_FRONTEND=noninteractive
    # shellcheck disable=SC2086 # root may be empty or two words
    { $root apt-get -qq update && $root apt-get -qq install -y --no-remove --no-install-recommends "$@"; } >/dev/null ||
        fail "apt-get cannot install $*: see above, install them by hand, and try again"
}

# links CLANG: whether it compiles C23 and links WebAssembly. The linker is a package of its own.
links() {
    command -v "$1" >/dev/null &&
        echo 'int one(void) { return 1; }' | "$1" --target=wasm32-unknown-unknown -std=c23 -nostdlib -Wl,--no-entry -x c -o /dev/null - 2>/dev/null
}

# toolchain_c sets CLANG.
toolchain_c() {
    if [ -n "${CLANG:-}" ]; then
        links "$CLANG" || fail "CLANG=$CLANG does not compile C23 and link WebAssembly"
        return
    fi
    for CLANG in clang-22 clang; do
        if links "$CLANG"; then return; fi
    done
    debian clang-22 lld-22
    CLANG=clang-22
    links "$CLANG" || fail "clang-22 does not link WebAssembly although it is installed"
}

# toolchain_js is for the engine that runs scripts: C with a library, and Rust for its hash functions.
toolchain_js() {
    toolchain_c
    if ! [ -e /usr/lib/wasm32-wasi/libc.a ] || ! [ -e /usr/lib/llvm-22/lib/clang/22/lib/wasi/libclang_rt.builtins-wasm32.a ]; then
        debian wasi-libc libclang-rt-22-dev-wasm32
    fi
    toolchain_rust # cargo also fetches the sources of QuickJS
    toolchain_ts # npm fetches core-js
}

# toolchain_ts only checks Node.js, because Debian's is too old. npm installs the AssemblyScript compiler for each project.
toolchain_ts() {
    if ! [ "$(node -p 'parseInt(process.versions.node)')" -ge 26 ] 2>/dev/null || ! command -v npm >/dev/null; then
        fail "Node.js 26 or later is required, with npm: get it from https://nodejs.org, and try again"
    fi
}

# rust_target TARGET: has rustup add Rust's standard library for a target, unless it is there.
rust_target() {
    [ -d "$(rustc --print target-libdir --target "$1" 2>/dev/null)" ] || rustup target add "$1" ||
        fail "Rust lacks the target $1: install it with rustup, and try again"
}

# toolchain_rust_wasi is toolchain_rust with the target of new projects.
toolchain_rust_wasi() {
    toolchain_rust
    rust_target wasm32-wasip1
}

# toolchain_rust sets CARGO. It does not install Rust itself, because Debian's is too old.
toolchain_rust() {
    CARGO=${CARGO:-cargo}
    [ "$(rustc --version | cut -d. -f2)" -ge 100 ] 2>/dev/null ||
        fail "Rust 1.100 or later is required: get it from https://rustup.rs or with rustup update, and try again"
    rust_target wasm32-unknown-unknown
}
