/* json_write, a part of engine.c. It reads the properties of objects directly and writes UTF-8.
 *
 * It gives up on values that could run JavaScript or need another key order: toJSON methods, accessors, proxies,
 * built-in classes other than Date, arrays with holes, and integer keys. The functions take the position in the output
 * and return the next one, or NULL to give up. */

typedef struct {
    JSContext *ctx;
    uint8_t *start, *end;
    int depth;
} json_writer;

/* Every value reserves this much beyond its length, for punctuation and for stores of whole words. */
enum { JSON_SLACK = 16, JSON_FIRST_CAPACITY = 1024 };

static uint8_t *write_value(json_writer *w, uint8_t *at, JSValueConst value);

static no_inline uint8_t *grow_output(json_writer *w, uint8_t *at, size_t length) {
    size_t used = (size_t)(at - w->start);
    uint64_t capacity = (uint64_t)used + used / 2 + length + JSON_FIRST_CAPACITY;
    uint8_t *start = capacity > JS_STRING_LEN_MAX ? NULL : js_realloc_rt(w->ctx->rt, w->start, (size_t)capacity);
    if (start == NULL) return NULL;
    w->start = start;
    w->end = start + capacity;
    return start + used;
}

static force_inline uint8_t *reserve(json_writer *w, uint8_t *at, size_t length) {
    return likely((size_t)(w->end - at) >= length + JSON_SLACK) ? at : grow_output(w, at, length);
}

static force_inline uint8_t *write_byte(json_writer *w, uint8_t *at, uint8_t byte) {
    if ((at = reserve(w, at, 1)) != NULL) *at++ = byte;
    return at;
}

static force_inline uint8_t *write_ascii(json_writer *w, uint8_t *at, const char *text, size_t length) {
    if ((at = reserve(w, at, length)) == NULL) return NULL;
    memcpy(at, text, length);
    return at + length;
}

/* ---- Strings and numbers -------------------------------------------------------------- */

