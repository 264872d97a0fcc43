/* epoch.c: an epoch as an iterator over samples. Batches are handed over as a whole, so that a sample costs an object of
 * Python and nothing else. */
#include "core.h"

#include <stdlib.h>
#include <string.h>

struct epoch {
        PyObject_HEAD PyObject *bucket; /* its handle is used until the epoch is closed */
        struct core_items items;        /* likewise */
        char *etl, *etl_args;           /* likewise */
        PyObject *positions; /* null, or bytes: for each name, the 32-bit position that its sample reports */
        struct orlop_epoch *e;
        PyObject *batch;       /* the one that is being read, or null */
        const uint32_t *index; /* of its samples: places in the names */
        size_t n, at;          /* of the batch */
        size_t before;         /* samples of the share before this batch */
        bool busy;             /* a thread waits for the next batch */
};
static PyTypeObject *epoch_type;

static void epoch_end(struct epoch *x)
{
        struct orlop_epoch *e = x->e;
        x->e = NULL;
        if (e)
                WAITING(orlop_epoch_close(e));
}

static void epoch_dealloc(PyObject *o)
{
        struct epoch *x = (struct epoch *)o;
        PyTypeObject *type = Py_TYPE(o);
        epoch_end(x);
        core__items_fini(&x->items);
        free(x->etl);
        free(x->etl_args);
        Py_XDECREF(x->batch);
        Py_XDECREF(x->positions);
        Py_XDECREF(x->bucket);
        PyObject_Free(o);
        Py_DECREF(type);
}

/* Waits until the next batch is there; Ctrl-C ends it. */
static bool wait_for(struct epoch *x)
{
        bool ready = false, stop = false;
        x->busy = true;
        while (!ready && !stop) {
                WAITING(ready = orlop_epoch_ready(x->e, 100));
                stop = PyErr_Occurred() || PyErr_CheckSignals() != 0;
        }
        x->busy = false;
        return !stop;
}

/* False at the end, and when an exception is set. */
static bool next_batch(struct epoch *x)
{
        struct orlop_batch *b;
        struct orlop_error e;
        size_t n;
        Py_CLEAR(x->batch);
        x->before += x->n;
        x->n = x->at = 0;
        if (!wait_for(x))
                return false;
        enum orlop_code code = orlop_epoch_next_batch(x->e, &b, &x->index, &n, &e);
        if (code)
                return core__raise(&e);
        if (n == 0)
                return false;
        x->batch = core__batch_new(b, x->items.names);
        x->n = x->batch ? n : 0;
        return x->batch != NULL;
}

static bool usable(const struct epoch *x)
{
        if (x->e && !x->busy)
                return true;
        PyErr_SetString(PyExc_ValueError,
                        x->e ? "another thread reads this epoch" : "the epoch is closed");
        return false;
}

static PyObject *epoch_next(PyObject *o)
{
        struct epoch *x = (struct epoch *)o;
        if (!usable(x))
                return NULL;
        if (x->at == x->n && !next_batch(x))
                return NULL;
        size_t place = x->index[x->at];
        uint32_t position = (uint32_t)place;
        if (x->positions)
                memcpy(&position, PyBytes_AsString(x->positions) + place * sizeof(position),
                       sizeof(position));
        return core__sample(x->batch, x->at++, place, position);
}

static PyObject *epoch_self(PyObject *o)
{
        Py_INCREF(o);
        return o;
}

static PyObject *epoch_close(PyObject *o, PyObject *unused)
{
        struct epoch *x = (struct epoch *)o;
        (void)unused;
        if (x->busy && !usable(x))
                return NULL;
        epoch_end(x);
        Py_RETURN_NONE;
}

static PyObject *epoch_position(PyObject *o, void *unused)
{
        (void)unused;
        return PyLong_FromSize_t(((struct epoch *)o)->before + ((struct epoch *)o)->at);
}

