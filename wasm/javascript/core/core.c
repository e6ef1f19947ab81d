/* The module that runs transforms written in JavaScript: QuickJS, and between it and the broker what a script sees as
 * record, out, console and wasmill. sdk/js/README.md describes that for those who write scripts.
 *
 * The script is an ES module. It is compiled when an instance starts, and kept: a transform is one call per record. */
#include <stdio.h>
#include <string.h>

#include "buffers.h"
#include "frames.h"
#include "json.h"
#include "numbers.h"
#include "quickjs.h"
#include "source.h"
#include "stop.h"
#include "wasmill.h"
#include "web.h"

void __wasm_call_ctors(void);
void engine_prepare(JSContext *ctx);                                              /* objects.h */
void parameters_check(JSContext *ctx, JSValueConst transform, JSValueConst each); /* parameters.h */
uint64_t profile_stack(JSRuntime *runtime);                                       /* profile.h */

enum { STACK_BYTES = 448 << 10 }; /* of the 512 KiB that build.sh links */

static JSRuntime *runtime;
static JSContext *js;
static JSValue exports, record, out;
static JSValue transform, each; /* with each, transform is the script's function for tombstones, or undefined */
static JSClassID plain_class; /* of {} */
static uint32_t fields = WM_ALL;

/* What record and out are about, during a call of the script. */
static const wm_record *current;
static wm_out *decisions;
static JSValue texts[2]; /* the current record's key and value, once they were asked for */
static bool read_headers; /* the script asked for record.headers */

/* A header name or value that is not UTF-8. If the script writes the same string, the original bytes are written. */
typedef struct lossy {
    struct lossy *next;
    JSValue text;
    wm_bytes bytes;
} lossy;
static lossy *lossy_texts;

/* ---- Errors --------------------------------------------------------------------------- */

/* text_of copies a string of the script, with a zero byte at its end; false after an exception. */
static bool text_of(JSValueConst v, wm_bytes *text) {
    size_t n;
    const char *s = JS_ToCStringLen(js, &n, v);
    if (s == NULL) return false;
    uint8_t *copy = wm_alloc((uint32_t)n + 1);
    memcpy(copy, s, n + 1);
    JS_FreeCString(js, s);
    *text = (wm_bytes){copy, (uint32_t)n};
    return true;
}

_Noreturn void stop(const char *why) { wm_abort(why); }

/* call_source calls a function that is written in JavaScript. The first call compiles it into *function. */
static JSValue call_source(JSValue *function, const char *source, JSValueConst argument) {
    if (!JS_IsObject(*function)) *function = JS_Eval(js, source, strlen(source), "<engine>", JS_EVAL_TYPE_GLOBAL);
    return JS_IsException(*function) ? JS_EXCEPTION : JS_Call(js, *function, JS_UNDEFINED, 1, &argument);
}

#include "arguments.h"
#include "errors.h"
#include "paths.h"
#include "promises.h"

/* ---- record --------------------------------------------------------------------------- */

static JSValue gone(void) {
    return JS_ThrowTypeError(js, "the record is there only while transform runs; keep what you need of it");
}

static JSValue text(wm_bytes b) {
    return wm_is_null(b) ? JS_NULL : JS_NewStringLen(js, (const char *)b.ptr, b.len);
}

static JSValue header_text(wm_bytes b) {
    if (web_is_utf8(b.ptr, b.len)) return text(b);
    for (lossy *l = lossy_texts; l != NULL; l = l->next)
        if (l->bytes.ptr == b.ptr) return JS_DupValue(js, l->text);
    lossy *l = wm_alloc(sizeof *l);
    *l = (lossy){lossy_texts, text(b), b};
    lossy_texts = l;
    return JS_DupValue(js, l->text);
}

enum { KEY, VALUE };

static wm_bytes part(int which) { return which == KEY ? current->key : current->value; }

