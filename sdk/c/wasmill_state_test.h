/* The store and the timers of wasmill_state.h, for native tests. Include it in place of wasmill_test.h:
 *
 *     wmt_run_at(1000, "ann", "visit");
 *     wmt_run_at(62000, "bob", "visit");
 *     wmt_check(wmt_fire_timer());
 *     wmt_check(wm_equal(wmt_output(0).key, wm_str("ann")));
 */
#ifndef WASMILL_STATE_TEST_H
#define WASMILL_STATE_TEST_H

#include <string.h>

#include "wasmill_state.h"
#include "wasmill_test.h"

/* The state is a list of changes, newest first, so that a call is undone by removing its changes. */
typedef struct wmt_change {
    struct wmt_change *older;
    bool is_timer, deleted;
    int64_t at, ttl_ms; /* when the timer is due, or when the value was stored */
    wm_bytes key, value;
} wmt_change;

static struct {
    wmt_change *newest;
    int64_t time;
    bool in_call;
} wmt_state = {NULL, INT64_MIN, false};

static inline void wmt_require(bool holds, const char *what) {
    if (holds) return;
    fprintf(stderr, "the transform traps: %s\n", what);
    abort();
}

static inline wm_bytes wmt_state_key(const void *key, uint32_t len) {
    wmt_require(wmt_state.in_call, "state exists only while a derivation processes a record; use wmt_run_at");
    wmt_require(len <= 4096, "a state key has more than 4096 bytes");
    return (wm_bytes){(const uint8_t *)key, len};
}

static inline int wmt_compare(wm_bytes a, wm_bytes b) {
    int order = a.len > 0 && b.len > 0 ? memcmp(a.ptr, b.ptr, a.len < b.len ? a.len : b.len) : 0;
    return order != 0 ? order : (a.len > b.len) - (a.len < b.len);
}

static inline wmt_change *wmt_add_change(bool is_timer, int64_t at, wm_bytes key, const void *value, uint32_t len) {
    wmt_change *c = (wmt_change *)malloc(sizeof *c + key.len + len);
    if (c == NULL) abort();
    uint8_t *bytes = (uint8_t *)(c + 1);
    if (key.len > 0) memcpy(bytes, key.ptr, key.len);
    if (len > 0) memcpy(bytes + key.len, value, len);
    *c = (wmt_change){wmt_state.newest, is_timer, false, at, 0, {bytes, key.len}, {bytes + key.len, len}};
    return wmt_state.newest = c;
}

/* wmt_is_live says that a change is the newest of its value or timer, and that it has not deleted it or expired. */
static inline bool wmt_is_live(const wmt_change *c) {
    for (const wmt_change *n = wmt_state.newest; n != c; n = n->older)
        if (n->is_timer == c->is_timer && (!c->is_timer || n->at == c->at) && wmt_compare(n->key, c->key) == 0) return false;
    return !c->deleted && (c->ttl_ms == 0 || wmt_state.time - c->at < c->ttl_ms);
}

/* wmt_stored returns a value of the state, or null if it is missing or has expired. */
static inline wm_bytes wmt_stored(wm_bytes key) {
    for (const wmt_change *c = wmt_state.newest; c != NULL; c = c->older)
        if (!c->is_timer && wmt_compare(c->key, key) == 0) return wmt_is_live(c) ? c->value : (wm_bytes){NULL, 0};
    return (wm_bytes){NULL, 0};
}

/* ---- The broker's functions ----------------------------------------------------------- */

int64_t wm_state_time(void) { return wmt_state.time; }

int32_t wm_import_state_get(const void *key, uint32_t key_len, void *buf, uint32_t cap) {
    wm_bytes value = wmt_stored(wmt_state_key(key, key_len));
    if (wm_is_null(value)) return -1;
    if (value.len <= cap) memcpy(buf, value.ptr, value.len);
    return (int32_t)value.len;
}

