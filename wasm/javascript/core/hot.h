/* Shortcuts for the interpreter's most frequent work, a part of engine.c that quickjs.sed puts to use. The engine is
 * compiled for size, so it calls even the smallest functions, and a metered call costs more than their bodies. */

#define force_inline inline __attribute__((always_inline))

static void js_free_value_rt(JSRuntime *rt, JSValue v);

/* release_value is JS_FreeValueRT. The reference count ends the header of a block, as engine.c asserts. */
static force_inline void release_value(JSRuntime *rt, JSValue v) {
    if (JS_VALUE_HAS_REF_COUNT(v) && --((int *)JS_VALUE_GET_PTR(v))[-1] <= 0) js_free_value_rt(rt, v);
}

/* widen_operands converts the integer of an integer and a float, for which QuickJS has no fast path. */
static force_inline void widen_operands(JSValue operands[2]) {
    for (int i = 0; i < 2; i++)
        if (JS_VALUE_GET_TAG(operands[i]) == JS_TAG_INT && JS_TAG_IS_FLOAT64(JS_VALUE_GET_TAG(operands[1 - i])))
            operands[i] = __JS_NewFloat64(JS_VALUE_GET_INT(operands[i]));
}