static JSValue get_text(JSContext *ctx, JSValueConst this, int which) {
    (void)this;
    if (current == NULL) return gone();
    if (which == VALUE && JS_IsObject(declared)) return no_whole_value();
    if (JS_IsUndefined(texts[which])) texts[which] = text(part(which));
    return JS_DupValue(ctx, texts[which]);
}

static JSValue get_bytes(JSContext *ctx, JSValueConst this, int which) {
    (void)this;
    if (current == NULL) return gone();
    if (which == VALUE && JS_IsObject(declared)) return no_whole_value();
    wm_bytes b = part(which);
    return wm_is_null(b) ? JS_NULL : JS_NewUint8ArrayCopy(ctx, b.ptr, b.len);
}

static JSValue record_json(JSContext *ctx, JSValueConst this, int argc, JSValueConst *argv) {
    if (current == NULL) return gone();
    if (too_many(&argc, argv, 0, "record.json(), or JSON.parse(record.value, reviver)")) return JS_EXCEPTION;
    if (JS_IsObject(declared)) return no_whole_value();
    if (wm_is_null(current->value)) return JS_NULL;
    /* The parser wants a zero byte behind the text, and the broker wrote something else there. */
    char *copy = wm_alloc(current->value.len + 1);
    memcpy(copy, current->value.ptr, current->value.len);
    copy[current->value.len] = 0;
    (void)this;
    return JS_ParseJSON(ctx, copy, current->value.len, "<value>");
}

static JSValue get_headers(JSContext *ctx, JSValueConst this) {
    (void)this;
    if (current == NULL) return gone();
    read_headers = true;
    JSValue list = JS_NewArray(ctx);
    wm_bytes key, value;
    uint32_t n = 0;
    for (uint32_t at = 0; wm_next_header(current, &at, &key, &value); n++) {
        JSValue pair[2] = {header_text(key), header_text(value)};
        if (JS_SetPropertyUint32(ctx, list, n, JS_NewArrayFrom(ctx, 2, pair)) < 0) {
            JS_FreeValue(ctx, list);
            return JS_EXCEPTION;
        }
    }
    return list;
}

static JSValue record_header(JSContext *ctx, JSValueConst this, int argc, JSValueConst *argv, int as_bytes) {
    (void)this;
    wm_bytes name, value;
    if (current == NULL) return gone();
    if (too_many(&argc, argv, 1, "record.header(name), or out.emit({headers}) to set a header") ||
        !string_of(argv[0], "the name of a header", &name))
        return JS_EXCEPTION;
    if (!wm_header(current, name, &value)) return JS_UNDEFINED;
    return as_bytes && !wm_is_null(value) ? JS_NewUint8ArrayCopy(ctx, value.ptr, value.len) : header_text(value);
}

enum { INDEX, TIMESTAMP, OFFSET, TOPIC, PARTITION, PLACE, IS_TIMER };

static JSValue get_detail(JSContext *ctx, JSValueConst this, int which) {
    static const char *const places[] = {"write", "view", "derivation"};
    (void)this;
    if (current == NULL) return gone();
    switch (which) {
    case INDEX: return JS_NewInt64(ctx, current->index);
    case TIMESTAMP: return JS_NewInt64(ctx, current->timestamp);
    case OFFSET: return JS_NewInt64(ctx, current->offset);
    case IS_TIMER: return JS_NewBool(ctx, current->is_timer);
    case TOPIC: return text(current->batch->topic);
    case PARTITION: return JS_NewInt64(ctx, current->batch->partition);
    default: return JS_NewString(ctx, places[current->batch->place % 3]);
    }
}

