# Changes to quickjs.c. The tests in sdk/js fail if one of them no longer applies, except for those for heap.h and
# hot.h.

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

# Allocate from heap.h instead of QuickJS's arenas. On WASI, QuickJS's own function for the size of a block returns 0.
s/js_arena_\(calloc\|malloc\|realloc\|free\)(rt, /heap_\1(/
s/js_arena_usable_size(rt, ptr)/0/

# Avoid calls on the paths of every record, see hot.h.
s/^static inline \(JSShapeProperty \*find_own_property1\?(\|__exception int js_poll_interrupts(\|void \*strv(\|uint8_t \*str8(\)/static force_inline \1/
s/^static \(inline \)\?\(JSShapeProperty \*get_shape_prop(\|uint32_t \(\*prop_hash_end\|shape_hash\)(\|uintptr_t hash_atom(\|JSMallocBlockHeader \*js_rc(\)/static force_inline \2/
s/^static \(void \(free_property\|js_free_shape\)(.*)\)$/static force_inline \1/
s/^\(void \*js_malloc_rt\|void \*js_malloc\|void js_free_rt\)(.*)$/__attribute__((flatten)) &/
/^\(static JSValue JS_CallInternal\|void JS_FreeValue\|static void js_array_finalizer\|static force_inline void free_property\)(.*[^;]$/,/^}/ {
s/JS_FreeValueRT(/release_value(/
s/JS_FreeValue(ctx, /release_value(ctx->rt, /
}
/^static no_inline __exception int js_\(add\|binary_arith\)_slow(/,/^}/ {
/^    op1 = sp\[-2\];/i\
    widen_operands(sp - 2);
}
/^static JSValue js_array_iterator_next(.*,$/,/^}/ {
/^    if (is_typed_array(p->class_id)) {/i\
    if (p->class_id == JS_CLASS_ARRAY && p->fast_array && it->idx < p->u.array.count && it->kind == JS_ITERATOR_KIND_VALUE)\
        return *pdone = false, js_dup(p->u.array.u.values[it->idx++]);
}
