/* Creates, searches and converts strings a word or a block at a time, a part of engine.c. The loads can pass the end of a
 * heap block: see json_words.h. */
#include <wasm_simd128.h>

#define with_simd __attribute__((target("simd128")))
#define EACH_BYTE(byte) (0x0101010101010101u * (byte))

/* first_bytes keeps the first bytes of a word. count is less than 8. */
static force_inline uint64_t first_bytes(uint64_t word, uint32_t count) { return word & (((uint64_t)1 << 8 * count) - 1); }

/* make_string returns a string with room for whole blocks of 16 bytes, up to and including its zero byte. */
static force_inline JSString *make_string(uint32_t length) {
    JSString *s = heap_malloc(sizeof *s + (length | 15) + 1);
    s = COVER_BLOCK(s);
    *s = (JSString){.len = length, .kind = JS_STRING_KIND_NORMAL};
    JS_REF_COUNT(s) = 1;
    return s;
}

static force_inline JSValue copy_narrow(const uint8_t *from, uint32_t length) {
    JSString *s = make_string(length);
    uint8_t *to = (uint8_t *)(s + 1);
    for (; length >= 8; from += 8, to += 8, length -= 8) json_store(to, json_load(from));
    json_store(to, first_bytes(json_load(from), length));
    return JS_MKPTR(JS_TAG_STRING, s);
}

/* flip_case changes the case of the 26 letters from first on in a word of ASCII. */
static force_inline uint64_t flip_case(uint64_t word, uint8_t first) {
    return word ^ (((word + EACH_BYTE(0x80 - first)) ^ (word + EACH_BYTE(0x80 - first - 26))) & EACH_BYTE(0x80)) >> 2;
}

/* copy_flipped returns undefined for text with characters outside ASCII. */
static force_inline JSValue copy_flipped(const uint8_t *from, uint32_t length, uint8_t flipped) {
    JSString *s = make_string(length);
    uint8_t *to = (uint8_t *)(s + 1);
    for (uint32_t i = 0;; i += 8) {
        bool is_last = length - i < 8; /* it ends with the zero byte */
        uint64_t word = is_last ? first_bytes(json_load(from + i), length - i) : json_load(from + i);
        if (word & EACH_BYTE(0x80)) return heap_free(s), JS_UNDEFINED;
        json_store(to + i, flip_case(word, flipped));
        if (is_last) return JS_MKPTR(JS_TAG_STRING, s);
    }
}

/* copy_blocks copies length + 1 bytes, in blocks of 16. It returns false if the first length bytes are not all ASCII. */
with_simd static force_inline bool copy_blocks(uint8_t *to, const uint8_t *from, uint32_t length) {
    for (;; from += 16, to += 16, length -= 16) {
        v128_t block = wasm_v128_load(from);
        uint32_t others = wasm_i8x16_bitmask(block);
        wasm_v128_store(to, block);
        if (length < 16) return (others & ((1u << length) - 1)) == 0;
        if (others != 0) return false;
    }
}

with_simd static no_inline JSValue make_ascii(const char *text, size_t length) {
    if (length > JS_STRING_LEN_MAX) return JS_UNDEFINED;
    JSString *s = make_string(length);
    uint8_t *to = (uint8_t *)(s + 1);
    if (!copy_blocks(to, (const uint8_t *)text, length)) return heap_free(s), JS_UNDEFINED;
    to[length] = 0;
    return JS_MKPTR(JS_TAG_STRING, s);
}

/* ascii_bytes counts the bytes of a word that precede the first one outside ASCII. */
static force_inline uint32_t ascii_bytes(uint64_t word) { return (uint32_t)__builtin_ctzg(word & EACH_BYTE(0x80), 64) / 8; }

/* needs_wide reports whether UTF-8 has a character above U+00FF, whose first byte is at least 0xC4. */
static force_inline bool needs_wide(const uint8_t *text, uint32_t length) {
    for (uint32_t i = 0; i < length; i += 8) {
        uint64_t word = length - i < 8 ? first_bytes(json_load(text + i), length - i) : json_load(text + i);
        if (word & ((word & EACH_BYTE(0x7F)) + EACH_BYTE(0x80 - 0x44)) & EACH_BYTE(0x80)) return true;
    }
    return false;
}

/* decode_valid makes a string of valid UTF-8. It reserves a character for each byte, so the text should be short. */
with_simd static no_inline JSValue decode_valid(const uint8_t *from, uint32_t length) {
    bool wide = needs_wide(from, length);
    JSString *s = make_string((length + 8) << wide);
    uint8_t *start = (uint8_t *)(s + 1), *to = start;
    for (const uint8_t *end = from + length; from < end;) {
        uint64_t word = json_load(from);
        uint32_t c = (uint8_t)word;
        if (c < 0x80) {
            uint32_t run = ascii_bytes(word), rest = (uint32_t)(end - from);
            if (wide)
                wasm_v128_store(to, wasm_u16x8_extend_low_u8x16(wasm_u64x2_splat(word)));
            else
                json_store(to, word);
            run = run < rest ? run : rest, from += run, to += run << wide;
            continue;
        }
        uint32_t size = (uint32_t)__builtin_clz(~c << 24), units = 1;
        c = (c & 0x7F >> size) << 18 | (word >> 8 & 0x3F) << 12 | (word >> 16 & 0x3F) << 6 | (word >> 24 & 0x3F);
        c >>= 6 * (4 - size);
        if (c > 0xFFFF) c = (0xD7C0 + (c >> 10)) | (0xDC00 | (c & 0x3FF)) << 16, units = 2;
        json_store(to, c);
        from += size, to += units << wide;
    }
    *to = 0;
    s->len = (uint32_t)(to - start) >> wide;
    s->is_wide_char = wide;
    return JS_MKPTR(JS_TAG_STRING, s);
}

/* convert_ascii is toLowerCase or toUpperCase. It returns undefined for a value that is not a string of ASCII. */
static no_inline JSValue convert_ascii(JSValueConst value, bool to_lower) {
    if (JS_VALUE_GET_TAG(value) != JS_TAG_STRING || JS_VALUE_GET_STRING(value)->is_wide_char) return JS_UNDEFINED;
    return copy_flipped(str8(JS_VALUE_GET_STRING(value)), JS_VALUE_GET_STRING(value)->len, to_lower ? 'A' : 'a');
}

static force_inline bool same_bytes(const uint8_t *a, const uint8_t *b, uint32_t length) {
    for (; length >= 8; a += 8, b += 8, length -= 8)
        if (json_load(a) != json_load(b)) return false;
    return first_bytes(json_load(a) ^ json_load(b), length) == 0;
}

/* find_narrow returns the first index of a part that is not empty, or -1. It compares only where both ends fit. */
with_simd static no_inline int find_narrow(JSString *text, JSString *part, int from) {
    const uint8_t *bytes = str8(text), *wanted = str8(part);
    int length = part->len, last = (int)text->len - length;
    v128_t head = wasm_u8x16_splat(wanted[0]), tail = wasm_u8x16_splat(wanted[length - 1]);
    for (int i = from; i <= last; i += 16) {
        v128_t heads = wasm_i8x16_eq(wasm_v128_load(bytes + i), head);
        v128_t tails = wasm_i8x16_eq(wasm_v128_load(bytes + i + length - 1), tail);
        for (uint32_t places = wasm_i8x16_bitmask(heads & tails); places != 0; places &= places - 1) {
            int at = i + ctz32(places);
            if (at <= last && same_bytes(bytes + at, wanted, length)) return at;
        }
    }
    return -1;
}
