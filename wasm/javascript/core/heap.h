/* The allocator of QuickJS, a part of engine.c: malloc, with lists of recently freed small blocks in front of it.
 * A record frees about as many blocks as the next one needs. */
#include <malloc.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "stop.h"

/* The blocks in list i hold at least i * HEAP_STEP + HEAP_SMALLEST bytes, which are the sizes that malloc uses. */
enum { HEAP_STEP = 16, HEAP_SMALLEST = 12, HEAP_LISTS = 32, HEAP_MAX_LISTED = 256 };

typedef struct heap_block {
    struct heap_block *next;
    uint32_t listed; /* the length of the list from this block on */
} heap_block;

static heap_block *heap_lists[HEAP_LISTS];

/* heap_release returns the listed blocks to malloc, which can then merge them with their neighbors. */
__attribute__((noinline)) static void heap_release(void) {
    for (int i = 0; i < HEAP_LISTS; i++) {
        for (heap_block *b; (b = heap_lists[i]) != NULL; free(b)) heap_lists[i] = b->next;
    }
}

/* heap_realloc never returns NULL. A script would catch the exception, and blame a valid record for a full instance. */
__attribute__((noinline)) static void *heap_realloc(void *p, size_t size) {
    void *resized = realloc(p, size);
    if (resized != NULL) return resized;
    heap_release();
    if ((resized = realloc(p, size)) == NULL) stop("out of memory");
    return resized;
}

static inline void *heap_malloc(size_t size) {
    if (size <= (HEAP_LISTS - 1) * HEAP_STEP + HEAP_SMALLEST) {
        heap_block **list = &heap_lists[(size + HEAP_STEP - 1 - HEAP_SMALLEST) / HEAP_STEP], *b = *list;
        if (b != NULL) return *list = b->next, b;
    }
    return heap_realloc(NULL, size);
}

/* QuickJS has checked the product for overflow. */
static inline void *heap_calloc(size_t count, size_t size) {
    return memset(heap_malloc(count * size), 0, count * size);
}

static inline void heap_free(void *p) {
    size_t i = (malloc_usable_size(p) - HEAP_SMALLEST) / HEAP_STEP;
    if (i >= HEAP_LISTS) return free(p);
    heap_block *next = heap_lists[i], *b = p;
    uint32_t listed = next == NULL ? 0 : next->listed;
    if (listed == HEAP_MAX_LISTED) return free(p);
    *b = (heap_block){next, listed + 1};
    heap_lists[i] = b;
}
