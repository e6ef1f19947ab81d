/* Fast paths for JSON. They handle plain data and never throw. For everything else, including errors, the caller uses
 * QuickJS's own parser or serializer, so scripts get the same results either way. */
#include "quickjs.h"

/* json_read parses text, which must be on the heap and be followed by a zero byte. It returns undefined if the caller
 * must parse the text. */
JSValue json_read(JSContext *ctx, const char *text, size_t length);

/* json_write returns what JSON.stringify(value) returns, as UTF-8, or NULL if the caller must serialize the value. It
 * runs no JavaScript. Free the result with js_free. */
char *json_write(JSContext *ctx, JSValueConst value, size_t *length);
