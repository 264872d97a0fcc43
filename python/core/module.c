/* module.c: the module orlop._core: liborlop for the Python files beside it, which people use. */
#include "core.h"

#include <string.h>

static PyObject *errors; /* {code: exception class}, by the package */
static PyObject *on_limit; /* a function of the message, by the package; may be null */

bool core__interrupted(void *arg)
{
        (void)arg;
        PyGILState_STATE state = PyGILState_Ensure();
        bool stop = PyErr_CheckSignals() != 0;
        PyGILState_Release(state);
        return stop;
}

bool core__on_limit(void *arg, const char *message)
{
        (void)arg;
        PyGILState_STATE state = PyGILState_Ensure();
        if (on_limit && !PyErr_Occurred()) {
                PyObject *text = PyUnicode_DecodeUTF8(message, (Py_ssize_t)strlen(message),
                                                      "backslashreplace");
                Py_XDECREF(text ? PyObject_CallFunction(on_limit, "O", text) : NULL);
                Py_XDECREF(text);
        }
        bool goes_on = !PyErr_Occurred();
        PyGILState_Release(state);
        return goes_on;
}

static PyObject *set_on_limit(PyObject *self, PyObject *function)
{
        (void)self;
        Py_XDECREF(on_limit);
        on_limit = Py_NewRef(function);
        Py_RETURN_NONE;
}

void *core__raise(const struct orlop_error *e)
{
        if (PyErr_Occurred())
                return NULL;
        if (e->code == ORLOP_NO_MEMORY)
                return PyErr_NoMemory();
        PyObject *code = PyLong_FromLong(e->code);
        PyObject *class =
                code && errors ? PyDict_GetItemWithError(errors, code) : NULL; /* borrowed */
        PyObject *text = PyUnicode_DecodeUTF8(e->message, (Py_ssize_t)strlen(e->message),
                                              "backslashreplace");
        PyObject *x = text ? PyObject_CallFunction(class ? class : PyExc_OSError, "O", text) : NULL;
        PyObject *status = x ? PyLong_FromLong(e->status) : NULL;
        if (status && PyObject_SetAttrString(x, "status", status) == 0)
                PyErr_SetObject((PyObject *)Py_TYPE(x), x);
        Py_XDECREF(status);
        Py_XDECREF(x);
        Py_XDECREF(text);
        Py_XDECREF(code);
        return NULL;
}

static PyObject *set_errors(PyObject *self, PyObject *table)
{
        (void)self;
        if (!PyDict_Check(table)) {
                PyErr_SetString(PyExc_TypeError, "a dict of code and exception is wanted");
                return NULL;
        }
        Py_INCREF(table);
        Py_XDECREF(errors);
        errors = table;
        Py_RETURN_NONE;
}

static PyObject *xxh64(PyObject *self, PyObject *args)
{
        Py_buffer view;
        char hex[132];
        (void)self;
        if (!PyArg_ParseTuple(args, "y*:xxh64", &view))
                return NULL;
        struct orlop_cksum *sum = orlop_cksum_new("xxhash2");
        if (sum) {
                orlop_cksum_update(sum, view.buf, (size_t)view.len);
                orlop_cksum_final(sum, hex);
        }
        PyBuffer_Release(&view);
        return sum ? PyLong_FromString(hex, NULL, 16) : PyErr_NoMemory();
}

static PyObject *xxh64_of_pieces(PyObject *self, PyObject *pieces)
{
        char hex[132];
        (void)self;
        struct orlop_cksum *sum = orlop_cksum_new("xxhash2");
        if (!sum)
                return PyErr_NoMemory();
        PyObject *iterator = PyObject_GetIter(pieces), *piece;
        while (iterator && !PyErr_Occurred() && (piece = PyIter_Next(iterator)) != NULL) {
                char *data;
                Py_ssize_t size;
                if (PyBytes_AsStringAndSize(piece, &data, &size) == 0)
                        orlop_cksum_update(sum, data, (size_t)size);
                Py_DECREF(piece);
        }
        Py_XDECREF(iterator);
        orlop_cksum_final(sum, hex);
        return PyErr_Occurred() ? NULL : PyLong_FromString(hex, NULL, 16);
}

static PyMethodDef functions[] = {
        { "order", core__order, METH_VARARGS, "order(seed, epoch, n) -> bytes" },
        { "paged_share", core__paged_share, METH_VARARGS, "paged_share(n, bytes, threads) -> int" },
        { "xxh64", xxh64, METH_VARARGS, "xxh64(buffer) -> int" },
        { "xxh64_of_pieces", xxh64_of_pieces, METH_O, "xxh64_of_pieces(pieces) -> int" },
        { "data_of", core__data_of, METH_O, "data_of(value) -> bytes" },
        { "data_of_texts", core__data_of_texts, METH_VARARGS,
          "data_of_texts(columns, rows) -> [bytes]" },
        { "buckets", (PyCFunction)(void (*)(void))core__buckets, METH_VARARGS | METH_KEYWORDS,
          "buckets(endpoint, ...) -> list" },
        { "members", core__members, METH_VARARGS,
          "members(view, require_all=False, allow_missing_end=False) -> [(name, view)]" },
        { "check_names", core__check_names, METH_O, "check_names(names)" },
        { "set_errors", set_errors, METH_O, "set_errors({code: exception class})" },
        { "set_on_limit", set_on_limit, METH_O, "set_on_limit(function)" },
        { NULL, NULL, 0, NULL },
};
static struct PyModuleDef module = { PyModuleDef_HEAD_INIT,
                                     "orlop._core",
                                     "liborlop for the package orlop.",
                                     -1,
                                     functions,
                                     NULL,
                                     NULL,
                                     NULL,
                                     NULL };

PyMODINIT_FUNC PyInit__core(void);
PyMODINIT_FUNC PyInit__core(void)
{
        PyObject *m = PyModule_Create(&module);
        if (m && core__add_samples(m) && core__add_epoch(m) && core__add_bucket(m) &&
            PyModule_AddStringConstant(m, "version", orlop_version()) == 0)
                return m;
        Py_XDECREF(m);
        return NULL;
}
