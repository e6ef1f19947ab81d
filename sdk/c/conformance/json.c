/* The guest that shows how the SDK reads and writes JSON. The key of a record is a path, its value a text: conformance.JSON
 * says what it does with them. */
#include "../wasmill_json.h"

static void transform(const wm_record *r, wm_out *out) {
    char *path = (char *)wm_alloc(r->key.len + 1);
    __builtin_memcpy(path, r->key.ptr, r->key.len);
    path[r->key.len] = 0;

    wm_bytes value, replaced;
    if (!wm_json_find(r->value, path, &value)) {
        wm_reject(out, 1, wm_str("the value is not JSON"));
        return;
    }
    if (wm_is_null(value)) return;
    wm_buffer b = {};
    wm_write(&b, wm_str("{"));
    wm_json_write_key(&b, "value");
    wm_write(&b, value);
    wm_json_write_key(&b, "text");
    wm_json_write_string(&b, wm_json_text(value));
    wm_write(&b, wm_str("}"));
    wm_keep_value(out, wm_written(&b));

    wm_json_replace(r->value, path, wm_str("\"***\""), &replaced);
    wm_emission e = {.topic = wm_str("replaced"), .value = replaced};
    wm_emit(out, &e);
}

WASMILL_FIELDS(WM_KEY | WM_VALUE)
WASMILL_TRANSFORM(transform)
