/* frame_write, a part of engine.c. It reads the properties of plain objects and arrays directly. Any other value takes
 * a detour through JSON.stringify, which can run JavaScript that changes the objects that are being written.
 *
 * The functions take the position in the output and return the next one, or NULL after an exception. */

static uint8_t *put_container(json_writer *w, uint8_t *at, JSObject *object, uint32_t origin, bool is_copy);
static uint8_t *put_other(json_writer *w, uint8_t *at, JSValueConst value);

/* The prototypes of objects and of arrays, or NULL if they may have toJSON. They are valid until JavaScript runs. */
static JSObject *plain_prototypes[2];

static void find_plain_prototypes(JSContext *ctx) {
    JSObject *array = JS_VALUE_GET_OBJ(ctx->class_proto[JS_CLASS_ARRAY]), *object = array->shape->proto;
    if (!to_json_added && object == plain_prototypes[0]) return;
    to_json_added = object != plain_shape->proto; /* any other object could get another prototype */
    bool plain = !may_have_to_json(array);        /* this covers its own prototype */
    plain_prototypes[0] = plain ? object : NULL;
    plain_prototypes[1] = plain ? array : NULL;
}

static force_inline void frame_store32(uint8_t *at, uint32_t n) { memcpy(at, &n, 4); }

/* put_tagged writes a tag and a word, of which size bytes count. */
static force_inline uint8_t *put_tagged(json_writer *w, uint8_t *at, uint8_t tag, uint64_t word, size_t size) {
    if ((at = reserve(w, at, 0)) == NULL) return NULL;
    json_store(at + 1, word); /* its bounds check covers the tag */
    *at = tag;
    return at + 1 + size;
}

/* put_characters is put_text for any string. A lone surrogate becomes U+FFFD. */
static no_inline uint8_t *put_characters(json_writer *w, uint8_t *at, JSString *s) {
    if ((at = reserve(w, at, 3 * (size_t)s->len)) == NULL) return NULL;
    uint8_t *to = at + 4;
    bool wide = s->is_wide_char;
    for (const uint8_t *from = strv(s), *end = from + (s->len << wide); from < end;) {
        uint64_t word = json_load(from);
        uint32_t c = wide ? (uint16_t)word : (uint8_t)word, size = 1;
        if (c < 0x80) {
            if (!wide) size = ascii_bytes(word) < (uint32_t)(end - from) ? ascii_bytes(word) : (uint32_t)(end - from);
            json_store(to, word);
            from += size << wide, to += size;
        } else if (c < 0x800) {
            json_store(to, 0x80C0 | c >> 6 | (c & 0x3F) << 8);
            from += 1 << wide, to += 2;
        } else if (c >> 11 != 0xD800 >> 11) {
            json_store(to, 0x8080E0 | c >> 12 | (c >> 6 & 0x3F) << 8 | (c & 0x3F) << 16);
            from += 2, to += 3;
        } else {
            bool is_pair = is_hi_surrogate(c) && end - from >= 4 && is_lo_surrogate((uint16_t)(word >> 16));
            to += utf8_encode(to, is_pair ? from_surrogate(c, (uint16_t)(word >> 16)) : 0xFFFD);
            from += is_pair ? 4 : 2;
        }
    }
    frame_store32(at, (uint32_t)(to - at - 4));
    return to;
}

/* put_text writes prefix_size bytes of a prefix, the length of a string, and its UTF-8. */
with_simd static no_inline uint8_t *put_text(json_writer *w, uint8_t *at, uint32_t prefix, size_t prefix_size, JSString *s) {
    uint32_t length = s->len;
    if ((at = reserve(w, at, length + 8)) == NULL) return NULL;
    frame_store32(at, prefix);
    at += prefix_size;
    if (s->is_wide_char || !copy_blocks(at + 4, str8(s), length)) return put_characters(w, at, s);
    frame_store32(at, length);
    return at + 4 + length;
}

/* put_converted is put_text for a value that it converts to a string and frees. */
static no_inline uint8_t *put_converted(json_writer *w, uint8_t *at, uint32_t prefix, size_t prefix_size, JSValue value) {
    JSValue text = JS_ToStringFree(w->ctx, value);
    if (JS_IsException(text)) return NULL;
    at = put_text(w, at, prefix, prefix_size, JS_VALUE_GET_STRING(text));
    JS_FreeValue(w->ctx, text);
    return at;
}

static no_inline uint8_t *put_double(json_writer *w, uint8_t *at, double value) {
    const char *exact = numbers_newest == NULL ? NULL : numbers_text(value);
    if (exact != NULL) return put_converted(w, at, FRAME_JSON, 1, JS_NewString(w->ctx, exact));
    if (fabs(value) < 0x1p53 && value == (double)(int64_t)value)
        return put_tagged(w, at, FRAME_INTEGER, (uint64_t)(int64_t)value, 8);
    return put_tagged(w, at, FRAME_FLOAT, float64_as_uint64(value), 8);
}

