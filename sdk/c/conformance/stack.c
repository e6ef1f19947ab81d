/* A guest that takes 70 kB of its stack for each byte of the value. */
#include "../wasmill.h"

__attribute__((noinline)) static uint32_t descend(uint32_t levels) {
    volatile uint8_t frame[70000];
    frame[levels] = 1;
    return levels == 0 ? 0 : descend(levels - 1) + frame[levels];
}

static void transform(const wm_record *r, wm_out *out) {
    if (descend(r->value.len) == r->value.len) wm_keep(out);
}

WASMILL_TRANSFORM(transform)
