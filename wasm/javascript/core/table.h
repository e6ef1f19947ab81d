/* wasmill.table, a part of core.c. */
#include "wasmill_table.h"

/* table_get(table, key) returns the row, or null. It keeps no row in the batch's memory, which large rows would fill. */
static JSValue table_get(JSContext *ctx, JSValueConst this, int argc, JSValueConst *argv, int as_bytes) {
    wm_bytes table, key;
    (void)this;
    if (!(script_imports & IMPORTS_TABLE))
        return JS_ThrowTypeError(ctx, "write wasmill.table literally: the broker looks for that text");
    if (too_many(&argc, argv, 2, "wasmill.table.get(table, key) ?? fallback")) return JS_EXCEPTION;
    if (!JS_IsString(argv[0])) return JS_ThrowTypeError(ctx, "the first argument must be the name of a table");
    if (JS_IsUndefined(argv[1]) || JS_IsNull(argv[1])) return JS_NULL;
    if (!text_of(argv[0], &table) || !bytes_of(argv[1], &key)) return JS_EXCEPTION;

    uint8_t small[1024], *row = small;
    int32_t len = wm_import_table_get(table.ptr, table.len, key.ptr, key.len, small, sizeof small);
    if (len < 0) return JS_NULL;
    if ((uint32_t)len > sizeof small) {
        if ((row = js_malloc(ctx, (size_t)len)) == NULL) return JS_EXCEPTION;
        wm_import_table_get(table.ptr, table.len, key.ptr, key.len, row, (uint32_t)len);
    }
    JSValue value = as_bytes ? JS_NewUint8ArrayCopy(ctx, row, (size_t)len) : text((wm_bytes){row, (uint32_t)len});
    if (row != small) js_free(ctx, row);
    return value;
}

static const JSCFunctionListEntry table_members[] = {
    JS_CFUNC_MAGIC_DEF("get", 2, table_get, false),
    JS_CFUNC_MAGIC_DEF("getBytes", 2, table_get, true),
};
