/* The functions of buffers.h, a part of engine.c. */

static bool is_view(JSClassID class) { return is_typed_array(class) || class == JS_CLASS_DATAVIEW; }

bool buffer_is_binary(JSValueConst value) {
    JSClassID class = JS_GetClassID(value);
    return is_view(class) || class == JS_CLASS_ARRAY_BUFFER || class == JS_CLASS_SHARED_ARRAY_BUFFER;
}

uint8_t *buffer_bytes(JSContext *ctx, JSValueConst value, size_t *length) {
    if (!is_view(JS_GetClassID(value))) return JS_GetArrayBuffer(ctx, length, value);
    JSObject *p = JS_VALUE_GET_OBJ(value);
    bool typed = is_typed_array(p->class_id);
    if (typed ? typed_array_is_oob(p) : dataview_is_oob(p)) {
        JS_ThrowTypeErrorArrayBufferOOB(ctx);
        return NULL;
    }
    JSTypedArray *view = p->u.typed_array;
    JSArrayBuffer *buffer = view->buffer->u.array_buffer;
    size_t element = typed ? 1u << typed_array_size_log2(p->class_id) : 1;
    *length = view->track_rab ? (buffer->byte_length - view->offset) / element * element : view->length;
    return buffer->data + view->offset;
}
