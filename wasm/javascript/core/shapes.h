/* Caches of shapes, a part of engine.c.
 *
 * QuickJS frees a shape with its last object, and extends an unshared one in place. Every record would therefore build
 * the shapes of its objects, literals and closures again. A shape in a cache is shared, so it never changes. */

/* The shapes of {} and of an array's iterator. */
static JSShape *plain_shape, *iterator_shape;

/* Whether a built-in prototype may have got toJSON since find_plain_prototypes looked. */
static bool to_json_added = true;

enum { MAX_CACHED_PROPERTIES = 64, MAX_CACHED_NAME = 64 };

/* recurs reports whether the hash of a shape was recently asked for. Only such shapes are cached, so an object that serves
 * as a dictionary is not copied for each key, and evicts nothing. */
static bool recurs(uint32_t hash) {
    static uint32_t sightings[512][2];
    uint32_t *seen = sightings[hash % countof(sightings)];
    if (seen[0] == hash || seen[1] == hash) return true;
    seen[1] = seen[0];
    seen[0] = hash;
    return false;
}

/* A cached shape must not keep a script's symbols or long strings alive. */
static bool is_short_name(JSRuntime *rt, JSAtom key) {
    return !__JS_AtomIsTaggedInt(key) && rt->atom_array[key]->atom_type == JS_ATOM_TYPE_STRING &&
           rt->atom_array[key]->len <= MAX_CACHED_NAME;
}

static bool has_short_names(JSRuntime *rt, JSShape *shape) {
    for (int i = 0; i < shape->prop_count; i++)
        if (!is_short_name(rt, get_shape_prop(shape)[i].atom)) return false;
    return true;
}

/* ---- Shapes of known members ---------------------------------------------------------- */

static void retain_shape(JSRuntime *rt, JSShape *shape) {
    static JSShape *retained[256];
    if (!recurs(shape->hash) || !has_short_names(rt, shape)) return;
    JSShape **slot = &retained[shape->hash % countof(retained)];
    js_free_shape_null(rt, *slot);
    *slot = js_dup_shape(shape);
}

/* The first members of an object. Any others are added one by one. */
enum { MAX_COLLECTED = MAX_CACHED_PROPERTIES };
typedef struct {
    JSProperty values[MAX_COLLECTED];
    JSAtom keys[MAX_COLLECTED];
    uint32_t count, hash; /* QuickJS's hash of a shape with these keys */
} member_list;

/* find_shape returns a new reference to the shape of another object with the same keys, or NULL. */
static force_inline JSShape *find_shape(JSRuntime *rt, const member_list *m) {
    JSObject *prototype = plain_shape->proto;
    JSShape *shape = rt->shape_hash[get_shape_hash(m->hash, rt->shape_hash_bits)];
    for (; shape != NULL; shape = shape->shape_hash_next) {
        if (shape->hash != m->hash || shape->proto != prototype || (uint32_t)shape->prop_count != m->count) continue;
        const JSShapeProperty *properties = get_shape_prop(shape);
        uint32_t i = 0;
        while (i < m->count && properties[i].atom == m->keys[i] && properties[i].flags == JS_PROP_C_W_E) i++;
        if (i == m->count) return js_dup_shape(shape);
    }
    return NULL;
}

