/* Declared fields, a part of core.c: the dynamic frames of sdk/spec/fields-v1.md as dicts and lists. */

WM_IMPORT("declare_fields") void import_declare_fields(const void *declaration, uint32_t len);

enum { TAG_NULL, TAG_FALSE, TAG_TRUE, TAG_INTEGER, TAG_FLOAT, TAG_STRING, TAG_JSON, TAG_ARRAY, TAG_OBJECT };
enum { MAX_NAME_ID = 1024, MAX_DEPTH = 64, EMIT_FRAME = 32 };

static PyObject *declaration; /* bytes, or None for a script that gets whole values */
static PyObject *declared;    /* the fields of the current record */

static PyObject *names[MAX_NAME_ID + 1], *name_ids;
static PyObject *names_within[MAX_NAME_ID + 1]; /* NULL at the end of a path */

/* The whole objects of the current frame, in its order. With its origin, an object keeps its spelling wherever it moves. */
static struct {
    struct origin {
        PyObject *object;
        uint32_t number;
    } *list;
    uint32_t count, capacity, next; /* next is where an object is if the script has moved none */
    PyObject *by_address;           /* the indexes in list; made when the script has */
} origins;

static void forget_frame(void) {
    Py_CLEAR(declared);
    Py_CLEAR(misuse);
    Py_CLEAR(origins.by_address);
    while (origins.count > 0) Py_DECREF(origins.list[--origins.count].object);
}

/* ---- Reading. The broker's frames are valid. ------------------------------------------ */

static const uint8_t *input;

static uint32_t read_word(void) { return input += 4, wm_load32(input - 4); }

static wm_bytes read_bytes(void) {
    uint32_t n = read_word();
    return input += n, (wm_bytes){input - n, n};
}

static PyObject *read_name(uint32_t id, PyObject *outer) {
    wm_bytes name = read_bytes();
    if (id == 0) return text(name);
    if (names[id] == NULL) {
        names[id] = text(name);
        PyUnicode_InternInPlace(&names[id]); /* the script's constants are then the same objects */
        PyDict_SetItem(name_ids, names[id], PyLong_FromUnsignedLong(id));
        PyObject *within = PyDict_GetItem(outer, names[id]);
        names_within[id] = within == Py_None ? NULL : within;
    }
    return Py_NewRef(names[id]);
}

/* An object is partial if it has declared names. */
static PyObject *read_value(PyObject *declared_names);

static PyObject *new_whole(uint32_t origin) {
    PyObject *object = PyDict_New();
    if (origins.count == origins.capacity)
        origins.list = realloc(origins.list, (origins.capacity = 2 * origins.capacity + 16) * sizeof *origins.list);
    origins.list[origins.count++] = (struct origin){Py_NewRef(object), origin};
    return object;
}

static PyObject *read_object(PyObject *declared_names) {
    PyObject *object = declared_names == NULL ? new_whole(read_word()) : new_partial(declared_names, read_word(), frame_number);
    for (uint32_t n = read_word(); object != NULL && n > 0; n--) {
        uint32_t id = read_word();
        PyObject *name = read_name(id, declared_names), *value = read_value(names_within[id]);
        if (value == NULL || PyDict_SetItem(object, name, value) < 0) Py_CLEAR(object);
        Py_DECREF(name);
        Py_XDECREF(value);
    }
    return object;
}

static PyObject *read_array(PyObject *declared_names) {
    uint32_t n = read_word();
    PyObject *list = PyList_New((Py_ssize_t)n);
    for (uint32_t i = 0; list != NULL && i < n; i++) {
        PyObject *element = read_value(declared_names);
        PyList_SET_ITEM(list, i, element);
        if (element == NULL) Py_CLEAR(list);
    }
    return list;
}

static PyObject *read_value(PyObject *declared_names) {
    switch (*input++) {
    case TAG_NULL: Py_RETURN_NONE;
    case TAG_FALSE: Py_RETURN_FALSE;
    case TAG_TRUE: Py_RETURN_TRUE;
    case TAG_INTEGER: return input += 8, PyLong_FromLongLong((int64_t)wm_load64(input - 8));
    case TAG_FLOAT: return input += 8, PyFloat_FromDouble(__builtin_bit_cast(double, wm_load64(input - 8)));
    case TAG_STRING: return text(read_bytes());
    case TAG_JSON: return parse_json(read_bytes());
    case TAG_ARRAY: return read_array(declared_names);
    default: return read_object(declared_names);
    }
}

/* read_frame sets declared. A timer has no frame, and gets an empty dict. */
static bool read_frame(wm_bytes frame) {
    input = frame.ptr;
    frame_number++;
    return (declared = wm_is_null(frame) ? PyDict_New() : read_value(root_names)) != NULL;
}

/* ---- Writing -------------------------------------------------------------------------- */

static struct {
    uint8_t *bytes;
    uint32_t length, capacity;
} output;

static inline void write_raw(const void *from, uint32_t n) {
    if (output.capacity - output.length < n) output.bytes = realloc(output.bytes, output.capacity = 2 * (output.length + n));
    memcpy(output.bytes + output.length, from, n);
    output.length += n;
}

