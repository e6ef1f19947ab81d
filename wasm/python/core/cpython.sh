#!/bin/sh
# cpython.sh DIRECTORY builds CPython and zlib for WASI as DIRECTORY/cpython/libpython.a. It is a part of build.sh.
# The sources are Debian's source packages. apt-get fetches those that DIRECTORY lacks, which needs a deb-src entry.
set -eu
cd "$1"
clang=${CLANG:-clang-22} ar=${AR:-llvm-ar-22} python=${PYTHON:-/usr/bin/python3.11}

unpack() { # unpack PACKAGE VERSION DIRECTORY
    [ -f "$1_${2#*:}.dsc" ] || apt-get source --download-only "$1=$2"
    rm -rf "$3"
    dpkg-source --no-copy --skip-patches --extract "$1_${2#*:}.dsc" "$3" >/dev/null
}
unpack python3.11 3.11.2-6+deb12u9 cpython
unpack zlib 1:1.2.13.dfsg-1 zlib

flags="-Os -DNDEBUG -mbulk-memory -mnontrapping-fptoint -msign-ext -ffile-prefix-map=$PWD=."
cc="$clang --target=wasm32-wasip1 -B/usr/lib/wasm32-wasi -isystem /usr/include/wasm32-wasi"
# shellcheck disable=SC2086 # flags are words
(cd zlib && $cc $flags -w -c adler32.c crc32.c deflate.c inffast.c inflate.c inftrees.c trees.c uncompr.c zutil.c)

cd cpython
# The series begins with Debian's directory layout. The corrections from later releases of CPython follow.
sed -n '/^shutdown-deadlock/,$p' debian/patches/series | grep '^[^#]' | while read -r name; do
    patch --silent -p1 <"debian/patches/$name"
done

# The JSON encoder must ask a subclass of dict for its items even if it is empty; see partial.h.
sed -i 's/if (PyDict_GET_SIZE(dct) == 0)/if (PyDict_CheckExact(dct) \&\& PyDict_GET_SIZE(dct) == 0)/' Modules/_json.c

export SOURCE_DATE_EPOCH=0
CONFIG_SITE=Tools/wasm/config.site-wasm32-wasi ./configure --quiet --host=wasm32-unknown-wasi --build="$(sh config.guess)" \
    --with-build-python="$python" --prefix=/python --with-pymalloc --without-computed-gotos --without-doc-strings \
    --without-pkg-config --without-ensurepip --disable-test-modules --disable-ipv6 \
    CC="$cc" AR="$ar" OPT="$flags -fwrapv -w -Wno-int-conversion" LDFLAGS=-L/usr/lib/wasm32-wasi ZLIB_CFLAGS=-I../zlib ZLIB_LIBS=-lm \
    CPPFLAGS=-I../zlib ac_cv_lib_z_gzread=yes ac_cv_lib_z_inflateCopy=yes
cat >Modules/Setup.local <<'END'
*disabled*
_asyncio _lsprof _xxsubinterpreters audioop _crypt xxsubtype
_codecs_cn _codecs_hk _codecs_iso2022 _codecs_jp _codecs_kr _codecs_tw _multibytecodec
END
make --silent Makefile Modules/config.c
make --silent libpython3.11.a Modules/_decimal/libmpdec/libmpdec.a Modules/expat/libexpat.a
"$ar" qcLs libpython.a libpython3.11.a Modules/_decimal/libmpdec/libmpdec.a Modules/expat/libexpat.a ../zlib/*.o
