/* Runs the command in each record's value on the store, and emits the result. See "State vectors" in the ABI. */
#include "../../wasmill_state.h"

static wm_bytes join(wm_bytes a, wm_bytes b) {
    uint8_t *both = (uint8_t *)wm_alloc(a.len + b.len);
    __builtin_memcpy(both, a.ptr, a.len);
    __builtin_memcpy(both + a.len, b.ptr, b.len);
    return (wm_bytes){both, a.len + b.len};
}

static wm_bytes digits(uint64_t n) {
    uint8_t *end = (uint8_t *)wm_alloc(20) + 20, *at = end;
    do *--at = (uint8_t)('0' + n % 10);
    while ((n /= 10) != 0);
    return (wm_bytes){at, (uint32_t)(end - at)};
}

static int64_t number(wm_bytes text) {
    bool negative = text.len > 0 && text.ptr[0] == '-';
    int64_t n = 0;
    for (uint32_t i = negative; i < text.len; i++) n = n * 10 + (text.ptr[i] - '0');
    return negative ? -n : n;
}

static void transform(const wm_record *r, wm_out *out) {
    if (r->is_timer) {
        wm_keep_value(out, join(wm_str("timer "), digits((uint64_t)r->timestamp)));
        return;
    }
    wm_bytes command = {r->value.ptr, 0}, argument = wm_str(""), key, value;
    while (command.len < r->value.len && r->value.ptr[command.len] != ' ') command.len++;
    if (command.len < r->value.len) argument = (wm_bytes){command.ptr + command.len + 1, r->value.len - command.len - 1};

    if (wm_equal(command, wm_str("get"))) {
        value = wm_state_get(r->key);
        wm_keep_value(out, wm_is_null(value) ? wm_str("none") : value);
    } else if (wm_equal(command, wm_str("put"))) {
        wm_state_put(r->key, argument, 0);
    } else if (wm_equal(command, wm_str("expire"))) {
        wm_state_put(r->key, wm_str("expiring"), number(argument));
    } else if (wm_equal(command, wm_str("delete"))) {
        wm_state_delete(r->key);
    } else if (wm_equal(command, wm_str("range"))) {
        for (wm_bytes from = r->key; wm_state_next(&from, argument, &key, &value);)
            wm_keep_value(out, join(join(key, wm_str("=")), value));
    } else if (wm_equal(command, wm_str("time"))) {
        wm_keep_value(out, digits((uint64_t)wm_state_time()));
    } else if (wm_equal(command, wm_str("set"))) {
        wm_set_timer(r->key, number(argument));
    } else if (wm_equal(command, wm_str("unset"))) {
        wm_delete_timer(r->key, number(argument));
    } else {
        wm_state_put(r->key, wm_str("undone"), 0);
        wm_assert(wm_equal(command, wm_str("reject")));
        wm_reject(out, 1, wm_str("rejected"));
    }
}

WASMILL_TRANSFORM(transform)
