/* The key-value store and the event-time timers of a derivation's stage, one per source partition.
 *
 * A module that calls these functions runs only in derivations, and gets one record or timer per call. Its changes are
 * undone if it fails on the record or rejects it. Results are valid until the call ends. */
#ifndef WASMILL_STATE_H
#define WASMILL_STATE_H

#include "wasmill.h"

WM_IMPORT("state_get") int32_t wm_import_state_get(const void *key, uint32_t key_len, void *buf, uint32_t cap);
WM_IMPORT("state_put")
void wm_import_state_put(const void *key, uint32_t key_len, const void *value, uint32_t value_len, int64_t ttl_ms);
WM_IMPORT("state_delete") void wm_import_state_delete(const void *key, uint32_t key_len);
WM_IMPORT("state_range")
int32_t wm_import_state_range(const void *from, uint32_t from_len, const void *to, uint32_t to_len, void *buf, uint32_t cap);
WM_IMPORT("timer_set") void wm_import_timer_set(const void *key, uint32_t key_len, int64_t at);
WM_IMPORT("timer_delete") void wm_import_timer_delete(const void *key, uint32_t key_len, int64_t at);

/* wm_state_time is stream time: the greatest timestamp that the stage has processed in this partition. */
WM_IMPORT("state_time") int64_t wm_state_time(void);

/* wm_state_get returns the value of a key, or null if it is missing or has expired. */
static inline wm_bytes wm_state_get(wm_bytes key) {
    for (uint32_t cap = 64;;) {
        uint8_t *buf = (uint8_t *)wm_alloc(cap);
        int32_t len = wm_import_state_get(key.ptr, key.len, buf, cap);
        if (len < 0) return (wm_bytes){NULL, 0};
        if ((uint32_t)len <= cap) return (wm_bytes){buf, (uint32_t)len};
        cap = (uint32_t)len;
    }
}

/* wm_state_put stores a value that expires when stream time has advanced by ttl_ms, or never if that is 0. */
static inline void wm_state_put(wm_bytes key, wm_bytes value, int64_t ttl_ms) {
    wm_import_state_put(key.ptr, key.len, value.ptr, value.len, ttl_ms);
}

static inline void wm_state_delete(wm_bytes key) { wm_import_state_delete(key.ptr, key.len); }

/* wm_state_next finds the first entry with *from <= key < to, and moves *from past it. An empty to means no upper bound. */
static inline bool wm_state_next(wm_bytes *from, wm_bytes to, wm_bytes *key, wm_bytes *value) {
    for (uint32_t cap = 64, key_len;;) {
        uint8_t *buf = (uint8_t *)wm_alloc(cap);
        int32_t len = wm_import_state_range(from->ptr, from->len, to.ptr, to.len, buf, cap);
        if (len < 0) return false;
        if ((uint32_t)len > cap) {
            cap = (uint32_t)len;
            continue;
        }
        __builtin_memcpy(&key_len, buf, 4);
        __builtin_memmove(buf, buf + 4, key_len); /* makes room for the zero byte that ends the next key */
        buf[key_len] = 0;
        *key = (wm_bytes){buf, key_len};
        *from = (wm_bytes){buf, key_len + 1};
        *value = (wm_bytes){buf + 4 + key_len, (uint32_t)len - 4 - key_len};
        return true;
    }
}

/* wm_set_timer sets a timer. Once stream time reaches at, the transform gets a record with is_timer set, this key, and at as
 * its timestamp. Setting the same key and time again has no effect. */
static inline void wm_set_timer(wm_bytes key, int64_t at) { wm_import_timer_set(key.ptr, key.len, at); }

static inline void wm_delete_timer(wm_bytes key, int64_t at) { wm_import_timer_delete(key.ptr, key.len, at); }

#endif
