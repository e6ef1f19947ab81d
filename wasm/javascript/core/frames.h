/* The dynamic frames of sdk/spec/fields-v1.md, as JavaScript objects. */
#pragma once

#include "quickjs.h"

/* frame_declare takes the tree of the paths. Each of its objects has no prototype, its own path under the empty key, and for
 * each declared member another such object, or null at the end of a path. */
void frame_declare(JSContext *ctx, JSValue names);

/* frame_take_misuse returns the first error about undeclared members since its last call, or undefined. That error fails the
 * record even if the script has caught it. */
JSValue frame_take_misuse(void);

/* While frame_logging is set, the declared members of an object can be listed. */
extern bool frame_logging;

/* frame_read returns the object in a frame of the broker, or an empty object for NULL. The frame must be on the heap.
 * The objects of earlier frames lose their origins. */
JSValue frame_read(JSContext *ctx, const uint8_t *frame);

/* frame_is_root reports whether a value is the result of the latest frame_read, or a shallow copy of it. */
bool frame_is_root(JSValueConst value);

/* frame_write returns the frame of an object, with the members that JSON.stringify would write. It returns NULL after an
 * exception. Free the result with js_free. */
uint8_t *frame_write(JSContext *ctx, JSValueConst object, size_t *length);
