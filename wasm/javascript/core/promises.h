/* Promises, a part of core.c. There are no timers and no I/O, so a promise settles during its call or never. */

static int32_t pending_promises; /* those that the call has created, minus those that it has settled */

/* The rejected promises that have no handler, latest first. */
typedef struct rejection {
    struct rejection *next;
    JSValue promise;
} rejection;
static rejection *unhandled;

/* With quickjs.sed, JS_PROMISE_HOOK_RESOLVE also reports rejections. */
static void count_promise(JSContext *, JSPromiseHookType type, JSValueConst, JSValueConst, void *) {
    pending_promises += (type == JS_PROMISE_HOOK_INIT) - (type == JS_PROMISE_HOOK_RESOLVE);
}

static void track_rejection(JSContext *ctx, JSValueConst promise, JSValueConst, bool handled, void *) {
    if (!handled) {
        rejection *r = js_malloc(ctx, sizeof *r);
        *r = (rejection){unhandled, JS_DupValue(ctx, promise)};
        unhandled = r;
        return;
    }
    for (rejection **link = &unhandled, *r; (r = *link) != NULL; link = &r->next) {
        if (JS_VALUE_GET_PTR(r->promise) != JS_VALUE_GET_PTR(promise)) continue;
        *link = r->next;
        JS_FreeValue(ctx, r->promise);
        return js_free(ctx, r);
    }
}

static const char never_settles[] = "a promise never settled; a script cannot wait for timers, I/O or later records";

/* settle runs all callbacks of promises, and replaces a result that is a promise with its value. It returns why the call
 * failed, or NULL. As in Node.js, a rejection without a handler is a failure. The broker discards a failed instance. */
static const char *settle(JSValue *result) {
    if (JS_IsException(*result)) return exception();
    for (JSContext *of; JS_IsJobPending(runtime);)
        if (JS_ExecutePendingJob(runtime, &of) < 0) return exception();
    JSPromiseStateEnum state = JS_IsObject(*result) ? JS_PromiseState(js, *result) : JS_PROMISE_NOT_A_PROMISE;
    if (state == JS_PROMISE_REJECTED || unhandled != NULL) {
        JS_Throw(js, JS_PromiseResult(js, state == JS_PROMISE_REJECTED ? *result : unhandled->promise));
        return exception();
    }
    if (state == JS_PROMISE_PENDING) return never_settles;
    if (state == JS_PROMISE_FULFILLED) {
        JSValue promise = *result;
        *result = JS_PromiseResult(js, promise);
        JS_FreeValue(js, promise);
    }
    return NULL;
}
