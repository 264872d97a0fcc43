/* bucket.c: a bucket behind a handle of liborlop: the calls that orlop/bucket.py gives their manners. */
#include "core.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define HUGE_PAGE ((uintptr_t)2 << 20)

/* What a method needs to call back into Python while liborlop runs without the interpreter's lock. */
#define WITH_PYTHON(statement)                                                                     \
        do {                                                                                       \
                PyGILState_STATE state = PyGILState_Ensure();                                      \
                statement;                                                                         \
                PyGILState_Release(state);                                                         \
        } while (0)

/* The arguments of a handle, with a bucket's address before them or not. */
struct address {
        struct orlop_options o;
        const char *uri, *login;
        double timeout;
        PyObject *patience; /* seconds; null or None: the default */
        PyObject *own_patience; /* likewise; the package's choice, which `patience` overrides */
        int insecure;
        bool waits_for_limits; /* set by open_handle() */
};

#define PATIENCE_MS 120000u

static enum orlop_code open_handle(struct address *a, struct orlop **ret)
{
        struct orlop_error e;
        if (!(a->timeout > 0 && a->timeout < 4e6)) {
                PyErr_SetString(PyExc_ValueError, "timeout is seconds above 0");
                return ORLOP_INVALID;
        }
        bool given = a->patience && a->patience != Py_None;
        PyObject *chosen = given ? a->patience : a->own_patience == Py_None ? NULL : a->own_patience;
        double patience = chosen ? PyFloat_AsDouble(chosen) : 0;
        if (!(patience >= 0 && patience < 4e6)) {
                PyErr_SetString(PyExc_ValueError, "patience is a number of seconds, 0 or more");
                return ORLOP_INVALID;
        }
        const char *in_environment = getenv("ORLOP_RETRY");
        a->o.interrupted = core__interrupted;
        a->o.insecure = a->insecure;
        a->o.timeout_ms = (unsigned)(a->timeout * 1000) + 1;
        enum orlop_code code = orlop_open_saved(&a->o, a->login, ret, &e);
        if (code) {
                core__raise(&e);
                return code;
        }
        a->waits_for_limits = !given && (!in_environment || !in_environment[0]);
        unsigned flags = ORLOP_RETRY_DISCOVER | (a->waits_for_limits ? ORLOP_RETRY_LIMITS : 0);
        if (chosen)
                orlop_set_retry(*ret, (unsigned)(patience * 1000), flags | ORLOP_RETRY_FIRST);
        else if (a->waits_for_limits)
                orlop_set_retry(*ret, PATIENCE_MS, flags);
        orlop_on_limit(*ret, core__on_limit, NULL);
        return ORLOP_OK;
}

static PyObject *bucket_new(PyTypeObject *type, PyObject *args, PyObject *keywords)
{
        static char *words[] = { "uri",      "endpoint", "token",    "token_file", "ca_file",
                                 "insecure", "timeout",  "patience", "_login",     "_own_patience",
                                 NULL };
        struct address a = { .timeout = 60 };
        char rest[ORLOP_OBJECT_MAX + 1];
        struct orlop_error e;
        if (!PyArg_ParseTupleAndKeywords(args, keywords, "s|zzzzpdOzO:Bucket", words, &a.uri,
                                         &a.o.endpoint, &a.o.token, &a.o.token_file, &a.o.ca_file,
                                         &a.insecure, &a.timeout, &a.patience, &a.login,
                                         &a.own_patience))
                return NULL;
        struct core_bucket *b =
                (struct core_bucket *)((allocfunc)PyType_GetSlot(type, Py_tp_alloc))(type, 0);
        if (!b)
                return NULL;
        if (orlop_uri_parse(a.uri, &b->b, rest, &e))
                core__raise(&e);
        else if (rest[0] || !b->b.name[0])
                PyErr_Format(PyExc_ValueError, "\"%s\" names no bucket, as ais://train does",
                             a.uri);
        else if (!open_handle(&a, &b->h)) {
                b->waits_for_limits = a.waits_for_limits;
                return (PyObject *)b;
        }
        Py_DECREF(b);
        return NULL;
}