static const JSCFunctionListEntry record_members[] = {
    JS_CGETSET_MAGIC_DEF("key", get_text, NULL, KEY),
    JS_CGETSET_MAGIC_DEF("value", get_text, NULL, VALUE),
    JS_CGETSET_MAGIC_DEF("keyBytes", get_bytes, NULL, KEY),
    JS_CGETSET_MAGIC_DEF("valueBytes", get_bytes, NULL, VALUE),
    JS_CGETSET_DEF("headers", get_headers, NULL),
    JS_CGETSET_MAGIC_DEF("index", get_detail, NULL, INDEX),
    JS_CGETSET_MAGIC_DEF("timestamp", get_detail, NULL, TIMESTAMP),
    JS_CGETSET_MAGIC_DEF("offset", get_detail, NULL, OFFSET),
    JS_CGETSET_MAGIC_DEF("topic", get_detail, NULL, TOPIC),
    JS_CGETSET_MAGIC_DEF("partition", get_detail, NULL, PARTITION),
    JS_CGETSET_MAGIC_DEF("place", get_detail, NULL, PLACE),
    JS_CGETSET_MAGIC_DEF("isTimer", get_detail, NULL, IS_TIMER),
    JS_CFUNC_DEF("json", 0, record_json),
    JS_CFUNC_MAGIC_DEF("header", 1, record_header, false),
    JS_CFUNC_MAGIC_DEF("headerBytes", 1, record_header, true),
};

/* ---- out ------------------------------------------------------------------------------ */

static bool is_same_string(JSValueConst a, JSValueConst b) {
    return JS_IsString(a) && JS_IsString(b) && JS_VALUE_GET_PTR(a) == JS_VALUE_GET_PTR(b);
}

/* original_or_text is text_of, except that an untouched key, value or header keeps its bytes even if they are binary. */
static bool original_or_text(JSValueConst v, wm_bytes *b) {
    for (int i = KEY; i <= VALUE; i++)
        if (is_same_string(v, texts[i])) return *b = part(i), true;
    for (lossy *l = lossy_texts; l != NULL; l = l->next)
        if (is_same_string(v, l->text)) return *b = l->bytes, true;
    return text_of(v, b);
}

static wm_bytes copy_of(const void *from, size_t n) {
    uint8_t *copy = wm_alloc((uint32_t)n);
    if (n > 0) memcpy(copy, from, n);
    return (wm_bytes){copy, (uint32_t)n};
}

static bool copy_binary(JSValueConst v, wm_bytes *b) {
    size_t n;
    const uint8_t *from = buffer_bytes(js, v, &n);
    if (from != NULL) *b = copy_of(from, n);
    return from != NULL;
}

/* bytes_of makes a part of a record from what a script gives: text, bytes, null, or anything else that JSON can say. */
static bool bytes_of(JSValueConst v, wm_bytes *b) {
    size_t n;
    if (JS_IsNull(v)) {
        *b = (wm_bytes){NULL, 0};
        return true;
    }
    if (JS_IsString(v)) return original_or_text(v, b);
    const char *opaque = opaque_kind(v);
    if (opaque != NULL) return JS_ThrowTypeError(js, "cannot store %s", opaque), false;
    /* Other typed arrays stay JSON: released scripts have written records and state keys in that form. */
    int type = JS_GetTypedArrayType(v);
    if (type == JS_TYPED_ARRAY_UINT8 || (type < 0 && buffer_is_binary(v))) return copy_binary(v, b);
    char *written = json_write(js, v, &n);
    if (written != NULL) {
        *b = copy_of(written, n);
        js_free(js, written);
        return true;
    }
    JSValue json = JS_JSONStringify(js, v, JS_UNDEFINED, JS_UNDEFINED);
    bool ok = !JS_IsException(json) && !JS_IsUndefined(json) && text_of(json, b);
    if (JS_IsUndefined(json)) JS_ThrowTypeError(js, "a part of a record is text, a Uint8Array, null, or what JSON can say");
    JS_FreeValue(js, json);
    return ok;
}

static JSValue out_keep(JSContext *, JSValueConst, int argc, JSValueConst *argv) {
    if (current == NULL) return gone();
    if (too_many(&argc, argv, 0, "out.keep(), or out.keepValue(value) to change the value")) return JS_EXCEPTION;
    if (JS_IsObject(declared)) return pass_frame(declared, (wm_bytes){}, -1);
    wm_keep(decisions);
    return JS_UNDEFINED;
}

