/* wasmill_test.h: runs a transform natively and without a broker, to test and debug it. A test is a program of its own:
 *
 *     #include "wasmill_test.h"
 *
 *     int main(void) {
 *         wmt_check(wmt_start("{\"prefix\":\"eu-\",\"topic\":\"orders-eu\"}"));
 *         wmt_check(wmt_run("eu-1", "a") == WMT_ROUTED);
 *         wmt_check(wm_equal(wmt_output(0).topic, wm_str("orders-eu")));
 *         return wmt_failures();
 *     }
 *
 *     clang -g -o test test.c transform.c && ./test
 *
 * Add -fsanitize=address to find what is read or written outside of its place. What the transform logs goes to standard error.
 */
#ifndef WASMILL_TEST_H
#define WASMILL_TEST_H

#ifdef __wasm__
#error "wasmill_test.h is for tests, which are compiled for the machine that they run on"
#endif

#include <stdio.h>
#include <stdlib.h>

#include "wasmill_json.h"

/* What became of a record in its own topic. */
typedef enum { WMT_DROPPED, WMT_KEPT, WMT_CHANGED, WMT_ROUTED, WMT_REJECTED } wmt_verdict;

typedef struct {
    char name[65];
    int64_t value;
} wmt_metric;

/* What the broker offers to the transform, to be set before a run, and what the transform did with it. */
static struct {
    wm_batch batch; /* topic, partition, place and time */
    uint64_t seed;  /* of wm_random */
    const char *principal; /* the producer; only write pipelines can read it */

    char log[4097]; /* the last line */
    wmt_metric metrics[64];
    const wm_record *records;
    wm_action *list;
    wm_out out;
    wm_bytes config;
    int failures;
} wmt = {.batch = {.topic = {(const uint8_t *)"test", 4}}, .seed = 1};

/* What the transform's own file defines. Only the function for the records must be there. */
void wm_export_record(const wm_record *r, wm_out *out);
__attribute__((weak)) uint32_t wm_export_fields(void) { return WM_ALL; }
__attribute__((weak)) uint32_t wm_export_init(const uint8_t *config, uint32_t len) { return (void)config, (void)len, 0; }

/* wmt_check counts and shows conditions that do not hold. */
#define wmt_check(condition) wmt_checked(condition, "check failed: " #condition, __FILE__, __LINE__)

static inline bool wmt_checked(bool holds, const char *what, const char *file, int line) {
    if (!holds) {
        fprintf(stderr, "%s:%d: %s\n", file, line, what);
        wmt.failures++;
    }
    return holds;
}

/* wmt_failures is what main returns: 0 when all checks held. It says so. */
static inline int wmt_failures(void) {
    if (wmt.failures > 0) fprintf(stderr, "%d failed\n", wmt.failures);
    else fprintf(stderr, "all checks hold\n");
    return wmt.failures > 0;
}

/* ---- The broker's functions ----------------------------------------------------------- */

void wm_import_log(int32_t level, const void *ptr, uint32_t len) {
    static const char *const levels[] = {"debug", "info", "warn", "error"};
    snprintf(wmt.log, sizeof wmt.log, "%.*s", (int)len, (const char *)ptr);
    fprintf(stderr, "log %s: %s\n", levels[level & 3], wmt.log);
}

int32_t wm_import_config_get(const void *key, uint32_t key_len, void *buf, uint32_t cap) {
    wm_json_items all = {.text = wmt.config};
    wm_bytes wanted = {(const uint8_t *)key, key_len}, name, value, text = {NULL, 0};
    while (wm_json_next(&all, &name, &value))
        if (wm_equal(wm_json_text(name), wanted)) text = wm_json_text(value);
    if (wm_is_null(text)) return -1;
    if (text.len <= cap) __builtin_memcpy(buf, text.ptr, text.len);
    return (int32_t)text.len;
}

void wm_import_metric_add(const void *name, uint32_t len, int64_t delta) {
    wm_bytes wanted = {(const uint8_t *)name, len};
    for (wmt_metric *m = wmt.metrics; m < wmt.metrics + 64; m++) {
        if (m->name[0] == 0) snprintf(m->name, sizeof m->name, "%.*s", (int)len, (const char *)name);
        if (!wm_equal(wm_str(m->name), wanted)) continue;
        m->value += delta;
        return;
    }
}

int32_t wm_import_principal(void *buf, uint32_t cap) {
    if (wmt.principal == NULL || wmt.out.record == NULL || wmt.batch.place != WM_WRITE) return 0;
    uint32_t len = wm_strlen(wmt.principal);
    if (len > 0 && len <= cap) __builtin_memcpy(buf, wmt.principal, len);
    return (int32_t)len;
}

int64_t wm_import_now(void) { return wmt.batch.base_timestamp; }

void wm_import_random(void *ptr, uint32_t len) {
    for (uint8_t *p = (uint8_t *)ptr; len > 0; len--) {
        wmt.seed = wmt.seed * 6364136223846793005u + 1442695040888963407u;
        *p++ = (uint8_t)(wmt.seed >> 56);
    }
}

/* ---- Running -------------------------------------------------------------------------- */

/* wmt_start configures the transform with a JSON object, and returns whether it accepts that. wmt.log says why not. */
static inline bool wmt_start(const char *config) {
    wmt.config = wm_str(config);
    return wm_export_init(wmt.config.ptr, wmt.config.len) == 0;
}

/* wmt_is_here says that an action leaves its record in the topic, and in the partition if it names one. */
static inline bool wmt_is_here(const wm_action *a) {
    bool topic = a->topic.len == 0 || wm_equal(a->topic, wmt.batch.topic);
    return topic && ((a->flags & 1) == 0 || a->partition == wmt.batch.partition);
}