static bool on_bucket(void *arg, const struct orlop_bucket *b)
{
        bool ok = false;
        WITH_PYTHON({
                PyObject *name = PyUnicode_FromString(b->name);
                ok = name && PyList_Append(arg, name) == 0;
                Py_XDECREF(name);
        });
        return ok;
}

PyObject *core__buckets(PyObject *self, PyObject *args, PyObject *keywords)
{
        static char *words[] = { "endpoint", "token",   "token_file", "ca_file",
                                 "insecure", "timeout", "patience",   "scheme", NULL };
        struct address a = { .timeout = 60, .uri = "ais://" };
        struct orlop_bucket all;
        char rest[ORLOP_OBJECT_MAX + 1];
        struct orlop *h;
        struct orlop_error e;
        enum orlop_code code;
        (void)self;
        if (!PyArg_ParseTupleAndKeywords(args, keywords, "|zzzzpdOs:buckets", words, &a.o.endpoint,
                                         &a.o.token, &a.o.token_file, &a.o.ca_file, &a.insecure,
                                         &a.timeout, &a.patience, &a.uri))
                return NULL;
        if (orlop_uri_parse(a.uri, &all, rest, &e))
                return core__raise(&e);
        if (open_handle(&a, &h))
                return NULL;
        PyObject *list = PyList_New(0);
        if (list) {
                WAITING(code = orlop_bucket_list(h, all.provider, on_bucket, list, &e));
                if (code) {
                        Py_CLEAR(list);
                        core__raise(&e);
                }
        }
        orlop_close(h);
        return list;
}

static void bucket_dealloc(PyObject *o)
{
        PyTypeObject *type = Py_TYPE(o);
        orlop_close(((struct core_bucket *)o)->h);
        ((freefunc)PyType_GetSlot(type, Py_tp_free))(o);
        Py_DECREF(type);
}

/* ---- reading ---- */

/* A growing bytearray for the bytes of one response. */
struct target {
        char *p;
        size_t n, room;
        PyObject *grown; /* p and room are its */
};

static bool grow(struct target *t, size_t want)
{
        bool ok = false;
        WITH_PYTHON({
                ok = PyByteArray_Resize(t->grown, (Py_ssize_t)want) == 0;
                t->p = ok ? PyByteArray_AsString(t->grown) : NULL;
        });
        t->room = ok ? want : 0;
        return ok;
}

/* New memory in small pages costs more than the bytes that arrive in it. */
static void ask_for_huge_pages(const struct target *t)
{
        uintptr_t from = ((uintptr_t)t->p + HUGE_PAGE - 1) & ~(HUGE_PAGE - 1);
        uintptr_t to = ((uintptr_t)t->p + t->room) & ~(HUGE_PAGE - 1);
        if (from < to)
                (void)madvise((void *)from, to - from, MADV_HUGEPAGE);
}

static bool on_info(void *arg, const struct orlop_info *info, uint64_t length)
{
        struct target *t = arg;
        (void)info;
        if (length == 0)
                return true;
        if (!grow(t, (size_t)length))
                return false;
        ask_for_huge_pages(t);
        return true;
}

static bool on_bytes(void *arg, const void *p, size_t n)
{
        struct target *t = arg;
        if (n > t->room - t->n && !grow(t, t->n + n + t->n / 2))
                return false;
        memcpy(t->p + t->n, p, n);
        t->n += n;
        return true;
}

/* get(object, member=None, offset=0, length=0) -> bytearray */
static PyObject *bucket_get(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        struct orlop_get_options o = { .on_info = on_info };
        const char *object;
        long long offset = 0, length = 0;
        struct orlop_error e;
        enum orlop_code code;
        if (!PyArg_ParseTuple(args, "y|zLL:get", &object, &o.archive_path, &offset, &length))
                return NULL;
        o.offset = offset;
        o.length = length;
        struct target t = { .grown = PyByteArray_FromStringAndSize(NULL, 0) };
        if (!t.grown)
                return NULL;
        WAITING(code = orlop_get(b->h, &b->b, object, &o, on_bytes, &t, NULL, &e));
        if (code || PyByteArray_Resize(t.grown, (Py_ssize_t)t.n) != 0) {
                Py_DECREF(t.grown);
                return code ? core__raise(&e) : NULL;
        }
        return t.grown;
}