static JSValue out_keep_value(JSContext *, JSValueConst, int argc, JSValueConst *argv) {
    wm_bytes value;
    if (current == NULL) return gone();
    if (too_many(&argc, argv, 1, "out.keepValue(value), or out.emit({key, value})")) return JS_EXCEPTION;
    if (is_declared(argv[0])) return pass_frame(argv[0], (wm_bytes){}, -1);
    if (!bytes_of(argv[0], &value)) return JS_EXCEPTION;
    wm_keep_value(decisions, value);
    return JS_UNDEFINED;
}

static JSValue out_reject(JSContext *, JSValueConst, int argc, JSValueConst *argv) {
    int64_t code;
    wm_bytes message;
    if (current == NULL) return gone();
    if (too_many(&argc, argv, 2, "out.reject(code, message)") ||
        !integer_of(argv[0], "reject(code, message): the code", 0, UINT16_MAX, &code) ||
        !(JS_IsError(argv[1]) ? text_of(argv[1], &message) : string_of(argv[1], "reject(code, message): the message", &message)))
        return JS_EXCEPTION;
    wm_reject(decisions, (uint16_t)code, message);
    return JS_UNDEFINED;
}

/* partition_of reads an optional partition. It is -1 if the key selects the partition. */
static bool partition_of(JSValueConst v, int64_t *partition) {
    *partition = -1;
    return JS_IsUndefined(v) || integer_of(v, "a partition", 0, INT32_MAX, partition);
}

static JSValue out_route(JSContext *, JSValueConst, int argc, JSValueConst *argv) {
    wm_bytes topic;
    int64_t partition;
    if (current == NULL) return gone();
    if (too_many(&argc, argv, 2, "out.route(topic, partition), or out.emit({topic, value})") ||
        !string_of(argv[0], "a topic", &topic) || !partition_of(argc > 1 ? argv[1] : JS_UNDEFINED, &partition))
        return JS_EXCEPTION;
    if (JS_IsObject(declared)) return pass_frame(declared, topic, partition);
    if (partition < 0)
        wm_route(decisions, topic);
    else
        wm_route_to(decisions, topic, (int32_t)partition);
    return JS_UNDEFINED;
}

/* The properties of the argument of emit. */
enum { EMIT_KEY, EMIT_VALUE, EMIT_HEADERS, EMIT_TOPIC, EMIT_PARTITION, EMIT_TIMESTAMP, EMIT_PROPERTIES };
static const char *const emit_names[] = {"key", "value", "headers", "topic", "partition", "timestamp"};
static JSAtom emit_atoms[EMIT_PROPERTIES];

/* check_emission refuses anything but an object with those properties. emit(order) would otherwise store the input. */
static bool check_emission(JSValueConst v) {
    JSPropertyEnum *names;
    uint32_t n;
    if (JS_GetClassID(v) != plain_class && !JS_IsProxy(v))
        return JS_ThrowTypeError(js, "emit takes an object, such as {topic: \"other\", value: \"text\"}"), false;
    if (JS_GetOwnPropertyNames(js, &names, &n, v, JS_GPN_STRING_MASK | JS_GPN_ENUM_ONLY) < 0) return false;
    uint32_t known = 0;
    for (uint32_t i = 0; i < n; i++)
        for (int p = 0; p < EMIT_PROPERTIES; p++) known += names[i].atom == emit_atoms[p];
    JS_FreePropertyEnum(js, names, n);
    /* The message omits the name, which may come from a record: errors reach dead-letter headers. */
    if (known < n)
        JS_ThrowTypeError(js, "emit got an unknown property; use {topic, partition, key, value, headers, timestamp}");
    return known == n;
}

/* emit_part reads a key or value. An omitted one is inherited. An undefined one is usually a misspelled field.
 * If frame is not NULL, it receives an object that must be written as a frame instead. */
