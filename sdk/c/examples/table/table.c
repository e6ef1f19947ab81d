/* Replaces each record's value with the row that a table has for its key, and drops records without a row. */
#include "../../wasmill_table.h"

static wm_bytes table;

static bool init(wm_bytes) {
    table = wm_config("table");
    if (wm_is_null(table)) wm_log(WM_ERROR, wm_str("the configuration needs a \"table\""));
    return !wm_is_null(table);
}

static void transform(const wm_record *r, wm_out *out) {
    wm_bytes row = wm_table_get(table, r->key);
    if (!wm_is_null(row)) wm_keep_value(out, row);
}

WASMILL_FIELDS(WM_KEY)
WASMILL_INIT(init)
WASMILL_TRANSFORM(transform)
