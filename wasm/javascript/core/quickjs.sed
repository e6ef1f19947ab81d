# Changes to quickjs.c. The tests in sdk/js fail if one of them no longer applies, except for those that only
# save time.

# Hash tables get the same seeds in every instance, so that a call takes the same fuel on every broker.
/return js__random_bytes(buf, len);/c\
    {\
        uint32_t state = 1;\
        for (size_t i = 0; i < len; i++) ((uint8_t *)buf)[i] = (state = state * 0x9E3779B9u + 1) >> 24;\
        return 0;\
    }

# Exact JSON numbers, see numbers.c: when parsed, converted to text, and converted to BigInt.
/^static int json_parse_number(/,/^}/ {
/js_float64(strtod(/c\
    double d;\
    if (!numbers_parse((const char *)p_start, (const char *)p, &d)) stop("out of memory");\
    s->token.u.num.val = js_float64(d);
}
/^static JSValue js_dtoa2(/,/^}/ {
/JSDTOATempMem dtoa_mem;/a\
    const char *exact = radix == 10 && flags == JS_DTOA_FORMAT_FREE ? numbers_text(d) : NULL;\
    if (exact) return JS_NewString(ctx, exact);
}
/^static JSValue JS_ToBigIntCtorFree(.*)$/,/^}/ {
/double d = JS_VALUE_GET_FLOAT64(val);/a\
    const char *exact = numbers_text(d);\
    if (exact && !strchr(exact, '.')) { val = JS_NewString(ctx, exact); if (JS_IsException(val)) break; goto redo; }
}

# JSON.stringify writes a BigInt as a number.
s/JS_ThrowTypeError(ctx, "BigInt are forbidden in JSON.stringify");/goto concat_value;/

# JSON.parse gives the position of a bad token instead of its text, because errors reach dead-letter headers.
/^static JSValue json_parse_value(.*)$/,/^}/ {
/js_parse_error(s, "unexpected token: /{
N
s/js_parse_error(.*/json_parse_error(s, s->token.ptr, "Unexpected token");/
}
}

# JSON.parse and JSON.stringify try the fast paths first, see json.h.
/^static JSValue JS_ParseJSON_internal(/,/^}/ {
/js_parse_init(/i\
    if (!pr && !JS_IsUndefined(val = json_read(ctx, buf, buf_len))) return val;
}
/^static JSValue js_json_stringify(/,/^}/ {
/return JS_JSONStringify(/i\
    JSValue fast = JS_IsUndefined(argv[1]) && JS_IsUndefined(argv[2]) ? json_stringify(ctx, argv[0]) : JS_UNDEFINED;\
    if (!JS_IsUndefined(fast)) return fast;
}

# Dates are parsed and printed as in Node.js, see date.c.
/convert the string as a byte array/i\
    uint16_t *text = js_mallocz(ctx, 2 * ((size_t)sp->len + 1));\
    for (i = 0; i < (int)sp->len; i++) text[i] = string_get(sp, i);\
    d = date_parse(text);\
    js_free(ctx, text);\
    JS_FreeValue(ctx, s);\
    return js_float64(d);
/^static JSValue get_date_string(/,/^}/ {
s/char buf\[64\]/char buf[96]/
s/"%02d%02d", tz/"%02d%02d (Coordinated Universal Time)", tz/
}

# The promise hook also reports rejections, see promises.h.
/^static void fulfill_or_reject_promise(/,/^}/ s/if (s->promise_state == JS_PROMISE_FULFILLED) {/{/

# Stacks refer to the sources of a bundle, see source.c. They have up to 64 frames, to reach the user's own code.
/^static void build_backtrace(.*,$/,/^}/ {
/^    rt = ctx->rt;/i\
    char source_name[SOURCE_NAME_BYTES];\
    if (filename) filename = source_locate(filename, &line_num, &col_num, source_name);
s/dbuf_printf(&dbuf, " (%s", atom_str ? atom_str :/dbuf_printf(\&dbuf, " (%s", atom_str ? source_locate(atom_str, \&line_num1, \&col_num1, source_name) :/
}
s/ctx->error_stack_trace_limit = js_int32(10);/ctx->error_stack_trace_limit = js_int32(64);/

# A copy by spread or Object.assign stands for the same object of a record, see frames_partial.h.
/^static __exception int JS_CopyDataProperties(/,/^}/ {
/^    p = JS_VALUE_GET_OBJ(source);/i\
    frame_copy_origin(target, source);
}

# An undeclared member of a record cannot be deleted, see frames_partial.h.
/^int JS_DeleteProperty(.*)$/,/^}/ s/res = delete_property(/res = frame_check_member(ctx, p, prop) < 0 ? -1 : delete_property(/

# Allocate from heap.h instead of QuickJS's arenas, and without its accounts.
/^void \*js_malloc_rt(.*)$/,/^}/c\
void *js_malloc_rt(JSRuntime *rt, size_t size) { return size == 0 ? NULL : heap_malloc(size); }
/^void js_free_rt(.*)$/,/^}/c\
void js_free_rt(JSRuntime *rt, void *ptr) { if (ptr != NULL) heap_free(ptr); }
/^void \*js_calloc_rt(.*)$/,/^}/c\
void *js_calloc_rt(JSRuntime *rt, size_t n, size_t size) { return ckd_mul(&size, n, size) ? NULL : memset(heap_malloc(size), 0, size); }
/^void \*js_realloc_rt(.*)$/,/^}/ {
/old_size = 0\|old_size = js_arena/,/^}/c\
    return heap_realloc(ptr, size);\
}
}
s/js_arena_usable_size(rt, ptr)/0/
/^static void js_trigger_gc(.*)$/,/^}/c\
static force_inline void js_trigger_gc(JSRuntime *rt, size_t size) { if (unlikely(heap_allowance < 0)) collect_cycles(rt); }

# Avoid calls and bounds checks on the paths of every record, see hot.h. No script has an interrupt handler.
/^static inline __exception int js_poll_interrupts(/,/^}/c\
static force_inline int js_poll_interrupts(JSContext *ctx) { return 0; }
s/^static \(inline \)\?\(JSShapeProperty \*\(find_own_property1\?\|get_shape_prop\)(\|void \*strv(\|uint8_t \*str8(\|uint16_t \*str16(\|int string_get(\)/static force_inline \2/
s/^static \(inline \)\?\(uint32_t \(\*prop_hash_end\|shape_hash\)(\|uintptr_t hash_atom(\|JSMallocBlockHeader \*js_rc(\)/static force_inline \2/
s/^static \(inline \)\?\(JSValue js_\(dup\|number\|float64\|int64\)(\|JSShape \*js_dup_shape(\|bool \(double_is_int32\|js_check_stack_overflow\)(\)/static force_inline \2/
s/^static \(inline \)\?\(void \(free_property\|js_free_shape\|set_value\|add_gc_object\)(.*)\)$/static force_inline \2/
s/^\(void \*js_malloc\|void js_free\|static JSString \*js_alloc_string_rt\)(.*)$/__attribute__((flatten)) &/
/^\(static JSValue JS_CallInternal\|void JS_FreeValue\|static void js_array_finalizer\|static force_inline void \(free_property\|set_value\)\)(.*[^;]$/,/^}/ {
s/JS_FreeValue\(RT\)\?(\(ctx\|rt\), /release(/
}
/^void JS_FreeValueRT(.*)$/,/^}/ s/js_free_value_rt(rt, v)/free_within(v, 0)/
/^static force_inline JSShapeProperty \*find_own_property1\?(/,/^}/ s/sh = p->shape;/p = COVER(p), sh = COVER(p->shape);/
/^static JSValue JS_NewObjectFromShape(.*,$/,/^}/ {
s/p = js_malloc(ctx, sizeof(JSObject));/p = heap_malloc(sizeof *p), p = COVER_BLOCK(p);/
s/p->prop = js_malloc(ctx, /p->prop = heap_malloc(/
}

# Cached shapes, see shapes.h.
/^static JSProperty \*add_property(JSContext \*ctx,$/ {
N
/)$/ s/add_property/add_uncached_property/
}
/^int JS_DefinePropertyValue(.*,$/,/^}/ {
/^    int ret;/i\
    JSProperty *added = define_cached(this_obj, prop, flags);\
    if (added) return added->u.value = val, true;
}

# Strings, see text.h.
/^JSValue JS_NewStringLen(.*)$/,/^}/ {
/Compute string kind and length/i\
    JSValue ascii = make_ascii(buf, buf_len);\
    if (!JS_IsUndefined(ascii)) return ascii;
}
/^static JSValue js_string_toLowerCase(.*,$/,/^}/ {
/val = JS_ToStringCheckObject(/i\
    if (!JS_IsUndefined(val = convert_ascii(this_val, to_lower))) return val;
}
/^static int string_indexof(.*)$/,/^}/ {
/^    for (i = from/i\
    if (!p1->is_wide_char && !p2->is_wide_char) return find_narrow(p1, p2, from);
}
/^\(JSValue JS_ToString\|static JSValue JS_ToStringCheckObject\)(.*)$/,/^}/ {
/^{/a\
    if (JS_VALUE_GET_TAG(val) == JS_TAG_STRING) return js_dup(val);
}

# The methods of ordinary arrays create and fill their results directly, see objects.h.
/^JSValue JS_NewArray(.*)$/,/^}/c\
JSValue JS_NewArray(JSContext *ctx) { return js_trigger_gc(ctx->rt, 0), make_array(ctx, NULL, 0); }
/^static JSValue JS_ArraySpeciesCreate(.*,$/,/^}/ {
/^    res = js_is_array(/i\
    if (!JS_IsUndefined(ret = make_array_like(ctx, obj, len_val))) return ret;
}
/^int JS_DefinePropertyValueValue(.*,$/,/^}/ {
/^    JSAtom atom;/i\
    JSObject *p = object_or_null(this_obj);\
    if (p && p->class_id == JS_CLASS_ARRAY && p->fast_array && p->extensible && prop == js_int32(p->u.array.count) &&\
        (flags & JS_PROP_C_W_E) == JS_PROP_C_W_E)\
        return add_fast_array_element(ctx, p, val, flags);
}
/^static int JS_DefinePropertyValueInt64Const(.*,$/,/^}/ {
/^    JSAtom atom;/i\
    return JS_DefinePropertyValueInt64(ctx, this_obj, idx, js_dup(val), flags);
}

# The macros that dispatch instructions are those of engine.c.
/^static JSValue JS_CallInternal(.*[^;]$/,/^}/ {
/^#if !DIRECT_DISPATCH/,/^#endif/d
}
