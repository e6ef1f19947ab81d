/* Creates, searches and converts strings of 8-bit characters a word at a time, a part of engine.c. The loads can pass the
 * end of a heap block: see json_words.h. */
#include <wasm_simd128.h>

#define EACH_BYTE(byte) (0x0101010101010101u * (byte))

/* first_bytes keeps the first bytes of a word. count is less than 8. */
static force_inline uint64_t first_bytes(uint64_t word, uint32_t count) { return word & (((uint64_t)1 << 8 * count) - 1); }

/* make_string returns a string with room for whole words, up to and including its zero byte. */
static force_inline JSString *make_string(uint32_t length) {
    JSString *s = heap_malloc(sizeof *s + (length | 7) + 1);
    s = COVER_BLOCK(s);
    *s = (JSString){.len = length, .kind = JS_STRING_KIND_NORMAL};
    JS_REF_COUNT(s) = 1;
    return s;
}

/* flip_case changes the case of the 26 letters from first on in a word of ASCII. It changes nothing if first is 0. */
static force_inline uint64_t flip_case(uint64_t word, uint8_t first) {
    if (first == 0) return word;
    return word ^ (((word + EACH_BYTE(0x80 - first)) ^ (word + EACH_BYTE(0x80 - first - 26))) & EACH_BYTE(0x80)) >> 2;
}

/* copy_ascii returns undefined for text with other characters. */
static force_inline JSValue copy_ascii(const uint8_t *from, uint32_t length, uint8_t flipped) {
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

static no_inline JSValue make_ascii(const char *text, size_t length) {
    return length > JS_STRING_LEN_MAX ? JS_UNDEFINED : copy_ascii((const uint8_t *)text, length, 0);
}

/* convert_ascii is toLowerCase or toUpperCase. It returns undefined for a value that is not a string of ASCII. */
static no_inline JSValue convert_ascii(JSValueConst value, bool to_lower) {
    if (JS_VALUE_GET_TAG(value) != JS_TAG_STRING || JS_VALUE_GET_STRING(value)->is_wide_char) return JS_UNDEFINED;
    return copy_ascii(str8(JS_VALUE_GET_STRING(value)), JS_VALUE_GET_STRING(value)->len, to_lower ? 'A' : 'a');
}

static force_inline bool same_bytes(const uint8_t *a, const uint8_t *b, uint32_t length) {
    for (; length >= 8; a += 8, b += 8, length -= 8)
        if (json_load(a) != json_load(b)) return false;
    return first_bytes(json_load(a) ^ json_load(b), length) == 0;
}

/* find_narrow returns the first index of a part that is not empty, or -1. It compares only where both ends fit. */
__attribute__((target("simd128"))) static no_inline int find_narrow(JSString *text, JSString *part, int from) {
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
