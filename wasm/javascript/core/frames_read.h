/* frame_read, a part of engine.c. It trusts the broker's frame. Allocations cannot fail: see heap.h. */

enum { FRAME_NULL, FRAME_FALSE, FRAME_TRUE, FRAME_INTEGER, FRAME_FLOAT, FRAME_STRING, FRAME_JSON, FRAME_ARRAY, FRAME_OBJECT };
enum { FRAME_NAME_IDS = 1024, FRAME_MAX_DEPTH = 63 };

#define FRAME_NOT_ASCII 0x8080808080808080u

/* ---- Shapes --------------------------------------------------------------------------- */

/* The shapes of recent objects. Without these references, QuickJS would create and free them for every record. */
enum { SHAPE_CACHE_BITS = 7 };
static JSShape *shape_cache[1 << SHAPE_CACHE_BITS];

static force_inline void retain_shape(JSRuntime *rt, JSShape *shape) {
    JSShape **slot = &shape_cache[shape->hash * 0x9E3779B9u >> (32 - SHAPE_CACHE_BITS)];
    if (likely(*slot == shape) || !shape->is_hashed || shape->prop_count > MAX_COLLECTED) return;
    JSShape *previous = *slot;
    *slot = js_dup_shape(shape);
    js_free_shape_null(rt, previous);
}

/* ---- Values --------------------------------------------------------------------------- */

typedef struct {
    JSContext *ctx;
    const uint8_t *at;
    JSObject *names; /* of the next value, if it is a partial object */
} frame_reader;

static JSValue take_object(frame_reader *r, const uint8_t *p);
static JSValue take_array(frame_reader *r, const uint8_t *p);

static force_inline uint32_t frame_u32(const uint8_t *p) { return (uint32_t)json_load(p); }

static no_inline JSValue take_string(JSContext *ctx, const uint8_t *p, uint32_t length) {
    JSString *s = js_alloc_string_rt(ctx->rt, (int)(length | 7), false); /* whole words */
    uint8_t *to = (uint8_t *)(s + 1);
    uint64_t bits = 0;
    uint32_t i = 0;
    for (; i + 8 <= length; i += 8) {
        bits |= json_load(p + i);
        json_store(to + i, json_load(p + i));
    }
    uint64_t last = json_load(p + i) & (((uint64_t)1 << 8 * (length - i)) - 1); /* ends with the zero byte */
    json_store(to + i, last);
    s->len = length;
    if (((bits | last) & FRAME_NOT_ASCII) == 0) return JS_MKPTR(JS_TAG_STRING, s);
    JS_FreeValue(ctx, JS_MKPTR(JS_TAG_STRING, s));
    return JS_NewStringLen(ctx, (const char *)p, length);
}

/* take_digits converts a number that a double may not hold. Like record.json(), it remembers the digits. */
static no_inline JSValue take_digits(const uint8_t *p, uint32_t length) {
    char *text = heap_malloc(length + 1);
    double value;
    memcpy(text, p, length);
    text[length] = 0;
    if (!numbers_parse(text, text + length, &value)) stop("out of memory");
    heap_free(text);
    return js_float64(value);
}

static no_inline JSValue take_large_integer(int64_t n) {
    char text[NUMBERS_MAX_LENGTH];
    if (n > -(1LL << 53) && n < 1LL << 53) return js_float64((double)n);
    return take_digits((const uint8_t *)text, (uint32_t)i64toa(text, n));
}

static force_inline JSValue take_value(frame_reader *r, const uint8_t *p) {
    uint8_t tag = *p++;
    if (tag <= FRAME_TRUE) return r->at = p, tag == FRAME_NULL ? JS_NULL : js_bool(tag == FRAME_TRUE);
    if (tag >= FRAME_ARRAY) return tag == FRAME_OBJECT ? take_object(r, p) : take_array(r, p);
    int64_t word = (int64_t)json_load(p);
    if (tag >= FRAME_STRING) {
        r->at = p + 4 + (uint32_t)word;
        return tag == FRAME_STRING ? take_string(r->ctx, p + 4, (uint32_t)word) : take_digits(p + 4, (uint32_t)word);
    }
    r->at = p + 8;
    if (tag == FRAME_FLOAT) return js_float64(uint64_as_float64((uint64_t)word));
    return word == (int32_t)word ? js_int32((int32_t)word) : take_large_integer(word);
}

