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

# links CLANG: whether it compiles and links WebAssembly. The linker is a package of its own.
links() {
    command -v "$1" >/dev/null &&
        echo 'int one(void) { return 1; }' | "$1" --target=wasm32-unknown-unknown -nostdlib -Wl,--no-entry -x c -o /dev/null - 2>/dev/null
}

# toolchain_c sets CLANG.
toolchain_c() {
    if [ -n "${CLANG:-}" ]; then
        links "$CLANG" || fail "CLANG=$CLANG does not compile and link WebAssembly"
        return
    fi
    for CLANG in clang-19 clang; do
        if links "$CLANG"; then return; fi
    done
    debian clang-19 lld-19
    CLANG=clang-19
    links "$CLANG" || fail "clang-19 does not link WebAssembly although it is installed"
}

# toolchain_js is for the engine that runs scripts: C with a library, and Rust for its hash functions.
toolchain_js() {
    toolchain_c
    if ! [ -e /usr/lib/wasm32-wasi/libc.a ] || ! [ -e /usr/lib/llvm-19/lib/clang/19/lib/wasi/libclang_rt.builtins-wasm32.a ]; then
        debian wasi-libc libclang-rt-19-dev-wasm32
    fi
    toolchain_rust # cargo also fetches the sources of QuickJS
    toolchain_ts # npm fetches core-js
}

# toolchain_ts only looks for npm, which installs the AssemblyScript compiler for each project.
toolchain_ts() {
    command -v npm >/dev/null || debian nodejs npm
}

# has_target TARGET: whether Rust's standard library for a target is there, or rustup can add it.
has_target() {
    [ -d "$(rustc --print target-libdir --target "$1" 2>/dev/null)" ] || { command -v rustup >/dev/null && rustup target add "$1"; }
}

# toolchain_rust_wasi is toolchain_rust with the target of new projects.
toolchain_rust_wasi() {
    toolchain_rust
    has_target wasm32-wasip1 || fail "Rust lacks the target wasm32-wasip1: install it with rustup, and try again"
}

# toolchain_rust sets CARGO. Where rustup cannot fetch the standard library for guests, Debian's compiler builds it from
# source: it is installed beside rustup's, which stays what the path finds.
toolchain_rust() {
    CARGO=${CARGO:-cargo}
    if has_target wasm32-unknown-unknown; then return; fi
    debian cargo-web rustc-web rust-web-src lld-19
    CARGO=/usr/bin/cargo
    export RUSTC=/usr/bin/rustc RUSTC_BOOTSTRAP=1 CARGO_UNSTABLE_BUILD_STD=std,panic_abort
    export CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_LINKER=wasm-ld-19
}
