/* json_read, a part of engine.c. It builds ordinary objects, each in one step after its members are known.
 *
 * The functions return undefined to give up, and leave no exception pending. The zero byte after the text is invalid
 * everywhere, so no loop needs to check for the end. */

typedef struct {
    JSContext *ctx;
    const uint8_t *at, *end;
    int depth;
} json_reader;

static force_inline JSValue read_container(json_reader *r);

static JSValue read_checked(JSContext *ctx, JSValue value) {
    if (!JS_IsException(value)) return value;
    json_clear_exception(ctx);
    return JS_UNDEFINED;
}

static no_inline const uint8_t *skip_json_spaces(const uint8_t *p) {
    while (*p == ' ' || *p == '\n' || *p == '\r' || *p == '\t') p++;
    return p;
}

static force_inline const uint8_t *token_start(const uint8_t *p) {
    return likely(*p > ' ') ? p : skip_json_spaces(p);
}

/* ---- Strings and keys ----------------------------------------------------------------- */

static force_inline uint32_t plain_length(const uint8_t *p) {
    uint32_t length = json_plain_bytes(json_load(p));
    for (uint32_t n = length; n == 8; length += n) n = json_plain_bytes(json_load(p + length));
    return length;
}

/* read_encoded_string reads a string with escapes or characters outside ASCII. p follows the opening quote. */
static no_inline JSValue read_encoded_string(json_reader *r, const uint8_t *p) {
    JSParseState s;
    js_parse_init(r->ctx, &s, (const char *)p, (size_t)(r->end - p), "", 1);
    r->at = p;
    return read_checked(r->ctx, json_parse_string(&s, &r->at) < 0 ? JS_EXCEPTION : s.token.u.str.str);
}

static no_inline JSValue read_string(json_reader *r, const uint8_t *p) {
    enum { COPIED_BY_WORDS = 64 }; /* memory.copy is a call into the host's runtime */
    uint32_t length = plain_length(p);
    if (p[length] != '"' || length > JS_STRING_LEN_MAX) return read_encoded_string(r, p);
    r->at = p + length + 1;
    JSString *s = make_string(length);
    uint8_t *to = (uint8_t *)(s + 1);
    if (length > COPIED_BY_WORDS) {
        memcpy(to, p, length);
    } else {
        json_store(to, json_load(p));
        for (uint32_t i = 8; i < length; i += 8) json_store(to + i, json_load(p + i));
    }
    to[length] = 0;
    return JS_MKPTR(JS_TAG_STRING, s);
}

/* The atoms of recent keys. Without these references, QuickJS would create and free most atoms for every record. */
enum { KEY_CACHE_BITS = 10, MAX_CACHED_KEY = 24 };
typedef struct {
    uint64_t first, middle, last; /* with the length, these words determine the key */
    uint32_t length;
    JSAtom atom;
} cached_key;
static cached_key key_cache[1 << KEY_CACHE_BITS];

static force_inline JSAtom retain_atom(JSRuntime *rt, JSAtom atom) {
    if (!__JS_AtomIsConst(atom)) JS_REF_COUNT(rt->atom_array[atom])++;
    return atom;
}

static no_inline JSAtom read_uncached_key(json_reader *r, const uint8_t *p) {
    JSValue name = read_string(r, p);
    return JS_IsUndefined(name) ? JS_ATOM_NULL : JS_NewAtomStr(r->ctx, JS_VALUE_GET_STRING(name));
}

/* read_key returns a new reference, or JS_ATOM_NULL. p follows the opening quote. */
static force_inline JSAtom read_key(json_reader *r, const uint8_t *p) {
    uint32_t length = plain_length(p);
    if (p[length] != '"' || length == 0 || length > MAX_CACHED_KEY) return read_uncached_key(r, p);
    uint64_t first = json_load(p), middle = length > 16 ? json_load(p + 8) : 0, last = 0;
    if (length < 8)
        first &= ((uint64_t)1 << 8 * length) - 1;
    else
        last = json_load(p + length - 8);
    cached_key *key = &key_cache[(first + 3 * middle + 5 * last) * 0x9E3779B97F4A7C15u >> (64 - KEY_CACHE_BITS)];
    if (unlikely(key->length != length || key->first != first || key->middle != middle || key->last != last)) {
        JSAtom atom = read_uncached_key(r, p);
        if (atom == JS_ATOM_NULL) return atom;
        JS_FreeAtom(r->ctx, key->atom);
        *key = (cached_key){first, middle, last, length, atom};
    }
    r->at = p + length + 1;
    return retain_atom(r->ctx->rt, key->atom);
}

