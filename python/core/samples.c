/* samples.c: contents that came by one request. A sample is a buffer over the memory of its batch, which lives as long as
 * one of its samples: nothing is copied. */
#include "core.h"

#include <string.h>

struct batch {
        PyObject_HEAD struct orlop_batch *x;
        PyObject *names; /* a tuple: all that were given, by position */
};
struct sample {
        PyObject_HEAD PyObject *batch;
        const char *p;
        size_t n, place, position;
};
static PyTypeObject *batch_type, *sample_type;

/* ---- batch: seen by its samples alone ---- */

PyObject *core__batch_new(struct orlop_batch *x, PyObject *names)
{
        struct batch *b = PyObject_New(struct batch, batch_type);
        if (b)
                *b = (struct batch){ b->ob_base, x, Py_NewRef(names) };
        else
                orlop_batch_free(x);
        return (PyObject *)b;
}

static void batch_dealloc(PyObject *o)
{
        PyTypeObject *type = Py_TYPE(o);
        orlop_batch_free(((struct batch *)o)->x);
        Py_DECREF(((struct batch *)o)->names);
        PyObject_Free(o);
        Py_DECREF(type);
}

/* ---- sample ---- */

PyObject *core__sample(PyObject *batch, size_t i, size_t place, size_t position)
{
        size_t n;
        const char *p = orlop_batch_item(((struct batch *)batch)->x, i, &n);
        if (!p)
                Py_RETURN_NONE;
        struct sample *s = PyObject_New(struct sample, sample_type);
        if (!s)
                return NULL;
        *s = (struct sample){ s->ob_base, Py_NewRef(batch), p, n, place, position };
        return (PyObject *)s;
}

static void sample_dealloc(PyObject *o)
{
        struct sample *s = (struct sample *)o;
        PyTypeObject *type = Py_TYPE(o);
        Py_DECREF(s->batch);
        PyObject_Free(o);
        Py_DECREF(type);
}

/* Writable, as torch.frombuffer() and numpy want it: the memory is nobody else's. */
static int sample_buffer(PyObject *o, Py_buffer *view, int flags)
{
        struct sample *s = (struct sample *)o;
        return PyBuffer_FillInfo(view, o, (void *)(uintptr_t)s->p, (Py_ssize_t)s->n, 0, flags);
}

static Py_ssize_t sample_length(PyObject *o)
{
        return (Py_ssize_t)((struct sample *)o)->n;
}

static PyObject *sample_bytes(PyObject *o, PyObject *unused)
{
        struct sample *s = (struct sample *)o;
        (void)unused;
        return PyBytes_FromStringAndSize(s->p, (Py_ssize_t)s->n);
}

/* Borrowed. Looked up when it is wanted: shuffled, each name is a miss of the processor's cache. */
static PyObject *name_of(const struct sample *s)
{
        return PyTuple_GetItem(((struct batch *)s->batch)->names, (Py_ssize_t)s->place);
}

static PyObject *sample_repr(PyObject *o)
{
        struct sample *s = (struct sample *)o;
        return PyUnicode_FromFormat("<orlop.Sample %R, %zu bytes>", name_of(s), s->n);
}

static PyObject *sample_name(PyObject *o, void *unused)
{
        (void)unused;
        return Py_NewRef(name_of((struct sample *)o));
}

static PyObject *sample_position(PyObject *o, void *unused)
{
        (void)unused;
        return PyLong_FromSize_t(((struct sample *)o)->position);
}

static PyGetSetDef sample_members[] = {
        { "name", sample_name, NULL, "What was asked for: an object's name, or (object, member).",
          NULL },
        { "position", sample_position, NULL, "Its place in the names that were given.", NULL },
        { NULL, NULL, NULL, NULL, NULL },
};
static PyMethodDef sample_methods[] = {
        { "__bytes__", sample_bytes, METH_NOARGS,
          "A copy, which does not keep the whole batch in memory." },
        { NULL, NULL, 0, NULL },
};
static PyType_Slot batch_slots[] = { { Py_tp_dealloc, batch_dealloc }, { 0, NULL } };
static PyType_Spec batch_spec = { "orlop._core.Batch", sizeof(struct batch), 0,
                                  Py_TPFLAGS_DEFAULT | Py_TPFLAGS_DISALLOW_INSTANTIATION,
                                  batch_slots };
static PyType_Slot sample_slots[] = {
        { Py_tp_dealloc, sample_dealloc },
        { Py_bf_getbuffer, sample_buffer },
        { Py_sq_length, sample_length },
        { Py_tp_repr, sample_repr },
        { Py_tp_getset, sample_members },
        { Py_tp_methods, sample_methods },
        { Py_tp_doc, "A content that was read: takes part wherever Python wants a buffer, without "
                     "a copy. Samples of one\n"
                     "request share their memory, which lives as long as one of them: keep "
                     "bytes(sample) to keep a few." },
        { 0, NULL },
};
static PyType_Spec sample_spec = { "orlop._core.Sample", sizeof(struct sample), 0,
                                   Py_TPFLAGS_DEFAULT | Py_TPFLAGS_DISALLOW_INSTANTIATION,
                                   sample_slots };

bool core__add_samples(PyObject *module)
{
        batch_type = (PyTypeObject *)PyType_FromSpec(&batch_spec);
        sample_type = batch_type ? (PyTypeObject *)PyType_FromSpec(&sample_spec) : NULL;
        return sample_type && PyModule_AddObjectRef(module, "Sample", (PyObject *)sample_type) == 0;
}

