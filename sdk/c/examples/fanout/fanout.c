/* Fanout sends a copy of each record to every topic of a list, and keeps it. It reads no part of the records.
 *
 * Configuration: {"topics": ["audit", "search"]}, at most 15
 */
#include "../../wasmill_json.h"

enum { MOST = 15 };

static wm_bytes topics[MOST];
static uint32_t count;

static bool init(wm_bytes) {
    wm_json_items all = {.text = wm_config("topics")};
    for (wm_bytes key, topic; count < MOST && wm_json_next(&all, &key, &topic);) topics[count++] = wm_json_text(topic);
    if (count == 0) wm_log(WM_ERROR, wm_str("the configuration needs a list of \"topics\""));
    return count > 0;
}

static void transform(const wm_record *, wm_out *out) {
    wm_keep(out);
    for (uint32_t i = 0; i < count; i++) wm_route(out, topics[i]);
}

WASMILL_FIELDS(WM_TIMESTAMP)
WASMILL_INIT(init)
WASMILL_TRANSFORM(transform)
