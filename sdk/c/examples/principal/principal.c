/* Replaces each record's key with its authenticated producer, and rejects anonymous records. */
#include "../../wasmill.h"

static void transform(const wm_record *, wm_out *out) {
    wm_emission e = {.key = wm_principal(), .inherit_value = true, .inherit_headers = true};
    if (e.key.len == 0) wm_reject(out, 1, wm_str("the producer is anonymous"));
    else wm_emit(out, &e);
}

WASMILL_FIELDS(0)
WASMILL_TRANSFORM(transform)