/* get_into(object, offset, buffer) -> (number of bytes, the object's size, checksum, version,
 * ETag): a range as long as the buffer */
static PyObject *bucket_get_into(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        const char *object;
        long long offset;
        Py_buffer view;
        struct orlop_info info = { .size = 0 };
        struct orlop_error e;
        enum orlop_code code = ORLOP_OK;
        if (!PyArg_ParseTuple(args, "yLw*:get_into", &object, &offset, &view))
                return NULL;
        size_t n = 0;
        if (view.len > 0)
                WAITING(code = orlop_get_into(b->h, &b->b, object, offset, view.buf,
                                              (size_t)view.len, &n, &info, &e));
        PyBuffer_Release(&view);
        if (code)
                return core__raise(&e);
        return Py_BuildValue("nKsss", (Py_ssize_t)n, (unsigned long long)info.size,
                             info.cksum_value, info.version, info.etag);
}

struct stream {
        PyObject *begin, *write;
};

static bool stream_begin(void *arg, const struct orlop_info *info, uint64_t length)
{
        struct stream *s = arg;
        (void)info;
        WITH_PYTHON(s->write = PyObject_CallFunction(s->begin, "K", (unsigned long long)length));
        return s->write != NULL;
}

static bool stream_write(void *arg, const void *p, size_t n)
{
        const struct stream *s = arg;
        bool ok;
        WITH_PYTHON({
                PyObject *r = PyObject_CallFunction(s->write, "y#", p, (Py_ssize_t)n);
                ok = r != NULL;
                Py_XDECREF(r);
        });
        return ok;
}

/* get_to(object, begin): begin(size) is called once the object is found, and returns write(bytes) */
static PyObject *bucket_get_to(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        const struct orlop_get_options o = { .on_info = stream_begin };
        struct stream s = { .write = NULL };
        const char *object;
        struct orlop_error e;
        enum orlop_code code;
        if (!PyArg_ParseTuple(args, "yO:get_to", &object, &s.begin))
                return NULL;
        WAITING(code = orlop_get(b->h, &b->b, object, &o, stream_write, &s, NULL, &e));
        Py_XDECREF(s.write);
        return code ? core__raise(&e) : Py_NewRef(Py_None);
}

/* huge_pages(buffer): for fresh memory that get_into() is about to fill */
static PyObject *bucket_huge_pages(PyObject *self, PyObject *args)
{
        Py_buffer view;
        (void)self;
        if (!PyArg_ParseTuple(args, "w*:huge_pages", &view))
                return NULL;
        ask_for_huge_pages(&(struct target){ .p = view.buf, .room = (size_t)view.len });
        PyBuffer_Release(&view);
        return Py_NewRef(Py_None);
}

static PyObject *bucket_token(PyObject *self, PyObject *unused)
{
        (void)unused;
        char *token = orlop_token(((struct core_bucket *)self)->h);
        PyObject *text = token ? PyUnicode_FromString(token) : PyErr_NoMemory();
        free(token);
        return text;
}

/* fetch(path, query, header=None, body=None) -> bytearray: a GET, or a POST of the body.
 * The path and the query are percent-encoded. */
static PyObject *bucket_fetch(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        struct orlop_call c = { .method = "GET" };
        struct orlop_error e;
        enum orlop_code code;
        const char *method = NULL;
        if (!PyArg_ParseTuple(args, "ss|zzs:fetch", &c.path, &c.query, &c.header[0], &c.json, &method))
                return NULL;
        if (method || c.json)
                c.method = method ? method : "POST";
        struct target t = { .grown = PyByteArray_FromStringAndSize(NULL, 0) };
        if (!t.grown)
                return NULL;
        WAITING(code = orlop_call_stream(b->h, &c, NULL, on_bytes, &t, &e));
        if (code || PyByteArray_Resize(t.grown, (Py_ssize_t)t.n) != 0) {
                Py_DECREF(t.grown);
                return code ? core__raise(&e) : NULL;
        }
        return t.grown;
}

