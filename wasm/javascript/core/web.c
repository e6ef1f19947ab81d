/* The web globals that npm packages expect. Each is compiled on first use, so other scripts do not pay for it. */
#include "web.h"

#include <string.h>

#include "buffers.h"
#include "source.h"
#include "wasmill.h"

WM_IMPORT("time_zone") int32_t import_time_zone(const void *name, uint32_t name_len, void *buf, uint32_t cap);

/* Each source evaluates to a function that takes the native functions and returns an object with its globals. */
static const char web_js[] = {
#embed "web.js" suffix(, 0)
};
static const char url_js[] = {
#embed "url.js" suffix(, 0)
};
static const char intl_js[] = {
#embed "intl.min.js" suffix(, 0)
};
static const char locales_txt[] = {
#embed "locales.txt" suffix(, 0)
};

enum { WEB, URL, INTL };
static struct {
    const char *name, *source;
    JSValue exports;
    bool loading, loaded;
} libraries[] = {{.name = "<web>", .source = web_js}, {.name = "<url>", .source = url_js}, {.name = "<intl>", .source = intl_js}};

static const struct {
    const char *name;
    int library;
} globals[] = {{"TextEncoder", WEB}, {"TextDecoder", WEB}, {"crypto", WEB}, {"URL", URL}, {"URLSearchParams", URL}, {"Intl", INTL}};

/* Exports of intl.js replace these methods, because those of QuickJS ignore their locale and options. */
static const struct {
    const char *class, *name, *export;
} methods[] = {
    {"Date", "toLocaleString", "dateTime"},       {"Date", "toLocaleDateString", "date"},
    {"Date", "toLocaleTimeString", "time"},       {"Number", "toLocaleString", "number"},
    {"BigInt", "toLocaleString", "number"},       {"Array", "toLocaleString", "list"},
    {"String", "localeCompare", "compare"},       {"String", "toLocaleLowerCase", "lowerCase"},
    {"String", "toLocaleUpperCase", "upperCase"},  {"Int8Array", "toLocaleString", "list"},
};

/* sequence returns the length of the UTF-8 sequence at p. For an invalid one, it returns the negated length of the part
 * that one replacement character stands for. */
static int sequence(const uint8_t *p, size_t left) {
    if (p[0] < 0x80) return 1;
    if (p[0] < 0xC2 || p[0] > 0xF4) return -1;
    int length = p[0] < 0xE0 ? 2 : p[0] < 0xF0 ? 3 : 4;
    uint8_t low = p[0] == 0xE0 ? 0xA0 : p[0] == 0xF0 ? 0x90 : 0x80;
    uint8_t high = p[0] == 0xED ? 0x9F : p[0] == 0xF4 ? 0x8F : 0xBF;
    for (int i = 1; i < length; i++, low = 0x80, high = 0xBF)
        if ((size_t)i == left || p[i] < low || p[i] > high) return -i;
    return length;
}

bool web_is_utf8(const uint8_t *bytes, size_t length) {
    if (length >= 8) { /* most text is ASCII */
        uint64_t all = wm_load64(bytes + length - 8);
        for (size_t i = 0; i < length - 8; i += 8) all |= wm_load64(bytes + i);
        if ((all & 0x8080808080808080u) == 0) return true;
    }
    for (size_t i = 0; i < length;) {
        int n = bytes[i] < 0x80 ? 1 : sequence(bytes + i, length - i);
        if (n < 0) return false;
        i += (size_t)n;
    }
    return true;
}

