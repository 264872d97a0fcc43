/* shard.c: the files of an archive in memory, for orlop/shards.py. */
#include "core.h"

/* A part of the archive's view, or of bytes of its own. */
static PyObject *content_of(PyObject *view, const char *archive, const struct orlop_member *m)
{
        if (m->in_place) {
                Py_ssize_t at = (const char *)m->data - archive;
                return PySequence_GetSlice(view, at, at + (Py_ssize_t)m->size);
        }
        PyObject *own = PyByteArray_FromStringAndSize(m->data, (Py_ssize_t)m->size);
        PyObject *content = own ? PyMemoryView_FromObject(own) : NULL;
        Py_XDECREF(own);
        return content;
}

static PyObject *list_of(const struct orlop_shard *s, PyObject *view, const char *archive)
{
        size_t n = orlop_shard_count(s);
        PyObject *list = PyList_New((Py_ssize_t)n);
        for (size_t i = 0; list && i < n; i++) {
                struct orlop_member m;
                orlop_shard_member(s, i, &m);
                PyObject *name =
                        PyUnicode_DecodeUTF8(m.name, (Py_ssize_t)m.name_size, "surrogateescape");
                PyObject *content = name ? content_of(view, archive, &m) : NULL;
                PyObject *pair = content ? PyTuple_Pack(2, name, content) : NULL;
                Py_XDECREF(content);
                Py_XDECREF(name);
                if (!pair || PyList_SetItem(list, (Py_ssize_t)i, pair) != 0)
                        Py_CLEAR(list);
        }
        return list;
}

PyObject *core__members(PyObject *module, PyObject *args)
{
        PyObject *view;
        int require_all = 0, allow_missing_end = 0;
        struct orlop_shard *s = NULL;
        struct orlop_error e;
        enum orlop_code code;
        Py_buffer bytes;
        (void)module;
        if (!PyArg_ParseTuple(args, "O|pp", &view, &require_all, &allow_missing_end) ||
            PyObject_GetBuffer(view, &bytes, PyBUF_SIMPLE) != 0)
                return NULL;
        WAITING(code = orlop_shard_open(bytes.buf, (size_t)bytes.len, &s, &e));
        if (!code && require_all)
                code = orlop_shard_check_links(s, &e);
        if (!code && require_all)
                code = orlop_shard_check_end(s, allow_missing_end, &e);
        PyObject *list = code ? core__raise(&e) : list_of(s, view, bytes.buf);
        orlop_shard_free(s);
        PyBuffer_Release(&bytes);
        return list;
}

PyObject *core__check_names(PyObject *module, PyObject *list)
{
        struct orlop_error e;
        Py_ssize_t n = PyList_Size(list), i = 0;
        (void)module;
        if (n < 0)
                return NULL;
        const char **names = PyMem_Calloc((size_t)n + 1, sizeof(*names));
        if (!names)
                return PyErr_NoMemory();
        while (i < n && (names[i] = PyBytes_AsString(PyList_GetItem(list, i))))
                i++;
        enum orlop_code code = i < n ? ORLOP_OK : orlop_shard_check_names(names, (size_t)n, &e);
        PyMem_Free((void *)names);
        return i < n ? NULL : code ? core__raise(&e) : Py_NewRef(Py_None);
}
