/* frame_read, a part of engine.c. It trusts the broker's frame. Allocations cannot fail: see heap.h. */

enum { FRAME_NULL, FRAME_FALSE, FRAME_TRUE, FRAME_INTEGER, FRAME_FLOAT, FRAME_STRING, FRAME_JSON, FRAME_ARRAY, FRAME_OBJECT };
enum { FRAME_NAME_IDS = 1024, FRAME_MAX_DEPTH = 63 };

typedef struct {
    JSContext *ctx;
    const uint8_t *at;
    JSObject *names; /* of the next value, if it is a partial object */
} frame_reader;

static JSValue take_object(frame_reader *r, const uint8_t *p);
static JSValue take_array(frame_reader *r, const uint8_t *p);

static force_inline uint32_t frame_u32(const uint8_t *p) { return (uint32_t)json_load(p); }

static force_inline JSValue take_string(JSContext *ctx, const uint8_t *p, uint32_t length) {
    enum { SHORT_BYTES = 4096 };
    JSValue ascii = make_ascii((const char *)p, length);
    if (!JS_IsUndefined(ascii)) return ascii;
    return length <= SHORT_BYTES ? decode_valid(p, length) : JS_NewStringLen(ctx, (const char *)p, length);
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
    JSValue *values = count == 0 ? NULL : heap_malloc(count * sizeof(JSValue));
    r->at = p + 4;
    for (uint32_t i = 0; i < count; i++) values[i] = take_value(r, r->at);
    return make_array(r->ctx, values, count);
}

/* The members of the paths, by their ids. */
typedef struct {
    JSAtom key;
    JSObject *within;
    JSShape *from, *to; /* references to the latest shapes of its object, without and with it */
} frame_member;

static frame_member frame_members[FRAME_NAME_IDS + 1];

/* The ids of some of those keys. One of any object serves for the output. */
static struct {
    JSAtom key;
    uint32_t id;
} frame_ids[256];

static JSAtom take_name(JSContext *ctx, const uint8_t *member) {
    return JS_NewAtomStr(ctx, JS_VALUE_GET_STRING(take_string(ctx, member + 8, frame_u32(member + 4))));
}

/* take_key reads the name of a member that has no key in frame_members. For id 0, the result is a new reference. */
static no_inline JSAtom take_key(JSContext *ctx, JSObject *names, const uint8_t *p) {
    uint32_t id = frame_u32(p);
    JSAtom key = take_name(ctx, p);
    if (id == 0) return key;
    frame_members[id] = (frame_member){.key = key, .within = names_within(ctx, names, key)};
    frame_ids[key % countof(frame_ids)] = (typeof(*frame_ids)){key, id};
    return key;
}

/* take_members adds members to an object one by one. Of repeated keys, the last one counts. */
static no_inline void take_members(frame_reader *r, JSObject *object, JSObject *names, uint32_t count) {
    for (; count > 0; count--) {
        const uint8_t *p = r->at;
        uint32_t id = frame_u32(p);
        JSAtom key = frame_members[id].key != JS_ATOM_NULL ? frame_members[id].key : take_key(r->ctx, names, p);
        r->names = frame_members[id].within;
        JSValue value = take_value(r, p + 8 + frame_u32(p + 4));
        JS_DefinePropertyValue(r->ctx, JS_MKPTR(JS_TAG_OBJECT, object), key, value, JS_PROP_C_W_E);
        if (id == 0) JS_FreeAtom(r->ctx, key);
    }
}

/* take_whole_object reads an object at or below the end of a path. Its keys can be any. */
static no_inline JSValue take_whole_object(frame_reader *r, const uint8_t *p) {
    JSContext *ctx = r->ctx;
    uint32_t count = frame_u32(p + 4);
    member_list m;
    m.hash = plain_shape->hash;
    r->at = p + 8;
    for (m.count = 0; m.count < min_uint32(count, MAX_COLLECTED); m.count++) {
        uint32_t length = frame_u32(r->at + 4);
        JSAtom key = m.keys[m.count] = take_name(ctx, r->at);
        m.values[m.count].u.value = take_value(r, r->at + 8 + length);
        m.hash = shape_hash(ctx->rt, m.hash, key, JS_PROP_C_W_E);
    }
    JSObject *made = make_object_of(ctx, &m);
    JSValue object = made != NULL ? JS_MKPTR(JS_TAG_OBJECT, made) : make_plain_object(ctx->rt);
    for (uint32_t i = 0; i < m.count; i++) {
        if (made == NULL) JS_DefinePropertyValue(ctx, object, m.keys[i], m.values[i].u.value, JS_PROP_C_W_E);
        JS_FreeAtom(ctx, m.keys[i]);
    }
    take_members(r, JS_VALUE_GET_OBJ(object), NULL, count - m.count);
    set_mark(JS_VALUE_GET_OBJ(object), (frame_mark){frame_u32(p), frame_number, NULL});
    return object;
}

static no_inline bool find_transition(JSRuntime *rt, frame_member *member, JSShape *from) {
    JSShape *to = next_shape(from, member->key, JS_PROP_C_W_E);
    if (to == NULL) return false;
    js_free_shape_null(rt, member->from);
    js_free_shape_null(rt, member->to);
    member->from = js_dup_shape(from), member->to = js_dup_shape(to);
    return true;
}

/* take_object follows the cached shapes as far as they lead, and only then creates the object. The previous member keeps the
 * shape alive: no other member of the object, or below it, has the same id. */
static no_inline JSValue take_object(frame_reader *r, const uint8_t *p) {
    r = COVER(r);
    JSObject *names = r->names;
    if (names == NULL) return take_whole_object(r, p);
    uint64_t header = json_load(p);
    uint32_t count = (uint32_t)(header >> 32), room = min_uint32(count, MAX_CACHED_PROPERTIES) + JS_PROP_INITIAL_SIZE, i = 0;
    JSProperty *properties = heap_malloc(room * sizeof(JSProperty));
    JSShape *shape = plain_shape;
    for (r->at = p += 8; i < count; p = r->at) {
        uint64_t head = json_load(p);
        frame_member *member = COVER(&frame_members[(uint32_t)head]);
        if (unlikely(member->from != shape) && !find_transition(r->ctx->rt, member, shape)) break;
        shape = member->to;
        r->names = member->within;
        properties[i++].u.value = take_value(r, p + 8 + (uint32_t)(head >> 32));
    }
    if (unlikely((uint32_t)shape->prop_size > room)) properties = heap_realloc(properties, shape->prop_size * sizeof(JSProperty));
    JSObject *object = make_object(r->ctx->rt, js_dup_shape(shape), JS_CLASS_OBJECT, properties);
    if (i < count) take_members(r, object, names, count - i);
    set_mark(object, (frame_mark){(uint32_t)header, frame_number, names});
    r->names = names; /* for the next element of an array */
    return JS_MKPTR(JS_TAG_OBJECT, object);
}

JSValue frame_read(JSContext *ctx, const uint8_t *frame) {
    frame_reader r = {.ctx = ctx, .names = root_names};
    frame_number++;
    js_trigger_gc(ctx->rt, 0);
    JSValue object = frame == NULL ? JS_NewObject(ctx) : take_object(&r, frame + 1);
    root_origin = origin_of(object);
    return object;
}
