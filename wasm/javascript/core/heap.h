/* The allocator of QuickJS, a part of engine.c: malloc, with lists of recently freed small blocks in front of it.
 * A record frees about as many blocks as the next one needs. */
#include <stdckdint.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "hot.h"
#include "stop.h"

/* The blocks of class i have i * HEAP_STEP + HEAP_SMALLEST bytes, which are the sizes that malloc uses. */
enum { HEAP_STEP = 16, HEAP_SMALLEST = 12, HEAP_LARGE = 32, HEAP_MAX_LISTED = 256 };

/* The header before each pointer. QuickJS keeps a reference count and other fields in it. */
typedef struct __attribute__((may_alias)) heap_block {
    uint16_t class; /* HEAP_LARGE for all other sizes */
    uint16_t collector;
    struct heap_block *next; /* in place of the reference count */
} heap_block;

enum { HEAP_HEADER = sizeof(heap_block), HEAP_LEAST = HEAP_SMALLEST - HEAP_HEADER };

typedef struct {
    heap_block *first;
    uint32_t length;
} heap_list;

static heap_list heap_lists[HEAP_LARGE + 1] = {[HEAP_LARGE].length = HEAP_MAX_LISTED}; /* it takes no block */

/* The blocks that can still be taken from malloc before cycles are collected, and those that have been. */
static int32_t heap_allowance = 1 << 15, heap_blocks;

/* COVER_BLOCK covers a struct on the heap, with its header. */
#define COVER_BLOCK(p) ((typeof(p))cover_around(p, HEAP_HEADER, sizeof *(p)))

static force_inline size_t heap_class(size_t size) {
    return size <= (HEAP_LARGE - 1) * HEAP_STEP + HEAP_LEAST ? (size + HEAP_STEP - 1 - HEAP_LEAST) / HEAP_STEP : HEAP_LARGE;
}

__attribute__((noinline)) static void heap_return(heap_block *b) {
    heap_blocks--, heap_allowance++;
    free(b);
}

/* heap_release returns the listed blocks to malloc, which can then merge them with their neighbors. */
__attribute__((noinline)) static void heap_release(void) {
    for (heap_list *list = heap_lists; list < heap_lists + HEAP_LARGE; list++->length = 0) {
        for (heap_block *b; (b = list->first) != NULL; heap_return(b)) list->first = b->next;
    }
}

__attribute__((noinline)) static void collect_cycles(JSRuntime *rt) {
    JS_RunGC(rt);
    int32_t live = heap_blocks;
    for (int i = 0; i < HEAP_LARGE; i++) live -= (int32_t)heap_lists[i].length;
    heap_allowance = live / 2;
}

/* heap_obtain is realloc. It never returns NULL: a script would catch the exception, and blame a valid record for a full
 * instance. */
__attribute__((noinline)) static void *heap_obtain(heap_block *block, size_t size) {
    size_t class = heap_class(size);
    if (ckd_add(&size, class == HEAP_LARGE ? size : class * HEAP_STEP + HEAP_LEAST, HEAP_HEADER)) stop("out of memory");
    heap_block *resized = realloc(block, size);
    if (resized == NULL) {
        heap_release();
        if ((resized = realloc(block, size)) == NULL) stop("out of memory");
    }
    if (block == NULL) heap_blocks++, heap_allowance--;
    resized->class = (uint16_t)class;
    return resized + 1;
}

static force_inline void *heap_malloc(size_t size) {
    heap_list *list = COVER(&heap_lists[heap_class(size)]);
    heap_block *b = list->first;
    if (b == NULL) return heap_obtain(NULL, size);
    list->first = b->next;
    list->length--;
    return b + 1;
}

static force_inline void heap_free(void *p) {
    heap_block *b = COVER((heap_block *)p - 1);
    heap_list *list = COVER(&heap_lists[b->class]);
    if (list->length == HEAP_MAX_LISTED) return heap_return(b);
    b->next = list->first;
    list->first = b;
    list->length++;
}

/* heap_realloc keeps QuickJS's part of the header. */
static void *heap_realloc(void *p, size_t size) {
    heap_block *from = COVER((heap_block *)p - 1);
    size_t class = heap_class(size);
    if (class == HEAP_LARGE || from->class == HEAP_LARGE) return heap_obtain(from, size);
    if (class <= from->class) return p;
    heap_block *to = (heap_block *)heap_malloc(size) - 1;
    memcpy(to, from, from->class * HEAP_STEP + HEAP_SMALLEST);
    to->class = (uint16_t)class;
    heap_free(p);
    return to + 1;
}
