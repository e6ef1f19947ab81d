/* Reads lookup tables: compacted topics that the stage names in its tables option, or in the "table" key of its
 * configuration. A module that calls wm_table_get needs the tables capability. */
#ifndef WASMILL_TABLE_H
#define WASMILL_TABLE_H

#include "wasmill.h"

WM_IMPORT("table_get")
int32_t wm_import_table_get(const void *table, uint32_t table_len, const void *key, uint32_t key_len, void *buf, uint32_t cap);

/* wm_table_get returns the row with a key, or null if it is missing or deleted, or if the key is null. A row with a
 * registered schema is returned as JSON. The row is valid until the call ends. */
static inline wm_bytes wm_table_get(wm_bytes table, wm_bytes key) {
    uint8_t small[256];
    int32_t len = wm_is_null(key) ? -1 : wm_import_table_get(table.ptr, table.len, key.ptr, key.len, small, sizeof small);
    if (len < 0) return (wm_bytes){NULL, 0};
    uint8_t *row = (uint8_t *)wm_alloc((uint32_t)len);
    if ((uint32_t)len <= sizeof small) __builtin_memcpy(row, small, (uint32_t)len);
    else wm_import_table_get(table.ptr, table.len, key.ptr, key.len, row, (uint32_t)len); /* gets the same row */
    return (wm_bytes){row, (uint32_t)len};
}

#endif