static bool emit_part(JSValueConst from, int which, bool *inherit, wm_bytes *b, JSValue *frame) {
    JSValue v = JS_GetProperty(js, from, emit_atoms[which]);
    if (frame != NULL && is_declared(v)) return *frame = v, true;
    *inherit = JS_IsUndefined(v);
    if (*inherit && JS_HasProperty(js, from, emit_atoms[which]))
        v = JS_ThrowTypeError(js, "emit: the %s is undefined; pass null, or omit it to keep that of the input", emit_names[which]);
    bool ok = !JS_IsException(v) && (*inherit || bytes_of(v, b));
    JS_FreeValue(js, v);
    return ok;
}

/* emit_header appends one [name, value]. */
static bool emit_header(JSValueConst pair, wm_emission *e) {
    wm_bytes key, value = {NULL, 0};
    if (!JS_IsArray(pair)) {
        JS_ThrowTypeError(js, "headers is a list of [name, value]");
        return false;
    }
    JSValue k = JS_GetPropertyUint32(js, pair, 0), v = JS_GetPropertyUint32(js, pair, 1);
    bool ok = !JS_IsException(k) && !JS_IsException(v) &&
              (JS_IsString(k) ? original_or_text(k, &key) : string_of(k, "the name of a header", &key)) &&
              (JS_IsUndefined(v) || bytes_of(v, &value));
    if (ok) wm_append_header(e, key, value);
    JS_FreeValue(js, k);
    JS_FreeValue(js, v);
    return ok;
}

/* header_pairs converts an object or an iterable to a list of [name, value], and frees it. */
static JSValue header_pairs(JSValue headers) {
    static const char source[] =
        "(h) => {"
        "  if (Object(h) !== h || h instanceof Promise)"
        "    throw new TypeError('headers is a list of [name, value], an object or a Map');"
        "  if (Symbol.iterator in h) return [...h];"
        "  if (Array.isArray(h[0])) throw new TypeError('record.headers is a list: use [...record.headers, [name, value]]');"
        "  return Object.entries(h).filter((pair) => pair[1] !== undefined);"
        "}";
    static JSValue convert = JS_UNDEFINED;
    JSValue pairs = call_source(&convert, source, headers);
    JS_FreeValue(js, headers);
    return pairs;
}

static bool emit_headers(JSValueConst from, wm_emission *e) {
    JSValue list = JS_GetProperty(js, from, emit_atoms[EMIT_HEADERS]);
    e->inherit_headers = JS_IsUndefined(list);
    if (!e->inherit_headers && read_headers && !(fields & WM_HEADERS)) {
        JS_FreeValue(js, list);
        list = JS_ThrowTypeError(js, "record.headers was empty, so the headers would be lost: add \"headers\" to fields");
    }
    if (!e->inherit_headers && !JS_IsException(list) && !JS_IsArray(list)) list = header_pairs(list);
    int64_t n = 0;
    bool ok = !JS_IsException(list) && (e->inherit_headers || JS_GetLength(js, list, &n) == 0);
    for (int64_t i = 0; ok && i < n; i++) {
        JSValue pair = JS_GetPropertyInt64(js, list, i);
        ok = !JS_IsException(pair) && emit_header(pair, e);
        JS_FreeValue(js, pair);
    }
    JS_FreeValue(js, list);
    return ok;
}

