/* wasmill_stack_v1 names the running functions, for profiles and for the error of a call that runs out of fuel. The broker
 * calls it while the interpreter is paused at any point, so it allocates nothing and uses no stack memory. */
#define Py_BUILD_CORE
#include <Python.h>
#include <internal/pycore_frame.h>
#include <internal/pycore_pystate.h>

enum { MAX_FRAMES = 64, MAX_NAME = 100 };

static char lines[MAX_FRAMES * (2 * MAX_NAME + sizeof " ()\n")];

/* append copies a name, without the hidden directory or the slash at the start of a path. */
static char *append(char *to, PyObject *name) {
    if (!PyUnicode_IS_COMPACT_ASCII(name)) return *to = '?', to + 1;
    const char *from = PyUnicode_DATA(name);
    if (from[0] == '/' && from[1] == '.')
        while (*++from != 0 && *from != '/');
    from += *from == '/';
    for (int i = 0; i < MAX_NAME && from[i] != 0; i++) *to++ = from[i];
    return to;
}

__attribute__((export_name("wasmill_stack_v1"))) uint64_t stack(void) {
    char *end = lines;
    PyThreadState *thread = _PyThreadState_GET();
    _PyInterpreterFrame *frame = thread == NULL ? NULL : thread->cframe->current_frame;
    for (int n = 0; frame != NULL && n < MAX_FRAMES; frame = frame->previous, n++) {
        end = append(end, frame->f_code->co_name);
        *end++ = ' ', *end++ = '(';
        end = append(end, frame->f_code->co_filename);
        *end++ = ')', *end++ = '\n';
    }
    return (uint64_t)(uintptr_t)lines << 32 | (uint32_t)(end - lines);
}
