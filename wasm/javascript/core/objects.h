/* Creates, extends and frees the most frequent kinds of values without QuickJS's general code. A part of engine.c. */

static JSContext *engine_context; /* the only one */

static JSShape *shape_of_class(JSContext *ctx, JSClassID class_id) {
    JSValue object = JS_NewObjectClass(ctx, class_id);
    JSShape *shape = js_dup_shape(JS_VALUE_GET_OBJ(object)->shape);
    JS_FreeValue(ctx, object);
    return shape;
}

void engine_prepare(JSContext *ctx) {
    engine_context = ctx;
    plain_shape = shape_of_class(ctx, JS_CLASS_OBJECT);
    iterator_shape = shape_of_class(ctx, JS_CLASS_ARRAY_ITERATOR);
}

/* ---- Creating ------------------------------------------------------------------------- */

/* make_object takes the shape and the properties, which need room for its prop_size. The caller sets the part of the object
 * that belongs to its class. It does not collect cycles. */
static force_inline JSObject *make_object(JSRuntime *rt, JSShape *shape, JSClassID class_id, JSProperty *properties) {
    JSObject *object = heap_malloc(sizeof *object);
    object = COVER_BLOCK(object);
    bool is_array = class_id == JS_CLASS_ARRAY;
    *object = (JSObject){.extensible = true, .is_exotic = is_array, .fast_array = is_array, .class_id = class_id,
                         .shape = shape, .prop = properties};
    JS_REF_COUNT(object) = 1;
    add_gc_object(rt, &object->header, JS_GC_OBJ_TYPE_JS_OBJECT);
    return object;
}

static force_inline JSObject *make_empty_object(JSRuntime *rt, JSShape *shape, JSClassID class_id) {
    js_trigger_gc(rt, 0);
    return make_object(rt, js_dup_shape(shape), class_id, heap_malloc(shape->prop_size * sizeof(JSProperty)));
}

static no_inline JSValue make_plain_object(JSRuntime *rt) {
    return JS_MKPTR(JS_TAG_OBJECT, make_empty_object(rt, plain_shape, JS_CLASS_OBJECT));
}

/* make_object_of takes the values of the members. If a key is repeated, it returns NULL instead. */
static force_inline JSObject *make_object_of(JSContext *ctx, const member_list *m) {
    JSShape *shape = find_shape(ctx->rt, m);
    if (shape == NULL && (shape = new_shape(ctx, m)) == NULL) return NULL;
    JSProperty *properties = heap_malloc(shape->prop_size * sizeof(JSProperty));
    for (uint32_t i = 0; i < m->count; i++) properties[i] = m->values[i];
    return make_object(ctx->rt, shape, JS_CLASS_OBJECT, properties);
}

/* make_array takes the values, which are on the heap, or NULL. */
static force_inline JSValue make_array(JSContext *ctx, JSValue *values, uint32_t count) {
    JSShape *shape = ctx->array_shape;
    JSProperty *length = heap_malloc(shape->prop_size * sizeof(JSProperty));
    length->u.value = js_int32((int32_t)count);
    JSObject *array = make_object(ctx->rt, js_dup_shape(shape), JS_CLASS_ARRAY, length);
    array->u.array.u.values = values;
    array->u.array.count = array->u.array.u1.size = count;
    return JS_MKPTR(JS_TAG_OBJECT, array);
}

/* ---- Freeing -------------------------------------------------------------------------- */

/* QuickJS queues dead objects so that it needs no stack. Those near the top are freed by recursion instead. */
enum { MAX_FREE_DEPTH = 8 };

static force_inline void release_within(JSValue v, int depth) {
    if (JS_VALUE_HAS_REF_COUNT(v) && --JS_REF_COUNT(JS_VALUE_GET_PTR(v)) <= 0) free_within(v, depth + 1);
}

static no_inline void free_accessor(JSProperty *property, int flags) { free_property(engine_context->rt, property, flags); }

