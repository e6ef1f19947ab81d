/* QuickJS, with the changes of quickjs.sed and the code that needs its internal types. */
#include "buffers.h"
#include "date.h"
#include "heap.h"
#include "json.h"
#include "numbers.h"

static JSValue json_stringify(JSContext *ctx, JSValueConst value); /* json_write.h */

#include <quickjs.c>

#include "json_words.h"

#include "buffers_read.h"
#include "json_read.h"
#include "json_write.h"
