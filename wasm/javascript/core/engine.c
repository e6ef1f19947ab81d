/* QuickJS, with the changes of quickjs.sed and the code that needs its internal types. */
#include "buffers.h"
#include "date.h"
#include "frames.h"
#include "heap.h"
#include "json.h"
#include "numbers.h"
#include "source.h"

static JSValue json_stringify(JSContext *ctx, JSValueConst value); /* json_write.h */

/* frames_partial.h */
static void frame_copy_origin(JSValueConst to, JSValueConst from);
static int frame_check_member(JSContext *ctx, JSObject *object, JSAtom key);

/* objects.h */
static force_inline struct JSProperty *define_cached(JSValueConst target, JSAtom key, int flags);
static force_inline JSValue make_array(JSContext *ctx, JSValue *values, uint32_t count);
static JSValue make_array_like(JSContext *ctx, JSValueConst array, JSValueConst length);

/* text.h */
struct JSString;
static JSValue make_ascii(const char *text, size_t length);
static JSValue convert_ascii(JSValueConst value, bool to_lower);
static int find_narrow(struct JSString *text, struct JSString *part, int from);

/* QuickJS's interpreter lets opcodes.h go first. */
struct JSStackFrame;
static uint64_t run_common(struct JSStackFrame *frame, uint8_t *pc, JSValue *sp);
#define SWITCH(pc)                                    \
    next_instruction:;                                \
    uint64_t reached = run_common(sf, pc, sp);        \
    pc = (uint8_t *)(uintptr_t)reached;               \
    sp = (JSValue *)(uintptr_t)(reached >> 32 & ~1u); \
    if (reached >> 32 & 1) goto exception;            \
    switch (opcode = *pc++)
#define CASE(op) case op
#define DEFAULT default
#define BREAK ({ KEEP_APART(); goto next_instruction; })

#include <quickjs.c>

static_assert(JS_NAN_BOXING && JS_TAG_INT == 0);
static_assert(sizeof(JSMallocBlockHeader) == HEAP_HEADER);
static_assert(offsetof(JSMallocBlockHeader, block_size_idx) == offsetof(heap_block, collector));
static_assert(offsetof(JSMallocBlockHeader, ref_count) == HEAP_HEADER - sizeof(int));

#include "json_words.h"

#include "frames_partial.h"
#include "shapes.h"
#include "text.h"

#include "objects.h"

#include "buffers_read.h"
#include "json_read.h"
#include "json_write.h"

#include "builtins.h"
#include "frames_read.h"
#include "frames_write.h"
#include "opcodes.h"
#include "parameters.h"
#include "profile.h"
