/* wasmill_json.h: reads and writes JSON in transforms written in C, without decoding whole texts:
 *
 *     wm_bytes mail, masked;
 *     if (!wm_json_find(r->value, "user.mail", &mail)) wm_reject(out, 1, wm_str("the value is not JSON"));
 *     else if (wm_is_null(mail)) wm_keep(out);
 *     else if (wm_json_replace(r->value, "user.mail", wm_str("\"***\""), &masked)) wm_keep_value(out, masked);
 *
 * A path names a field by the keys of nested objects with dots between them; a dot or a backslash that belongs to a key has
 * a backslash before it. Values are parts of the text, as they stand in it: strings have their quotes. Each search checks
 * the whole text. Nesting ends at 10,000 levels. That strings are UTF-8 is not checked.
 *
 * Memory comes from wm_alloc, and is never more than a few times that of the text.
 */
#ifndef WASMILL_JSON_H
#define WASMILL_JSON_H

#include "wasmill.h"

typedef enum { WM_JSON_NULL, WM_JSON_BOOL, WM_JSON_NUMBER, WM_JSON_STRING, WM_JSON_ARRAY, WM_JSON_OBJECT } wm_json_kind;

/* wm_json_kind_of is the type of a value, which its first byte tells. */
static inline wm_json_kind wm_json_kind_of(wm_bytes value) {
    switch (value.len > 0 ? value.ptr[0] : 'n') {
    case 'n': return WM_JSON_NULL;
    case 't': case 'f': return WM_JSON_BOOL;
    case '"': return WM_JSON_STRING;
    case '[': return WM_JSON_ARRAY;
    case '{': return WM_JSON_OBJECT;
    default: return WM_JSON_NUMBER;
    }
}

/* ---- The scanner ---------------------------------------------------------------------- */

/* Places in a text are numbers, and this one means that it is not JSON. */
#define WM_JSON_BAD UINT32_MAX
enum { WM_JSON_DEPTH = 10000 };

/* wm_json_at returns the byte at i; 0, which is no token of JSON, behind the end. */
static inline uint8_t wm_json_at(wm_bytes b, uint32_t i) { return i < b.len ? b.ptr[i] : 0; }

static inline uint32_t wm_json_space(wm_bytes b, uint32_t i) {
    for (uint8_t c; (c = wm_json_at(b, i)) == ' ' || c == '\n' || c == '\t' || c == '\r';) i++;
    return i;
}

/* wm_json_plain returns where the first byte from i on lies that means something else than itself in a string: a quote, a
 * backslash or a control character. */
static inline uint32_t wm_json_plain(wm_bytes b, uint32_t i) {
#ifdef __wasm_simd128__
    v128_t quote = wasm_i8x16_splat('"'), backslash = wasm_i8x16_splat('\\'), blank = wasm_i8x16_splat(' ');
    for (; i + 16 <= b.len; i += 16) {
        v128_t v = wasm_v128_load(b.ptr + i);
        uint32_t hits = wasm_i8x16_bitmask(
            wasm_v128_or(wasm_u8x16_lt(v, blank), wasm_v128_or(wasm_i8x16_eq(v, quote), wasm_i8x16_eq(v, backslash))));
        if (hits != 0) return i + (uint32_t)__builtin_ctz(hits);
    }
#endif
    while (i < b.len && b.ptr[i] >= ' ' && b.ptr[i] != '"' && b.ptr[i] != '\\') i++;
    return i;
}

/* wm_json_hex reads four hexadecimal digits, or returns -1. */
static inline int32_t wm_json_hex(wm_bytes b, uint32_t i) {
    int32_t v = 0;
    for (uint32_t end = i + 4; i < end; i++) {
        uint8_t c = wm_json_at(b, i), letter = c | 0x20;
        if (c >= '0' && c <= '9') v = v << 4 | (c - '0');
        else if (letter >= 'a' && letter <= 'f') v = v << 4 | (letter - 'a' + 10);
        else return -1;
    }
    return v;
}

