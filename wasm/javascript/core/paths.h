/* Scripts that export paths and each, a part of core.c. The broker passes their values as frames: see frames.h. */

WM_IMPORT("declare_fields") void wm_import_declare_fields(const void *declaration, uint32_t length);

enum { EMIT_FLAG_FRAME = 32 };

static wm_bytes declaration; /* null for a script with transform */
static JSValue declared = JS_UNDEFINED; /* the first argument of each, during its call */

/* declare_names passes the tree of the paths to frame_declare. The broker checks their syntax. */
static void declare_names(JSValueConst paths) {
    static const char source[] =
        "(paths) => {"
        "  const root = {__proto__: null, '': ''};"
        "  for (const path of paths) {"
        "    let names = root, key = '';"
        "    for (let i = 0; names && i < path.length && !path.startsWith(': ', i); i++) {"
        "      if (path[i] !== '.') { key += path[path[i] === '\\\\' ? ++i : i]; continue }"
        "      if (key && !(key in names)) names[key] = {__proto__: null, '': path.slice(0, i)};"
        "      names = key && names[key];"
        "      key = '';"
        "    }"
        "    if (names && key) names[key] = null;"
        "  }"
        "  return root;"
        "}";
    static JSValue convert = JS_UNDEFINED;
    JSValue names = call_source(&convert, source, paths);
    if (JS_IsException(names)) stop(exception());
    frame_declare(js, names);
}

static void read_paths(JSValueConst paths) {
    static const char source[] =
        "(paths) => {"
        "  if (Array.isArray(paths) && paths.every((path) => typeof path === 'string')) return JSON.stringify({paths});"
        "  throw new TypeError('each needs a list of the fields that it reads and writes, such as: ' +"
        "    'export const paths = [\"customer.email\", \"total\"]');"
        "}";
    static JSValue convert = JS_UNDEFINED;
    size_t length;
    JSValue json = call_source(&convert, source, paths);
    if (JS_IsException(json)) stop(exception());
    if (!(script_imports & IMPORTS_DECLARE_FIELDS)) stop("write \"export const paths\" literally: the broker looks for that text");
    declaration.ptr = (const uint8_t *)JS_ToCStringLen(js, &length, json);
    declaration.len = (uint32_t)length;
    declare_names(paths);
}

static JSValue no_whole_value(void) {
    return JS_ThrowTypeError(js, "each gets only the declared fields, as its first argument; "
                                 "add the field to paths, or export transform to read whole values");
}

/* is_declared recognizes the first argument of each, and its copies. As JSON, they would lack the undeclared members. */
static bool is_declared(JSValueConst v) { return JS_IsObject(declared) && frame_is_root(v); }

/* emit_frame emits the record's value with the changes that an object has. It returns false after an exception. */
static bool emit_frame(wm_emission *e, JSValueConst object) {
    size_t length;
    uint8_t *frame = frame_write(js, object, &length);
    if (frame == NULL) return false;
    e->value = (wm_bytes){memcpy(wm_alloc((uint32_t)length), frame, length), (uint32_t)length};
    e->inherit_value = false;
    js_free(js, frame);
    wm_emit(decisions, e);
    decisions->list[decisions->count - 1].flags |= EMIT_FLAG_FRAME;
    return true;
}

/* pass_frame is keep or route for an object. */
static JSValue pass_frame(JSValueConst object, wm_bytes topic, int64_t partition) {
    wm_emission e = {.topic = topic, .to_partition = partition >= 0, .inherit_key = true, .inherit_headers = true};
    e.partition = e.to_partition ? (int32_t)partition : 0;
    return emit_frame(&e, object) ? JS_UNDEFINED : JS_EXCEPTION;
}
