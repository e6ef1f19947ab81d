/* Origins and partial objects, a part of engine.c.
 *
 * An object on the way to the end of a path is partial: it has only the declared members of the record's object. Using
 * another member, or listing the members, would give a wrong result, so it throws. Partial objects are exotic objects of the
 * plain class, whose handlers QuickJS calls only for a missing property and for a list. */

/* An origin tells the broker which undeclared members belong to an object. It lies in the part of JSObject that plain
 * objects do not use, so scripts cannot see it. QuickJS clears the first word. */
typedef struct __attribute__((may_alias)) {
    uint32_t origin;
    uint32_t frame;  /* a script can retain an object for later records */
    JSObject *names; /* of a partial object; see frame_declare */
} frame_mark;

static_assert(sizeof(frame_mark) <= sizeof((JSObject){}.u));

static uint32_t frame_number, root_origin;
static JSObject *root_names;
static JSValue misuse = JS_UNDEFINED; /* see frame_take_misuse */
static bool copying;                  /* the next list of members is for a copy that has taken the mark */
bool frame_logging;

static force_inline frame_mark *mark_of(JSObject *object) { return (frame_mark *)&object->u; }

static force_inline void set_mark(JSObject *object, frame_mark mark) {
    *mark_of(object) = mark;
    object->is_exotic = mark.names != NULL;
}

static force_inline bool is_partial(JSObject *object) { return object->is_exotic && object->class_id == JS_CLASS_OBJECT; }

static force_inline uint32_t object_origin(JSObject *object) {
    return object->class_id == JS_CLASS_OBJECT && mark_of(object)->frame == frame_number ? mark_of(object)->origin : 0;
}

static force_inline uint32_t origin_of(JSValueConst value) { return JS_IsObject(value) ? object_origin(JS_VALUE_GET_OBJ(value)) : 0; }

static void frame_copy_origin(JSValueConst to, JSValueConst from) {
    JSObject *source = JS_VALUE_GET_OBJ(from);
    if ((origin_of(from) == 0 && !is_partial(source)) || JS_GetClassID(to) != JS_CLASS_OBJECT) return;
    if (origin_of(to) == 0) set_mark(JS_VALUE_GET_OBJ(to), *mark_of(source));
    copying = is_partial(source) && origin_of(to) == origin_of(from);
}

bool frame_is_root(JSValueConst value) { return root_origin != 0 && origin_of(value) == root_origin; }

/* names_within returns the names of a member, or NULL if it is declared whole. */
static no_inline JSObject *names_within(JSContext *ctx, JSObject *names, JSAtom key) {
    JSValue inner = JS_GetProperty(ctx, JS_MKPTR(JS_TAG_OBJECT, names), key);
    return JS_IsObject(inner) ? JS_VALUE_GET_OBJ(inner) : NULL;
}

/* refuse throws about a partial object, or about its member. The format takes their path. */
static no_inline int refuse(JSContext *ctx, JSObject *object, JSAtom member, const char *format) {
    char name[256], path[512];
    JSValue text = JS_GetProperty(ctx, JS_MKPTR(JS_TAG_OBJECT, mark_of(object)->names), JS_ATOM_empty_string);
    const char *outer = JS_ToCString(ctx, text);
    snprintf(path, sizeof path, "%s%s%s", outer, *outer != 0 && member != JS_ATOM_NULL ? "." : "",
             member == JS_ATOM_NULL ? "" : JS_AtomGetStr(ctx, name, sizeof name, member));
    JS_FreeCString(ctx, outer);
    JS_FreeValue(ctx, text);
    JS_ThrowTypeError(ctx, format, path);
    if (JS_IsUndefined(misuse)) misuse = js_dup(ctx->rt->current_exception);
    return -1;
}

static force_inline bool frame_declares(JSObject *object, JSAtom key) {
    return !is_partial(object) || (key != JS_ATOM_empty_string && find_own_property1(mark_of(object)->names, key) != NULL);
}

/* frame_check_member throws if a partial object does not declare a member. */
static int frame_check_member(JSContext *ctx, JSObject *object, JSAtom key) {
    if (frame_declares(object, key) || JS_AtomGetKind(ctx, key) != JS_ATOM_KIND_STRING) return 0;
    return refuse(ctx, object, key, "the field \"%s\" is not declared; add it to paths");
}

/* get_missing lets the names pass that the language itself looks up in any object. */
static int get_missing(JSContext *ctx, JSPropertyDescriptor *, JSValueConst value, JSAtom key) {
    JSObject *object = JS_VALUE_GET_OBJ(value);
    if (key == JS_ATOM_then || key == JS_ATOM_toJSON ||
        find_own_property1(JS_VALUE_GET_OBJ(ctx->class_proto[JS_CLASS_OBJECT]), key) != NULL)
        return 0;
    return frame_check_member(ctx, object, key);
}

static int list_members(JSContext *ctx, JSPropertyEnum **further, uint32_t *count, JSValueConst value) {
    JSObject *object = JS_VALUE_GET_OBJ(value);
    bool allowed = copying || frame_logging;
    *further = NULL, *count = 0, copying = false;
    if (allowed) return 0;
    return refuse(ctx, object, JS_ATOM_NULL,
                  mark_of(object)->names == root_names
                      ? "the value has only its declared fields, so it cannot be listed, merged or serialized; "
                        "use the fields by name, or export transform instead of each"
                      : "\"%s\" has only its declared fields, so it cannot be listed, merged or serialized; "
                        "use the fields by name, or declare it whole in paths");
}

void frame_declare(JSContext *ctx, JSValue names) {
    static const JSClassExoticMethods partial = {.get_own_property = get_missing, .get_own_property_names = list_members};
    ctx->rt->class_array[JS_CLASS_OBJECT].exotic = &partial;
    root_names = JS_VALUE_GET_OBJ(names);
}

JSValue frame_take_misuse(void) {
    JSValue error = misuse;
    misuse = JS_UNDEFINED;
    return error;
}
