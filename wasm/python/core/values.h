/* Conversions between Python's values and the parts of records, a part of core.c. A function that fails has raised. */

/* Bytes that are not UTF-8 become lone surrogates, and back. So text that a script passes on keeps its bytes. */
static const char lossless[] = "surrogateescape";

static PyObject *text(wm_bytes b) {
    return wm_is_null(b) ? Py_NewRef(Py_None) : PyUnicode_DecodeUTF8((const char *)b.ptr, (Py_ssize_t)b.len, lossless);
}

static PyObject *binary(wm_bytes b) {
    return wm_is_null(b) ? Py_NewRef(Py_None) : PyBytes_FromStringAndSize((const char *)b.ptr, (Py_ssize_t)b.len);
}

static PyObject *parse_json(wm_bytes b) {
    PyObject *source = PyUnicode_DecodeUTF8((const char *)b.ptr, (Py_ssize_t)b.len, NULL);
    PyObject *parsed = source == NULL ? NULL : PyObject_CallOneArg(helpers[FROM_JSON], source);
    Py_XDECREF(source);
    return parsed;
}

/* copy_of returns bytes that last until the batch ends. A zero byte follows them. */
static wm_bytes copy_of(const void *from, Py_ssize_t n) {
    uint8_t *copy = wm_alloc((uint32_t)n + 1);
    memcpy(copy, from, (size_t)n);
    copy[n] = 0;
    return (wm_bytes){copy, (uint32_t)n};
}

/* take_bytes copies and releases the result of a call that returns a bytes object. */
static bool take_bytes(PyObject *result, wm_bytes *b) {
    char *from;
    Py_ssize_t n;
    bool ok = result != NULL && PyBytes_AsStringAndSize(result, &from, &n) == 0;
    if (ok) *b = copy_of(from, n);
    Py_XDECREF(result);
    return ok;
}

static bool string_of(PyObject *v, const char *what, wm_bytes *b) {
    if (!PyUnicode_Check(v)) return PyErr_Format(PyExc_TypeError, "%s must be a str, not %s", what, Py_TYPE(v)->tp_name), false;
    if (PyUnicode_IS_COMPACT_ASCII(v)) return *b = copy_of(PyUnicode_DATA(v), PyUnicode_GET_LENGTH(v)), true;
    return take_bytes(PyUnicode_AsEncodedString(v, "utf-8", lossless), b);
}

/* bytes_of makes a part of a record from text, bytes, None, or anything else that JSON can represent. */
static bool bytes_of(PyObject *v, wm_bytes *b) {
    if (v == Py_None) return *b = (wm_bytes){NULL, 0}, true;
    if (PyUnicode_Check(v)) return string_of(v, "text", b);
    bool is_binary = PyBytes_Check(v) || PyByteArray_Check(v) || PyMemoryView_Check(v);
    return take_bytes(is_binary ? PyBytes_FromObject(v) : PyObject_CallOneArg(helpers[TO_JSON], v), b);
}

static bool integer_of(PyObject *v, const char *what, int64_t least, int64_t most, int64_t *n) {
    int overflow;
    if (!PyLong_Check(v) || PyBool_Check(v))
        return PyErr_Format(PyExc_TypeError, "%s must be an int, not %s", what, Py_TYPE(v)->tp_name), false;
    *n = PyLong_AsLongLongAndOverflow(v, &overflow);
    if (!overflow && *n >= least && *n <= most) return true;
    return PyErr_Format(PyExc_ValueError, "%s must be from %lld to %lld", what, least, most), false;
}

/* timestamp_of accepts Unix milliseconds and a datetime. */
static bool timestamp_of(PyObject *v, int64_t *ms) {
    PyObject *number = PyLong_CheckExact(v) ? Py_NewRef(v) : PyObject_CallOneArg(helpers[TO_TIMESTAMP], v);
    bool ok = number != NULL && integer_of(number, "a timestamp", INT64_MIN, INT64_MAX, ms);
    Py_XDECREF(number);
    return ok;
}
