/* A guest that fails, for the test that its reason and place arrive. */
#include "../wasmill.h"

static void transform(const wm_record *r, wm_out *) {
    wm_log(WM_ERROR, wm_str("an error that it survives"));
    wm_assert(wm_is_null(r->value));
}

WASMILL_TRANSFORM(transform)