PyObject *core__epoch(PyObject *bucket, PyObject *args, PyObject *keywords)
{
        static char *words[] = { "names", "seed",  "epoch", "rank",       "world",
                                 "start", "batch", "ahead", "missing_ok", "patience",
                                 "skip",  "block", "etl",   "etl_args",   "shuffle",
                                 "ahead_bytes", "positions", "root", NULL };
        struct core_bucket *b = (struct core_bucket *)bucket;
        struct orlop_epoch_options o = { .world = 1 };
        unsigned long long seed = 0, number = 0;
        Py_ssize_t start = 0, skip = 0, ahead_bytes = 0;
        int missing_ok = 0, shuffle = 1;
        const char *etl = NULL, *etl_args = NULL, *root = NULL;
        PyObject *names, *positions = NULL, *given_patience = Py_None;
        struct orlop_error e;
        if (!PyArg_ParseTupleAndKeywords(args, keywords, "O|KKIInIIpOnIzzpnSy:epoch", words, &names,
                                         &seed, &number, &o.rank, &o.world, &start, &o.batch,
                                         &o.ahead, &missing_ok, &given_patience, &skip, &o.block,
                                         &etl, &etl_args, &shuffle, &ahead_bytes, &positions, &root))
                return NULL;
        bool is_given = given_patience != Py_None;
        double patience = is_given ? PyFloat_AsDouble(given_patience) : 1;
        if (PyErr_Occurred())
                return NULL;
        if (start < 0 || skip < 0 || ahead_bytes < 0 || !(patience > 0 && patience < 4e6)) {
                PyErr_SetString(
                        PyExc_ValueError,
                        "start, skip and ahead_bytes may not be negative, and patience is seconds above 0");
                return NULL;
        }
        struct epoch *x = PyObject_New(struct epoch, epoch_type);
        if (!x)
                return NULL;
        *x = (struct epoch){ .ob_base = x->ob_base, .before = (size_t)start };
        if (!core__items_init(&x->items, names, root)) {
                Py_DECREF(x);
                return NULL;
        }
        if (positions && (size_t)PyBytes_Size(positions) != x->items.n * sizeof(uint32_t)) {
                Py_DECREF(x);
                return PyErr_Format(PyExc_ValueError, "each name needs one position");
        }
        x->positions = Py_XNewRef(positions);
        x->bucket = epoch_self(bucket);
        x->etl = etl ? strdup(etl) : NULL;
        x->etl_args = etl_args ? strdup(etl_args) : NULL;
        if ((etl && !x->etl) || (etl_args && !x->etl_args)) {
                Py_DECREF(x);
                return PyErr_NoMemory();
        }
        o.items = x->items.items;
        o.n = x->items.n;
        o.seed = seed;
        o.epoch = number;
        o.start = (size_t)start;
        o.skip = (size_t)skip;
        o.missing_ok = missing_ok;
        if (is_given || !b->waits_for_limits) /* otherwise the default of liborlop applies */
                o.patience_ms = (is_given ? (unsigned)(patience * 1000) : orlop_patience_ms(b->h)) + 1;
        const struct orlop_epoch_extras extras = { x->etl, x->etl_args, (size_t)ahead_bytes,
                                                   !shuffle };
        if (orlop_epoch_open_with(b->h, &b->b, &o, &extras, &x->e, &e)) {
                Py_DECREF(x);
                return core__raise(&e);
        }
        return (PyObject *)x;
}

PyObject *core__order(PyObject *module, PyObject *args)
{
        unsigned long long seed, epoch;
        Py_ssize_t n;
        (void)module;
        if (!PyArg_ParseTuple(args, "KKn:order", &seed, &epoch, &n))
                return NULL;
        if (n < 0 || (size_t)n > UINT32_MAX)
                return PyErr_Format(PyExc_ValueError, "an epoch has at most 2^32 - 1 samples");
        PyObject *order = PyBytes_FromStringAndSize(NULL, n * (Py_ssize_t)sizeof(uint32_t));
        void *numbers = order ? PyBytes_AsString(order) : NULL;
        if (numbers)
                WAITING(orlop_epoch_order(seed, epoch, (uint32_t)n, numbers));
        return order;
}

static PyGetSetDef epoch_members[] = {
        { "position", epoch_position, NULL,
          "Samples of this share that were given out: `start` to go on here.", NULL },
        { NULL, NULL, NULL, NULL, NULL },
};
static PyMethodDef epoch_methods[] = {
        { "close", epoch_close, METH_NOARGS, "Stops reading ahead." },
        { NULL, NULL, 0, NULL },
};
static PyType_Slot epoch_slots[] = {
        { Py_tp_dealloc, epoch_dealloc },
        { Py_tp_iter, epoch_self },
        { Py_tp_iternext, epoch_next },
        { Py_tp_getset, epoch_members },
        { Py_tp_methods, epoch_methods },
        { Py_tp_doc, "All samples once, read ahead, in an order that seed and epoch decide." },
        { 0, NULL },
};
static PyType_Spec epoch_spec = { "orlop._core.Epoch", sizeof(struct epoch), 0,
                                  Py_TPFLAGS_DEFAULT | Py_TPFLAGS_DISALLOW_INSTANTIATION,
                                  epoch_slots };

bool core__add_epoch(PyObject *module)
{
        epoch_type = (PyTypeObject *)PyType_FromSpec(&epoch_spec);
        return epoch_type && PyModule_AddObjectRef(module, "Epoch", (PyObject *)epoch_type) == 0;
}
