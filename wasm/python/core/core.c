/* The module that runs transforms written in Python: CPython, and between it and the broker what a script sees as record,
 * out and wasmill. sdk/python/README.md describes that for those who write scripts. What is not called for every record
 * is written in Python, in lib. */
#define PY_SSIZE_T_CLEAN
#include <Python.h>

#include "files.h"
#include "wasmill.h"

void __wasm_call_ctors(void);

/* The functions of lib/_wasmill_runtime.py that this file calls. */
enum { LOAD, CONFIGURE, DESCRIBE, FROM_JSON, TO_JSON, TO_HEADERS, TO_TIMESTAMP, HELPERS };
static const char *const helper_names[] = {"load", "configure", "describe", "from_json", "to_json", "to_headers", "to_timestamp"};
static PyObject *helpers[HELPERS];

static PyObject *transform, *tombstone, *record, *out;
static uint32_t fields, arguments;

/* What record and out refer to, during a call of the script. */
static const wm_record *current;
static wm_out *decisions;

#define METHOD(name, function, flags) {name, _PyCFunction_CAST(function), flags, NULL}

#include "values.h"

#include "partial.h"

#include "frames.h"

#include "record.h"

#include "output.h"

#include "host.h"

/* __wrap_sbrk never fails. A script would catch the MemoryError, and blame a valid record for a full instance. */
void *__real_sbrk(intptr_t increment);
void *__wrap_sbrk(intptr_t increment) {
    void *start = __real_sbrk(increment);
    if (start == (void *)-1) wm_abort("out of memory");
    return start;
}

/* exception takes the pending exception, and describes it in one line with its stack. */
static const char *exception(void) {
    PyObject *type, *value, *traceback;
    wm_bytes description = wm_str("an exception that cannot be described");
    PyErr_Fetch(&type, &value, &traceback);
    PyErr_NormalizeException(&type, &value, &traceback);
    if (!take_bytes(PyObject_CallFunctionObjArgs(helpers[DESCRIBE], value, traceback ? traceback : Py_None, NULL), &description))
        PyErr_Clear();
    Py_XDECREF(type);
    Py_XDECREF(value);
    Py_XDECREF(traceback);
    return (const char *)description.ptr;
}

static void must(PyStatus status) {
    if (PyStatus_Exception(status)) wm_abort(status.err_msg);
}

/* start_python puts the script's directory last, so that a script named email.py can still import that module. */
static void start_python(void) {
    PyPreConfig preconfig;
    PyPreConfig_InitIsolatedConfig(&preconfig);
    preconfig.utf8_mode = 1;
    must(Py_PreInitialize(&preconfig));
    PyImport_AppendInittab("_wasmill", create_host_module);

    PyConfig config;
    PyConfig_InitIsolatedConfig(&config);
    config.site_import = config.write_bytecode = config.buffered_stdio = 0;
    config.use_hash_seed = 1; /* sets have the same order in every instance */
    config.hash_seed = 0;
    config.module_search_paths_set = 1;
    must(PyWideStringList_Append(&config.module_search_paths, L"/.python"));
    must(PyWideStringList_Append(&config.module_search_paths, L"/.packages"));
    must(PyWideStringList_Append(&config.module_search_paths, L"/"));
    must(PyConfig_SetString(&config, &config.home, L"/.python"));
    must(PyConfig_SetString(&config, &config.stdio_errors, L"backslashreplace"));
    must(Py_InitializeFromConfig(&config));
    Py_SetRecursionLimit(1000); /* as on other platforms */
}

WM_EXPORT("_initialize") void initialize(void) {
    __wasm_call_ctors();
    const char *path = files_open();
    start_python();
    PyObject *runtime = PyImport_ImportModule("_wasmill_runtime");
    for (int i = 0; i < HELPERS; i++)
        if (runtime == NULL || (helpers[i] = PyObject_GetAttrString(runtime, helper_names[i])) == NULL) PyErr_Print(), abort();
    if (PyType_Ready(&record_type) < 0 || PyType_Ready(&output_type) < 0 || PyType_Ready(&partial_type) < 0)
        wm_abort(exception());
    name_ids = PyDict_New();
    record = PyType_GenericAlloc(&record_type, 0);
    out = PyType_GenericAlloc(&output_type, 0);
    PyObject *loaded = PyObject_CallFunction(helpers[LOAD], "s", path);
    if (loaded == NULL ||
        !PyArg_ParseTuple(loaded, "OIIOOO", &transform, &arguments, &fields, &declaration, &root_names, &tombstone) ||
        (declaration != Py_None && !has_import(IMPORTS_PATHS, "paths")))
        wm_abort(exception());
}

static uint32_t declare(void) {
    if (declaration != Py_None) import_declare_fields(PyBytes_AS_STRING(declaration), (uint32_t)PyBytes_GET_SIZE(declaration));
    return fields;
}

static bool init(wm_bytes config) {
    PyObject *result = PyObject_CallFunction(helpers[CONFIGURE], "s#", config.ptr, (Py_ssize_t)config.len);
    if (result == NULL) wm_log(WM_ERROR, wm_str(exception()));
    Py_XDECREF(result);
    return result != NULL;
}

/* check_drop raises if a record without an action was probably not meant to be dropped. False is the result of
 * "condition and out.keep()". */
static bool check_drop(PyObject *result) {
    int returned = PyObject_IsTrue(result);
    if (returned > 0)
        PyErr_SetString(PyExc_TypeError, "transform returned a value, but called no method of out; call out.keep() or "
                                         "out.keep_value(value), or return nothing to drop the record");
    return returned == 0;
}

static PyObject *call_transform(void) {
    if (declaration == Py_None) return PyObject_Vectorcall(transform, (PyObject *[]){record, out}, 2, NULL);
    if (wm_is_null(current->value) && !current->is_timer) { /* it has no fields */
        if (tombstone != Py_None) return PyObject_Vectorcall(tombstone, (PyObject *[]){record, out}, 2, NULL);
        return wm_keep(decisions), Py_NewRef(Py_None);
    }
    return read_frame(current->value) ? PyObject_Vectorcall(transform, (PyObject *[]){declared, out, record}, arguments, NULL) : NULL;
}

static void process(const wm_record *r, wm_out *o) {
    current = r;
    decisions = o;
    uint32_t actions = o->count;
    PyObject *result = call_transform();
    if (result != NULL && misuse != NULL) {
        Py_CLEAR(result);
        PyErr_SetObject(PyExc_RuntimeError, misuse);
    }
    if (result == NULL || (o->count == actions && !check_drop(result))) wm_fail(o, exception());
    Py_XDECREF(result);
    current = NULL;
    forget_frame();
}

WM_EXPORT("wasmill_restorable_v1") void restorable(void) {}

WASMILL_FIELDS(declare())
WASMILL_INIT(init)
WASMILL_TRANSFORM(process)
