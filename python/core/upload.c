/* upload.c: multipart uploads, for orlop/_client/_streams.py. An upload is a capsule, which the caller ends by upload_complete()
 * or upload_abort() once no part is in transit. After that the capsule is refused. */
#include "core.h"

#define OPEN "orlop.upload"
#define ENDED "orlop.upload.ended"

PyObject *core__upload_begin(PyObject *bucket, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)bucket;
        const char *object;
        struct orlop_upload *u = NULL;
        struct orlop_error e;
        enum orlop_code code;
        if (!PyArg_ParseTuple(args, "y:upload_begin", &object))
                return NULL;
        WAITING(code = orlop_upload_begin(b->h, &b->b, object, &u, &e));
        if (code)
                return core__raise(&e);
        PyObject *capsule = PyCapsule_New(u, OPEN, NULL);
        if (!capsule)
                WAITING(orlop_upload_abort(u));
        return capsule;
}

PyObject *core__upload_part(PyObject *bucket, PyObject *args)
{
        PyObject *capsule;
        unsigned number;
        Py_buffer view;
        struct orlop_error e;
        enum orlop_code code = ORLOP_INVALID;
        (void)bucket;
        if (!PyArg_ParseTuple(args, "OIy*:upload_part", &capsule, &number, &view))
                return NULL;
        struct orlop_upload *u = PyCapsule_GetPointer(capsule, OPEN);
        struct orlop_memory memory = { view.buf, (size_t)view.len, 0 };
        const struct orlop_source body = orlop_source_memory(&memory);
        if (u)
                WAITING(code = orlop_upload_part(u, number, &body, &e));
        PyBuffer_Release(&view);
        if (!u)
                return NULL;
        return code ? core__raise(&e) : Py_NewRef(Py_None);
}

PyObject *core__upload_complete(PyObject *bucket, PyObject *args)
{
        PyObject *capsule;
        unsigned parts;
        struct orlop_error e;
        enum orlop_code code;
        (void)bucket;
        if (!PyArg_ParseTuple(args, "OI:upload_complete", &capsule, &parts))
                return NULL;
        struct orlop_upload *u = PyCapsule_GetPointer(capsule, OPEN);
        if (!u)
                return NULL;
        WAITING(code = orlop_upload_complete(u, parts, &e));
        if (code)
                return core__raise(&e);
        return PyCapsule_SetName(capsule, ENDED) == 0 ? Py_NewRef(Py_None) : NULL;
}

PyObject *core__upload_abort(PyObject *bucket, PyObject *upload)
{
        (void)bucket;
        struct orlop_upload *u = PyCapsule_GetPointer(upload, OPEN);
        if (!u || PyCapsule_SetName(upload, ENDED) != 0)
                return NULL;
        WAITING(orlop_upload_abort(u));
        return PyErr_Occurred() ? NULL : Py_NewRef(Py_None);
}
