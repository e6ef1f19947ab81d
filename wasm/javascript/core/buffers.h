/* The bytes of buffers and their views. QuickJS's own accessors do not take a DataView, and return a stale length for a
 * view that follows a resizable buffer. */
#include "quickjs.h"

/* buffer_is_binary reports whether a value is an ArrayBuffer, a SharedArrayBuffer, a DataView or a typed array. */
bool buffer_is_binary(JSValueConst value);

/* buffer_bytes returns the bytes of a binary value, which are valid until JavaScript runs. It throws and returns NULL
 * for any other value, a detached buffer, and a view that is out of bounds. */
uint8_t *buffer_bytes(JSContext *ctx, JSValueConst value, size_t *length);
