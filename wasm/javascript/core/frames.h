/* The dynamic frames of sdk/spec/fields-v1.md, as JavaScript objects. */
#pragma once

#include "quickjs.h"

/* frame_read returns the object in a frame of the broker, or an empty object for NULL. The frame must be on the heap.
 * The objects of earlier frames lose their origins. */
JSValue frame_read(JSContext *ctx, const uint8_t *frame);

/* frame_is_root reports whether a value is the result of the latest frame_read, or a shallow copy of it. */
bool frame_is_root(JSValueConst value);

/* frame_write returns the frame of an object, with the members that JSON.stringify would write. It returns NULL after an
 * exception. Free the result with js_free. */
uint8_t *frame_write(JSContext *ctx, JSValueConst object, size_t *length);
