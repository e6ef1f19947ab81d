/* wasmill.Fields, a part of core.c. An object on the way to the end of a path is partial: it has only the declared members of
 * the record's object. Using another member, or listing the members, would give a wrong result, so it raises. The broker
 * refuses an undeclared member that the script has set. */

typedef struct {
    PyDictObject dict;
    PyObject *names; /* borrowed; see declared_names in lib/_wasmill_runtime.py */
    uint32_t origin;
    uint32_t frame; /* a script can retain an object for later records */
} partial;

static const uint32_t ORIGIN_HIDES = 1u << 31;

static PyTypeObject partial_type;
static PyObject *root_names;
static uint32_t frame_number;

/* The first such error of the current record. It fails the record even if the script catches it. */
static PyObject *misuse;

static PyObject *new_partial(PyObject *names, uint32_t origin, uint32_t frame) {
    partial *p = (partial *)PyDict_Type.tp_new(&partial_type, NULL, NULL);
    p->names = names, p->origin = origin, p->frame = frame;
    return (PyObject *)p;
}

static PyObject *names_of(PyObject *self) { return ((partial *)self)->names; }
static PyObject *path_of(PyObject *self) { return PyDict_GetItem(names_of(self), Py_None); }

/* refuse raises an error with a message, which it releases. The error is no KeyError, which would mean that the member is absent. */
static PyObject *refuse(PyObject *message) {
    PyObject *error = message == NULL ? NULL : PyObject_CallOneArg(PyExc_RuntimeError, message);
    Py_XDECREF(message);
    if (error == NULL) return NULL;
    PyErr_SetObject(PyExc_RuntimeError, error);
    if (misuse == NULL)
        misuse = error;
    else
        Py_DECREF(error);
    return NULL;
}

static bool check_member(PyObject *self, PyObject *key) {
    if (!PyUnicode_Check(key) || PyDict_GetItem(names_of(self), key) != NULL) return true; /* JSON has no other keys */
    return refuse(PyUnicode_FromFormat("the field \"%U%s%.255U\" is not declared; add it to wasmill.paths", path_of(self),
                                       names_of(self) == root_names ? "" : ".", key));
}

static PyObject *refuse_whole(PyObject *self) {
    static const char problem[] = "has only its declared fields, so it cannot be listed, compared or serialized; "
                                  "use the fields by name, copy it with copy(), or";
    if (names_of(self) == root_names) return refuse(PyUnicode_FromFormat("the value %s remove wasmill.paths", problem));
    return refuse(PyUnicode_FromFormat("\"%U\" %s declare it whole in wasmill.paths", path_of(self), problem));
}

static bool hides(PyObject *v) {
    return Py_IS_TYPE(v, &partial_type) && (((partial *)v)->origin & ORIGIN_HIDES || names_of(v) == root_names);
}

/* ---- Members by name ------------------------------------------------------------------ */

static PyObject *partial_missing(PyObject *self, PyObject *key) {
    if (check_member(self, key)) _PyErr_SetKeyError(key);
    return NULL;
}

static int partial_assign(PyObject *self, PyObject *key, PyObject *v) {
    if (v != NULL) return PyDict_SetItem(self, key, v);
    return check_member(self, key) ? PyDict_DelItem(self, key) : -1;
}

static int partial_contains(PyObject *self, PyObject *key) { return check_member(self, key) ? PyDict_Contains(self, key) : -1; }

static PyObject *partial_get(PyObject *self, PyObject *const *args, Py_ssize_t count) {
    if (!_PyArg_CheckPositional("get", count, 1, 2)) return NULL;
    PyObject *v = PyDict_GetItemWithError(self, args[0]);
    if (v == NULL && (PyErr_Occurred() || !check_member(self, args[0]))) return NULL;
    return Py_NewRef(v != NULL ? v : count == 2 ? args[1] : Py_None);
}

static PyObject *partial_pop(PyObject *self, PyObject *const *args, Py_ssize_t count) {
    if (!_PyArg_CheckPositional("pop", count, 1, 2) || !check_member(self, args[0])) return NULL;
    return _PyDict_Pop(self, args[0], count == 2 ? args[1] : NULL);
}

