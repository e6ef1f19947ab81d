/* The lookup tables of wasmill_table.h, for native tests. Include it in place of wasmill_test.h:
 *
 *     wmt_set_row("users", "ann", "{\"city\":\"Paris\"}");
 *     wmt_check(wmt_run("ann", "visit") == WMT_CHANGED);
 */
#ifndef WASMILL_TABLE_TEST_H
#define WASMILL_TABLE_TEST_H

#include "wasmill_table.h"
#include "wasmill_test.h"

/* The rows of all tables, newest first. */
static struct wmt_row {
    struct wmt_row *older;
    wm_bytes table, key, value;
} *wmt_rows;

/* wmt_set_row sets a row, or deletes it if value is NULL. Either creates the table. The strings are not copied. */
static inline void wmt_set_row(const char *table, const char *key, const char *value) {
    struct wmt_row *row = (struct wmt_row *)malloc(sizeof *row);
    if (row == NULL) abort();
    *row = (struct wmt_row){wmt_rows, wm_str(table), wm_str(key), value == NULL ? (wm_bytes){NULL, 0} : wm_str(value)};
    wmt_rows = row;
}

int32_t wm_import_table_get(const void *table, uint32_t table_len, const void *key, uint32_t key_len, void *buf, uint32_t cap) {
    wm_bytes name = {(const uint8_t *)table, table_len}, wanted = {(const uint8_t *)key, key_len};
    bool known = false;
    wmt_checked(wmt.out.record != NULL, "tables are available only while a record or a timer is processed", "the transform traps", 0);
    for (const struct wmt_row *row = wmt_rows; row != NULL; row = row->older) {
        if (!wm_equal(row->table, name)) continue;
        known = true;
        if (!wm_equal(row->key, wanted)) continue;
        if (wm_is_null(row->value)) return -1;
        if (row->value.len <= cap) __builtin_memcpy(buf, row->value.ptr, row->value.len);
        return (int32_t)row->value.len;
    }
    wmt_checked(known, "there is no such table; use wmt_set_row", "the transform traps", 0);
    return -1;
}

#endif
