/* QuickJS, with the changes of quickjs.sed and the code that needs its internal types. */
#include "buffers.h"
#include "date.h"
#include "frames.h"
#include "heap.h"
#include "hot.h"
#include "json.h"
#include "numbers.h"
#include "source.h"

static JSValue json_stringify(JSContext *ctx, JSValueConst value); /* json_write.h */

/* frames_partial.h */
static void frame_copy_origin(JSValueConst to, JSValueConst from);
static int frame_check_member(JSContext *ctx, JSObject *object, JSAtom key);

#include <quickjs.c>

static_assert(sizeof(JSMallocBlockHeader) == HEAP_HEADER);
static_assert(offsetof(JSMallocBlockHeader, ref_count) == HEAP_HEADER - sizeof(int));

#include "json_words.h"

#include "buffers_read.h"
#include "json_read.h"
#include "json_write.h"

#include "frames_partial.h"
#include "frames_read.h"
#include "frames_write.h"
#include "profile.h"