static void write_tag(uint8_t tag) { write_raw(&tag, 1); }
static void write_word(uint32_t word) { write_raw(&word, 4); }

static bool write_text(PyObject *s) {
    Py_ssize_t n;
    const char *utf8 = PyUnicode_AsUTF8AndSize(s, &n);
    if (utf8 != NULL) write_word((uint32_t)n), write_raw(utf8, (uint32_t)n);
    return utf8 != NULL;
}

/* write_json writes what has no tag of its own, such as a Decimal, a large int or a dict with numbers as keys. */
static bool write_json(PyObject *v) {
    wm_bytes json;
    if (!take_bytes(PyObject_CallOneArg(helpers[TO_JSON], v), &json)) return false;
    write_tag(TAG_JSON), write_word(json.len), write_raw(json.ptr, json.len);
    return true;
}

static uint32_t origin_of(PyObject *object) {
    if (Py_IS_TYPE(object, &partial_type)) return ((partial *)object)->origin;
    if (origins.next < origins.count && origins.list[origins.next].object == object) return origins.list[origins.next++].number;
    if (origins.by_address == NULL) {
        origins.by_address = PyDict_New();
        for (uint32_t i = 0; i < origins.count; i++) {
            PyObject *address = PyLong_FromVoidPtr(origins.list[i].object), *index = PyLong_FromUnsignedLong(i);
            PyDict_SetItem(origins.by_address, address, index);
            Py_DECREF(address);
            Py_DECREF(index);
        }
    }
    PyObject *address = PyLong_FromVoidPtr(object), *index = PyDict_GetItem(origins.by_address, address);
    Py_DECREF(address);
    if (index == NULL) return 0;
    origins.next = PyLong_AsUnsignedLong(index);
    return origins.list[origins.next++].number;
}

static bool write_value(PyObject *v, int depth);

static bool write_object(PyObject *object, int depth) {
    uint32_t start = output.length;
    if (Py_IS_TYPE(object, &partial_type) && ((partial *)object)->frame != frame_number) return refuse_whole(object);
    write_tag(TAG_OBJECT), write_word(origin_of(object)), write_word((uint32_t)PyDict_GET_SIZE(object));
    PyObject *name, *value;
    for (Py_ssize_t at = 0; PyDict_Next(object, &at, &name, &value);) {
        if (!PyUnicode_Check(name)) return output.length = start, write_json(object);
        PyObject *id = PyDict_GetItemWithError(name_ids, name);
        write_word(id == NULL ? 0 : (uint32_t)PyLong_AsLong(id));
        if (!write_text(name) || !write_value(value, depth)) return false;
    }
    return true;
}

static bool write_value(PyObject *v, int depth) {
    if (PyUnicode_Check(v)) return write_tag(TAG_STRING), write_text(v);
    if (v == Py_None || PyBool_Check(v)) return write_tag(v == Py_None ? TAG_NULL : v == Py_True ? TAG_TRUE : TAG_FALSE), true;
    if (PyLong_Check(v)) {
        int overflow;
        int64_t n = PyLong_AsLongLongAndOverflow(v, &overflow);
        return overflow ? write_json(v) : (write_tag(TAG_INTEGER), write_raw(&n, 8), true);
    }
    if (PyFloat_CheckExact(v)) return write_tag(TAG_FLOAT), write_raw(&((PyFloatObject *)v)->ob_fval, 8), true;
    if (++depth > MAX_DEPTH) return PyErr_SetString(PyExc_ValueError, "the value is nested too deeply, or contains itself"), false;
    if (PyDict_Check(v)) return write_object(v, depth);
    if (!PyList_Check(v) && !PyTuple_Check(v)) return write_json(v);
    write_tag(TAG_ARRAY), write_word((uint32_t)PySequence_Fast_GET_SIZE(v));
    for (Py_ssize_t i = 0; i < PySequence_Fast_GET_SIZE(v); i++)
        if (!write_value(PySequence_Fast_GET_ITEM(v, i), depth)) return false;
    return true;
}

/* is_declared recognizes the first argument of transform, and its copies. As JSON, they would lack the undeclared members. */
static bool is_declared(PyObject *v) { return Py_IS_TYPE(v, &partial_type) && names_of(v) == root_names; }

/* changed_frame returns the frame of the declared fields, or of a copy. It is null if the script has not changed them. */
static bool changed_frame(PyObject *value, wm_bytes *frame) {
    *frame = (wm_bytes){NULL, 0};
    if (value == NULL || (wm_is_null(current->value) && PyDict_GET_SIZE(value) == 0)) return true;
    output.length = origins.next = 0;
    if (!write_value(value, 0)) return false;
    if (!wm_equal((wm_bytes){output.bytes, output.length}, current->value)) *frame = copy_of(output.bytes, (Py_ssize_t)output.length);
    return true;
}

/* emit_frame emits a record whose value is the input's, with the changes in a frame. */
static void emit_frame(wm_emission *e, wm_bytes frame) {
    e->inherit_value = false;
    e->value = frame;
    wm_emit(decisions, e);
    decisions->list[decisions->count - 1].flags |= EMIT_FRAME;
}