/* header(path, query, name) -> str: a header of the response to a HEAD, or "" */
static PyObject *bucket_header(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        struct orlop_call c = { .method = "HEAD" };
        struct orlop_reply *reply = NULL;
        struct orlop_error e;
        enum orlop_code code;
        const char *name;
        if (!PyArg_ParseTuple(args, "sss:header", &c.path, &c.query, &name))
                return NULL;
        WAITING(code = orlop_call(b->h, &c, &reply, &e));
        if (code)
                return core__raise(&e);
        const char *value = orlop_reply_header(reply, name);
        PyObject *text = PyUnicode_FromString(value ? value : "");
        orlop_reply_free(reply);
        return text;
}

/* get_many(names, missing_ok=False, etl=None, etl_args=None[, root]) -> list of samples */
static PyObject *bucket_get_many(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        struct core_items items;
        struct orlop_batch *x = NULL;
        struct orlop_error e;
        enum orlop_code code;
        PyObject *names, *list = NULL;
        const char *etl = NULL, *etl_args = NULL, *root = NULL;
        int missing_ok = 0;
        if (!PyArg_ParseTuple(args, "O|pzzy:get_many", &names, &missing_ok, &etl, &etl_args, &root) ||
            !core__items_init(&items, names, root))
                return NULL;
        if (items.n == 0) {
                list = PyList_New(0);
        } else {
                WAITING(code = orlop_batch_get_through(b->h, &b->b, items.items, items.n,
                                                       missing_ok, etl, etl_args, &x, &e));
                list = code ? core__raise(&e) : core__samples(x, items.names, items.n);
        }
        core__items_fini(&items);
        return list;
}

/* ---- facts ---- */

static PyObject *info_dict(const struct orlop_info *info, const char *text)
{
        PyObject *custom = PyDict_New();
        for (; custom && text[0]; text += strlen(text) + 1) {
                const char *eq = strchr(text, '=');
                PyObject *key = PyUnicode_DecodeUTF8(
                        text, eq ? eq - text : (Py_ssize_t)strlen(text), "surrogateescape");
                PyObject *value = PyUnicode_DecodeUTF8(
                        eq ? eq + 1 : "", eq ? (Py_ssize_t)strlen(eq + 1) : 0, "surrogateescape");
                if (!key || !value || PyDict_SetItem(custom, key, value) != 0)
                        Py_CLEAR(custom);
                Py_XDECREF(key);
                Py_XDECREF(value);
        }
        if (!custom)
                return NULL;
        return Py_BuildValue("{s:K,s:s,s:s,s:s,s:s,s:s,s:L,s:N}", "size",
                             (unsigned long long)info->size, "checksum_type", info->cksum_type,
                             "checksum", info->cksum_value, "version", info->version, "etag",
                             info->etag, "last_modified", info->last_modified, "accessed_ns",
                             (long long)info->atime_ns, "metadata", custom);
}

/* head(object) -> dict */
static PyObject *bucket_head(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        const char *object;
        struct orlop_info info;
        struct orlop_error e;
        enum orlop_code code;
        char *custom = NULL;
        if (!PyArg_ParseTuple(args, "y:head", &object))
                return NULL;
        WAITING(code = orlop_head_custom(b->h, &b->b, object, &info, &custom, &e));
        PyObject *dict = code ? core__raise(&e) : info_dict(&info, custom);
        free(custom);
        return dict;
}

struct page {
        PyObject *list;
        PyObject *times; /* may be null */
        Py_ssize_t left;
        bool bad;
};

