/* The names of the running functions, for fuel errors and profiles. A part of engine.c. The broker asks for them while
 * the engine is paused at any loop or call, so nothing here may allocate or change anything. */

enum { PROFILE_FRAMES = 64, PROFILE_NAME_BYTES = 80 };

/* profile_name appends a string, with '?' for characters other than printable ASCII. */
static char *profile_name(char *to, JSString *s) {
    for (int i = 0; i < (int)s->len && i < PROFILE_NAME_BYTES; i++) {
        int c = string_get(s, i);
        *to++ = c >= ' ' && c <= '~' ? (char)c : '?';
    }
    return to;
}

static char *profile_frame(JSRuntime *rt, char *to, JSObject *function) {
    JSProperty *property;
    JSShapeProperty *name = find_own_property(&property, function, JS_ATOM_name);
    bool named = name != NULL && !(name->flags & JS_PROP_TMASK) && JS_VALUE_GET_TAG(property->u.value) == JS_TAG_STRING &&
                 JS_VALUE_GET_STRING(property->u.value)->len > 0;
    to = named ? profile_name(to, JS_VALUE_GET_STRING(property->u.value)) : stpcpy(to, "<anonymous>");
    if (!js_class_has_bytecode(function->class_id)) return to;

    JSFunctionBytecode *code = function->u.func.function_bytecode;
    char file[PROFILE_NAME_BYTES + 1], source[SOURCE_NAME_BYTES];
    int line = code->line_num, column = code->col_num;
    *profile_name(file, rt->atom_array[code->filename]) = 0;
    return stpcpy(stpcpy(stpcpy(to, " ("), source_locate(file, &line, &column, source)), ")");
}

static no_inline uint64_t profile_frames(JSRuntime *rt) {
    static char text[PROFILE_FRAMES * (PROFILE_NAME_BYTES + SOURCE_NAME_BYTES + sizeof " ()\n")];
    char *to = text;
    JSStackFrame *frame = rt == NULL ? NULL : rt->current_stack_frame;
    for (int n = 0; frame != NULL && n < PROFILE_FRAMES; frame = frame->prev_frame, n++) {
        if (!JS_IsObject(frame->cur_func)) continue;
        if (to > text) *to++ = '\n';
        to = profile_frame(rt, to, JS_VALUE_GET_OBJ(frame->cur_func));
    }
    return (uint64_t)(uintptr_t)text << 32 | (uint32_t)(to - text);
}

uint64_t profile_stack(JSRuntime *rt) {
    char red_zone[160]; /* a paused leaf function can own 128 bytes below the stack pointer */
    uint64_t result = profile_frames(rt);
    __asm__ volatile("" : : "r"(red_zone) : "memory");
    return result;
}