static force_inline uint8_t *put_value(json_writer *w, uint8_t *at, JSValueConst value) {
    if (JS_VALUE_GET_TAG(value) == JS_TAG_INT) return put_tagged(w, at, FRAME_INTEGER, (uint64_t)(int64_t)JS_VALUE_GET_INT(value), 8);
    if (JS_TAG_IS_FLOAT64(JS_VALUE_GET_TAG(value))) return put_double(w, at, JS_VALUE_GET_FLOAT64(value));
    if (JS_VALUE_GET_TAG(value) == JS_TAG_STRING) return put_text(w, at, FRAME_STRING, 1, JS_VALUE_GET_STRING(value));
    return JS_IsObject(value) ? put_container(w, at, JS_VALUE_GET_OBJ(value), 0, false) : put_other(w, at, value);
}

static force_inline bool is_function(JSContext *ctx, JSValueConst value) {
    return JS_IsObject(value) && JS_VALUE_GET_OBJ(value)->class_id > JS_CLASS_ARRAY && JS_IsFunction(ctx, value);
}

static no_inline uint8_t *put_name(json_writer *w, uint8_t *at, JSAtom key) {
    if (__JS_AtomIsTaggedInt(key)) return put_converted(w, at, 0, 4, JS_AtomToString(w->ctx, key));
    return put_text(w, at, 0, 4, w->ctx->rt->atom_array[key]);
}

static force_inline uint8_t *put_object(json_writer *w, uint8_t *at, JSObject *object, uint32_t origin) {
    if ((at = put_tagged(w, at, FRAME_OBJECT, origin, 8)) == NULL) return NULL;
    size_t count_at = (size_t)(at - 4 - w->start);
    uint32_t count = 0;
    for (int i = 0;; i++) {
        object = COVER(object), w = COVER(w);
        JSShape *shape = COVER(object->shape);
        if (i >= shape->prop_count) break;
        JSShapeProperty property = *COVER(&get_shape_prop(shape)[i]);
        JSValue value = object->prop[i].u.value;
        if ((property.flags & (JS_PROP_ENUMERABLE | JS_PROP_TMASK)) != JS_PROP_ENUMERABLE || property.atom == JS_ATOM_NULL) continue;
        if (is_omitted(value) || is_function(w->ctx, value)) { /* the broker does not see this way to remove a member */
            if (frame_check_member(w->ctx, object, property.atom) < 0) return NULL;
            continue;
        }
        auto known = COVER(&frame_ids[property.atom % countof(frame_ids)]);
        if (likely(known->key == property.atom)) {
            if ((at = reserve(w, at, 0)) == NULL) return NULL;
            json_store(at, known->id); /* and an empty name */
            at += 8;
        } else if (JS_AtomGetKind(w->ctx, property.atom) != JS_ATOM_KIND_STRING) {
            continue;
        } else if ((at = put_name(w, at, property.atom)) == NULL) {
            return NULL;
        }
        if ((at = put_value(w, at, value)) == NULL) return NULL;
        count++;
    }
    frame_store32(w->start + count_at, count);
    return at;
}

/* lost_member throws if an array has a named member: the script took the array for an object, and its change would be lost.
 * The members of a regular expression's match are not the script's. */
static no_inline bool lost_member(JSContext *ctx, JSObject *array) {
    if (find_own_property1(array, JS_ATOM_input) != NULL) return false;
    for (int i = 1; i < array->shape->prop_count; i++) {
        JSShapeProperty property = get_shape_prop(array->shape)[i];
        if (property.atom == JS_ATOM_NULL || !(property.flags & JS_PROP_ENUMERABLE) || JS_AtomGetKind(ctx, property.atom) != JS_ATOM_KIND_STRING) continue;
        JS_ThrowTypeErrorAtom(ctx, "the script set '%s' on an array; set it on the elements", property.atom);
        return true;
    }
    return false;
}

static force_inline uint8_t *put_array(json_writer *w, uint8_t *at, JSObject *array) {
    if (unlikely(array->shape->prop_count > 1) && lost_member(w->ctx, array)) return NULL;
    uint32_t count = array->u.array.count;
    at = put_tagged(w, at, FRAME_ARRAY, count, 4);
    for (uint32_t i = 0; at != NULL && i < count; i++)
        at = put_value(w, at, array->fast_array && i < array->u.array.count ? array->u.array.u.values[i] : JS_NULL);
    return at;
}

/* put_through_json writes the plain copy that JSON.stringify and JSON.parse make of a value. The text of
 * JSON.rawJSON is not parsed, which could round it. */
