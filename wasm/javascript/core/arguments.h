/* The checks of arguments, a part of core.c. JavaScript converts almost anything to a number or a string, and ignores
 * surplus arguments, so a mistake would otherwise store a wrong record. Each function throws if it reports a mistake. */

/* too_many ignores the index and the array that forEach and map pass to a callback, and removes them from the count. */
static bool too_many(int *argc, JSValueConst *argv, int most, const char *usage) {
    if (*argc == 3 && JS_IsNumber(argv[1]) && JS_IsArray(argv[2])) *argc = 1;
    for (int i = most; i < *argc; i++)
        if (!JS_IsUndefined(argv[i])) return JS_ThrowTypeError(js, "too many arguments; use %s", usage), true;
    return false;
}

static bool string_of(JSValueConst v, const char *what, wm_bytes *b) {
    if (JS_IsString(v)) return text_of(v, b);
    JS_ThrowTypeError(js, "%s must be a string", what);
    return false;
}

static bool integer_of(JSValueConst v, const char *what, int64_t least, int64_t most, int64_t *n) {
    double d;
    if (JS_IsNumber(v) && JS_ToFloat64(js, &d, v) == 0 && d >= least && d <= most && d == (*n = (int64_t)d)) return true;
    JS_ThrowRangeError(js, "%s must be an integer from %lld to %lld", what, least, most);
    return false;
}

#define MAX_SAFE_INTEGER ((1LL << 53) - 1)

/* milliseconds_of accepts a number, and an object that has one as its value, such as a valid Date. */
static bool milliseconds_of(JSValueConst v, const char *what, int64_t *ms) {
    double d = __builtin_nan("");
    if ((JS_IsNumber(v) || (JS_IsObject(v) && !JS_IsArray(v))) && JS_ToFloat64(js, &d, v) < 0) return false;
    if (d > -0x1p63 && d < 0x1p63) return *ms = (int64_t)d, true;
    JS_ThrowTypeError(js, "%s must be a number of milliseconds; convert text with Date.parse, and check the result", what);
    return false;
}

/* opaque_kind describes a value whose content JSON would replace with {}. It returns NULL for other values. */
static const char *opaque_kind(JSValueConst v) {
    if (JS_GetClassID(v) == plain_class) return JS_VALUE_GET_PTR(v) == JS_VALUE_GET_PTR(record) ? "the record; use record.json()" : NULL;
    if (JS_IsPromise(v)) return "a promise; await it";
    if (JS_IsMap(v)) return "a Map; convert it with Object.fromEntries";
    if (JS_IsSet(v)) return "a Set; convert it with Array.from";
    return JS_IsError(v) ? "an Error; use its message" : NULL;
}
