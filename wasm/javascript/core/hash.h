/* wasmill.sha256 and wasmill.hmacSha256, a part of core.c. The algorithms are in hash/lib.rs. */

enum { DIGEST_BYTES = 32 };

void hash_sha256(const wm_bytes *data, uint8_t digest[DIGEST_BYTES]);
void hash_hmac_sha256(const wm_bytes *key, const wm_bytes *data, uint8_t digest[DIGEST_BYTES]);

/* hash_input refuses a missing value. Otherwise all records that lack a field would silently get the same hash. */
static bool hash_input(JSValueConst v, wm_bytes *b) {
    if (buffer_is_binary(v)) return copy_binary(v, b);
    if (!JS_IsUndefined(v) && !JS_IsNull(v)) return bytes_of(v, b);
    JS_ThrowTypeError(js, "cannot hash %s; check for missing values first", JS_IsNull(v) ? "null" : "undefined");
    return false;
}

static JSValue hexadecimal(const uint8_t digest[DIGEST_BYTES]) {
    static const char digits[] = "0123456789abcdef";
    char hex[2 * DIGEST_BYTES];
    for (int i = 0; i < DIGEST_BYTES; i++) {
        hex[2 * i] = digits[digest[i] >> 4];
        hex[2 * i + 1] = digits[digest[i] & 15];
    }
    return JS_NewStringLen(js, hex, sizeof hex);
}

static JSValue sha256(JSContext *ctx, JSValueConst this, int argc, JSValueConst *argv) {
    wm_bytes data;
    uint8_t digest[DIGEST_BYTES];
    (void)ctx, (void)this;
    if (too_many(&argc, argv, 1, "wasmill.sha256(data), or wasmill.hmacSha256(key, data)") || !hash_input(argv[0], &data)) return JS_EXCEPTION;
    hash_sha256(&data, digest);
    return hexadecimal(digest);
}

static JSValue hmac_sha256(JSContext *ctx, JSValueConst this, int argc, JSValueConst *argv) {
    wm_bytes key, data;
    uint8_t digest[DIGEST_BYTES];
    (void)this;
    if (too_many(&argc, argv, 2, "wasmill.hmacSha256(key, data)")) return JS_EXCEPTION;
    if (!JS_IsString(argv[0]) && !buffer_is_binary(argv[0]))
        return JS_ThrowTypeError(ctx, "hmacSha256(key, data): the key must be a string or bytes, such as a Uint8Array");
    if (!hash_input(argv[0], &key) || !hash_input(argv[1], &data)) return JS_EXCEPTION;
    hash_hmac_sha256(&key, &data, digest);
    return hexadecimal(digest);
}
