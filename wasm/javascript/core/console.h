/* console, a part of core.c. A debugging line must not fail a record, so its methods never throw. */

/* describe returns a string as it is, an error with its message and stack, and other objects as JSON. */
static wm_bytes describe(JSValueConst v) {
    static const char source[] =
        "(value) => {"
        "  if (Object(value) !== value) return String(value);"
        "  const path = [];"
        "  return JSON.stringify(value, function (_, v) {"
        "    while (path.length > 0 && path.at(-1).copy !== this) path.pop();"
        "    if (Object(v) !== v) return v;"
        "    if (path.some((p) => p.v === v)) return '[Circular]';"
        "    if (path.length > 4) return '[Object]';"
        "    const copy = v instanceof Map || v instanceof Set ? [...v] : v instanceof Promise ? '[Promise]' : v;"
        "    path.push({v, copy});"
        "    return copy;"
        "  });"
        "}";
    static JSValue fallback = JS_UNDEFINED;
    wm_bytes b;
    if (JS_IsError(v)) return wm_str(describe_error(v));
    if (JS_IsObject(v) && !JS_IsFunction(js, v) ? bytes_of(v, &b) : text_of(v, &b)) return b;
    JS_FreeValue(js, JS_GetException(js));
    JSValue described = call_source(&fallback, source, v);
    if (JS_IsException(described) || !text_of(described, &b)) {
        JS_FreeValue(js, JS_GetException(js));
        b = wm_str("[Object]");
    }
    JS_FreeValue(js, described);
    return b;
}

/* say writes its arguments as one line of the log. */
static JSValue say(JSContext *, JSValueConst, int argc, JSValueConst *argv, int level) {
    wm_bytes line = wm_str("");
    for (int i = 0; i < argc; i++) {
        frame_logging = true;
        wm_bytes word = describe(argv[i]);
        frame_logging = false;
        uint8_t *longer = wm_alloc(line.len + 1 + word.len);
        memcpy(longer, line.ptr, line.len);
        uint32_t at = line.len;
        if (i > 0) longer[at++] = ' ';
        memcpy(longer + at, word.ptr, word.len);
        line = (wm_bytes){longer, at + word.len};
    }
    if (argc > 0) wm_log(level, line);
    return JS_UNDEFINED;
}

static JSValue say_unless(JSContext *ctx, JSValueConst this, int argc, JSValueConst *argv) {
    if (JS_ToBool(ctx, argv[0])) return JS_UNDEFINED;
    if (argc < 2) wm_log(WM_WARN, wm_str("Assertion failed"));
    return say(ctx, this, argc - 1, argv + 1, WM_WARN);
}

#define SAY(name, level) JS_CFUNC_MAGIC_DEF(name, 0, say, level)

static const JSCFunctionListEntry console_members[] = {
    SAY("debug", WM_DEBUG), SAY("log", WM_INFO),      SAY("info", WM_INFO),     SAY("warn", WM_WARN),
    SAY("error", WM_ERROR), SAY("trace", WM_INFO),    SAY("dir", WM_INFO),      SAY("table", WM_INFO),
    SAY("group", WM_INFO),  SAY("groupEnd", WM_INFO), JS_CFUNC_DEF("assert", 1, say_unless),
};