PyObject *core__samples(struct orlop_batch *x, PyObject *names, size_t n)
{
        PyObject *batch = core__batch_new(x, names);
        PyObject *list = batch ? PyList_New((Py_ssize_t)n) : NULL;
        for (size_t i = 0; list && i < n; i++) {
                PyObject *s = core__sample(batch, i, i, i);
                if (!s || PyList_SetItem(list, (Py_ssize_t)i, s) != 0)
                        Py_CLEAR(list);
        }
        Py_XDECREF(batch);
        return list;
}

/* ---- items ---- */

/* A name that is no UTF-8 is a str with surrogates in Python, as names of files are: its bytes are kept beside. */
static PyObject *bytes_of(struct core_items *x, PyObject *text)
{
        PyErr_Clear();
        PyObject *bytes = PyUnicode_AsEncodedString(text, "utf-8", "surrogateescape");
        if (bytes && !x->kept)
                x->kept = PyList_New(0);
        if (bytes && (!x->kept || PyList_Append(x->kept, bytes) != 0))
                Py_CLEAR(bytes);
        Py_XDECREF(bytes); /* the list has it */
        return bytes;
}

/* The text of a name, str or bytes; lives as long as x. */
static const char *text_of(struct core_items *x, PyObject *o, size_t most)
{
        Py_ssize_t n;
        char *p = PyUnicode_Check(o) ? (char *)(uintptr_t)PyUnicode_AsUTF8AndSize(o, &n) : NULL;
        if (!p && PyUnicode_Check(o))
                o = bytes_of(x, o);
        if (!p && (!o || PyBytes_AsStringAndSize(o, &p, &n) != 0))
                return NULL;
        if (n == 0 || (size_t)n > most || strlen(p) != (size_t)n) {
                PyErr_Format(PyExc_ValueError,
                             "%R is no name: 1 to %zu bytes without a zero byte are", o, most);
                return NULL;
        }
        return p;
}

static bool fill_range(struct core_items *x, struct orlop_item *item, PyObject *range)
{
        PyObject *name;
        long long offset, length;
        if (!PyArg_ParseTuple(range, "OLL;a range is an object, an offset and a length", &name, &offset, &length))
                return false;
        if (offset < 0 || length <= 0) {
                PyErr_SetString(PyExc_ValueError, "a range requires offset >= 0 and length > 0");
                return false;
        }
        *item = (struct orlop_item){ .object = text_of(x, name, ORLOP_OBJECT_MAX), .offset = offset, .length = length };
        return item->object != NULL;
}

static bool add_root(struct core_items *x, struct orlop_item *item, const char *root)
{
        PyObject *whole = PyBytes_FromFormat("%s%s", root, item->object);
        if (whole && !x->kept)
                x->kept = PyList_New(0);
        bool is_kept = whole && x->kept && PyList_Append(x->kept, whole) == 0;
        item->object = is_kept ? text_of(x, whole, ORLOP_OBJECT_MAX) : NULL;
        Py_XDECREF(whole);
        return item->object != NULL;
}

static bool fill(struct core_items *x, struct orlop_item *item, PyObject *name)
{
        PyObject *member = NULL;
        if (PyTuple_Check(name) && PyTuple_Size(name) == 3 && PyLong_Check(PyTuple_GetItem(name, 1)))
                return fill_range(x, item, name);
        if (PyTuple_Check(name)) {
                if (PyTuple_Size(name) != 2) {
                        PyErr_SetString(PyExc_ValueError,
                                        "a sample is a name or a pair of object and member");
                        return false;
                }
                member = PyTuple_GetItem(name, 1);
                name = PyTuple_GetItem(name, 0);
        }
        if (member && PySlice_Check(member)) { /* a range of the object */
                Py_ssize_t start, stop, step;
                if (PySlice_Unpack(member, &start, &stop, &step) != 0)
                        return false;
                if (start < 0 || stop <= start || step != 1) {
                        PyErr_SetString(PyExc_ValueError, "a range requires 0 <= start < stop");
                        return false;
                }
                item->offset = start;
                item->length = stop == PY_SSIZE_T_MAX ? -1 : stop - start;
                member = NULL;
        }
        item->object = text_of(x, name, ORLOP_OBJECT_MAX);
        if (item->object && member && member != Py_None)
                item->member = text_of(x, member, 4096);
        return !PyErr_Occurred();
}

bool core__items_init(struct core_items *x, PyObject *names, const char *root)
{
        *x = (struct core_items){ .n = 0 };
        if (PyUnicode_Check(names) || PyBytes_Check(names)) {
                PyErr_SetString(PyExc_TypeError, "a sequence of names is wanted, not one name");
                return false;
        }
        x->names = PySequence_Tuple(names);
        if (!x->names)
                return false;
        x->n = (size_t)PyTuple_Size(x->names);
        x->items = PyMem_Calloc(x->n + 1, sizeof(*x->items));
        if (!x->items) {
                PyErr_NoMemory();
                core__items_fini(x);
                return false;
        }
        for (size_t i = 0; i < x->n; i++)
                if (!fill(x, &x->items[i], PyTuple_GetItem(x->names, (Py_ssize_t)i)) ||
                    (root && !add_root(x, &x->items[i], root))) {
                        core__items_fini(x);
                        return false;
                }
        return true;
}

void core__items_fini(struct core_items *x)
{
        PyMem_Free(x->items);
        Py_CLEAR(x->names);
        Py_CLEAR(x->kept);
        x->items = NULL;
}
