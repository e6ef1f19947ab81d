/* Finds functions that assign to the parameter with the record, a part of engine.c. After "order = {...order, email: null}",
 * out.keep() would store the original. The search reads the bytecode once, when an instance starts. */

/* What a function and its closures do with its first two parameters. */
typedef struct {
    int stores;  /* to the first */
    bool passes; /* calls keep or route of the second */
} parameter_use;

/* variable_of returns the index of the argument that an instruction uses, or that of the variable of a closure, or -1. */
static int variable_of(const uint8_t *pc, bool in_closure) {
    int format = short_opcode_info(*pc).fmt;
    if (format == (in_closure ? OP_FMT_none_var_ref : OP_FMT_none_arg)) return (*pc - (in_closure ? OP_get_var_ref0 : OP_get_arg0)) % 4;
    if (format == (in_closure ? OP_FMT_var_ref : OP_FMT_arg)) return get_u16(pc + 1);
    return *pc == (in_closure ? OP_make_var_ref_ref : OP_make_arg_ref) ? get_u16(pc + 5) : -1;
}

static bool names_passing_method(JSContext *ctx, const uint8_t *pc) {
    char buffer[ATOM_GET_STR_BUF_SIZE];
    const char *name = *pc == OP_get_field2 ? JS_AtomGetStr(ctx, buffer, sizeof buffer, get_u32(pc + 1)) : "";
    return strcmp(name, "keep") == 0 || strcmp(name, "route") == 0;
}

/* find_uses takes the indexes that the two parameters have in this code, or -1. */
static void find_uses(JSContext *ctx, JSFunctionBytecode *code, bool in_closure, int first, int second, parameter_use *use) {
    for (const uint8_t *pc = code->byte_code_buf, *end = pc + code->byte_code_len, *next; pc < end; pc = next) {
        const JSOpCode *info = &short_opcode_info(*pc);
        int variable = variable_of(pc, in_closure);
        bool loads = info->n_pop == 0 && info->n_push == 1;
        next = pc + info->size;
        if (variable < 0) continue;
        use->stores += variable == first && !loads;
        use->passes |= variable == second && loads && names_passing_method(ctx, next);
    }
    for (int i = 0; i < code->cpool_count; i++) {
        if (JS_VALUE_GET_TAG(code->cpool[i]) != JS_TAG_FUNCTION_BYTECODE) continue;
        JSFunctionBytecode *inner = JS_VALUE_GET_PTR(code->cpool[i]);
        int inner_first = -1, inner_second = -1;
        for (int v = 0; v < inner->closure_var_count; v++) {
            JSClosureVar *captured = &inner->closure_var[v];
            if (captured->closure_type != (in_closure ? JS_CLOSURE_REF : JS_CLOSURE_ARG)) continue;
            if (captured->var_idx == first) inner_first = v;
            if (captured->var_idx == second) inner_second = v;
        }
        if (inner_first >= 0 || inner_second >= 0) find_uses(ctx, inner, true, inner_first, inner_second, use);
    }
}

static void check_code(JSContext *ctx, JSFunctionBytecode *code, bool always_passes) {
    parameter_use use = {.stores = code->defined_arg_count == 0 ? -1 : 0, /* a default or a rest is stored once */
                         .passes = always_passes};
    if (code->arg_count < 2) return;
    find_uses(ctx, code, false, 0, 1, &use);
    if (use.stores <= 0 || !use.passes) return;
    char name[ATOM_GET_STR_BUF_SIZE], file[SOURCE_NAME_BYTES], source[SOURCE_NAME_BYTES], message[2 * SOURCE_NAME_BYTES + 256];
    int line = code->line_num, column = code->col_num;
    const char *place = source_locate(JS_AtomGetStr(ctx, file, sizeof file, code->filename), &line, &column, source);
    snprintf(message, sizeof message,
             "the function at %s:%d assigns to its parameter \"%s\", which does not change the record; "
             "use another variable, as in: const changed = {...value, email: null}; out.keepValue(changed)",
             place, line, JS_AtomGetStr(ctx, name, sizeof name, code->vardefs[0].var_name));
    stop(message);
}

static JSFunctionBytecode *code_of(JSValueConst function) {
    JSObject *object = object_or_null(function);
    return object != NULL && js_class_has_bytecode(object->class_id) ? object->u.func.function_bytecode : NULL;
}

/* parameters_check stops at such a function. With each, it checks all functions, because each can delegate to them. Scripts
 * for whole values have always been free to reuse a parameter, as in "record = record.json()", so only transform is checked. */
void parameters_check(JSContext *ctx, JSValueConst transform, JSValueConst each) {
    struct list_head *link;
    list_for_each(link, &ctx->rt->gc_obj_list) {
        JSGCObjectHeader *header = list_entry(link, JSGCObjectHeader, link);
        JSFunctionBytecode *code = (JSFunctionBytecode *)header;
        if (JS_GC_TYPE(header) == JS_GC_OBJ_TYPE_FUNCTION_BYTECODE && (JS_IsObject(each) || code == code_of(transform)))
            check_code(ctx, code, code == code_of(each));
    }
}
