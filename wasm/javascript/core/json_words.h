/* What json_read.h and json_write.h share, a part of engine.c.
 *
 * Both scan strings eight bytes at a time, because every load has a bounds check and every loop iteration is charged
 * fuel. A load can extend fifteen bytes past a heap block. That cannot trap: malloc keeps a larger header after the last
 * block. */

/* Deeper values, and therefore cycles, are left to QuickJS. */
enum { JSON_MAX_DEPTH = 48 };

typedef uint64_t json_word __attribute__((aligned(1), may_alias));

static force_inline uint64_t json_load(const uint8_t *p) { return *(const json_word *)p; }

static force_inline void json_store(uint8_t *p, uint64_t word) { *(json_word *)p = word; }

/* json_plain_bytes counts the bytes of a word that precede the first quote, backslash, control character or byte
 * outside ASCII. */
static force_inline uint32_t json_plain_bytes(uint64_t word) {
    const uint64_t each = 0x0101010101010101u;
    uint64_t special = word | (word - each * ' ') | ((word ^ each * '"') - each) | ((word ^ each * '\\') - each);
    return (uint32_t)__builtin_ctzg(special & each * 0x80, 64) / 8;
}

static void json_clear_exception(JSContext *ctx) { JS_FreeValue(ctx, JS_GetException(ctx)); }