static no_inline void free_within(JSValue v, int depth) {
    if (JS_VALUE_GET_TAG(v) == JS_TAG_STRING) {
        JSString *s = COVER_BLOCK(JS_VALUE_GET_STRING(v));
        return s->atom_type == 0 && s->kind == JS_STRING_KIND_NORMAL ? heap_free(s) : js_free_value_rt(engine_context->rt, v);
    }
    if (!JS_IsObject(v) || depth == MAX_FREE_DEPTH || (depth == 0 && engine_context->rt->gc_phase != JS_GC_PHASE_NONE))
        return js_free_value_rt(engine_context->rt, v);
    JSObject *object = COVER_BLOCK(JS_VALUE_GET_OBJ(v));
    JSClassID class_id = object->class_id;
    if (object->first_weak_ref != NULL || class_id > JS_CLASS_ARRAY) return js_free_value_rt(engine_context->rt, v);

    struct list_head *before = object->header.link.prev, *after = object->header.link.next;
    before->next = after;
    after->prev = before;
    JSShape *shape = COVER_BLOCK(object->shape);
    JSProperty *properties = object->prop;
    JSValue *values = object->u.array.u.values;
    uint32_t count = object->u.array.count;
    heap_free(object);

    JSShapeProperty *name = get_shape_prop(shape);
    for (JSProperty *p = properties, *end = p + shape->prop_count; p < end; p++, name++) {
        if (unlikely(name->flags & JS_PROP_TMASK))
            free_accessor(p, name->flags);
        else
            release_within(p->u.value, depth);
    }
    heap_free(properties);
    if (--JS_REF_COUNT(shape) == 0) js_free_shape0(engine_context->rt, shape);
    if (class_id == JS_CLASS_ARRAY && values != NULL) {
        for (uint32_t i = 0; i < count; i++) release_within(values[i], depth);
        heap_free(values);
    }
}

/* ---- Properties ----------------------------------------------------------------------- */

/* data_property returns NULL unless an object has its own property with a plain value. */
static force_inline JSValue *data_property(JSObject *object, JSAtom key) {
    JSProperty *property;
    JSShapeProperty *found = find_own_property(&property, object, key);
    return found == NULL || (found->flags & JS_PROP_TMASK) ? NULL : &property->u.value;
}

/* define_cached adds a property to an ordinary object if the cache has the shape. Otherwise it returns NULL. */
static force_inline JSProperty *define_cached(JSValueConst target, JSAtom key, int flags) {
    if (!JS_IsObject(target)) return NULL;
    JSObject *object = COVER(JS_VALUE_GET_OBJ(target));
    if (!object->extensible || (object->is_exotic && !is_partial(object))) return NULL;
    JSShape *to = next_shape(object->shape, key, flags & JS_PROP_C_W_E);
    return to == NULL ? NULL : extend_object(object, to);
}

/* ---- Arrays --------------------------------------------------------------------------- */

static force_inline bool is_builtin(JSValueConst value, const void *function, int magic) {
    if (!JS_IsObject(value)) return false;
    JSObject *object = COVER(JS_VALUE_GET_OBJ(value));
    return object->class_id == JS_CLASS_C_FUNCTION && (const void *)object->u.cfunc.c_function.generic == function &&
           object->u.cfunc.magic == magic;
}

/* make_array_like creates the result of map, filter and others. It returns undefined unless that is an ordinary array. */
static no_inline JSValue make_array_like(JSContext *ctx, JSValueConst array, JSValueConst length) {
    if (!JS_IsObject(array) || JS_VALUE_GET_OBJ(array)->shape != ctx->array_shape || !is_natural(length)) return JS_UNDEFINED;
    JSValue *constructor = data_property(ctx->array_shape->proto, JS_ATOM_constructor);
    if (constructor == NULL || *constructor != ctx->array_ctor) return JS_UNDEFINED;
    JSProperty *species;
    JSShapeProperty *found = find_own_property(&species, JS_VALUE_GET_OBJ(*constructor), JS_ATOM_Symbol_species);
    if (found == NULL || (found->flags & JS_PROP_TMASK) != JS_PROP_GETSET || species->u.getset.getter == NULL ||
        !is_builtin(JS_MKPTR(JS_TAG_OBJECT, species->u.getset.getter), js_get_this, 0))
        return JS_UNDEFINED;
    JSValue result = JS_NewArray(ctx);
    JS_VALUE_GET_OBJ(result)->prop[0].u.value = length;
    return result;
}