/* wm_json_string skips the string whose opening quote is at i. */
static inline uint32_t wm_json_string(wm_bytes b, uint32_t i) {
    for (i = wm_json_plain(b, i + 1);; i = wm_json_plain(b, i)) {
        if (wm_json_at(b, i) == '"') return i + 1;
        if (wm_json_at(b, i) != '\\') return WM_JSON_BAD;
        switch (wm_json_at(b, i + 1)) {
        case '"': case '\\': case '/': case 'b': case 'f': case 'n': case 'r': case 't': i += 2; break;
        case 'u':
            if (wm_json_hex(b, i + 2) < 0) return WM_JSON_BAD;
            i += 6;
            break;
        default: return WM_JSON_BAD;
        }
    }
}

/* wm_json_digits skips one digit or more. */
static inline uint32_t wm_json_digits(wm_bytes b, uint32_t i) {
    uint32_t end = i;
    while (wm_json_at(b, end) >= '0' && wm_json_at(b, end) <= '9') end++;
    return end == i ? WM_JSON_BAD : end;
}

static inline uint32_t wm_json_number(wm_bytes b, uint32_t i) {
    if (wm_json_at(b, i) == '-') i++;
    i = wm_json_at(b, i) == '0' ? i + 1 : wm_json_digits(b, i);
    if (wm_json_at(b, i) == '.') i = wm_json_digits(b, i + 1);
    if ((wm_json_at(b, i) | 0x20) == 'e') {
        i++;
        if (wm_json_at(b, i) == '+' || wm_json_at(b, i) == '-') i++;
        i = wm_json_digits(b, i);
    }
    return i;
}

static inline uint32_t wm_json_scalar(wm_bytes b, uint32_t i) {
    wm_bytes word;
    switch (wm_json_at(b, i)) {
    case '"': return wm_json_string(b, i);
    case 't': word = wm_str("true"); break;
    case 'f': word = wm_str("false"); break;
    case 'n': word = wm_str("null"); break;
    default: return wm_json_number(b, i);
    }
    return wm_has_prefix(wm_slice(b, i, b.len), word) ? i + word.len : WM_JSON_BAD;
}

/* wm_json_key reads the key at i, with its quotes, and returns where its value begins. */
static inline uint32_t wm_json_key(wm_bytes b, uint32_t i, wm_bytes *key) {
    uint32_t end = wm_json_at(b, i) == '"' ? wm_json_string(b, i) : WM_JSON_BAD;
    uint32_t colon = wm_json_space(b, end);
    if (wm_json_at(b, colon) != ':') return WM_JSON_BAD;
    *key = wm_slice(b, i, end);
    return wm_json_space(b, colon + 1);
}

/* wm_json_skip returns where the value ends that begins at i. depth containers are open around it. */
static inline uint32_t wm_json_skip(wm_bytes b, uint32_t i, uint32_t depth) {
    uint8_t objects[WM_JSON_DEPTH / 8 + 1]; /* which of the containers that are open here are objects, a bit for each */
    uint32_t open = 0;
    wm_bytes key;
    for (;;) {
        uint8_t c = wm_json_at(b, i);
        if (c == '{' || c == '[') {
            if (depth + open >= WM_JSON_DEPTH) return WM_JSON_BAD;
            i = wm_json_space(b, i + 1);
            if (wm_json_at(b, i) != c + 2) { /* '}' is '{' + 2, and ']' is '[' + 2 */
                uint8_t bit = (uint8_t)(1 << (open & 7));
                objects[open / 8] = (uint8_t)((open & 7 ? objects[open / 8] & ~bit : 0) | (c == '{' ? bit : 0));
                open++;
                if (c == '{') i = wm_json_key(b, i, &key);
                continue;
            }
            i++;
        } else {
            i = wm_json_scalar(b, i);
        }
        for (;; i++, open--) { /* the ends of containers, then a comma */
            if (open == 0 || i == WM_JSON_BAD) return i;
            bool object = objects[(open - 1) / 8] >> ((open - 1) & 7) & 1;
            i = wm_json_space(b, i);
            c = wm_json_at(b, i);
            if (c == ',') {
                i = wm_json_space(b, i + 1);
                if (object) i = wm_json_key(b, i, &key);
                break;
            }
            if (c != (object ? '}' : ']')) return WM_JSON_BAD;
        }
    }
}