/* ---- Numbers and literals ------------------------------------------------------------- */

static force_inline const uint8_t *read_digits(const uint8_t *p, uint64_t *digits) {
    for (; is_digit(*p); p++) *digits = *digits * 10 + (uint64_t)(*p - '0');
    return p;
}

static no_inline JSValue read_number(json_reader *r, const uint8_t *start) {
    const uint8_t *whole = start + (*start == '-');
    uint64_t digits = 0;
    const uint8_t *p = read_digits(whole, &digits);
    uint32_t count = (uint32_t)(p - whole), decimals = 0;
    if (count == 0 || (count > 1 && *whole == '0')) return JS_UNDEFINED;
    if (*p == '.') {
        p = read_digits(p + 1, &digits);
        decimals = (uint32_t)(p - whole) - count - 1;
        if (decimals == 0) return JS_UNDEFINED;
    }
    double value;
    if ((*p | 0x20) != 'e' && count + decimals <= NUMBERS_EXACT_DIGITS) {
        value = (double)(int64_t)digits / numbers_powers[decimals]; /* both are exact, so it is rounded only once */
        r->at = p;
        return js_number(start == whole ? value : -value);
    }
    if ((*p | 0x20) == 'e') {
        p += p[1] == '+' || p[1] == '-' ? 2 : 1;
        if (!is_digit(*p)) return JS_UNDEFINED;
        p = read_digits(p, &digits);
    }
    r->at = p;
    return numbers_parse((const char *)start, (const char *)p, &value) ? js_float64(value) : JS_UNDEFINED;
}

static force_inline JSValue read_literal(json_reader *r, const uint8_t *p, const char *name, JSValue value) {
    size_t length = strlen(name);
    uint64_t expected = 0;
    memcpy(&expected, name, length);
    r->at = p + length;
    return (json_load(p) ^ expected) << (64 - 8 * length) == 0 ? value : JS_UNDEFINED;
}

static force_inline JSValue read_value(json_reader *r, const uint8_t *p) {
    p = token_start(p);
    uint8_t c = *p;
    if (c == '"') return read_string(r, p + 1);
    if (c <= '9') return read_number(r, p);
    if (c == 't') return read_literal(r, p, "true", JS_TRUE);
    if (c == 'f') return read_literal(r, p, "false", JS_FALSE);
    if (c == 'n') return read_literal(r, p, "null", JS_NULL);
    r->at = p;
    return read_container(r);
}

/* ---- Objects and arrays --------------------------------------------------------------- */

static no_inline JSValue discard_members(JSContext *ctx, const member_list *m) {
    for (uint32_t i = 0; i < m->count; i++) {
        JS_FreeAtom(ctx, m->keys[i]);
        JS_FreeValue(ctx, m->values[i].u.value);
    }
    return JS_UNDEFINED;
}

/* new_object takes the references of the members. */
static no_inline JSValue new_object(JSContext *ctx, member_list *m) {
    JSObject *object = make_object_of(ctx, m);
    if (object == NULL) return discard_members(ctx, m);
    for (uint32_t i = 0; i < m->count; i++)
        if (!__JS_AtomIsConst(m->keys[i])) JS_REF_COUNT(ctx->rt->atom_array[m->keys[i]])--; /* the shape has another */
    return JS_MKPTR(JS_TAG_OBJECT, object);
}