/* An iterator that a loop has finished, and that nothing else refers to, or NULL. */
static JSObject *spare_iterator;

/* start_iteration replaces an ordinary array with the state of a for-of loop: an iterator, its method next, and a catch
 * offset. It returns false for any other value. */
static no_inline bool start_iteration(JSValue state[3]) {
    JSContext *ctx = engine_context;
    JSShape *shape = ctx->array_shape;
    state = cover(state, 3 * sizeof *state);
    if (!JS_IsObject(state[0]) || JS_VALUE_GET_OBJ(state[0])->shape != shape) return false;
    JSValue *values = data_property(shape->proto, JS_ATOM_Symbol_iterator);
    JSValue *next = data_property(iterator_shape->proto, JS_ATOM_next);
    if (values == NULL || next == NULL || !is_builtin(*values, js_create_array_iterator, JS_ITERATOR_KIND_VALUE)) return false;
    state[1] = js_dup(*next);
    state[2] = JS_NewCatchOffset(ctx, 0);
    JSObject *iterator = spare_iterator;
    spare_iterator = NULL;
    if (iterator == NULL) {
        iterator = make_empty_object(ctx->rt, iterator_shape, JS_CLASS_ARRAY_ITERATOR);
        iterator->u.array_iterator_data = heap_malloc(sizeof(JSArrayIteratorData));
    }
    *COVER(iterator->u.array_iterator_data) = (JSArrayIteratorData){.obj = state[0], .kind = JS_ITERATOR_KIND_VALUE};
    state[0] = JS_MKPTR(JS_TAG_OBJECT, iterator);
    return true;
}

/* continue_iteration returns the next element of an ordinary array. At the end, it replaces the iterator with undefined and
 * returns JS_EXCEPTION. In all other cases it returns JS_UNINITIALIZED. */
static no_inline JSValue continue_iteration(JSValue state[2]) {
    state = cover(state, 2 * sizeof *state);
    if (!JS_IsObject(state[0]) || !is_builtin(state[1], js_array_iterator_next, 0)) return JS_UNINITIALIZED;
    JSObject *iterator = COVER_BLOCK(JS_VALUE_GET_OBJ(state[0]));
    if (iterator->class_id != JS_CLASS_ARRAY_ITERATOR) return JS_UNINITIALIZED;
    JSArrayIteratorData *data = COVER(iterator->u.array_iterator_data);
    if (data->kind != JS_ITERATOR_KIND_VALUE || !JS_IsObject(data->obj)) return JS_UNINITIALIZED;
    JSObject *array = COVER(JS_VALUE_GET_OBJ(data->obj));
    if (array->class_id != JS_CLASS_ARRAY) return JS_UNINITIALIZED;
    if (data->idx < array->u.array.count) return js_dup(array->u.array.u.values[data->idx++]);
    if (array->prop[0].u.value != js_uint32(data->idx)) return JS_UNINITIALIZED;
    replace(&data->obj, JS_UNDEFINED);
    state[0] = JS_UNDEFINED;
    bool is_unused = JS_REF_COUNT(iterator) == 1 && iterator->first_weak_ref == NULL;
    if (spare_iterator == NULL && is_unused && iterator->shape == iterator_shape && iterator->extensible)
        spare_iterator = iterator;
    else
        release(JS_MKPTR(JS_TAG_OBJECT, iterator));
    return JS_EXCEPTION;
}
