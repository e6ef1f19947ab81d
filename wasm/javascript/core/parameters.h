/* Finds functions that assign to the parameter with the record, a part of engine.c. After "order = {...order, email: null}",
 * out.keep() would store the original. The search reads the bytecode once, when an instance starts. */

/* What a function and its closures do with its first two parameters. */
typedef struct {
    bool is_each; /* the second is known to be out */
    int stores;   /* to the first */
    bool passes;  /* see may_pass */
} parameter_use;

/* variable_of returns the index of the argument that an instruction uses, or that of the variable of a closure, or -1. */
static int variable_of(const uint8_t *pc, bool in_closure) {
    int format = short_opcode_info(*pc).fmt;
    if (format == (in_closure ? OP_FMT_none_var_ref : OP_FMT_none_arg)) return (*pc - (in_closure ? OP_get_var_ref0 : OP_get_arg0)) % 4;
    if (format == (in_closure ? OP_FMT_var_ref : OP_FMT_arg)) return get_u16(pc + 1);
    return *pc == (in_closure ? OP_make_var_ref_ref : OP_make_arg_ref) ? get_u16(pc + 5) : -1;
}

static bool loads(const uint8_t *pc) { return short_opcode_info(*pc).n_pop == 0 && short_opcode_info(*pc).n_push == 1; }

static const uint8_t *after(const uint8_t *pc) { return pc + short_opcode_info(*pc).size; }

/* may_pass reports whether the code that follows a load of the second parameter can pass on the original record. A method that gets
 * the first parameter does not, as in out.keepValue(order) or out.route(topic). */
static bool may_pass(JSContext *ctx, const uint8_t *pc, bool in_closure, int first, bool is_each) {
    if (*pc != OP_get_field2) return is_each;
    const uint8_t *argument = after(pc);
    if (first >= 0 && variable_of(argument, in_closure) == first && loads(argument) &&
        (*after(argument) == OP_call_method || *after(argument) == OP_tail_call_method))
        return false;
    char buffer[ATOM_GET_STR_BUF_SIZE];
    const char *name = JS_AtomGetStr(ctx, buffer, sizeof buffer, get_u32(pc + 1));
    return is_each ? strcmp(name, "reject") != 0 : strcmp(name, "keep") == 0 || strcmp(name, "route") == 0;
}

/* find_uses takes the indexes that the two parameters have in this code, or -1. */
static void find_uses(JSContext *ctx, JSFunctionBytecode *code, bool in_closure, int first, int second, parameter_use *use) {
    for (const uint8_t *pc = code->byte_code_buf, *end = pc + code->byte_code_len; pc < end; pc = after(pc)) {
        int variable = variable_of(pc, in_closure);
        if (variable < 0) continue;
        use->stores += variable == first && !loads(pc);
        use->passes |= variable == second && loads(pc) && may_pass(ctx, after(pc), in_closure, first, use->is_each);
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

static void check_code(JSContext *ctx, JSFunctionBytecode *code, bool is_each) {
    parameter_use use = {.is_each = is_each, .stores = code->defined_arg_count == 0 ? -1 : 0}; /* a default or a rest is stored once */
    if (code->arg_count < 2) return;
    find_uses(ctx, code, false, 0, 1, &use);
    if (use.stores <= 0 || !use.passes) return;
    char name[ATOM_GET_STR_BUF_SIZE], file[SOURCE_NAME_BYTES], source[SOURCE_NAME_BYTES], message[2 * SOURCE_NAME_BYTES + 256];
    int line = code->line_num, column = code->col_num;
    const char *place = source_locate(JS_AtomGetStr(ctx, file, sizeof file, code->filename), &line, &column, source);
    snprintf(message, sizeof message,
             "the function at %s:%d assigns to its parameter \"%s\", which does not change the record; "
             "use another variable, and out.keepValue(changed) to store a changed copy",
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