/* decode(bytes) returns the text. decode(bytes, true) returns undefined for invalid UTF-8. */
static JSValue decode(JSContext *js, JSValueConst this, int argc, JSValueConst *argv) {
    (void)this, (void)argc;
    size_t length, used = 0;
    const uint8_t *bytes = buffer_bytes(js, argv[0], &length);
    if (bytes == NULL) return JS_EXCEPTION;
    if (web_is_utf8(bytes, length)) return JS_NewStringLen(js, (const char *)bytes, length);
    if (JS_ToBool(js, argv[1])) return JS_UNDEFINED;
    char *valid = js_malloc(js, 3 * length);
    if (valid == NULL) return JS_EXCEPTION;
    for (size_t i = 0; i < length;) {
        int n = sequence(bytes + i, length - i);
        memcpy(valid + used, n > 0 ? (const char *)bytes + i : "\xEF\xBF\xBD", n > 0 ? (size_t)n : 3);
        used += n > 0 ? (size_t)n : 3;
        i += (size_t)abs(n);
    }
    JSValue text = JS_NewStringLen(js, valid, used);
    js_free(js, valid);
    return text;
}

static JSValue encode(JSContext *js, JSValueConst this, int argc, JSValueConst *argv) {
    (void)this, (void)argc;
    size_t length;
    const char *text = JS_ToCStringLen(js, &length, argv[0]);
    if (text == NULL) return JS_EXCEPTION;
    JSValue bytes = JS_NewUint8ArrayCopy(js, (const uint8_t *)text, length);
    JS_FreeCString(js, text);
    return bytes;
}

static JSValue fill_random(JSContext *js, JSValueConst this, int argc, JSValueConst *argv) {
    (void)this, (void)argc;
    size_t length;
    uint8_t *bytes = buffer_bytes(js, argv[0], &length);
    if (bytes == NULL) return JS_EXCEPTION;
    wm_random(bytes, (uint32_t)length);
    return JS_UNDEFINED;
}

/* readLocale("<sv>") returns the JSON in that line of locales.txt, or undefined. */
static JSValue read_locale(JSContext *js, JSValueConst, int, JSValueConst *argv) {
    const char *tag = JS_ToCString(js, argv[0]);
    if (tag == NULL) return JS_EXCEPTION;
    const char *line = strstr(locales_txt, tag), *json = line == NULL ? NULL : strchr(line, '{');
    JS_FreeCString(js, tag);
    return json == NULL ? JS_UNDEFINED : JS_NewStringLen(js, json, strcspn(json, "\n"));
}

/* readTimeZone(name) returns the broker's TZif data, or undefined. */
static JSValue read_time_zone(JSContext *js, JSValueConst, int, JSValueConst *argv) {
    if (!(script_imports & IMPORTS_TIME_ZONE))
        return JS_ThrowTypeError(js, "write Intl literally to use time zones: the broker looks for that text");
    size_t length;
    const char *name = JS_ToCStringLen(js, &length, argv[0]);
    if (name == NULL) return JS_EXCEPTION;
    JSValue bytes = JS_UNDEFINED;
    int32_t size = import_time_zone(name, length, NULL, 0);
    if (size > 0) {
        uint8_t *data = js_malloc(js, (size_t)size);
        import_time_zone(name, length, data, (uint32_t)size);
        bytes = JS_NewUint8ArrayCopy(js, data, (size_t)size);
        js_free(js, data);
    }
    JS_FreeCString(js, name);
    return bytes;
}

static const JSCFunctionListEntry native_functions[] = {
    JS_CFUNC_DEF("encode", 1, encode),           JS_CFUNC_DEF("decode", 2, decode),
    JS_CFUNC_DEF("fillRandom", 1, fill_random),  JS_CFUNC_DEF("readLocale", 1, read_locale),
    JS_CFUNC_DEF("readTimeZone", 1, read_time_zone),
};

static JSValue load(JSContext *js, const char *name, const char *source) {
    JSValue function = JS_Eval(js, source, strlen(source), name, JS_EVAL_TYPE_GLOBAL | JS_EVAL_FLAG_STRICT);
    if (JS_IsException(function)) return function;
    JSValue natives = JS_NewObject(js);
    JS_SetPropertyFunctionList(js, natives, native_functions, sizeof native_functions / sizeof native_functions[0]);
    JSValue exports = JS_Call(js, function, JS_UNDEFINED, 1, &natives);
    JS_FreeValue(js, natives);
    JS_FreeValue(js, function);
    return exports;
}