static bool on_entry(void *arg, const struct orlop_entry *x)
{
        struct page *page = arg;
        WITH_PYTHON({
                PyObject *name = PyUnicode_DecodeUTF8(x->name, (Py_ssize_t)strlen(x->name),
                                                      "surrogateescape");
                PyObject *entry = name ? Py_BuildValue("(NKNs)", name, (unsigned long long)x->size,
                                                       PyBool_FromLong(x->dir), x->checksum)
                                       : NULL;
                page->bad = !entry || PyList_Append(page->list, entry) != 0;
                Py_XDECREF(entry);
                if (!page->bad && page->times) {
                        PyObject *modified = PyUnicode_FromString(x->modified);
                        page->bad = !modified || PyList_Append(page->times, modified) != 0;
                        Py_XDECREF(modified);
                }
        });
        return !page->bad && --page->left > 0;
}

/* list(prefix, after, recursive, most[, times, with_fractions]) -> [(name, size, is_dir, checksum)]
 * The list `times` gets the last write of each entry. */
static PyObject *bucket_list(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        const char *prefix, *after;
        int recursive, with_fractions = 0;
        struct page page = { .list = NULL };
        struct orlop_error e;
        enum orlop_code code;
        if (!PyArg_ParseTuple(args, "zzpn|O!p:list", &prefix, &after, &recursive, &page.left,
                              &PyList_Type, &page.times, &with_fractions))
                return NULL;
        page.list = PyList_New(0);
        if (!page.list)
                return NULL;
        unsigned flags = ORLOP_LIST_DETAILS | (recursive ? ORLOP_LIST_RECURSIVE : 0) |
                         (with_fractions ? ORLOP_LIST_FRACTIONS : 0) |
                         (page.left <= (Py_ssize_t)ORLOP_FEW ? ORLOP_LIST_FEW : 0);
        WAITING(code = orlop_list(b->h, &b->b, prefix, after, flags, on_entry, &page, &e));
        if (code && (code != ORLOP_CANCELLED || page.bad || PyErr_Occurred())) {
                Py_DECREF(page.list);
                return core__raise(&e);
        }
        return page.list;
}

/* ---- changes ---- */

/* None, or the exception of a call that has no other answer. */
static PyObject *none_or(enum orlop_code code, const struct orlop_error *e)
{
        return code ? core__raise(e) : Py_NewRef(Py_None);
}

/* A body that Python makes: read(memoryview) -> number of bytes, 0 at the end; rewind() or None. */
struct body {
        PyObject *read, *rewind;
};

static bool body_read(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct body *b = arg;
        Py_ssize_t got = -1;
        WITH_PYTHON({
                PyObject *view = PyMemoryView_FromMemory(p, (Py_ssize_t)n, PyBUF_WRITE);
                PyObject *r = view ? PyObject_CallFunctionObjArgs(b->read, view, NULL) : NULL;
                if (r)
                        got = PyLong_AsSsize_t(r);
                /* Who kept the view finds it closed, not memory that is gone. */
                if (r && !PyErr_Occurred())
                        Py_XDECREF(PyObject_CallMethod(view, "release", NULL));
                if (got > (Py_ssize_t)n || (got < 0 && !PyErr_Occurred())) {
                        PyErr_SetString(PyExc_ValueError,
                                        "the body's read() gave an impossible length");
                        got = -1;
                }
                Py_XDECREF(r);
                Py_XDECREF(view);
        });
        *ret_n = got > 0 ? (size_t)got : 0;
        return got >= 0;
}

static bool body_rewind(void *arg)
{
        struct body *b = arg;
        bool ok;
        WITH_PYTHON({
                PyObject *r = PyObject_CallFunctionObjArgs(b->rewind, NULL);
                ok = r != NULL;
                Py_XDECREF(r);
        });
        return ok;
}