static no_inline uint8_t *put_through_json(json_writer *w, uint8_t *at, JSValueConst value) {
    JSContext *ctx = w->ctx;
    uint32_t origin = origin_of(value);
    JSObject *object = JS_VALUE_GET_OBJ(value);
    if (object->class_id == JS_CLASS_RAWJSON) return put_converted(w, at, FRAME_JSON, 1, JS_GetProperty(ctx, value, JS_ATOM_rawJSON));
    bool partial = is_partial(object); /* the copy gets its origin, so no member is lost */
    if (partial) object->is_exotic = false;
    js_dup(value);
    JSValue copy = JS_JSONStringify(ctx, value, JS_UNDEFINED, JS_UNDEFINED);
    if (partial) object->is_exotic = true;
    release(value);
    if (JS_IsException(copy)) return NULL;
    find_plain_prototypes(ctx);
    if (!JS_IsUndefined(copy)) {
        size_t length;
        const char *text = JS_ToCStringLen(ctx, &length, copy);
        JS_FreeValue(ctx, copy);
        copy = JS_ParseJSON(ctx, text, length, "<value>");
        JS_FreeCString(ctx, text);
        if (JS_IsException(copy)) return NULL;
    }
    at = JS_IsObject(copy) ? put_container(w, at, JS_VALUE_GET_OBJ(copy), origin, true) : put_value(w, at, copy);
    JS_FreeValue(ctx, copy);
    return at;
}

/* is_plain reports whether an object has neither accessors, holes nor toJSON. */
static force_inline bool is_plain(JSObject *object) {
    JSShape *shape = COVER(object->shape);
    if (object->class_id == JS_CLASS_ARRAY) {
        JSValue length = object->prop[0].u.value;
        if (!object->fast_array || JS_VALUE_GET_TAG(length) != JS_TAG_INT || (uint32_t)JS_VALUE_GET_INT(length) != object->u.array.count)
            return false;
        return (shape->prop_count == 1 && shape->proto == plain_prototypes[1]) || !may_have_to_json(object);
    }
    bool special = object->class_id != JS_CLASS_OBJECT;
    const JSShapeProperty *properties = get_shape_prop(shape);
    for (const JSShapeProperty *p = properties, *end = p + shape->prop_count; p < end; p++)
        special |= (p->atom == JS_ATOM_toJSON) | ((p->flags & JS_PROP_TMASK) != 0);
    return !special && (shape->proto == plain_prototypes[0] || !may_have_to_json(object));
}

/* put_container writes an object or an array. A copy from put_through_json counts as plain. */
static no_inline uint8_t *put_container(json_writer *w, uint8_t *at, JSObject *object, uint32_t origin, bool is_copy) {
    object = COVER_BLOCK(object), w = COVER(w);
    if (!is_copy) {
        if ((origin = object_origin(object)) == 0 && is_partial(object))
            return refuse(w->ctx, object, JS_ATOM_NULL, "an object of an earlier record (\"%s\") has only its declared fields; "
                                                        "use the fields by name, or declare it whole in paths"), NULL;
        if (!is_plain(object)) return put_through_json(w, at, JS_MKPTR(JS_TAG_OBJECT, object));
    }
    if (w->depth == FRAME_MAX_DEPTH)
        return JS_ThrowRangeError(w->ctx, "the value is circular, or nested more than %d levels deep", FRAME_MAX_DEPTH), NULL;
    w->depth++;
    JS_REF_COUNT(object)++;
    at = object->class_id == JS_CLASS_ARRAY ? put_array(w, at, object) : put_object(w, at, object, origin);
    release(JS_MKPTR(JS_TAG_OBJECT, object));
    w->depth--;
    return at;
}

static no_inline uint8_t *put_other(json_writer *w, uint8_t *at, JSValueConst value) {
    int tag = JS_VALUE_GET_TAG(value);
    if (tag == JS_TAG_BOOL) return put_tagged(w, at, JS_VALUE_GET_BOOL(value) ? FRAME_TRUE : FRAME_FALSE, 0, 0);
    if (tag == JS_TAG_STRING_ROPE) return put_converted(w, at, FRAME_STRING, 1, js_dup(value));
    if (JS_IsBigInt(value)) return put_converted(w, at, FRAME_JSON, 1, js_dup(value));
    return put_tagged(w, at, FRAME_NULL, 0, 0);
}

uint8_t *frame_write(JSContext *ctx, JSValueConst object, size_t *length) {
    enum { FIRST_CAPACITY = 496 }; /* heap.h has a list for this size */
    json_writer w = {.ctx = ctx, .start = js_malloc_rt(ctx->rt, FIRST_CAPACITY)};
    w.end = w.start + FIRST_CAPACITY;
    find_plain_prototypes(ctx);
    uint8_t *end = put_value(&w, w.start, object);
    if (end != NULL) return *length = (size_t)(end - w.start), w.start;
    js_free(ctx, w.start);
    if (!JS_HasException(ctx)) JS_ThrowRangeError(ctx, "the value is too large");
    return NULL;
}
