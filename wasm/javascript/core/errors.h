/* The text of an exception, a part of core.c. It is one line, because it appears in tables, headers and protocol errors:
 *
 *     TypeError: no price at priceOf (prices.ts:3:9) at transform (index.ts:8:20) */

/* The broker truncates a message at MESSAGE_BYTES. The frames may take FRAMES_BYTES of them. */
enum { MESSAGE_BYTES = 1000, FRAMES_BYTES = 720 };

static bool contains(wm_bytes b, const char *part) { return wm_find(b, wm_str(part)) >= 0; }

/* is_engine_frame recognizes native functions, and the engine's own scripts, whose names are in angle brackets. */
static bool is_engine_frame(wm_bytes frame) {
    return contains(frame, " (native)") || contains(frame, " (missing)") || contains(frame, " (<") ||
           (wm_has_prefix(frame, wm_str("at <")) && !contains(frame, " ("));
}

/* join_frames writes the frames of a stack, and " ..." in place of those that repeat or that it omits. Without
 * all_packages, it omits the frames of packages, except for the innermost frame. It returns false if they do not fit. */
static bool join_frames(const char *stack, bool all_packages, char frames[FRAMES_BYTES]) {
    static const char gap[] = " ...";
    wm_bytes previous = {NULL, 0};
    size_t used = 0;
    bool in_gap = false;
    frames[0] = 0;
    while (*(stack += strspn(stack, " \n")) != 0) {
        wm_bytes frame = {(const uint8_t *)stack, (uint32_t)strcspn(stack, "\n")};
        stack += frame.len;
        if (!wm_has_prefix(frame, wm_str("at ")) || is_engine_frame(frame)) continue;
        bool omitted = wm_equal(frame, previous) || (!all_packages && used > 0 && contains(frame, "node_modules/"));
        bool fits = used + 1 + frame.len + sizeof gap <= FRAMES_BYTES;
        if (!omitted && fits)
            used += (size_t)snprintf(frames + used, FRAMES_BYTES - used, " %.*s", (int)frame.len, frame.ptr);
        else if (!in_gap)
            used += (size_t)snprintf(frames + used, FRAMES_BYTES - used, "%s", gap);
        if (!omitted && !fits) return false;
        in_gap = omitted;
        previous = frame;
    }
    return true;
}

/* text_or returns the text of a value, or otherwise if the conversion throws. */
static const char *text_or(JSValueConst v, const char *otherwise) {
    wm_bytes b;
    if (!JS_IsException(v) && text_of(v, &b)) return (const char *)b.ptr;
    JS_FreeValue(js, JS_GetException(js));
    return otherwise;
}

/* describe_error returns what a thrown value says, and its stack. A long message follows the stack instead. Only the
 * broker may truncate it, because it must recognize the secrets in it first. */
static const char *describe_error(JSValueConst e) {
    const char *what = text_or(e, "an exception that has no text");
    JSValue property = JS_IsError(e) ? JS_GetPropertyStr(js, e, "stack") : JS_UNDEFINED;
    const char *stack = text_or(property, "");
    JS_FreeValue(js, property);

    char frames[FRAMES_BYTES];
    if (!join_frames(stack, true, frames)) join_frames(stack, false, frames);
    size_t length = strlen(what), size = length + strlen(frames) + 1;
    size_t before = size > MESSAGE_BYTES ? strcspn(what, ":") : length;
    char *message = wm_alloc((uint32_t)size);
    snprintf(message, size, "%.*s%s%s", (int)before, what, frames, what + before);
    return message;
}

/* exception takes the pending exception and describes it. */
static const char *exception(void) {
    JSValue e = JS_GetException(js);
    const char *message = describe_error(e);
    JS_FreeValue(js, e);
    return message;
}