static PyObject *partial_setdefault(PyObject *self, PyObject *const *args, Py_ssize_t count) {
    if (!_PyArg_CheckPositional("setdefault", count, 1, 2) || !check_member(self, args[0])) return NULL;
    return Py_XNewRef(PyDict_SetDefault(self, args[0], count == 2 ? args[1] : Py_None));
}

/* ---- The whole object ----------------------------------------------------------------- */

static PyObject *partial_refuse(PyObject *self, PyObject *) { return refuse_whole(self); }
static Py_ssize_t partial_length(PyObject *self) { return refuse_whole(self), -1; }
static int partial_bool(PyObject *self) { return PyDict_GET_SIZE(self) > 0 || ((partial *)self)->origin & ORIGIN_HIDES; }

/* partial_copy returns a copy that stands for the same object of the record. With the memo of deepcopy, it copies the members. */
static PyObject *partial_copy(PyObject *self, PyObject *memo) {
    PyObject *module = memo == NULL ? NULL : PyImport_ImportModule("copy"), *key, *v;
    if (memo != NULL && module == NULL) return NULL;
    PyObject *copy = new_partial(names_of(self), ((partial *)self)->origin, ((partial *)self)->frame);
    for (Py_ssize_t at = 0; copy != NULL && PyDict_Next(self, &at, &key, &v); Py_XDECREF(v)) {
        v = memo == NULL ? Py_NewRef(v) : PyObject_CallMethod(module, "deepcopy", "OO", v, memo);
        if (v == NULL || PyDict_SetItem(copy, key, v) < 0) Py_CLEAR(copy);
    }
    Py_XDECREF(module);
    return copy;
}

static PyObject *partial_or(PyObject *left, PyObject *right) {
    if (Py_IS_TYPE(right, &partial_type)) return refuse_whole(right);
    if (!PyDict_Check(right)) Py_RETURN_NOTIMPLEMENTED;
    PyObject *copy = partial_copy(left, NULL);
    if (PyDict_Update(copy, right) < 0) Py_CLEAR(copy);
    return copy;
}

/* partial_compare answers if the undeclared members cannot matter. list.remove and "in" compare elements. */
static PyObject *partial_compare(PyObject *self, PyObject *other, int op) {
    PyObject *result = PyDict_Type.tp_richcompare(self, other, op);
    if (result == NULL || result == Py_NotImplemented || (!hides(self) && !hides(other))) return result;
    partial *a = (partial *)self, *b = (partial *)other;
    bool differ = (result == Py_True) == (op == Py_NE);
    if (Py_IS_TYPE(other, &partial_type) && a->names == b->names && (differ || (a->origin == b->origin && a->frame == b->frame)))
        return result;
    Py_DECREF(result);
    return refuse_whole(self);
}

static PyTypeObject partial_type = {
    PyVarObject_HEAD_INIT(NULL, 0).tp_name = "wasmill.Fields",
    .tp_basicsize = sizeof(partial),
    .tp_base = &PyDict_Type,
    .tp_flags = Py_TPFLAGS_DISALLOW_INSTANTIATION,
    .tp_iter = refuse_whole,
    .tp_richcompare = partial_compare,
    .tp_as_number = &(PyNumberMethods){.nb_bool = partial_bool, .nb_or = partial_or},
    .tp_as_sequence = &(PySequenceMethods){.sq_contains = partial_contains},
    .tp_as_mapping = &(PyMappingMethods){.mp_length = partial_length, .mp_ass_subscript = partial_assign},
    .tp_methods = (PyMethodDef[]){
        METHOD("__missing__", partial_missing, METH_O),
        METHOD("get", partial_get, METH_FASTCALL),
        METHOD("pop", partial_pop, METH_FASTCALL),
        METHOD("setdefault", partial_setdefault, METH_FASTCALL),
        METHOD("copy", partial_copy, METH_NOARGS),
        METHOD("__copy__", partial_copy, METH_NOARGS),
        METHOD("__deepcopy__", partial_copy, METH_O),
        METHOD("keys", partial_refuse, METH_NOARGS),
        METHOD("values", partial_refuse, METH_NOARGS),
        METHOD("items", partial_refuse, METH_NOARGS),
        METHOD("popitem", partial_refuse, METH_NOARGS),
        METHOD("clear", partial_refuse, METH_NOARGS),
        METHOD("__reversed__", partial_refuse, METH_NOARGS),
        {},
    },
};