static no_inline JSValue take_array(frame_reader *r, const uint8_t *p) {
    uint32_t count = frame_u32(p);
    JSValue array = JS_NewArray(r->ctx);
    JSObject *a = JS_VALUE_GET_OBJ(array);
    r->at = p + 4;
    if (count == 0) return array;
    a->u.array.u.values = js_malloc_rt(r->ctx->rt, count * sizeof(JSValue));
    a->u.array.u1.size = count;
    for (uint32_t i = 0; i < count; a->u.array.count = ++i) a->u.array.u.values[i] = take_value(r, r->at);
    a->prop[0].u.value = js_uint32(count); /* length */
    return array;
}

/* take_member returns a new reference to the value. The key is a new reference only if it sets *own_key. */
static force_inline JSValue take_member(frame_reader *r, JSObject *names, JSAtom *key, bool *own_key) {
    static JSAtom declared[FRAME_NAME_IDS + 1];
    static JSObject *within[FRAME_NAME_IDS + 1];
    const uint8_t *p = r->at;
    uint64_t head = json_load(p);
    uint32_t id = (uint32_t)head, length = (uint32_t)(head >> 32);
    JSAtom atom = declared[id];
    if (atom == JS_ATOM_NULL) {
        atom = JS_NewAtomStr(r->ctx, JS_VALUE_GET_STRING(take_string(r->ctx, p + 8, length)));
        if (id != 0) declared[id] = atom, within[id] = names_within(r->ctx, names, atom);
    }
    r->names = within[id];
    *key = atom;
    *own_key = id == 0;
    return take_value(r, p + 8 + length);
}

/* collected_object takes the references of the values. Of repeated keys, the last one counts. */
static force_inline JSValue collected_object(JSContext *ctx, JSObject *prototype, json_members *m) {
    JSShape *shape = find_shape(ctx->rt, prototype, m);
    if (shape == NULL) shape = new_shape(ctx, prototype, m);
    if (shape == NULL) {
        JSValue object = JS_NewObject(ctx);
        for (uint32_t i = 0; i < m->count; i++)
            JS_DefinePropertyValue(ctx, object, m->keys[i], m->values[i].u.value, JS_PROP_C_W_E);
        return object;
    }
    retain_shape(ctx->rt, shape);
    return JS_NewObjectFromShape(ctx, shape, JS_CLASS_OBJECT, m->values);
}

static no_inline JSValue take_object(frame_reader *r, const uint8_t *p) {
    JSContext *ctx = r->ctx;
    JSObject *prototype = JS_VALUE_GET_OBJ(ctx->class_proto[JS_CLASS_OBJECT]), *names = r->names;
    uint32_t count = frame_u32(p + 4), hash = shape_initial_hash(prototype), i = 0;
    uint64_t own_keys = 0; /* a bit for each of m.keys */
    bool own_key;
    json_members m;
    r->at = p + 8;
    for (; i < count && i < MAX_COLLECTED; i++) {
        m.values[i].u.value = take_member(r, names, &m.keys[i], &own_key);
        own_keys |= (uint64_t)own_key << i;
        hash = shape_hash(ctx->rt, hash, m.keys[i], JS_PROP_C_W_E);
    }
    m.count = i;
    m.hash = hash;
    JSValue object = collected_object(ctx, prototype, &m);
    for (; own_keys != 0; own_keys &= own_keys - 1) JS_FreeAtom(ctx, m.keys[ctz64(own_keys)]);
    for (JSAtom key; i < count; i++) {
        JSValue value = take_member(r, names, &key, &own_key);
        JS_DefinePropertyValue(ctx, object, key, value, JS_PROP_C_W_E);
        if (own_key) JS_FreeAtom(ctx, key);
    }
    set_mark(JS_VALUE_GET_OBJ(object), (frame_mark){frame_u32(p), frame_number, names});
    r->names = names; /* for the next element of an array */
    return object;
}

JSValue frame_read(JSContext *ctx, const uint8_t *frame) {
    frame_reader r = {.ctx = ctx, .names = root_names};
    frame_number++;
    JSValue object = frame == NULL ? JS_NewObject(ctx) : take_object(&r, frame + 1);
    root_origin = origin_of(object);
    return object;
}
