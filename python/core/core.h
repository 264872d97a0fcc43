/* core.h: what the files of the module orlop._core share: the module's exceptions, and calls that wait.
 *
 * The module is made for the stable ABI of Python 3.14. A call of liborlop that may wait runs without the
 * interpreter's lock, in WAITING(); Ctrl-C ends it (core__interrupted()). */
#ifndef ORLOP_PYTHON_CORE_H
#define ORLOP_PYTHON_CORE_H

#ifndef ORLOP_FULL_PYTHON_API
#define Py_LIMITED_API 0x030e0000
#endif
#include <Python.h>

#include <orlop.h>

#define WAITING(statement)                                                                         \
        do {                                                                                       \
                Py_BEGIN_ALLOW_THREADS statement;                                                  \
                Py_END_ALLOW_THREADS                                                               \
        } while (0)

/* For orlop_options: true when a signal's handler raised an exception on this thread. */
bool core__interrupted(void *arg);

/* For orlop_on_limit(): calls the package's function. False: an exception is set. */
bool core__on_limit(void *arg, const char *message);

/* Raises the exception of an error, unless one is set already (by a callback, or Ctrl-C). Returns null. */
void *core__raise(const struct orlop_error *e);

/* ---- contents: samples.c ---- */

/* Objects that were read by one request: a list of samples in their order, None for what does not exist. Takes x. */
PyObject *core__samples(struct orlop_batch *x, PyObject *names, size_t n);
/* One of them: i-th of the batch object that core__batch_new() made, at this place of the names. `position` is
 * what it reports as its own. */
PyObject *core__sample(PyObject *batch, size_t i, size_t place, size_t position);
/* Takes x; `names` is a tuple. */
PyObject *core__batch_new(struct orlop_batch *x, PyObject *names);

/* ---- what identifies a row: identity.c ---- */

/* data_of(value): bytes. */
PyObject *core__data_of(PyObject *module, PyObject *value);
/* data_of_texts(columns, rows): data_of() of each row. A column is (name, offsets, data) of Arrow. */
PyObject *core__data_of_texts(PyObject *module, PyObject *args);

/* ---- items: what is asked for ---- */

struct core_items {
        PyObject *names; /* a tuple; its texts are those of the items … */
        PyObject *kept;  /* … but for those that are no UTF-8: a list of bytes, or null */
        struct orlop_item *items;
        size_t n;
};
/* Each is a name, (name, member) or (name, offset, length). `root` may be null, or is put before each name in the
 * requests; samples keep the given names. False: an exception is set. */
bool core__items_init(struct core_items *x, PyObject *names, const char *root);
/* Frees what it holds. */
void core__items_fini(struct core_items *x);

/* ---- types ---- */

struct core_bucket {
        PyObject_HEAD struct orlop *h;
        struct orlop_bucket b;
        bool waits_for_limits; /* the user has set no patience */
};
/* Adds the type to the module; false: an exception is set. */
bool core__add_bucket(PyObject *module);
bool core__add_samples(PyObject *module);
bool core__add_epoch(PyObject *module);
/* Methods of a bucket: upload.c. */
PyObject *core__upload_begin(PyObject *bucket, PyObject *args);
PyObject *core__upload_part(PyObject *bucket, PyObject *args);
PyObject *core__upload_complete(PyObject *bucket, PyObject *args);
PyObject *core__upload_abort(PyObject *bucket, PyObject *upload);
/* put_files(((object, path, size), ...)): a method of a bucket, in pages.c. Returns whether each file was stored. */
PyObject *core__put_files(PyObject *bucket, PyObject *files);
/* paged_share(n, bytes, threads): orlop_paged_share(). */
PyObject *core__paged_share(PyObject *module, PyObject *args);
/* order(seed, epoch, n): the order of an epoch, as bytes that hold 32-bit numbers. */
PyObject *core__order(PyObject *module, PyObject *args);
/* buckets(endpoint, ...): the names of a server's own buckets. */
PyObject *core__buckets(PyObject *module, PyObject *args, PyObject *keywords);
/* members(view, require_all=False, allow_missing_end=False): (name, content) of each file of the archive in a memoryview of bytes. */
PyObject *core__members(PyObject *module, PyObject *args);
/* check_names(names): orlop_shard_check_names() for a list of bytes. */
PyObject *core__check_names(PyObject *module, PyObject *list);
/* The epoch of a bucket: its method `epoch`. */
PyObject *core__epoch(PyObject *bucket, PyObject *args, PyObject *keywords);

#endif