static JSValue out_emit(JSContext *ctx, JSValueConst, int argc, JSValueConst *argv) {
    wm_emission e = {0};
    int64_t partition;
    if (current == NULL) return gone();
    if (too_many(&argc, argv, 1, "out.emit({topic, key, value})") || !check_emission(argv[0])) return JS_EXCEPTION;
    JSValue topic = JS_GetProperty(ctx, argv[0], emit_atoms[EMIT_TOPIC]),
            to = JS_GetProperty(ctx, argv[0], emit_atoms[EMIT_PARTITION]),
            timestamp = JS_GetProperty(ctx, argv[0], emit_atoms[EMIT_TIMESTAMP]);
    JSValue frame = JS_UNDEFINED;
    e.has_timestamp = !JS_IsUndefined(timestamp);
    bool ok = !JS_HasException(ctx) && (JS_IsUndefined(topic) || string_of(topic, "a topic", &e.topic)) &&
              partition_of(to, &partition) && (!e.has_timestamp || milliseconds_of(timestamp, "a timestamp", &e.timestamp)) &&
              emit_part(argv[0], EMIT_KEY, &e.inherit_key, &e.key, NULL) &&
              emit_part(argv[0], EMIT_VALUE, &e.inherit_value, &e.value, &frame) && emit_headers(argv[0], &e);
    JS_FreeValue(ctx, topic);
    JS_FreeValue(ctx, to);
    JS_FreeValue(ctx, timestamp);
    e.to_partition = ok && partition >= 0;
    e.partition = e.to_partition ? (int32_t)partition : 0;
    if (e.inherit_value) frame = JS_DupValue(ctx, declared);
    if (ok && JS_IsObject(frame))
        ok = emit_frame(&e, frame);
    else if (ok)
        wm_emit(decisions, &e);
    JS_FreeValue(ctx, frame);
    return ok ? JS_UNDEFINED : JS_EXCEPTION;
}

static const JSCFunctionListEntry out_members[] = {
    JS_CFUNC_DEF("keep", 0, out_keep),     JS_CFUNC_DEF("keepValue", 1, out_keep_value),
    JS_CFUNC_DEF("reject", 2, out_reject), JS_CFUNC_DEF("route", 1, out_route),
    JS_CFUNC_DEF("emit", 1, out_emit),
};

/* ---- wasmill, Math.random ------------------------------------------------------------- */

static JSValue metric_add(JSContext *ctx, JSValueConst, int argc, JSValueConst *argv) {
    wm_bytes name;
    int64_t delta;
    if (too_many(&argc, argv, 2, "wasmill.metricAdd(name, delta)") || !string_of(argv[0], "the name of a metric", &name) ||
        !integer_of(argv[1], "the delta of a metric", -MAX_SAFE_INTEGER, MAX_SAFE_INTEGER, &delta))
        return JS_EXCEPTION;
    const char *s = (const char *)name.ptr;
    if (name.len > 64 || s[0] < 'a' || strspn(s, "abcdefghijklmnopqrstuvwxyz0123456789_") < name.len)
        return JS_ThrowRangeError(ctx, "the name of a metric must match [a-z][a-z0-9_]{0,63}");
    wm_metric_add(s, delta);
    return JS_UNDEFINED;
}

static JSValue principal(JSContext *ctx, JSValueConst, int, JSValueConst *) {
    if (!(script_imports & IMPORTS_PRINCIPAL))
        return JS_ThrowTypeError(ctx, "write wasmill.principal() literally: the broker looks for that text");
    wm_bytes name = wm_principal();
    return name.len == 0 ? JS_NULL : text(name);
}

/* random gives the same numbers when the broker repeats a call. */
static JSValue random_number(JSContext *ctx, JSValueConst this, int argc, JSValueConst *argv) {
    (void)this, (void)argc, (void)argv;
    uint64_t bits;
    wm_random(&bits, sizeof bits);
    return JS_NewFloat64(ctx, (double)(bits >> 11) * 0x1p-53);
}

#include "console.h"
#include "hash.h"
#include "table.h"

#ifdef STATE
#include "state.h"
#else
static JSValue no_state(JSContext *ctx, JSValueConst this) {
    (void)this;
    return JS_ThrowTypeError(ctx, "write wasmill.state literally: the broker looks for that text");
}
#endif