/* wmt_check_rules looks for decisions that a broker would not take. */
static inline void wmt_check_rules(uint32_t record) {
    uint32_t all = 0, kept = 0, rejected = 0;
    for (const wm_action *a = wmt.out.list; a < wmt.out.list + wmt.out.count; a++) {
        if (a->record != record) continue;
        all++;
        kept += a->kind == WM_KIND_KEEP;
        rejected += a->kind == WM_KIND_REJECT;
        wmt_checked(a->kind != WM_KIND_ROUTE || !wmt_is_here(a), "a record is routed to where it is", "record", (int)record);
    }
    wmt_checked(kept <= 1, "a record is kept twice", "record", (int)record);
    wmt_checked(rejected == 0 || all == 1, "a record is rejected, and something else too", "record", (int)record);
}

/* wmt_run_batch takes records through the transform. They must stay until the next run. */
static inline void wmt_run_batch(const wm_record *records, uint32_t count) {
    wmt.batch.fields = wm_export_fields();
    if (count > 0 && records[0].is_timer) wmt.batch.fields |= WM_KEY | WM_TIMESTAMP;
    wmt.batch.record_count = count;
    wmt.records = records;
    free(wmt.list);
    wmt.list = (wm_action *)malloc((count + 1) * sizeof(wm_action));
    if (wmt.list == NULL) abort();
    wmt.out = (wm_out){.list = wmt.list, .cap = count + 1};
    for (uint32_t i = 0; i < count && wmt.out.failed == NULL; i++) {
        wm_record r = records[i];
        r.batch = &wmt.batch;
        r.index = i;
        if (!(wmt.batch.fields & WM_KEY)) r.key = (wm_bytes){NULL, 0};
        if (!(wmt.batch.fields & WM_VALUE)) r.value = (wm_bytes){NULL, 0};
        if (!(wmt.batch.fields & WM_HEADERS)) r.headers = (wm_bytes){NULL, 0}, r.headers_count = 0;
        if (!(wmt.batch.fields & WM_TIMESTAMP)) r.timestamp = 0;
        if (wmt.batch.place == WM_WRITE) r.offset = -1;
        wmt.out.record = &r;
        wm_export_record(&r, &wmt.out);
        wmt_check_rules(i);
        wmt.out.record = NULL;
    }
    if (wmt.out.failed != NULL) wmt_checked(false, wmt.out.failed, "the transform fails", 0);
}

/* wmt_became says what the last run made of a record. */
static inline wmt_verdict wmt_became(uint32_t record) {
    wmt_verdict verdict = WMT_DROPPED;
    for (const wm_action *a = wmt.out.list; a < wmt.out.list + wmt.out.count; a++) {
        if (a->record != record) continue;
        if (a->kind == WM_KIND_KEEP) return WMT_KEPT;
        if (a->kind == WM_KIND_REJECT) return WMT_REJECTED;
        if (a->kind == WM_KIND_EMIT && wmt_is_here(a)) verdict = WMT_CHANGED;
        else if (verdict == WMT_DROPPED) verdict = WMT_ROUTED;
    }
    return verdict;
}

/* wmt_run takes one record through the transform, and returns what became of it. NULL is null. */
static inline wmt_verdict wmt_run(const char *key, const char *value) {
    static wm_record r;
    r = (wm_record){.key = key == NULL ? (wm_bytes){NULL, 0} : wm_str(key),
                    .value = value == NULL ? (wm_bytes){NULL, 0} : wm_str(value)};
    wmt_run_batch(&r, 1);
    return wmt_became(0);
}

/* wmt_output returns the nth record that the last run wrote, from 0 on, with all its parts and its topic. Everything is null when
 * there are fewer. */
static inline wm_emission wmt_output(uint32_t n) {
    for (const wm_action *a = wmt.out.list; a < wmt.out.list + wmt.out.count; a++) {
        if (a->kind == WM_KIND_REJECT || n-- > 0) continue;
        const wm_record *r = &wmt.records[a->record];
        bool whole = a->kind != WM_KIND_EMIT;
        wm_emission e = {.topic = a->topic.len > 0 ? a->topic : wmt.batch.topic,
                         .to_partition = a->flags & 1, .partition = a->partition,
                         .key = whole || a->flags & 4 ? r->key : a->key,
                         .value = whole || a->flags & 8 ? r->value : a->value,
                         .headers = whole || a->flags & 16 ? r->headers : a->headers,
                         .headers_count = whole || a->flags & 16 ? r->headers_count : a->headers_count,
                         .has_timestamp = true, .timestamp = a->flags & 2 ? a->timestamp : r->timestamp};
        if (wm_is_null(e.key)) e.key.len = 0;
        if (wm_is_null(e.value)) e.value.len = 0;
        return e;
    }
    return (wm_emission){0};
}

/* wmt_message is why the last run rejected a record; null when it did not. */
static inline wm_bytes wmt_message(uint32_t record) {
    for (const wm_action *a = wmt.out.list; a < wmt.out.list + wmt.out.count; a++)
        if (a->record == record && a->kind == WM_KIND_REJECT) return a->message;
    return (wm_bytes){NULL, 0};
}

/* wmt_counted is what the transform has added to one of its metrics. */
static inline int64_t wmt_counted(const char *name) {
    for (const wmt_metric *m = wmt.metrics; m < wmt.metrics + 64; m++)
        if (wm_equal(wm_str(m->name), wm_str(name))) return m->value;
    return 0;
}

#endif
