/* The means of the engine's fast paths, a part of engine.c.
 *
 * Two things cost far more here than in native code. The engine is compiled for size, so it calls even the smallest
 * functions, and a call is metered. And each memory access has a bounds check, which is a taken branch. */
#pragma once

#include "quickjs.h"

#define force_inline inline __attribute__((always_inline))

/* cover_around checks the bounds of the bytes before and at p at once, and returns p. wazero then omits the checks of
 * constant offsets from the result. The asm keeps the compiler from choosing another base, and makes wazero see one value
 * in all reads of the local. In a function, the sizes would become constants too late to be offsets. */
#define cover_around(p, before, size)                            \
    ({                                                           \
        char *covered = (char *)(p) - (before);                  \
        __asm__("local.get %0\nlocal.set %0" : "+r"(covered));   \
        (void)((volatile char *)covered)[(before) + (size) - 1]; \
        (void *)(covered + (before));                            \
    })

#define cover(p, size) cover_around(p, 0, size)
#define COVER(p) ((typeof(p))cover(p, sizeof *(p)))

/* KEEP_APART keeps a branch back to the start of an interpreter's loop unconditional, and apart from the others. The meter
 * would otherwise charge every instruction as much as the longest one. */
#define KEEP_APART() __asm__ volatile("")

/* is_natural reports whether a value is an integer that is not negative. The bits of the value are then that integer. */
static force_inline bool is_natural(JSValueConst v) { return v <= INT32_MAX; }

/* NUMBER converts a value that is an integer or a float. */
#define NUMBER(v) (JS_VALUE_GET_TAG(v) == JS_TAG_INT ? JS_VALUE_GET_INT(v) : JS_VALUE_GET_FLOAT64(v))

static void free_within(JSValue v, int depth); /* objects.h */

/* release is JS_FreeValue. The reference count ends the header of a block, as engine.c asserts. */
static force_inline void release(JSValue v) {
    if (JS_VALUE_HAS_REF_COUNT(v) && --((int *)JS_VALUE_GET_PTR(v))[-1] <= 0) free_within(v, 0);
}

static force_inline void replace(JSValue *place, JSValue v) {
    JSValue old = *place;
    *place = v;
    release(old);
}