static const JSCFunctionListEntry wasmill_members[] = {
#ifdef STATE
    JS_OBJECT_DEF("state", state_members, sizeof state_members / sizeof state_members[0], JS_PROP_CONFIGURABLE),
#else
    JS_CGETSET_DEF("state", no_state, NULL),
#endif
    JS_OBJECT_DEF("table", table_members, sizeof table_members / sizeof table_members[0], JS_PROP_CONFIGURABLE),
    JS_CFUNC_DEF("metricAdd", 2, metric_add),
    JS_CFUNC_DEF("principal", 0, principal),
    JS_CFUNC_DEF("sha256", 1, sha256),
    JS_CFUNC_DEF("hmacSha256", 2, hmac_sha256),
};

/* ---- The script ----------------------------------------------------------------------- */

#define MEMBERS(object, list) JS_SetPropertyFunctionList(js, object, list, sizeof(list) / sizeof((list)[0]))

static void add_globals(void) {
    JSValue global = JS_GetGlobalObject(js), console = JS_NewObject(js), wasmill = JS_NewObject(js),
            math = JS_GetPropertyStr(js, global, "Math");
    record = JS_NewObject(js);
    out = JS_NewObject(js);
    plain_class = JS_GetClassID(out);
    for (int i = 0; i < EMIT_PROPERTIES; i++) emit_atoms[i] = JS_NewAtom(js, emit_names[i]);
    MEMBERS(record, record_members);
    MEMBERS(out, out_members);
    MEMBERS(console, console_members);
    MEMBERS(wasmill, wasmill_members);
    JS_SetPropertyStr(js, math, "random", JS_NewCFunction(js, random_number, "random", 0));
    JS_SetPropertyStr(js, global, "console", console);
    JS_SetPropertyStr(js, global, "wasmill", wasmill);
    web_add_globals(js);
    JS_FreeValue(js, math);
    JS_FreeValue(js, global);
}

static JSModuleDef *no_other_module(JSContext *ctx, const char *name, void *opaque) {
    (void)opaque;
    JS_ThrowReferenceError(ctx, "import of '%s': a transform is one file; bundle it with its imports before you upload it", name);
    return NULL;
}

/* run_module compiles and runs the script. */
static void run_module(void) {
    const char *file, *code;
    size_t size = source_load(&file, &code);
    web_preload(js, code);
    JS_SetModuleLoaderFunc(runtime, NULL, no_other_module, NULL);
    JSValue module = JS_Eval(js, code, size, file, JS_EVAL_TYPE_MODULE | JS_EVAL_FLAG_COMPILE_ONLY);
    if (JS_IsException(module)) stop(exception());
    JSModuleDef *def = JS_VALUE_GET_PTR(module);
    JSValue done = JS_EvalFunction(js, module);
    const char *why = settle(&done);
    if (why != NULL) stop(why);
    JS_FreeValue(js, done);
    exports = JS_GetModuleNamespace(js, def);
}

/* read_fields turns the script's list of what it reads into the mask of the ABI. */
static void read_fields(void) {
    static const char *const names[] = {"key", "value", "headers", "timestamp"};
    JSValue list = JS_GetPropertyStr(js, exports, "fields");
    int64_t n = 0;
    if (!JS_IsUndefined(list)) {
        fields = 0;
        if (JS_GetLength(js, list, &n) < 0) stop(exception());
    }
    for (int64_t i = 0; i < n; i++) {
        wm_bytes name;
        JSValue v = JS_GetPropertyInt64(js, list, i);
        if (!text_of(v, &name)) stop(exception());
        int bit = 0;
        while (bit < 4 && !wm_equal(name, wm_str(names[bit]))) bit++;
        if (bit == 4) stop("export const fields: a list of \"key\", \"value\", \"headers\" and \"timestamp\"");
        fields |= 1u << bit;
        JS_FreeValue(js, v);
    }
    JS_FreeValue(js, list);
}

static void read_functions(void) {
    transform = JS_GetPropertyStr(js, exports, "transform");
    if (JS_IsFunction(js, transform)) return;
    each = JS_GetPropertyStr(js, exports, "each");
    if (!JS_IsFunction(js, each))
        stop("the script has no \"export function transform(record, out)\" or \"export function each(value, out)\"");
    transform = JS_GetPropertyStr(js, exports, "tombstone");
    read_paths(JS_GetPropertyStr(js, exports, "paths"));
}