/* read_member reads a key, a colon and a value. It returns references only on success. */
static force_inline JSValue read_member(json_reader *r, const uint8_t *p, JSAtom *key) {
    p = token_start(p);
    if (*p != '"' || (*key = read_key(r, p + 1)) == JS_ATOM_NULL) return JS_UNDEFINED;
    p = token_start(r->at);
    JSValue value = *p == ':' ? read_value(r, p + 1) : JS_UNDEFINED;
    if (JS_IsUndefined(value)) JS_FreeAtom(r->ctx, *key);
    return value;
}

/* read_more_members adds the members from the comma at p on. It takes the reference to the object. */
static no_inline JSValue read_more_members(json_reader *r, const uint8_t *p, JSValue object) {
    for (; *p == ','; p = token_start(r->at)) {
        JSAtom key;
        JSValue value = read_member(r, p + 1, &key);
        if (JS_IsUndefined(value)) break;
        int added = JS_DefinePropertyValue(r->ctx, object, key, value, JS_PROP_C_W_E);
        JS_FreeAtom(r->ctx, key);
        if (added >= 0) continue;
        json_clear_exception(r->ctx);
        break;
    }
    r->at = p + 1;
    if (*p == '}') return object;
    JS_FreeValue(r->ctx, object);
    return JS_UNDEFINED;
}

static no_inline JSValue read_object(json_reader *r) {
    JSContext *ctx = r->ctx;
    const uint8_t *p = token_start(r->at + 1);
    if (*p == '}') return r->at = p + 1, make_plain_object(ctx->rt);
    if (js_check_stack_overflow(ctx->rt, 0)) return JS_UNDEFINED;

    member_list m;
    m.count = 0;
    m.hash = plain_shape->hash;
    for (;; p++) {
        JSAtom key;
        JSValue value = read_member(r, p, &key);
        if (JS_IsUndefined(value)) return discard_members(ctx, &m);
        m.keys[m.count] = key;
        m.values[m.count++].u.value = value;
        m.hash = shape_hash(ctx->rt, m.hash, key, JS_PROP_C_W_E);
        p = token_start(r->at);
        if (*p != ',' || m.count == MAX_COLLECTED) break;
    }
    r->at = p + 1;
    JSValue object = new_object(ctx, &m);
    return *p == '}' || JS_IsUndefined(object) ? object : read_more_members(r, p, object);
}

static no_inline JSValue read_array(json_reader *r) {
    enum { FIRST_CAPACITY = 3 };
    JSContext *ctx = r->ctx;
    JSValue array = make_array(ctx, NULL, 0);
    const uint8_t *p = token_start(r->at + 1);
    if (*p == ']') return r->at = p + 1, array;

    JSObject *a = JS_VALUE_GET_OBJ(array);
    for (uint32_t count = 0;; p++) {
        if (count == a->u.array.u1.size && expand_fast_array(ctx, a, max_uint32(count + 1, FIRST_CAPACITY)) < 0) {
            json_clear_exception(ctx);
            break;
        }
        JSValue value = read_value(r, p);
        if (JS_IsUndefined(value)) break;
        a->u.array.u.values[count] = value;
        a->u.array.count = ++count;
        p = token_start(r->at);
        if (*p == ',') continue;
        if (*p != ']') break;
        a->prop[0].u.value = js_uint32(count); /* length */
        r->at = p + 1;
        return array;
    }
    JS_FreeValue(ctx, array);
    return JS_UNDEFINED;
}

static force_inline JSValue read_container(json_reader *r) {
    if (r->depth == JSON_MAX_DEPTH) return JS_UNDEFINED;
    r->depth++;
    JSValue value = *r->at == '{' ? read_object(r) : *r->at == '[' ? read_array(r) : JS_UNDEFINED;
    r->depth--;
    return value;
}

JSValue json_read(JSContext *ctx, const char *text, size_t length) {
    const uint8_t *start = (const uint8_t *)text;
    json_reader r = {.ctx = ctx, .end = start + length};
    js_trigger_gc(ctx->rt, 0);
    JSValue value = read_value(&r, start);
    if (JS_IsUndefined(value) || token_start(r.at) == r.end) return value;
    JS_FreeValue(ctx, value);
    return JS_UNDEFINED;
}
