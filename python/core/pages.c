/* pages.c: small files that are uploaded together, for fsspec's put() (orlop/_client/_fs_bulk.py). */
#include "core.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

/* A file that has changed or cannot be read is left to a single upload, which says why. */
static bool read_file(const struct orlop_paged_put *put, void *p)
{
        int fd = open(put->arg, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        struct stat st;
        if (fd < 0)
                return false;
        bool is_read = fstat(fd, &st) == 0 && S_ISREG(st.st_mode) &&
                       (size_t)st.st_size == put->size &&
                       read(fd, p, put->size) == (ssize_t)put->size;
        close(fd);
        return is_read;
}

/* The puts borrow from the tuple. False: an exception is set. */
static bool describe(PyObject *files, struct orlop_paged_put *puts, Py_ssize_t n)
{
        for (Py_ssize_t i = 0; i < n; i++) {
                Py_ssize_t size;
                char *path;
                if (!PyArg_ParseTuple(PyTuple_GetItem(files, i), "yyn:put_files", &puts[i].object,
                                      &path, &size))
                        return false;
                puts[i].size = (size_t)size;
                puts[i].arg = path;
        }
        return true;
}

PyObject *core__put_files(PyObject *bucket, PyObject *files)
{
        static const struct orlop_paged_calls calls = { .read = read_file };
        struct core_bucket *b = (struct core_bucket *)bucket;
        Py_ssize_t n = PyTuple_Size(files);
        if (n < 0)
                return NULL;
        struct orlop_paged_put *puts = PyMem_Calloc((size_t)n + 1, sizeof(*puts));
        if (!puts)
                return PyErr_NoMemory();
        if (describe(files, puts, n))
                WAITING(orlop_put_paged(b->h, &b->b, puts, (size_t)n, &calls));
        PyObject *stored = PyErr_Occurred() ? NULL : PyList_New(n);
        for (Py_ssize_t i = 0; stored && i < n; i++)
                PyList_SetItem(stored, i, PyBool_FromLong(puts[i].result == ORLOP_PAGED_STORED));
        PyMem_Free(puts);
        return stored;
}

PyObject *core__paged_share(PyObject *module, PyObject *args)
{
        Py_ssize_t n;
        unsigned long long bytes;
        unsigned threads;
        (void)module;
        if (!PyArg_ParseTuple(args, "nKI:paged_share", &n, &bytes, &threads))
                return NULL;
        return PyLong_FromSize_t(orlop_paged_share((size_t)n, bytes, threads));
}
