/* Masks the email address of an order's customer, and adds the total price of its items. */
#include "../../wasmill_json.h"

/* cents reads a price with at most two decimals. It returns false for a negative or very large one. */
static bool cents(wm_bytes price, int64_t *n) {
    int64_t dot = wm_find(price, wm_str("."));
    uint32_t whole = dot < 0 ? price.len : (uint32_t)dot;
    if (whole > 9 || price.len > whole + 3 || !wm_json_int(wm_slice(price, 0, whole), n)) return false;
    for (uint32_t i = whole + 1; i < whole + 3; i++) *n = *n * 10 + (i < price.len ? price.ptr[i] - '0' : 0);
    return price.ptr[0] != '-';
}

static bool add_item(wm_bytes item, int64_t *total) {
    int64_t price = -1, quantity = -1;
    wm_json_items members = {.text = item};
    for (wm_bytes key, value; wm_json_next(&members, &key, &value);) {
        if (wm_equal(key, wm_str("\"price\"")) && !cents(value, &price)) return false;
        if (wm_equal(key, wm_str("\"quantity\"")) && !wm_json_int(value, &quantity)) return false;
    }
    if (price < 0 || quantity < 0 || quantity > 1000) return false;
    *total += price * quantity;
    return true;
}

static void transform(const wm_record *r, wm_out *out) {
    wm_bytes list, masked;
    int64_t total = 0;
    bool valid = wm_json_find(r->value, "items", &list) && !wm_is_null(list) &&
                 wm_json_replace(r->value, "customer.email", wm_str("\"***\""), &masked);
    wm_json_items items = {.text = list};
    for (wm_bytes key, item; valid && wm_json_next(&items, &key, &item);) valid = add_item(item, &total);
    if (!valid || items.invalid) {
        wm_reject(out, 1, wm_str("the value is not an order"));
        return;
    }
    while (masked.ptr[--masked.len] != '}') continue;
    wm_buffer b = {};
    wm_write(&b, masked);
    wm_json_write_key(&b, "total");
    wm_json_write_int(&b, total / 100);
    const uint8_t end[] = {'.', '0' + total / 10 % 10, '0' + total % 10, '}'};
    wm_write(&b, (wm_bytes){end, sizeof end});
    wm_keep_value(out, wm_written(&b));
}

WASMILL_FIELDS(WM_VALUE)
WASMILL_TRANSFORM(transform)
