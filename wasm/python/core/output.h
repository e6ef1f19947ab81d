/* wasmill.Output, a part of core.c. A method that raises has no effect. */

/* keep_fields keeps the record with the changes that the declared fields, or a copy of them, have. */
static PyObject *keep_fields(PyObject *value) {
    wm_bytes frame;
    if (!changed_frame(value, &frame)) return NULL;
    if (wm_is_null(frame))
        wm_keep(decisions);
    else
        emit_frame(&(wm_emission){.inherit_key = true, .inherit_headers = true}, frame);
    Py_RETURN_NONE;
}

static PyObject *out_keep(PyObject *, PyObject *const *, Py_ssize_t count) {
    if (!has_record()) return NULL;
    if (count > 0) return PyErr_Format(PyExc_TypeError, "keep() takes no arguments; use out.keep_value(value) to change the value");
    return keep_fields(declared);
}

/* out_keep_value takes None only for a tombstone. Otherwise it is usually the result of a function without return. */
static PyObject *out_keep_value(PyObject *, PyObject *v) {
    wm_bytes value;
    if (!has_record()) return NULL;
    if (v == Py_None && !(fields & WM_VALUE && wm_is_null(current->value)))
        return PyErr_Format(PyExc_TypeError, "keep_value() got None; use out.emit(value=None) to write a tombstone");
    if (is_declared(v)) return keep_fields(v);
    if (!bytes_of(v, &value)) return NULL;
    wm_keep_value(decisions, value);
    Py_RETURN_NONE;
}

static PyObject *out_reject(PyObject *, PyObject *args, PyObject *keywords) {
    PyObject *number, *reason;
    int64_t code;
    wm_bytes message;
    if (!has_record() ||
        !PyArg_ParseTupleAndKeywords(args, keywords, "OO:reject", (char *[]){"code", "message", NULL}, &number, &reason) ||
        !integer_of(number, "reject(code, message): the code", 0, UINT16_MAX, &code))
        return NULL;
    reason = PyExceptionInstance_Check(reason) ? PyObject_Str(reason) : Py_NewRef(reason);
    bool ok = reason != NULL && string_of(reason, "reject(code, message): the message", &message);
    Py_XDECREF(reason);
    if (!ok) return NULL;
    wm_reject(decisions, (uint16_t)code, message);
    Py_RETURN_NONE;
}

/* set_partition reads an optional partition. Without one, the key selects it. */
static bool set_partition(PyObject *v, wm_emission *e) {
    int64_t partition = 0;
    e->to_partition = v != Py_None;
    if (e->to_partition && !integer_of(v, "a partition", 0, INT32_MAX, &partition)) return false;
    e->partition = (int32_t)partition;
    return true;
}

static PyObject *out_route(PyObject *, PyObject *args, PyObject *keywords) {
    PyObject *topic, *partition = Py_None;
    wm_emission e = {.inherit_key = true, .inherit_headers = true};
    wm_bytes frame;
    if (!has_record() ||
        !PyArg_ParseTupleAndKeywords(args, keywords, "O|O:route", (char *[]){"topic", "partition", NULL}, &topic, &partition) ||
        !string_of(topic, "a topic", &e.topic) || !set_partition(partition, &e) || !changed_frame(declared, &frame))
        return NULL;
    if (!wm_is_null(frame))
        emit_frame(&e, frame);
    else if (e.to_partition)
        wm_route_to(decisions, e.topic, e.partition);
    else
        wm_route(decisions, e.topic);
    Py_RETURN_NONE;
}

static bool set_headers(PyObject *headers, wm_emission *e) {
    PyObject *pairs = PyObject_CallOneArg(helpers[TO_HEADERS], headers), *name, *value;
    bool ok = pairs != NULL;
    for (Py_ssize_t i = 0; ok && i < PyTuple_GET_SIZE(pairs); i++) {
        wm_bytes n, v;
        ok = PyArg_ParseTuple(PyTuple_GET_ITEM(pairs, i), "OO", &name, &value) &&
             string_of(name, "the name of a header", &n) && bytes_of(value, &v);
        if (ok) wm_append_header(e, n, v);
    }
    Py_XDECREF(pairs);
    return ok;
}

static PyObject *out_emit(PyObject *, PyObject *args, PyObject *keywords) {
    static char *parts[] = {"topic", "partition", "key", "value", "headers", "timestamp", NULL};
    PyObject *topic = Py_None, *partition = Py_None, *key = NULL, *value = NULL, *headers = NULL, *timestamp = NULL;
    if (!has_record()) return NULL;
    if (PyTuple_GET_SIZE(args) > 0)
        return PyErr_Format(PyExc_TypeError, "emit() takes keyword arguments, such as out.emit(topic=\"other\", value=order)");
    if (!PyArg_ParseTupleAndKeywords(args, keywords, "|$OOOOOO:emit", parts, &topic, &partition, &key, &value, &headers, &timestamp))
        return NULL;
    PyObject *changed = declared;
    if (value && is_declared(value)) changed = value, value = NULL;
    wm_emission e = {.inherit_key = !key, .inherit_value = !value, .inherit_headers = !headers, .has_timestamp = timestamp};
    wm_bytes frame = {NULL, 0};
    if ((topic != Py_None && !string_of(topic, "a topic", &e.topic)) || !set_partition(partition, &e) ||
        (key && !bytes_of(key, &e.key)) || !(value ? bytes_of(value, &e.value) : changed_frame(changed, &frame)) ||
        (headers && !set_headers(headers, &e)) || (timestamp && !timestamp_of(timestamp, &e.timestamp)))
        return NULL;
    if (wm_is_null(frame))
        wm_emit(decisions, &e);
    else
        emit_frame(&e, frame);
    Py_RETURN_NONE;
}

static PyTypeObject output_type = {
    PyVarObject_HEAD_INIT(NULL, 0).tp_name = "wasmill.Output",
    .tp_basicsize = sizeof(PyObject),
    .tp_methods = (PyMethodDef[]){
        METHOD("keep", out_keep, METH_FASTCALL),
        METHOD("keep_value", out_keep_value, METH_O),
        METHOD("reject", out_reject, METH_VARARGS | METH_KEYWORDS),
        METHOD("route", out_route, METH_VARARGS | METH_KEYWORDS),
        METHOD("emit", out_emit, METH_VARARGS | METH_KEYWORDS),
        {},
    },
};
