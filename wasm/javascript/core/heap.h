/* The allocator of QuickJS, a part of engine.c: malloc, with lists of recently freed small blocks in front of it.
 * A record frees about as many blocks as the next one needs. */
#include <malloc.h>
#include <stdckdint.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "stop.h"

/* The blocks in list i hold at least i * HEAP_STEP + HEAP_SMALLEST bytes, which are the sizes that malloc uses. */
enum { HEAP_STEP = 16, HEAP_SMALLEST = 12, HEAP_LISTS = 32, HEAP_MAX_LISTED = 256 };

/* QuickJS keeps a reference count and other fields in this many bytes before each pointer that it gets. */
enum { HEAP_HEADER = 8 };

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
    if (ckd_add(&size, size, HEAP_HEADER)) stop("out of memory");
    char *block = p == NULL ? NULL : (char *)p - HEAP_HEADER, *resized = realloc(block, size);
    if (resized == NULL) {
        heap_release();
        if ((resized = realloc(block, size)) == NULL) stop("out of memory");
    }
    return resized + HEAP_HEADER;
}

static inline void *heap_malloc(size_t size) {
    if (size <= (HEAP_LISTS - 1) * HEAP_STEP + HEAP_SMALLEST - HEAP_HEADER) {
        heap_block **list = &heap_lists[(size + HEAP_HEADER + HEAP_STEP - 1 - HEAP_SMALLEST) / HEAP_STEP], *b = *list;
        if (b != NULL) return *list = b->next, (char *)b + HEAP_HEADER;
    }
    return heap_realloc(NULL, size);
}

/* QuickJS has checked the product for overflow. */
static inline void *heap_calloc(size_t count, size_t size) {
    return memset(heap_malloc(count * size), 0, count * size);
}

static inline void heap_free(void *p) {
    heap_block *b = (heap_block *)((char *)p - HEAP_HEADER);
    size_t i = (malloc_usable_size(b) - HEAP_SMALLEST) / HEAP_STEP;
    if (i >= HEAP_LISTS) return free(b);
    heap_block *next = heap_lists[i];
    uint32_t listed = next == NULL ? 0 : next->listed;
    if (listed == HEAP_MAX_LISTED) return free(b);
    *b = (heap_block){next, listed + 1};
    heap_lists[i] = b;
}
