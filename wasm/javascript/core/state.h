/* wasmill.state, a part of core.c. Only core-state.wasm has it, because its imports make a module stateful. */
#include "wasmill_state.h"

static JSValue state_get(JSContext *ctx, JSValueConst this, int argc, JSValueConst *argv, int as_bytes) {
    wm_bytes key;
    (void)this;
    if (too_many(&argc, argv, 1, "state.get(key) ?? fallback") || !bytes_of(argv[0], &key)) return JS_EXCEPTION;
    wm_bytes value = wm_state_get(key);
    return as_bytes && !wm_is_null(value) ? JS_NewUint8ArrayCopy(ctx, value.ptr, value.len) : text(value);
}

static JSValue state_put(JSContext *, JSValueConst this, int argc, JSValueConst *argv) {
    wm_bytes key, value;
    int64_t ttl = 0;
    (void)this;
    if (too_many(&argc, argv, 3, "state.put(key, value, ttlMs)")) return JS_EXCEPTION;
    if (!bytes_of(argv[0], &key) || !bytes_of(argv[1], &value)) return JS_EXCEPTION;
    if (!JS_IsUndefined(argv[2]) && !milliseconds_of(argv[2], "a time to live", &ttl)) return JS_EXCEPTION;
    if (JS_IsNull(argv[1]))
        wm_state_delete(key);
    else
        wm_state_put(key, value, ttl);
    return JS_UNDEFINED;
}

enum { DELETE_KEY, SET_TIMER, DELETE_TIMER };

static JSValue state_change(JSContext *, JSValueConst this, int argc, JSValueConst *argv, int which) {
    wm_bytes key;
    int64_t at = 0;
    (void)this;
    if (too_many(&argc, argv, which == DELETE_KEY ? 1 : 2, which == DELETE_KEY ? "state.delete(key)" : "a key and a time") ||
        !bytes_of(argv[0], &key))
        return JS_EXCEPTION;
    if (which != DELETE_KEY && !milliseconds_of(argv[1], "the time of a timer", &at)) return JS_EXCEPTION;
    if (which == DELETE_KEY) wm_state_delete(key);
    if (which == SET_TIMER) wm_set_timer(key, at);
    if (which == DELETE_TIMER) wm_delete_timer(key, at);
    return JS_UNDEFINED;
}

/* state_range(from, to, limit) returns a list of [key, value]. */
static JSValue state_range(JSContext *ctx, JSValueConst this, int argc, JSValueConst *argv, int as_bytes) {
    wm_bytes from = wm_str(""), to = from, key, value;
    int64_t limit = INT64_MAX;
    (void)this;
    if (too_many(&argc, argv, 3, "state.range(from, to, limit)") ||
        (!JS_IsUndefined(argv[0]) && !bytes_of(argv[0], &from)) || (!JS_IsUndefined(argv[1]) && !bytes_of(argv[1], &to)) ||
        (!JS_IsUndefined(argv[2]) && !integer_of(argv[2], "a limit", 0, MAX_SAFE_INTEGER, &limit)))
        return JS_EXCEPTION;
    JSValue list = JS_NewArray(ctx);
    for (uint32_t n = 0; n < limit && wm_state_next(&from, to, &key, &value); n++) {
        JSValue pair[2] = {as_bytes ? JS_NewUint8ArrayCopy(ctx, key.ptr, key.len) : text(key),
                           as_bytes ? JS_NewUint8ArrayCopy(ctx, value.ptr, value.len) : text(value)};
        if (JS_SetPropertyUint32(ctx, list, n, JS_NewArrayFrom(ctx, 2, pair)) < 0) {
            JS_FreeValue(ctx, list);
            return JS_EXCEPTION;
        }
    }
    return list;
}

static JSValue state_time(JSContext *ctx, JSValueConst this, int argc, JSValueConst *argv) {
    (void)this, (void)argc, (void)argv;
    return JS_NewInt64(ctx, wm_state_time());
}

static const JSCFunctionListEntry state_members[] = {
    JS_CFUNC_MAGIC_DEF("get", 1, state_get, false),
    JS_CFUNC_MAGIC_DEF("getBytes", 1, state_get, true),
    JS_CFUNC_DEF("put", 3, state_put),
    JS_CFUNC_MAGIC_DEF("delete", 2, state_change, DELETE_KEY),
    JS_CFUNC_MAGIC_DEF("range", 3, state_range, false),
    JS_CFUNC_MAGIC_DEF("rangeBytes", 3, state_range, true),
    JS_CFUNC_DEF("time", 0, state_time),
    JS_CFUNC_MAGIC_DEF("setTimer", 2, state_change, SET_TIMER),
    JS_CFUNC_MAGIC_DEF("deleteTimer", 2, state_change, DELETE_TIMER),
};