/* ---- Texts of strings ----------------------------------------------------------------- */

/* wm_json_utf8 writes a character and returns how many bytes it has. */
static inline uint32_t wm_json_utf8(uint32_t c, uint8_t *to) {
    if (c < 0x80) return to[0] = (uint8_t)c, 1;
    uint32_t n = c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;
    for (uint32_t i = n - 1; i > 0; i--, c >>= 6) to[i] = (uint8_t)(0x80 | (c & 0x3F));
    to[0] = (uint8_t)(0xF00 >> n | c);
    return n;
}

/* wm_json_unescape decodes the escape at i and returns where it ends. Half of a surrogate pair is U+FFFD. */
static inline uint32_t wm_json_unescape(wm_bytes b, uint32_t i, uint8_t *to, uint32_t *n) {
    static const char plain[] = "b\bf\fn\nr\rt\t";
    uint8_t c = b.ptr[i + 1];
    if (c != 'u') {
        for (const char *p = plain; *p != 0; p += 2)
            if (c == (uint8_t)*p) c = (uint8_t)p[1], p = plain + sizeof plain - 3;
        *n = wm_json_utf8(c, to);
        return i + 2;
    }
    int32_t v = wm_json_hex(b, i + 2), low = -1;
    i += 6;
    if (v >= 0xD800 && v < 0xDC00 && wm_json_at(b, i) == '\\' && wm_json_at(b, i + 1) == 'u') low = wm_json_hex(b, i + 2);
    if (low >= 0xDC00 && low < 0xE000) {
        v = 0x10000 + ((v - 0xD800) << 10 | (low - 0xDC00));
        i += 6;
    } else if (v >= 0xD800 && v < 0xE000) {
        v = 0xFFFD;
    }
    *n = wm_json_utf8((uint32_t)v, to);
    return i;
}

/* wm_json_text returns what a value says: the text of a string, and anything else as it stands. */
static inline wm_bytes wm_json_text(wm_bytes value) {
    if (wm_json_kind_of(value) != WM_JSON_STRING) return value;
    wm_bytes b = wm_slice(value, 1, value.len - 1);
    uint32_t i = wm_json_plain(b, 0), n = i;
    if (i == b.len) return b;
    uint8_t *text = (uint8_t *)wm_alloc(b.len);
    __builtin_memcpy(text, b.ptr, i);
    while (i < b.len) {
        uint32_t more;
        i = wm_json_unescape(b, i, text + n, &more);
        n += more;
        uint32_t end = wm_json_plain(b, i);
        __builtin_memcpy(text + n, b.ptr + i, end - i);
        n += end - i;
        i = end;
    }
    return (wm_bytes){text, n};
}

/* wm_json_int reads a whole number; false for anything else, and for one that int64_t does not hold. */
static inline bool wm_json_int(wm_bytes value, int64_t *n) {
    bool negative = value.len > 0 && value.ptr[0] == '-';
    int64_t v = 0;
    uint32_t i = negative;
    for (; i < value.len && value.ptr[i] >= '0' && value.ptr[i] <= '9'; i++) {
        int digit = value.ptr[i] - '0';
        /* v is negative, because that range is larger. __builtin_mul_overflow would need a compiler library. */
        if (v < INT64_MIN / 10 || __builtin_sub_overflow(v * 10, digit, &v)) return false;
    }
    if (i == negative || i < value.len || (!negative && v == INT64_MIN)) return false;
    *n = negative ? v : -v;
    return true;
}

/* ---- Writing -------------------------------------------------------------------------- */

/* A text that grows. Begin with {0}; wm_written views it. */
typedef struct {
    uint8_t *ptr;
    uint32_t len, cap;
} wm_buffer;