void wm_import_state_put(const void *key, uint32_t key_len, const void *value, uint32_t value_len, int64_t ttl_ms) {
    wmt_require(value_len <= 1 << 20 && ttl_ms >= 0, "a state value has more than 1 MiB, or a negative time to live");
    wmt_add_change(false, wmt_state.time, wmt_state_key(key, key_len), value, value_len)->ttl_ms = ttl_ms;
}

void wm_import_state_delete(const void *key, uint32_t key_len) {
    wmt_add_change(false, 0, wmt_state_key(key, key_len), NULL, 0)->deleted = true;
}

int32_t wm_import_state_range(const void *from, uint32_t from_len, const void *to, uint32_t to_len, void *buf, uint32_t cap) {
    wm_bytes low = {(const uint8_t *)from, from_len}, high = {(const uint8_t *)to, to_len};
    const wmt_change *first = NULL;
    for (const wmt_change *c = wmt_state.newest; c != NULL; c = c->older) {
        if (c->is_timer || wmt_compare(c->key, low) < 0 || (to_len > 0 && wmt_compare(c->key, high) >= 0)) continue;
        if ((first == NULL || wmt_compare(c->key, first->key) < 0) && wmt_is_live(c)) first = c;
    }
    if (first == NULL) return -1;
    uint32_t len = 4 + first->key.len + first->value.len;
    if (len <= cap) {
        memcpy(buf, &first->key.len, 4);
        memcpy((uint8_t *)buf + 4, first->key.ptr, len - 4); /* the value follows the key */
    }
    return (int32_t)len;
}

void wm_import_timer_set(const void *key, uint32_t key_len, int64_t at) {
    wmt_add_change(true, at, wmt_state_key(key, key_len), NULL, 0);
}

void wm_import_timer_delete(const void *key, uint32_t key_len, int64_t at) {
    wmt_add_change(true, at, wmt_state_key(key, key_len), NULL, 0)->deleted = true;
}

/* ---- Running -------------------------------------------------------------------------- */

/* wmt_run_stateful takes one record through the transform as a derivation does. A rejection undoes its changes. */
static inline wmt_verdict wmt_run_stateful(wm_record record) {
    static wm_record r;
    wmt_change *before = wmt_state.newest;
    int64_t time = wmt_state.time;
    r = record;
    if (r.timestamp > time) wmt_state.time = r.timestamp;
    wmt.batch.place = WM_DERIVATION;
    wmt.batch.base_timestamp = r.timestamp;
    wmt_state.in_call = true;
    wmt_run_batch(&r, 1);
    wmt_state.in_call = false;
    if (wmt_became(0) != WMT_REJECTED) return wmt_became(0);
    for (wmt_state.time = time; wmt_state.newest != before;) {
        wmt_change *undone = wmt_state.newest;
        wmt_state.newest = undone->older;
        free(undone);
    }
    return WMT_REJECTED;
}

/* wmt_run_at is wmt_run for a stateful transform. A broker then fires all timers that are due: call wmt_fire_timer. */
static inline wmt_verdict wmt_run_at(int64_t timestamp, const char *key, const char *value) {
    return wmt_run_stateful((wm_record){.key = key == NULL ? (wm_bytes){NULL, 0} : wm_str(key),
                                        .value = value == NULL ? (wm_bytes){NULL, 0} : wm_str(value),
                                        .timestamp = timestamp});
}

/* wmt_fire_timer runs the first timer that is due, by time and then by key. It returns false if there is none. */
static inline bool wmt_fire_timer(void) {
    const wmt_change *first = NULL;
    for (const wmt_change *c = wmt_state.newest; c != NULL; c = c->older) {
        if (!c->is_timer || c->at > wmt_state.time || !wmt_is_live(c)) continue;
        if (first == NULL || c->at < first->at || (c->at == first->at && wmt_compare(c->key, first->key) < 0)) first = c;
    }
    if (first == NULL) return false;
    wmt_add_change(true, first->at, first->key, NULL, 0)->deleted = true;
    wmt_run_stateful((wm_record){.key = first->key, .timestamp = first->at, .offset = -1, .is_timer = true});
    return true;
}

#endif