/* get_export loads a library at its first use. */
static JSValue get_export(JSContext *js, int which, const char *name) {
    __auto_type library = &libraries[which];
    if (!library->loaded) {
        library->loading = true;
        library->exports = load(js, library->name, library->source);
        library->loading = false;
        if (JS_IsException(library->exports)) return JS_EXCEPTION;
        library->loaded = true;
    }
    return JS_GetPropertyStr(js, library->exports, name);
}

static JSValue call_method(JSContext *js, JSValueConst this, int argc, JSValueConst *argv, int which) {
    JSValue function = get_export(js, INTL, methods[which].export), arguments[4] = {this};
    if (JS_IsException(function)) return function;
    for (int i = 0; i < 3; i++) arguments[i + 1] = i < argc ? argv[i] : JS_UNDEFINED;
    JSValue result = JS_Call(js, function, JS_UNDEFINED, 4, arguments);
    JS_FreeValue(js, function);
    return result;
}

/* set_global replaces the accessor with a value: the library's, or a script's own polyfill. */
static JSValue set_global(JSContext *js, JSValueConst this, JSValueConst value, int which) {
    (void)this;
    JSValue global = JS_GetGlobalObject(js);
    int done = JS_DefinePropertyValueStr(js, global, globals[which].name, JS_DupValue(js, value),
                                         JS_PROP_WRITABLE | JS_PROP_CONFIGURABLE);
    JS_FreeValue(js, global);
    return done < 0 ? JS_EXCEPTION : JS_UNDEFINED;
}

static JSValue get_global(JSContext *js, JSValueConst this, int which) {
    if (libraries[globals[which].library].loading) return JS_UNDEFINED; /* core-js looks for a native implementation */
    JSValue value = get_export(js, globals[which].library, globals[which].name);
    if (JS_IsException(value)) return value;
    if (!JS_IsException(set_global(js, this, value, which))) return value;
    JS_FreeValue(js, JS_GetException(js)); /* the global object is frozen, and the accessor stays */
    return value;
}

void web_add_globals(JSContext *js) {
    JSValue global = JS_GetGlobalObject(js);
    for (int i = 0; i < (int)(sizeof globals / sizeof globals[0]); i++) {
        JSCFunctionListEntry accessor = JS_CGETSET_MAGIC_DEF(globals[i].name, get_global, set_global, (int16_t)i);
        JS_SetPropertyFunctionList(js, global, &accessor, 1); /* accessors are created at once */
    }
    for (int i = 0; i < (int)(sizeof methods / sizeof methods[0]); i++) {
        JSValue class = JS_GetPropertyStr(js, global, methods[i].class), prototype = JS_GetPropertyStr(js, class, "prototype");
        if (strcmp(methods[i].class, "Int8Array") == 0) { /* all typed arrays inherit the method from one prototype */
            JSValue own = prototype;
            prototype = JS_GetPrototype(js, own);
            JS_FreeValue(js, own);
        }
        JSValue method = JS_NewCFunctionMagic(js, call_method, methods[i].name, 0, JS_CFUNC_generic_magic, i);
        JS_DefinePropertyValueStr(js, prototype, methods[i].name, method, JS_PROP_WRITABLE | JS_PROP_CONFIGURABLE);
        JS_FreeValue(js, prototype);
        JS_FreeValue(js, class);
    }
    JS_FreeValue(js, global);
}

static void preload(JSContext *js, int library, const char *name) {
    JSValue value = get_export(js, library, name);
    JS_FreeValue(js, JS_IsException(value) ? JS_GetException(js) : value); /* the first use fails with the same error */
}

void web_preload(JSContext *js, const char *script) {
    if (strstr(script, "new URL") || strstr(script, "URL.parse") || strstr(script, "URL.canParse")) preload(js, URL, "URL");
    if (script_imports & IMPORTS_TIME_ZONE || strstr(script, "localeCompare")) preload(js, INTL, "Intl");
}
