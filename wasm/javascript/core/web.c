/* The web globals that npm packages expect. Each is compiled on first use, so other scripts do not pay for it. */
#include "web.h"

#include <string.h>

#include "buffers.h"
#include "wasmill.h"

/* Each source evaluates to a function that takes the native functions and returns an object with its globals. */
static const char web_js[] = {
#embed "web.js" suffix(, 0)
};
static const char url_js[] = {
#embed "url.js" suffix(, 0)
};

static struct {
    const char *name, *source;
    JSValue exports;
    bool loading, loaded;
} libraries[] = {{.name = "<web>", .source = web_js}, {.name = "<url>", .source = url_js}};

enum { URL_GLOBAL = 3 }; /* its index in globals */
static const struct {
    const char *name;
    int library;
} globals[] = {{"TextEncoder", 0}, {"TextDecoder", 0}, {"crypto", 0}, {"URL", 1}, {"URLSearchParams", 1}};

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

static JSValue load(JSContext *js, const char *name, const char *source) {
    JSValue function = JS_Eval(js, source, strlen(source), name, JS_EVAL_TYPE_GLOBAL | JS_EVAL_FLAG_STRICT);
    if (JS_IsException(function)) return function;
    JSValue natives[] = {JS_NewCFunction(js, encode, "encode", 1), JS_NewCFunction(js, decode, "decode", 2),
                         JS_NewCFunction(js, fill_random, "fillRandom", 1)};
    JSValue exports = JS_Call(js, function, JS_UNDEFINED, 3, natives);
    for (int i = 0; i < 3; i++) JS_FreeValue(js, natives[i]);
    JS_FreeValue(js, function);
    return exports;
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
    __auto_type library = &libraries[globals[which].library];
    if (library->loading) return JS_UNDEFINED; /* core-js looks for a native implementation */
    if (!library->loaded) {
        library->loading = true;
        library->exports = load(js, library->name, library->source);
        library->loading = false;
        if (JS_IsException(library->exports)) return JS_EXCEPTION;
        library->loaded = true;
    }
    JSValue value = JS_GetPropertyStr(js, library->exports, globals[which].name);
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
    JS_FreeValue(js, global);
}

void web_preload(JSContext *js, const char *script) {
    if (!strstr(script, "new URL") && !strstr(script, "URL.parse") && !strstr(script, "URL.canParse")) return;
    JSValue url = get_global(js, JS_UNDEFINED, URL_GLOBAL);
    JS_FreeValue(js, JS_IsException(url) ? JS_GetException(js) : url); /* the first use fails with the same error */
}