static inline wm_bytes wm_written(const wm_buffer *b) { return (wm_bytes){b->ptr, b->len}; }

static inline void wm_write(wm_buffer *b, wm_bytes text) {
    if (b->cap - b->len < text.len) {
        uint64_t cap = 2ull * (b->len + (uint64_t)text.len) + 64;
        wm_assert(cap <= INT32_MAX);
        uint8_t *wider = (uint8_t *)wm_alloc((uint32_t)cap);
        if (b->len > 0) __builtin_memcpy(wider, b->ptr, b->len);
        *b = (wm_buffer){wider, b->len, (uint32_t)cap};
    }
    if (text.len > 0) __builtin_memcpy(b->ptr + b->len, text.ptr, text.len);
    b->len += text.len;
}

/* wm_json_write_string writes a text as a string, with its quotes. */
static inline void wm_json_write_string(wm_buffer *b, wm_bytes text) {
    wm_write(b, wm_str("\""));
    for (uint32_t i = 0;;) {
        uint32_t end = wm_json_plain(text, i);
        wm_write(b, wm_slice(text, i, end));
        if (end == text.len) break;
        uint8_t c = text.ptr[end], high = '0' + (c >> 4), low = "0123456789abcdef"[c & 15];
        uint8_t control[6] = {'\\', 'u', '0', '0', high, low}, escaped[2] = {'\\', c};
        wm_write(b, c < ' ' ? (wm_bytes){control, 6} : (wm_bytes){escaped, 2});
        i = end + 1;
    }
    wm_write(b, wm_str("\""));
}

static inline void wm_json_write_int(wm_buffer *b, int64_t n) {
    uint8_t digits[20];
    uint32_t at = sizeof digits;
    uint64_t rest = n < 0 ? 0 - (uint64_t)n : (uint64_t)n;
    do digits[--at] = (uint8_t)('0' + rest % 10); while ((rest /= 10) > 0);
    if (n < 0) digits[--at] = '-';
    wm_write(b, (wm_bytes){digits + at, (uint32_t)sizeof digits - at});
}

/* wm_json_write_key writes a key and its colon, after a comma unless it is the first of its object. Brackets are written with
 * wm_write. */
static inline void wm_json_write_key(wm_buffer *b, const char *key) {
    if (b->len > 0 && b->ptr[b->len - 1] != '{') wm_write(b, wm_str(","));
    wm_json_write_string(b, wm_str(key));
    wm_write(b, wm_str(":"));
}

/* ---- Searching ------------------------------------------------------------------------ */

typedef struct {
    wm_bytes doc;
    wm_bytes found;   /* the value that counts: the last one of equal keys */
    wm_buffer *copy;  /* of a replacement: the text up to copied, with what replaces the values */
    wm_bytes with;
    uint32_t copied;
} wm_json_search;

/* wm_json_is_key compares a key, with its quotes, with the first one of a path, and returns what follows that in the path:
 * NULL when they differ. */
static inline const char *wm_json_is_key(wm_bytes key, const char *path) {
    for (uint32_t i = 1; i < key.len - 1;) {
        uint8_t c[4] = {key.ptr[i]};
        uint32_t n = 1;
        if (c[0] == '\\') i = wm_json_unescape(key, i, c, &n);
        else i++;
        for (uint32_t k = 0; k < n; k++, path++) {
            if (*path == '.' || *path == 0) return NULL;
            if (*path == '\\' && path[1] != 0) path++;
            if ((uint8_t)*path != c[k]) return NULL;
        }
    }
    return *path == '.' || *path == 0 ? path : NULL;
}