/* new_shape returns NULL if a key is repeated. */
static no_inline JSShape *new_shape(JSContext *ctx, const member_list *m) {
    enum { SPARE = 2 }; /* for the properties that a script adds */
    JSRuntime *rt = ctx->rt;
    uint32_t size = m->count + SPARE, mask = UINT32_MAX >> clz32(size - 1) | (JS_PROP_INITIAL_HASH_SIZE - 1);
    if (2 * (rt->shape_hash_count + 1) > rt->shape_hash_size) resize_shape_hash(rt, rt->shape_hash_bits + 1);
    JSShape *shape = js_new_shape_nohash(ctx, plain_shape->proto, (int)mask + 1, (int)size);
    JSShapeProperty *properties = get_shape_prop(shape);
    for (uint32_t i = 0; i < m->count; i++) {
        JSAtom key = m->keys[i];
        uint32_t *bucket = prop_hash_end(shape) - hash_atom(key, mask, shape->prop_hash_seed) - 1;
        for (uint32_t other = *bucket; other != 0; other = properties[other - 1].hash_next)
            if (properties[other - 1].atom == key) return js_free_shape(rt, shape), NULL;
        properties[i] = (JSShapeProperty){.hash_next = *bucket, .flags = JS_PROP_C_W_E, .atom = JS_DupAtom(ctx, key)};
        *bucket = (uint32_t)++shape->prop_count;
    }
    shape->hash = m->hash;
    shape->is_hashed = true;
    js_shape_hash_link(rt, shape);
    retain_shape(rt, shape);
    return shape;
}

/* ---- Transitions from one shape to that with a further property ----------------------- */

typedef struct {
    JSShape *from, *to; /* both are references */
    JSAtom key;
    int flags;
} transition;

enum { TRANSITION_BITS = 9 };

typedef struct {
    transition newer, older;
} transition_set;

static transition_set transitions[1 << TRANSITION_BITS];

static force_inline transition_set *transitions_of(JSShape *from, JSAtom key) {
    return COVER(&transitions[hash32((uintptr_t)from + (key << 12)) >> (32 - TRANSITION_BITS)]);
}

/* next_shape returns NULL if the cache lacks the shape, and therefore also if from already has the key. */
static force_inline JSShape *next_shape(JSShape *from, JSAtom key, int flags) {
    transition_set *set = transitions_of(from, key);
    if (likely(set->newer.from == from && set->newer.key == key && set->newer.flags == flags)) return set->newer.to;
    return set->older.from == from && set->older.key == key && set->older.flags == flags ? set->older.to : NULL;
}

/* Of the prototypes, only the built-in ones may be kept alive. */
static bool is_worth_caching(JSContext *ctx, JSObject *object, JSAtom key, int flags) {
    JSShape *from = object->shape;
    return from->is_hashed && from->prop_count < MAX_CACHED_PROPERTIES &&
           from->proto == object_or_null(ctx->class_proto[object->class_id]) &&
           recurs(shape_hash(ctx->rt, from->hash, key, flags)) && is_short_name(ctx->rt, key) && has_short_names(ctx->rt, from);
}

static no_inline JSProperty *add_and_cache_property(JSContext *ctx, JSObject *object, JSAtom key, int flags) {
    if (!is_worth_caching(ctx, object, key, flags)) return add_uncached_property(ctx, object, key, flags);
    JSShape *from = js_dup_shape(object->shape);
    JSProperty *property = add_uncached_property(ctx, object, key, flags);
    transition_set *set = transitions_of(from, key);
    js_free_shape_null(ctx->rt, set->older.from);
    js_free_shape_null(ctx->rt, set->older.to);
    set->older = set->newer;
    set->newer = (transition){from, js_dup_shape(object->shape), key, flags};
    return property;
}

/* extend_object gives an object the result of next_shape, and returns the new property. */
static force_inline JSProperty *extend_object(JSObject *object, JSShape *to) {
    JSShape *from = COVER_BLOCK(object->shape);
    to = COVER_BLOCK(to);
    if (to->prop_size > from->prop_size) object->prop = heap_realloc(object->prop, to->prop_size * sizeof(JSProperty));
    JS_REF_COUNT(from)--; /* the cache has another */
    JS_REF_COUNT(to)++;
    object->shape = to;
    return &object->prop[from->prop_count];
}

/* Integer keys are never cached, so QuickJS still sees those that a script adds to a prototype. */
static JSProperty *add_property(JSContext *ctx, JSObject *object, JSAtom key, int flags) {
    to_json_added |= key == JS_ATOM_toJSON;
    object = COVER(object);
    JSShape *to = next_shape(object->shape, key, flags);
    return to != NULL ? extend_object(object, to) : add_and_cache_property(ctx, object, key, flags);
}
