/* wasmill.Record, a part of core.c. Its only instance stands for the current record. */

static const char *const part_names[] = {"key", "value", "headers", "timestamp"}; /* in the order of the ABI's bits */

static bool has_record(void) {
    if (current == NULL) PyErr_SetString(PyExc_RuntimeError, "record and out are valid only while transform runs");
    return current != NULL;
}

/* has_part refuses a part that the broker has not copied in. It would otherwise appear to be empty. */
static bool has_part(uint32_t part) {
    if (!has_record()) return false;
    if (part == WM_VALUE && declaration != Py_None)
        return PyErr_SetString(PyExc_RuntimeError, "with wasmill.paths, the value is available only as the declared fields"), false;
    if (!(fields & part)) PyErr_Format(PyExc_RuntimeError, "add \"%s\" to wasmill.fields", part_names[__builtin_ctz(part)]);
    return fields & part;
}

static PyObject *get_text(PyObject *, void *part) {
    return has_part((uintptr_t)part) ? text((uintptr_t)part == WM_KEY ? current->key : current->value) : NULL;
}

static PyObject *get_bytes(PyObject *, void *part) {
    return has_part((uintptr_t)part) ? binary((uintptr_t)part == WM_KEY ? current->key : current->value) : NULL;
}

static PyObject *get_headers(PyObject *, void *) {
    if (!has_part(WM_HEADERS)) return NULL;
    PyObject *list = PyList_New(0);
    wm_bytes name, value;
    for (uint32_t at = 0; list != NULL && wm_next_header(current, &at, &name, &value);) {
        PyObject *pair = Py_BuildValue("NN", text(name), text(value));
        if (pair == NULL || PyList_Append(list, pair) < 0) Py_CLEAR(list);
        Py_XDECREF(pair);
    }
    return list;
}

enum { INDEX, TIMESTAMP, OFFSET, TOPIC, PARTITION, PLACE, IS_TIMER };

static PyObject *get_detail(PyObject *, void *which) {
    static const char *const places[] = {"write", "view", "derivation"};
    if (!has_record()) return NULL;
    switch ((uintptr_t)which) {
    case INDEX: return PyLong_FromUnsignedLong(current->index);
    case TIMESTAMP: return has_part(WM_TIMESTAMP) ? PyLong_FromLongLong(current->timestamp) : NULL;
    case OFFSET: return PyLong_FromLongLong(current->offset);
    case IS_TIMER: return PyBool_FromLong(current->is_timer);
    case TOPIC: return text(current->batch->topic);
    case PARTITION: return PyLong_FromLong(current->batch->partition);
    default: return PyUnicode_FromString(places[current->batch->place % 3]);
    }
}

static PyObject *record_json(PyObject *, PyObject *) {
    if (!has_part(WM_VALUE)) return NULL;
    return wm_is_null(current->value) ? Py_NewRef(Py_None) : parse_json(current->value);
}

static PyObject *find_header(PyObject *name, PyObject *(*convert)(wm_bytes)) {
    wm_bytes wanted, value = {NULL, 0};
    if (!has_part(WM_HEADERS) || !string_of(name, "the name of a header", &wanted)) return NULL;
    wm_header(current, wanted, &value);
    return convert(value);
}

static PyObject *record_header(PyObject *, PyObject *name) { return find_header(name, text); }
static PyObject *record_header_bytes(PyObject *, PyObject *name) { return find_header(name, binary); }

#define GETTER(attribute, function, which) {.name = attribute, .get = function, .closure = (void *)which}

static PyTypeObject record_type = {
    PyVarObject_HEAD_INIT(NULL, 0).tp_name = "wasmill.Record",
    .tp_basicsize = sizeof(PyObject),
    .tp_getset = (PyGetSetDef[]){
        GETTER("key", get_text, WM_KEY),
        GETTER("value", get_text, WM_VALUE),
        GETTER("key_bytes", get_bytes, WM_KEY),
        GETTER("value_bytes", get_bytes, WM_VALUE),
        GETTER("headers", get_headers, 0),
        GETTER("index", get_detail, INDEX),
        GETTER("timestamp", get_detail, TIMESTAMP),
        GETTER("offset", get_detail, OFFSET),
        GETTER("topic", get_detail, TOPIC),
        GETTER("partition", get_detail, PARTITION),
        GETTER("place", get_detail, PLACE),
        GETTER("is_timer", get_detail, IS_TIMER),
        {},
    },
    .tp_methods = (PyMethodDef[]){
        METHOD("json", record_json, METH_NOARGS),
        METHOD("header", record_header, METH_O),
        METHOD("header_bytes", record_header_bytes, METH_O),
        {},
    },
};