/* {"key": "value"} as the list that orlop_put() wants: pieces of one PyMem block. Null with an exception, or when empty. */
static const char **custom_list(PyObject *metadata)
{
        PyObject *key, *value;
        Py_ssize_t at = 0, n = PyDict_Size(metadata);
        if (n <= 0)
                return NULL;
        size_t bytes = ((size_t)n + 1) * sizeof(char *);
        while (PyDict_Next(metadata, &at, &key, &value)) {
                Py_ssize_t a, b;
                if (!PyUnicode_AsUTF8AndSize(key, &a) || !PyUnicode_AsUTF8AndSize(value, &b))
                        return NULL;
                bytes += (size_t)a + (size_t)b + 2;
        }
        const char **list = PyMem_Calloc(1, bytes);
        if (!list) {
                PyErr_NoMemory();
                return NULL;
        }
        char *text = (char *)(list + n + 1);
        at = 0;
        for (size_t i = 0; PyDict_Next(metadata, &at, &key, &value); i++) {
                Py_ssize_t a, b;
                const char *k = PyUnicode_AsUTF8AndSize(key, &a),
                           *v = PyUnicode_AsUTF8AndSize(value, &b);
                list[i] = text;
                memcpy(text, k, (size_t)a);
                text[a] = '=';
                memcpy(text + a + 1, v, (size_t)b);
                text += a + b + 2;
        }
        return list;
}

static PyObject *put(struct core_bucket *b, const char *object, const struct orlop_source *body,
                     PyObject *metadata)
{
        struct orlop_put_options o = { .custom =
                                               metadata == Py_None ? NULL : custom_list(metadata) };
        struct orlop_error e;
        enum orlop_code code;
        if (PyErr_Occurred())
                return NULL;
        WAITING(code = orlop_put(b->h, &b->b, object, body, &o, NULL, &e));
        PyMem_Free((void *)(uintptr_t)o.custom);
        return none_or(code, &e);
}

/* put(object, buffer, metadata) */
static PyObject *bucket_put(PyObject *self, PyObject *args)
{
        const char *object;
        Py_buffer view;
        PyObject *metadata;
        if (!PyArg_ParseTuple(args, "yy*O:put", &object, &view, &metadata))
                return NULL;
        struct orlop_memory memory = { view.buf, (size_t)view.len, 0 };
        struct orlop_source body = orlop_source_memory(&memory);
        PyObject *r = put((struct core_bucket *)self, object, &body, metadata);
        PyBuffer_Release(&view);
        return r;
}

/* put_from(object, read, rewind, length, metadata); length -1: not known */
static PyObject *bucket_put_from(PyObject *self, PyObject *args)
{
        const char *object;
        struct body b;
        long long length;
        PyObject *metadata;
        if (!PyArg_ParseTuple(args, "yOOLO:put_from", &object, &b.read, &b.rewind, &length,
                              &metadata))
                return NULL;
        struct orlop_source body = { length, body_read, b.rewind == Py_None ? NULL : body_rewind,
                                     &b };
        return put((struct core_bucket *)self, object, &body, metadata);
}

/* send(path, query, read, rewind, length): a PUT that is not repeated after it may have taken effect */
static PyObject *bucket_send(PyObject *self, PyObject *args)
{
        struct orlop_call c = { .method = "PUT" };
        struct orlop_error e;
        enum orlop_code code;
        struct body b;
        long long length;
        if (!PyArg_ParseTuple(args, "ssOOL:send", &c.path, &c.query, &b.read, &b.rewind, &length))
                return NULL;
        const struct orlop_source body = { length, body_read, body_rewind, &b };
        WAITING(code = orlop_call_stream(((struct core_bucket *)self)->h, &c, &body, NULL, NULL,
                                         &e));
        return none_or(code, &e);
}

/* remove(object) */
static PyObject *bucket_remove(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        const char *object;
        struct orlop_error e;
        enum orlop_code code;
        if (!PyArg_ParseTuple(args, "y:remove", &object))
                return NULL;
        WAITING(code = orlop_remove(b->h, &b->b, object, &e));
        return none_or(code, &e);
}

/* put_if(object, etag, read, rewind, length[, metadata]); etag None: the object must be absent */
static PyObject *bucket_put_if(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        const char *object, *etag;
        struct orlop_error e;
        enum orlop_code code;
        struct body file;
        long long length;
        PyObject *metadata = Py_None;
        if (!PyArg_ParseTuple(args, "yzOOL|O:put_if", &object, &etag, &file.read, &file.rewind,
                              &length, &metadata))
                return NULL;
        const char **custom = metadata == Py_None ? NULL : custom_list(metadata);
        if (PyErr_Occurred())
                return NULL;
        const struct orlop_source body = { length, body_read,
                                           file.rewind == Py_None ? NULL : body_rewind, &file };
        WAITING(code = orlop_put_if(b->h, &b->b, object, etag, &body, custom, NULL, &e));
        PyMem_Free((void *)custom);
        return none_or(code, &e);
}