static no_inline uint8_t *write_escape(uint8_t *at, uint32_t c) {
    static const char letters[' '] = {['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f', ['\r'] = 'r'};
    *at++ = '\\';
    if (c == '"' || c == '\\') return *at = (uint8_t)c, at + 1;
    if (c < ' ' && letters[c] != 0) return *at = (uint8_t)letters[c], at + 1;
    *at++ = 'u';
    for (int shift = 12; shift >= 0; shift -= 4) *at++ = (uint8_t)"0123456789abcdef"[c >> shift & 15];
    return at;
}

/* write_characters writes a string from index i on, and the closing quote. */
static no_inline uint8_t *write_characters(json_writer *w, uint8_t *at, JSString *s, uint32_t i) {
    const void *units = strv(s);
    bool wide = s->is_wide_char;
    for (uint32_t length = s->len; i < length;) {
        if ((at = reserve(w, at, length - i)) == NULL) return NULL;
        uint32_t c = wide ? ((const uint16_t *)units)[i++] : ((const uint8_t *)units)[i++];
        if (is_hi_surrogate(c) && i < length && is_lo_surrogate(((const uint16_t *)units)[i]))
            c = from_surrogate(c, ((const uint16_t *)units)[i++]);
        if (c < ' ' || c == '"' || c == '\\' || is_surrogate(c))
            at = write_escape(at, c);
        else if (c < 0x80)
            *at++ = (uint8_t)c;
        else
            at += utf8_encode(at, c);
    }
    return write_byte(w, at, '"');
}

static force_inline uint8_t *write_string(json_writer *w, uint8_t *at, JSString *s) {
    uint32_t length = s->len, i = 0;
    if ((at = reserve(w, at, length)) == NULL) return NULL;
    *at++ = '"';
    if (s->is_wide_char) return write_characters(w, at, s, 0);
    const uint8_t *from = str8(s);
    for (uint32_t plain = 8; plain == 8 && i < length; i += plain) {
        uint64_t word = json_load(from + i);
        json_store(at + i, word);
        plain = json_plain_bytes(word);
    }
    if (i < length) return write_characters(w, at + i, s, i);
    at[length] = '"';
    return at + length + 1;
}

/* write_converted writes a rope, which is the result of a long concatenation, or a BigInt. */
static no_inline uint8_t *write_converted(json_writer *w, uint8_t *at, JSValueConst value) {
    JSValue text = JS_ToString(w->ctx, value);
    if (JS_IsException(text)) return json_clear_exception(w->ctx), NULL;
    JSString *s = JS_VALUE_GET_STRING(text);
    at = JS_IsBigInt(value) ? write_ascii(w, at, (const char *)str8(s), s->len) : write_string(w, at, s);
    JS_FreeValue(w->ctx, text);
    return at;
}

static no_inline uint8_t *write_double(json_writer *w, uint8_t *at, double value) {
    if (!isfinite(value)) return write_ascii(w, at, "null", 4);
    const char *exact = numbers_text(value);
    if (exact != NULL) return write_ascii(w, at, exact, strlen(exact));
    if ((at = reserve(w, at, NUMBERS_MAX_LENGTH)) == NULL) return NULL;
    return at + numbers_format(value, (char *)at);
}

/* ---- Dates ---------------------------------------------------------------------------- */

/* has_builtin reports whether a method of an object is the given C function. */
static bool has_builtin(JSObject *object, JSAtom name, const void *function) {
    for (; object != NULL && !object->is_exotic; object = object->shape->proto) {
        JSProperty *property;
        JSShapeProperty *found = find_own_property(&property, object, name);
        if (found == NULL) continue;
        if ((found->flags & JS_PROP_TMASK) || !JS_IsObject(property->u.value)) return false;
        JSObject *method = JS_VALUE_GET_OBJ(property->u.value);
        return method->class_id == JS_CLASS_C_FUNCTION && (const void *)method->u.cfunc.c_function.generic == function;
    }
    return false;
}

/* write_date gives up if the script has replaced a method that toJSON calls. It also gives up on an instance's first
 * date, because QuickJS creates the methods on first use. */
static no_inline uint8_t *write_date(json_writer *w, uint8_t *at, JSObject *date) {
    static JSAtom to_iso_string;
    if (to_iso_string == JS_ATOM_NULL && (to_iso_string = JS_NewAtom(w->ctx, "toISOString")) == JS_ATOM_NULL)
        return json_clear_exception(w->ctx), NULL;
    if (!has_builtin(date, JS_ATOM_toJSON, js_date_toJSON) || !has_builtin(date, JS_ATOM_valueOf, js_date_getTime) ||
        !has_builtin(date, JS_ATOM_Symbol_toPrimitive, js_date_Symbol_toPrimitive) ||
        !has_builtin(date, to_iso_string, get_date_string))
        return NULL;
    JSValue text = js_date_toJSON(w->ctx, JS_MKPTR(JS_TAG_OBJECT, date), 0, NULL);
    if (JS_IsException(text)) return json_clear_exception(w->ctx), NULL;
    at = write_value(w, at, text);
    JS_FreeValue(w->ctx, text);
    return at;
}

/* ---- Objects and arrays --------------------------------------------------------------- */

/* may_have_to_json reports whether looking up toJSON could find it, or could run JavaScript. */
static force_inline bool may_have_to_json(JSObject *object) {
    for (; object != NULL; object = object->shape->proto) {
        if (object->is_exotic && object->class_id != JS_CLASS_ARRAY) return true;
        if (find_own_property1(object, JS_ATOM_toJSON) != NULL) return true;
    }
    return false;
}

static force_inline bool is_omitted(JSValueConst value) { return JS_IsUndefined(value) || JS_IsSymbol(value); }

static no_inline uint8_t *write_object(json_writer *w, uint8_t *at, JSObject *object) {
    JSShape *shape = object->shape;
    uint8_t separator = '{';
    for (int i = 0, count = shape->prop_count; i < count; i++) {
        JSShapeProperty property = get_shape_prop(shape)[i];
        if (property.atom == JS_ATOM_NULL || !(property.flags & JS_PROP_ENUMERABLE)) continue;
        if ((property.flags & JS_PROP_TMASK) || __JS_AtomIsTaggedInt(property.atom)) return NULL;
        JSString *key = w->ctx->rt->atom_array[property.atom];
        JSValue value = object->prop[i].u.value;
        uint32_t index;
        if (key->atom_type != JS_ATOM_TYPE_STRING || is_omitted(value)) continue;
        if (key->len == 10 && JS_AtomIsArrayIndex(w->ctx, &index, property.atom)) return NULL; /* 2^31 and more */
        if ((at = write_byte(w, at, separator)) == NULL || (at = write_string(w, at, key)) == NULL) return NULL;
        *at++ = ':';
        if ((at = write_value(w, at, value)) == NULL) return NULL;
        separator = ',';
    }
    return separator == ',' ? write_byte(w, at, '}') : write_ascii(w, at, "{}", 2);
}

static no_inline uint8_t *write_array(json_writer *w, uint8_t *at, JSObject *array) {
    if (!array->fast_array) return NULL;
    uint32_t count = array->u.array.count;
    JSValue length = array->prop[0].u.value;
    if (JS_VALUE_GET_TAG(length) != JS_TAG_INT || (uint32_t)JS_VALUE_GET_INT(length) != count) return NULL;
    for (uint32_t i = 0; i < count; i++) {
        JSValue value = array->u.array.u.values[i];
        if ((at = write_byte(w, at, i == 0 ? '[' : ',')) == NULL) return NULL;
        if ((at = write_value(w, at, is_omitted(value) ? JS_NULL : value)) == NULL) return NULL;
    }
    return count > 0 ? write_byte(w, at, ']') : write_ascii(w, at, "[]", 2);
}

static no_inline uint8_t *write_container(json_writer *w, uint8_t *at, JSObject *object) {
    bool is_array = object->class_id == JS_CLASS_ARRAY;
    if (!is_array && object->class_id != JS_CLASS_OBJECT)
        return object->class_id == JS_CLASS_DATE ? write_date(w, at, object) : NULL;
    if (w->depth == JSON_MAX_DEPTH || may_have_to_json(object)) return NULL;
    w->depth++;
    at = is_array ? write_array(w, at, object) : write_object(w, at, object);
    w->depth--;
    return at;
}

static no_inline uint8_t *write_value(json_writer *w, uint8_t *at, JSValueConst value) {
    switch (JS_VALUE_GET_NORM_TAG(value)) {
    case JS_TAG_STRING: return write_string(w, at, JS_VALUE_GET_STRING(value));
    case JS_TAG_OBJECT: return write_container(w, at, JS_VALUE_GET_OBJ(value));
    case JS_TAG_INT: return (at = reserve(w, at, 0)) == NULL ? NULL : at + i32toa((char *)at, JS_VALUE_GET_INT(value));
    case JS_TAG_FLOAT64: return write_double(w, at, JS_VALUE_GET_FLOAT64(value));
    case JS_TAG_BOOL: return JS_VALUE_GET_BOOL(value) ? write_ascii(w, at, "true", 4) : write_ascii(w, at, "false", 5);
    case JS_TAG_NULL: return write_ascii(w, at, "null", 4);
    case JS_TAG_STRING_ROPE: return write_converted(w, at, value);
    case JS_TAG_SHORT_BIG_INT:
    case JS_TAG_BIG_INT:
        if (may_have_to_json(JS_VALUE_GET_OBJ(w->ctx->class_proto[JS_CLASS_BIG_INT]))) return NULL;
        return write_converted(w, at, value);
    default: return NULL;
    }
}

char *json_write(JSContext *ctx, JSValueConst value, size_t *length) {
    json_writer w = {.ctx = ctx};
    uint8_t *end = write_value(&w, NULL, value);
    if (end == NULL) return js_free(ctx, w.start), NULL;
    *length = (size_t)(end - w.start);
    return (char *)w.start;
}

/* json_stringify is JSON.stringify(value). It returns undefined if the caller must serialize the value. */
static JSValue json_stringify(JSContext *ctx, JSValueConst value) {
    size_t length;
    char *text = json_write(ctx, value, &length);
    if (text == NULL) return JS_UNDEFINED;
    JSValue string = JS_NewStringLen(ctx, text, length);
    js_free(ctx, text);
    return string;
}
