/* The usual cases of frequent built-in functions, a part of engine.c. They cannot throw or call JavaScript, so they need
 * neither a stack frame nor conversions. Each returns JS_UNINITIALIZED for a case that it leaves to QuickJS. */

/* narrow_of returns a flat string of 8-bit characters that is not empty, or NULL. */
static force_inline JSString *narrow_of(JSValueConst value) {
    if (JS_VALUE_GET_TAG(value) != JS_TAG_STRING) return NULL;
    JSString *s = COVER(JS_VALUE_GET_STRING(value));
    return s->is_wide_char || s->len == 0 ? NULL : s;
}

static force_inline bool has_part_at(JSString *text, JSString *part, int at) {
    return part->len <= text->len && same_bytes(str8(text) + at, str8(part), part->len);
}

static force_inline int find_last_narrow(JSString *text, JSString *part) {
    const uint8_t *bytes = str8(text), *wanted = str8(part);
    for (int at = (int)text->len - (int)part->len; at >= 0; at--)
        if (same_bytes(bytes + at, wanted, part->len)) return at;
    return -1;
}

/* narrow_part is js_sub_string, which shares the characters of a long part. */
static no_inline JSValue narrow_part(JSString *text, int start, int end) {
    uint32_t length = (uint32_t)(end - start);
    if (length > JS_STRING_SLICE_LEN_MAX) return js_sub_string(engine_context, text, start, end);
    return length == text->len ? js_dup(JS_MKPTR(JS_TAG_STRING, text)) : copy_narrow(str8(text) + start, length);
}

static force_inline int relative_index(JSValueConst index, int length) {
    int i = JS_VALUE_GET_INT(index);
    return i < 0 ? max_int(i + length, 0) : min_int(i, length);
}

static force_inline JSValue slice_narrow(JSString *text, JSValueConst from, JSValueConst to) {
    if (!JS_VALUE_IS_BOTH_INT(from, to)) return JS_UNINITIALIZED;
    int start = relative_index(from, text->len);
    return narrow_part(text, start, max_int(start, relative_index(to, text->len)));
}

static no_inline JSValue split_narrow(JSString *text, JSString *separator) {
    uint32_t count = 0, capacity = 4;
    js_trigger_gc(engine_context->rt, 0);
    JSValue *parts = heap_malloc(capacity * sizeof *parts);
    for (int start = 0;;) {
        int end = find_narrow(text, separator, start);
        if (count == capacity) parts = heap_realloc(parts, (capacity += capacity / 2) * sizeof *parts);
        parts[count++] = narrow_part(text, start, end < 0 ? (int)text->len : end);
        if (end < 0) return make_array(engine_context, parts, count);
        start = end + (int)separator->len;
    }
}

static force_inline JSValue call_string_method(const void *function, int magic, JSString *text, int argc, JSValueConst *argv) {
    enum { INCLUDES, STARTS_WITH, ENDS_WITH };
    if (function == js_string_slice) return slice_narrow(text, argv[0], argc > 1 ? argv[1] : js_int32(INT32_MAX));
    JSString *part = argc == 1 ? narrow_of(argv[0]) : NULL;
    if (part == NULL) return JS_UNINITIALIZED;
    if (function == js_string_includes)
        return js_bool(magic == INCLUDES ? find_narrow(text, part, 0) >= 0
                                         : has_part_at(text, part, magic == ENDS_WITH ? (int)text->len - (int)part->len : 0));
    if (function == js_string_indexOf) return js_int32(magic ? find_last_narrow(text, part) : find_narrow(text, part, 0));
    return function == js_string_split ? split_narrow(text, part) : JS_UNINITIALIZED;
}

static force_inline JSValue call_builtin(JSObject *callee, JSValueConst this, int argc, JSValueConst *argv) {
    if (argc == 0) return JS_UNINITIALIZED;
    callee = COVER(callee);
    JSCFunctionType function = callee->u.cfunc.c_function;
    if (callee->u.cfunc.cproto == JS_CFUNC_f_f) /* of Math */
        return JS_IsNumber(argv[0]) ? js_number(function.f_f(NUMBER(argv[0]))) : JS_UNINITIALIZED;
    JSString *text = narrow_of(this);
    return text == NULL ? JS_UNINITIALIZED : call_string_method(function.generic, callee->u.cfunc.magic, text, argc, argv);
}