/* remove_if(object, etag) */
static PyObject *bucket_remove_if(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        const char *object, *etag;
        struct orlop_error e;
        enum orlop_code code;
        if (!PyArg_ParseTuple(args, "ys:remove_if", &object, &etag))
                return NULL;
        WAITING(code = orlop_remove_if(b->h, &b->b, object, etag, &e));
        return none_or(code, &e);
}

/* rename(object, to) */
static PyObject *bucket_rename(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        const char *from, *to;
        struct orlop_error e;
        enum orlop_code code;
        if (!PyArg_ParseTuple(args, "yy:rename", &from, &to))
                return NULL;
        WAITING(code = orlop_rename(b->h, &b->b, from, to, &e));
        return none_or(code, &e);
}

/* copy(object, bucket, to) */
static PyObject *bucket_copy(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        const char *from, *to;
        struct orlop_error e;
        enum orlop_code code;
        PyObject *other;
        int if_absent = 0;
        if (!PyArg_ParseTuple(args, "yO!y|p:copy", &from, Py_TYPE(self), &other, &to, &if_absent))
                return NULL;
        const struct orlop_bucket *into = &((struct core_bucket *)other)->b;
        WAITING(code = if_absent ? orlop_copy_if_absent(b->h, &b->b, from, into, to, &e) : orlop_copy(b->h, &b->b, from, into, to, &e));
        return none_or(code, &e);
}

/* same(bucket) -> bool */
static PyObject *bucket_same(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        struct orlop_error e;
        enum orlop_code code;
        PyObject *other;
        bool same = false;
        if (!PyArg_ParseTuple(args, "O!:same", Py_TYPE(self), &other))
                return NULL;
        WAITING(code = orlop_bucket_same(b->h, &b->b, &((struct core_bucket *)other)->b, &same, &e));
        return code ? core__raise(&e) : PyBool_FromLong(same);
}

/* create(properties) */
static PyObject *bucket_create(PyObject *self, PyObject *args)
{
        struct core_bucket *b = (struct core_bucket *)self;
        const char *properties;
        struct orlop_error e;
        enum orlop_code code;
        if (!PyArg_ParseTuple(args, "z:create", &properties))
                return NULL;
        WAITING(code = orlop_bucket_create(b->h, &b->b, properties, &e));
        return none_or(code, &e);
}

/* destroy() */
static PyObject *bucket_destroy(PyObject *self, PyObject *unused)
{
        struct core_bucket *b = (struct core_bucket *)self;
        struct orlop_error e;
        enum orlop_code code;
        (void)unused;
        WAITING(code = orlop_bucket_remove(b->h, &b->b, &e));
        return none_or(code, &e);
}

static PyObject *bucket_uri(PyObject *self, void *unused)
{
        char text[512];
        (void)unused;
        return PyUnicode_FromString(
                orlop_uri_text(&((struct core_bucket *)self)->b, NULL, text, sizeof(text)));
}

static PyObject *bucket_endpoint(PyObject *self, void *unused)
{
        (void)unused;
        return PyUnicode_FromString(orlop_endpoint(((struct core_bucket *)self)->h));
}

static PyObject *bucket_endpoints(PyObject *self, void *unused)
{
        (void)unused;
        char *text = orlop_endpoints(((struct core_bucket *)self)->h);
        PyObject *all = text ? PyUnicode_FromString(text) : PyErr_NoMemory();
        free(text);
        return all;
}

static PyObject *bucket_patience(PyObject *self, void *unused)
{
        (void)unused;
        return PyFloat_FromDouble(orlop_patience_ms(((struct core_bucket *)self)->h) / 1000.0);
}