static inline uint32_t wm_json_search_in(wm_json_search *s, uint32_t i, const char *path, uint32_t depth) {
    if (wm_json_at(s->doc, i) != '{') return wm_json_skip(s->doc, i, depth);
    if (depth >= WM_JSON_DEPTH) return WM_JSON_BAD;
    i = wm_json_space(s->doc, i + 1);
    if (wm_json_at(s->doc, i) == '}') return i + 1;
    for (;;) {
        wm_bytes key;
        uint32_t start = wm_json_key(s->doc, i, &key);
        if (start == WM_JSON_BAD) return start;
        const char *rest = wm_json_is_key(key, path);
        if (rest != NULL) s->found = (wm_bytes){NULL, 0};
        i = rest != NULL && *rest == '.' ? wm_json_search_in(s, start, rest + 1, depth + 1) : wm_json_skip(s->doc, start, depth + 1);
        if (i == WM_JSON_BAD) return i;
        if (rest != NULL && *rest == 0) {
            s->found = wm_slice(s->doc, start, i);
            if (s->copy != NULL) {
                wm_write(s->copy, wm_slice(s->doc, s->copied, start));
                wm_write(s->copy, s->with);
                s->copied = i;
            }
        }
        i = wm_json_space(s->doc, i);
        if (wm_json_at(s->doc, i) == '}') return i + 1;
        if (wm_json_at(s->doc, i) != ',') return WM_JSON_BAD;
        i = wm_json_space(s->doc, i + 1);
    }
}

static inline bool wm_json_run(wm_json_search *s, const char *path) {
    uint32_t end = wm_json_search_in(s, wm_json_space(s->doc, 0), path, 0);
    return end != WM_JSON_BAD && wm_json_space(s->doc, end) == s->doc.len;
}

/* wm_json_find finds the value of a field; *value is null when there is none. Of several equal keys the last counts. It returns
 * false when the text is not JSON. */
static inline bool wm_json_find(wm_bytes text, const char *path, wm_bytes *value) {
    wm_json_search s = {.doc = text};
    bool valid = wm_json_run(&s, path);
    *value = valid ? s.found : (wm_bytes){NULL, 0};
    return valid;
}

/* wm_json_replace copies a text with another value, JSON too, in the place of a field's, wherever its keys are. *copy is the text
 * itself when there is no such field. It returns false when the text is not JSON. */
static inline bool wm_json_replace(wm_bytes text, const char *path, wm_bytes with, wm_bytes *copy) {
    wm_buffer b = {0};
    wm_json_search s = {.doc = text, .copy = &b, .with = with};
    bool valid = wm_json_run(&s, path);
    if (s.copied > 0) wm_write(&b, wm_slice(text, s.copied, text.len));
    *copy = s.copied > 0 ? wm_written(&b) : text;
    return valid;
}

/* The members of an object, or the elements of an array, one after the other:
 *
 *     wm_json_items all = {.text = value};
 *     for (wm_bytes key, item; wm_json_next(&all, &key, &item);) ...
 *
 * invalid is set when the text ends to be JSON, or is neither. The keys of elements are null; the others have their quotes. */
typedef struct {
    wm_bytes text;
    uint32_t at;
    bool invalid;
} wm_json_items;

static inline bool wm_json_next(wm_json_items *all, wm_bytes *key, wm_bytes *item) {
    wm_bytes b = all->text;
    uint32_t first = wm_json_space(b, 0), i = wm_json_space(b, all->at > 0 ? all->at : first);
    uint8_t open = wm_json_at(b, first), c = wm_json_at(b, i);
    bool container = open == '{' || open == '[';
    if (all->invalid || !container || (all->at > 0 && c != ',' && c != open + 2)) return all->invalid = true, false;
    if (all->at == 0 || c == ',') i = wm_json_space(b, i + 1);
    if (wm_json_at(b, i) == open + 2 && c != ',') {
        all->invalid = wm_json_space(b, i + 1) != b.len;
        return false;
    }
    *key = (wm_bytes){NULL, 0};
    if (open == '{') i = wm_json_key(b, i, key);
    all->at = i == WM_JSON_BAD ? i : wm_json_skip(b, i, 1);
    if (all->at == WM_JSON_BAD) return all->invalid = true, false;
    *item = wm_slice(b, i, all->at);
    return true;
}

#endif