WM_EXPORT("_initialize") void initialize(void) {
    __wasm_call_ctors();
    runtime = JS_NewRuntime();
    js = runtime == NULL ? NULL : JS_NewContext(runtime);
    if (js == NULL) stop("there is not enough memory for JavaScript");
    engine_prepare(js);
    JS_SetMaxStackSize(runtime, STACK_BYTES);
    JS_SetPromiseHook(runtime, count_promise, NULL);
    JS_SetHostPromiseRejectionTracker(runtime, track_rejection, NULL);
    texts[KEY] = texts[VALUE] = JS_UNDEFINED;
    add_globals();
    run_module();
    read_fields();
    read_functions();
    parameters_check(js, transform, each);
    numbers_settle();
}

WM_EXPORT("wasmill_fields_v1") uint32_t export_fields(void) {
    if (!wm_is_null(declaration)) wm_import_declare_fields(declaration.ptr, declaration.len);
    return fields;
}

WM_EXPORT("wasmill_stack_v1") uint64_t export_stack(void) { return profile_stack(runtime); }

static bool init(wm_bytes config) {
    JSValue function = JS_GetPropertyStr(js, exports, "init");
    if (JS_IsUndefined(function)) return true;
    char *copy = wm_alloc(config.len + 1);
    memcpy(copy, config.ptr, config.len);
    copy[config.len] = 0;
    JSValue parsed = JS_ParseJSON(js, copy, config.len, "<configuration>");
    JSValue result = JS_IsException(parsed) ? JS_EXCEPTION : JS_Call(js, function, JS_UNDEFINED, 1, &parsed);
    const char *why = settle(&result);
    numbers_settle();
    JS_FreeValue(js, result);
    JS_FreeValue(js, parsed);
    JS_FreeValue(js, function);
    if (why != NULL) wm_log(WM_ERROR, wm_str(why));
    return why == NULL;
}

/* check_drop returns why a record without an action was probably not meant to be dropped, or NULL. A falsy result is
 * that of "condition && out.keep()". */
static const char *check_drop(JSValueConst result) {
    if (JS_ToBool(js, result))
        return "transform returned a value, but called no method of out; call out.keep() or out.keepValue(value), or "
               "return nothing to drop the record";
    return pending_promises > 0 ? never_settles : NULL;
}

static JSValue call_script(void) {
    if (!wm_is_null(declaration) && (!wm_is_null(current->value) || current->is_timer)) {
        declared = frame_read(js, current->value.ptr);
        return JS_Call(js, each, JS_UNDEFINED, 3, (JSValue[]){declared, out, record});
    }
    if (!JS_IsUndefined(transform)) return JS_Call(js, transform, JS_UNDEFINED, 2, (JSValue[]){record, out});
    wm_keep(decisions);
    return JS_UNDEFINED;
}

static void clear(JSValue *v) {
    if (!JS_IsUndefined(*v)) JS_FreeValue(js, *v), *v = JS_UNDEFINED;
}

static void process(const wm_record *r, wm_out *o) {
    current = r;
    decisions = o;
    uint32_t actions = o->count;
    pending_promises = 0;
    JSValue result = call_script();
    const char *why = settle(&result);
    JSValue misuse = frame_take_misuse();
    if (!JS_IsUndefined(misuse)) why = describe_error(misuse), JS_FreeValue(js, misuse);
    if (why == NULL && o->count == actions) why = check_drop(result);
    clear(&result);
    clear(&declared);
    current = NULL;
    for (int i = KEY; i <= VALUE; i++) clear(&texts[i]);
    for (; lossy_texts != NULL; lossy_texts = lossy_texts->next) JS_FreeValue(js, lossy_texts->text);
    read_headers = false;
    numbers_reset();
    if (why != NULL) wm_fail(o, why);
}

WASMILL_INIT(init)
WASMILL_TRANSFORM(process)