static PyObject *bucket_login(PyObject *self, void *unused)
{
        (void)unused;
        return Py_BuildValue("z", orlop_login(((struct core_bucket *)self)->h));
}

static PyGetSetDef members[] = {
        { "login", bucket_login, NULL, NULL, NULL },
        { "patience", bucket_patience, NULL, NULL, NULL },
        { "endpoints", bucket_endpoints, NULL, NULL, NULL },
        { "uri", bucket_uri, NULL, NULL, NULL },
        { "endpoint", bucket_endpoint, NULL, NULL, NULL },
        { NULL, NULL, NULL, NULL, NULL },
};
static PyMethodDef methods[] = {
        { "get", bucket_get, METH_VARARGS,
          "get(object, member=None, offset=0, length=0) -> bytearray" },
        { "get_to", bucket_get_to, METH_VARARGS, "get_to(object, begin)" },
        { "get_into", bucket_get_into, METH_VARARGS, "get_into(object, offset, buffer) -> tuple" },
        { "huge_pages", bucket_huge_pages, METH_VARARGS, "huge_pages(buffer)" },
        { "token", bucket_token, METH_NOARGS, "token() -> str" },
        { "header", bucket_header, METH_VARARGS, "header(path, query, name) -> str" },
        { "fetch", bucket_fetch, METH_VARARGS, "fetch(path, query) -> bytearray" },
        { "put_files", core__put_files, METH_O, "put_files(files) -> whether each was stored" },
        { "upload_begin", core__upload_begin, METH_VARARGS, "upload_begin(object) -> upload" },
        { "upload_part", core__upload_part, METH_VARARGS, "upload_part(upload, number, buffer)" },
        { "upload_complete", core__upload_complete, METH_VARARGS,
          "upload_complete(upload, parts)" },
        { "upload_abort", core__upload_abort, METH_O, "upload_abort(upload)" },
        { "get_many", bucket_get_many, METH_VARARGS,
          "get_many(names, missing_ok=False, etl=None, etl_args=None) -> list" },
        { "epoch", (PyCFunction)(void (*)(void))core__epoch, METH_VARARGS | METH_KEYWORDS,
          "epoch(names, ...) -> Epoch" },
        { "head", bucket_head, METH_VARARGS, "head(object) -> dict" },
        { "list", bucket_list, METH_VARARGS, "list(prefix, after, recursive, most) -> list" },
        { "put", bucket_put, METH_VARARGS, "put(object, buffer, metadata)" },
        { "put_from", bucket_put_from, METH_VARARGS,
          "put_from(object, read, rewind, length, metadata)" },
        { "send", bucket_send, METH_VARARGS, "send(path, query, read, rewind, length)" },
        { "put_if", bucket_put_if, METH_VARARGS,
          "put_if(object, etag, read, rewind, length[, metadata])" },
        { "remove_if", bucket_remove_if, METH_VARARGS, "remove_if(object, etag)" },
        { "same", bucket_same, METH_VARARGS, "same(bucket) -> bool" },
        { "remove", bucket_remove, METH_VARARGS, "remove(object)" },
        { "rename", bucket_rename, METH_VARARGS, "rename(object, to)" },
        { "copy", bucket_copy, METH_VARARGS, "copy(object, bucket, to, if_absent=False)" },
        { "create", bucket_create, METH_VARARGS, "create(properties)" },
        { "destroy", bucket_destroy, METH_NOARGS, "destroy()" },
        { NULL, NULL, 0, NULL },
};
static PyType_Slot slots[] = {
        { Py_tp_new, bucket_new },
        { Py_tp_dealloc, bucket_dealloc },
        { Py_tp_methods, methods },
        { Py_tp_getset, members },
        { 0, NULL },
};
static PyType_Spec spec = { "orlop._core.Bucket", sizeof(struct core_bucket), 0, Py_TPFLAGS_DEFAULT,
                            slots };

bool core__add_bucket(PyObject *module)
{
        PyObject *type = PyType_FromSpec(&spec);
        return type && PyModule_AddObjectRef(module, "Bucket", type) == 0;
}
