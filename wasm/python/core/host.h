/* The module _wasmill, a part of core.c: the broker's functions, on which wasmill.py builds. */
#include "wasmill_state.h"
#include "wasmill_table.h"

WM_IMPORT("time_zone") int32_t wm_import_time_zone(const void *name, uint32_t name_len, void *buf, uint32_t cap);

/* No other import has the type of state_put. An indirect call lets package python replace it with one of any type. */
static typeof(wm_import_state_put) *volatile const import_state_put = wm_import_state_put;

static bool has_import(uint32_t import, const char *name) {
    if (!(script_imports & import))
        PyErr_Format(PyExc_RuntimeError, "write wasmill.%s, or import that name: the broker looks for it in the code", name);
    return script_imports & import;
}

/* state_key converts a key of the store or of a timer. */
static bool state_key(PyObject *v, wm_bytes *key) { return has_import(IMPORTS_STATE, "state") && bytes_of(v, key); }

static PyObject *state_get(PyObject *, PyObject *v) {
    wm_bytes key;
    return state_key(v, &key) ? binary(wm_state_get(key)) : NULL;
}

static PyObject *state_put(PyObject *, PyObject *const *args, Py_ssize_t count) {
    wm_bytes key, value;
    int64_t ttl;
    if (!_PyArg_CheckPositional("state_put", count, 3, 3) || !state_key(args[0], &key) || !bytes_of(args[1], &value) ||
        !integer_of(args[2], "ttl_ms", 0, INT64_MAX, &ttl))
        return NULL;
    if (wm_is_null(value))
        wm_state_delete(key);
    else
        import_state_put(key.ptr, key.len, value.ptr, value.len, ttl);
    Py_RETURN_NONE;
}

static PyObject *state_range(PyObject *, PyObject *const *args, Py_ssize_t count) {
    wm_bytes from, to, key, value;
    int64_t limit = INT64_MAX;
    if (!_PyArg_CheckPositional("state_range", count, 3, 3) || !state_key(args[0], &from) || !bytes_of(args[1], &to) ||
        (args[2] != Py_None && !integer_of(args[2], "a limit", 0, INT64_MAX, &limit)))
        return NULL;
    PyObject *list = PyList_New(0);
    while (list != NULL && PyList_GET_SIZE(list) < limit && wm_state_next(&from, to, &key, &value)) {
        PyObject *pair = Py_BuildValue("NN", binary(key), binary(value));
        if (pair == NULL || PyList_Append(list, pair) < 0) Py_CLEAR(list);
        Py_XDECREF(pair);
    }
    return list;
}

static PyObject *state_time(PyObject *, PyObject *) {
    return has_import(IMPORTS_STATE, "state") ? PyLong_FromLongLong(wm_state_time()) : NULL;
}

static PyObject *change_timer(PyObject *const *args, Py_ssize_t count, void (*change)(wm_bytes, int64_t)) {
    wm_bytes key;
    int64_t at;
    if (!_PyArg_CheckPositional("timer", count, 2, 2) || !state_key(args[0], &key) || !timestamp_of(args[1], &at)) return NULL;
    change(key, at);
    Py_RETURN_NONE;
}

static PyObject *set_timer(PyObject *, PyObject *const *args, Py_ssize_t n) { return change_timer(args, n, wm_set_timer); }
static PyObject *delete_timer(PyObject *, PyObject *const *args, Py_ssize_t n) { return change_timer(args, n, wm_delete_timer); }

/* table_get keeps no row in the batch's memory, which large rows would fill. */
static PyObject *table_get(PyObject *, PyObject *const *args, Py_ssize_t count) {
    wm_bytes table, key;
    char small[1024];
    if (!has_import(IMPORTS_TABLE, "table") || !_PyArg_CheckPositional("table_get", count, 2, 2) ||
        !string_of(args[0], "the name of a table", &table) || !bytes_of(args[1], &key))
        return NULL;
    int32_t len = wm_is_null(key) ? -1 : wm_import_table_get(table.ptr, table.len, key.ptr, key.len, small, sizeof small);
    if (len < 0) Py_RETURN_NONE;
    if ((size_t)len <= sizeof small) return PyBytes_FromStringAndSize(small, len);
    PyObject *row = PyBytes_FromStringAndSize(NULL, len);
    if (row != NULL) wm_import_table_get(table.ptr, table.len, key.ptr, key.len, PyBytes_AS_STRING(row), (uint32_t)len);
    return row;
}

static PyObject *time_zone(PyObject *, PyObject *v) {
    wm_bytes name;
    if (!string_of(v, "the name of a time zone", &name)) return NULL;
    int32_t len = wm_import_time_zone(name.ptr, name.len, NULL, 0);
    if (len < 0) Py_RETURN_NONE;
    PyObject *data = PyBytes_FromStringAndSize(NULL, len);
    if (data != NULL) wm_import_time_zone(name.ptr, name.len, PyBytes_AS_STRING(data), (uint32_t)len);
    return data;
}

static PyObject *metric_add(PyObject *, PyObject *const *args, Py_ssize_t count) {
    wm_bytes name;
    int64_t delta;
    if (!_PyArg_CheckPositional("metric_add", count, 2, 2) || !string_of(args[0], "the name of a metric", &name) ||
        !integer_of(args[1], "the delta of a metric", INT64_MIN, INT64_MAX, &delta))
        return NULL;
    const char *s = (const char *)name.ptr;
    if (name.len > 64 || name.ptr[0] < 'a' || strspn(s, "abcdefghijklmnopqrstuvwxyz0123456789_") < name.len)
        return PyErr_Format(PyExc_ValueError, "the name of a metric must match [a-z][a-z0-9_]{0,63}");
    wm_metric_add(s, delta);
    Py_RETURN_NONE;
}

static PyObject *principal(PyObject *, PyObject *) {
    if (!has_import(IMPORTS_PRINCIPAL, "principal")) return NULL;
    wm_bytes name = wm_principal();
    return name.len == 0 ? Py_NewRef(Py_None) : text(name);
}

static PyModuleDef host_module = {
    PyModuleDef_HEAD_INIT,
    .m_name = "_wasmill",
    .m_size = -1,
    .m_methods = (PyMethodDef[]){
        METHOD("state_get", state_get, METH_O),
        METHOD("state_put", state_put, METH_FASTCALL),
        METHOD("state_range", state_range, METH_FASTCALL),
        METHOD("state_time", state_time, METH_NOARGS),
        METHOD("set_timer", set_timer, METH_FASTCALL),
        METHOD("delete_timer", delete_timer, METH_FASTCALL),
        METHOD("table_get", table_get, METH_FASTCALL),
        METHOD("time_zone", time_zone, METH_O),
        METHOD("metric_add", metric_add, METH_FASTCALL),
        METHOD("principal", principal, METH_NOARGS),
        {},
    },
};

static PyObject *create_host_module(void) {
    PyObject *module = PyModule_Create(&host_module);
    if (module != NULL && (PyModule_AddType(module, &record_type) < 0 || PyModule_AddType(module, &output_type) < 0))
        Py_CLEAR(module);
    return module;
}
