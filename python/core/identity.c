/* identity.c: the bytes that identify a row in a split: its values, however a file spells them.
 *
 * Frozen data sets store keys of these bytes (docs/format/frozen-set.md), so a change here requires
 * a new method in frozen.py. A function that returns false has set an exception. */
#include "core.h"

#include <math.h>
#include <stdint.h>
#include <string.h>

#define SHORT_TEXT 100 /* a longer text is no number */

struct out {
        char *p;
        size_t n, cap;
};

static bool add(struct out *o, const char *p, size_t n)
{
        if (n == 0)
                return true;
        if (n > o->cap - o->n) {
                size_t cap = (2 * o->cap) + n + 256;
                char *larger = PyMem_Realloc(o->p, cap);
                if (!larger) {
                        PyErr_NoMemory();
                        return false;
                }
                o->p = larger;
                o->cap = cap;
        }
        memcpy(o->p + o->n, p, n);
        o->n += n;
        return true;
}

/* ---- numbers ---- */

static bool add_formatted(struct out *o, double value, char format, int precision)
{
        char *text = PyOS_double_to_string(value, format, precision, 0, NULL);
        bool ok = text && add(o, text, strlen(text));
        PyMem_Free(text);
        return ok;
}

/* As "%.7g". The general conversion is needed only for an exponent, or near a tie: otherwise the
 * error of one multiplication, at most 1e-9 here, cannot change the rounding. */
static bool add_seven_digits(struct out *o, double value)
{
        static const double powers[] = { 1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10 };
        int decimals = 0;
        while (decimals < 10 && fabs(value) * powers[decimals] < 1e6)
                decimals++;
        double scaled = fabs(value) * powers[decimals];
        uint32_t digits = scaled >= 1e6 && scaled < 9999999 ? (uint32_t)(scaled + 0.5) : 0;
        if (digits == 0 || fabs(scaled - digits) > 0.499999)
                return add_formatted(o, value, 'g', 7);
        for (; decimals > 0 && digits % 10 == 0; decimals--)
                digits /= 10;
        char text[sizeof("-0.0001234567")], *end = text + sizeof(text), *p = end;
        for (; digits > 0 || decimals >= 0; digits /= 10) {
                *--p = (char)('0' + (digits % 10));
                if (--decimals == 0)
                        *--p = '.';
        }
        if (value < 0)
                *--p = '-';
        return add(o, p, (size_t)(end - p));
}

/* Seven digits survive most conversions, such as that to float32. */
static bool add_float(struct out *o, double value)
{
        if (isnan(value))
                return true;
        if (value == 0)
                return add(o, "0", 1);
        bool whole = fabs(value) >= 0x1p52 ? isfinite(value) : value == (double)(int64_t)value;
        return whole ? add_formatted(o, value, 'f', 0) : add_seven_digits(o, value);
}

static bool add_int(struct out *o, PyObject *value)
{
        Py_ssize_t n = 0;
        PyObject *digits = PyNumber_ToBase(value, 10);
        const char *text = digits ? PyUnicode_AsUTF8AndSize(digits, &n) : NULL;
        bool ok = text && add(o, text, (size_t)n);
        Py_XDECREF(digits);
        return ok;
}

/* ---- text, in UTF-8 ---- */

/* Whether these n bytes are one of the characters that str.strip() removes. */
static bool is_space(const char *text, size_t n)
{
        const unsigned char *p = (const unsigned char *)text;
        if (n == 1)
                return (p[0] >= '\t' && p[0] <= '\r') || (p[0] >= 0x1c && p[0] <= ' ');
        if (n == 2)
                return p[0] == 0xc2 && (p[1] == 0x85 || p[1] == 0xa0);
        unsigned c = ((p[0] & 15U) << 12) | ((p[1] & 63U) << 6) | (p[2] & 63U);
        return (p[0] & 0xf0) == 0xe0 &&
               (c == 0x1680 || (c >= 0x2000 && c <= 0x200a) || c == 0x2028 || c == 0x2029 ||
                c == 0x202f || c == 0x205f || c == 0x3000);
}

/* The bytes of the first or the last character if that is a space, or else 0. */
static size_t space_at(const char *p, size_t n, bool last)
{
        for (size_t size = 1; size <= 3 && size <= n; size++)
                if (is_space(last ? p + n - size : p, size))
                        return size;
        return 0;
}

static const char *skip_digits(const char *p)
{
        while (*p >= '0' && *p <= '9')
                p++;
        return p;
}

static const char *skip_sign(const char *p)
{
        return *p == '-' || *p == '+' ? p + 1 : p;
}

static bool is_float(const char *lower)
{
        const char *digits = skip_sign(lower), *p = skip_digits(digits);
        bool has_point = *p == '.';
        if (has_point)
                p = skip_digits(p + 1);
        if (p - digits == (has_point ? 1 : 0))
                return strcmp(digits, "inf") == 0 || strcmp(digits, "infinity") == 0 ||
                       strcmp(digits, "nan") == 0;
        if (*p != 'e')
                return *p == '\0';
        const char *exponent = skip_sign(p + 1);
        return *exponent != '\0' && *skip_digits(exponent) == '\0';
}

/* pyarrow and pandas read these words as nulls. */
static bool is_null(const char *lower)
{
        static const char *const words[] = { "",        "#n/a",     "#n/a n/a", "#na",
                                             "-1.#ind", "-1.#qnan", "1.#ind",   "1.#qnan",
                                             "n/a",     "na",       "null" };
        for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
                if (words[i][0] == lower[0] && strcmp(words[i], lower) == 0)
                        return true;
        return false;
}

/* No character outside ASCII becomes a part of a number, a null or a boolean in lower case.
 * False, without an exception: the text has a zero byte. */
static bool lower_ascii(const char *p, size_t n, char *ret)
{
        for (size_t i = 0; i < n; i++) {
                if (p[i] == '\0')
                        return false;
                ret[i] = (char)(p[i] >= 'A' && p[i] <= 'Z' ? p[i] - 'A' + 'a' : p[i]);
        }
        ret[n] = '\0';
        return true;
}

static bool add_text(struct out *o, const char *p, size_t n)
{
        char lower[SHORT_TEXT + 1] = "";
        for (size_t size = space_at(p, n, false); size > 0; size = space_at(p, n, false)) {
                p += size;
                n -= size;
        }
        for (size_t size = space_at(p, n, true); size > 0; size = space_at(p, n, true))
                n -= size;
        if (n > SHORT_TEXT || !lower_ascii(p, n, lower))
                return add(o, p, n);
        const char *digits = skip_sign(lower);
        if (*digits != '\0' && *skip_digits(digits) == '\0') {
                digits += strspn(digits, "0");
                if (*digits == '\0')
                        return add(o, "0", 1);
                return (lower[0] != '-' || add(o, "-", 1)) && add(o, digits, strlen(digits));
        }
        if (is_float(lower)) {
                double value = PyOS_string_to_double(lower, NULL, NULL);
                return !PyErr_Occurred() && add_float(o, value);
        }
        if (strcmp(lower, "true") == 0 || strcmp(lower, "false") == 0)
                return add(o, lower[0] == 't' ? "1" : "0", 1);
        return is_null(lower) || add(o, p, n);
}

static bool add_str(struct out *o, PyObject *text, bool (*how)(struct out *, const char *, size_t))
{
        Py_ssize_t n = 0;
        const char *own = PyUnicode_AsUTF8AndSize(text, &n); /* which does not copy ASCII */
        if (own)
                return how(o, own, (size_t)n);
        PyErr_Clear(); /* The text has a surrogate, or the next call fails too. */
        PyObject *utf8 = PyUnicode_AsEncodedString(text, "utf-8", "surrogatepass");
        bool ok = utf8 && how(o, PyBytes_AsString(utf8), (size_t)PyBytes_Size(utf8));
        Py_XDECREF(utf8);
        return ok;
}

/* ---- rows and lists ---- */

/* A field has its name and its data, and is followed by a zero byte. */
struct field {
        size_t start, data;
};

static void drop_last_separator(struct out *o, size_t row_start)
{
        if (o->n > row_start)
                o->n--;
}

/* A null does not count. */
static bool end_field(struct out *o, struct field f)
{
        if (o->n > f.data)
                return add(o, "\0", 1);
        o->n = f.start;
        return true;
}

static bool add_value(struct out *o, PyObject *value);

static bool add_dict(struct out *o, PyObject *dict) /* NOLINT(misc-no-recursion) */
{
        size_t start = o->n;
        PyObject *names = PySequence_List(dict);
        bool ok = names && PyList_Sort(names) == 0;
        for (Py_ssize_t i = 0; ok && i < PyList_Size(names); i++) {
                PyObject *name = PyList_GetItem(names, i), *value = PyObject_GetItem(dict, name);
                struct field f = { .start = o->n };
                ok = value && add_str(o, name, add) && add(o, "\1", 1);
                f.data = o->n;
                ok = ok && add_value(o, value) && end_field(o, f);
                Py_XDECREF(value);
        }
        Py_XDECREF(names);
        drop_last_separator(o, start);
        return ok;
}

/* Whether the items are floats, perhaps with integers that a float can hold. */
static bool are_floats(PyObject *items)
{
        bool any = false;
        for (Py_ssize_t i = 0; i < PyTuple_Size(items); i++) {
                PyObject *item = PyTuple_GetItem(items, i);
                if (PyFloat_CheckExact(item)) {
                        any = true;
                } else if (!PyLong_CheckExact(item)) {
                        return false;
                } else if (PyLong_AsDouble(item) == -1 && PyErr_Occurred()) {
                        PyErr_Clear();
                        return false;
                }
        }
        return any;
}

static bool add_list(struct out *o, PyObject *list) /* NOLINT(misc-no-recursion) */
{
        PyObject *items = PySequence_Tuple(list);
        bool ok = items != NULL, floats = ok && are_floats(items);
        for (Py_ssize_t i = 0; ok && i < PyTuple_Size(items); i++) {
                PyObject *item = PyTuple_GetItem(items, i);
                if (floats) {
                        double value = PyFloat_AsDouble(item);
                        ok = !PyErr_Occurred() && add_seven_digits(o, value);
                } else {
                        ok = add_value(o, item);
                }
                ok = ok && add(o, ",", 1);
        }
        Py_XDECREF(items);
        return ok;
}

/* A level counts twice, as it does for pickle, which sends the rows between processes. */
static bool add_nested(struct out *o, PyObject *value) /* NOLINT(misc-no-recursion) */
{
        bool ok = false;
        if (Py_EnterRecursiveCall(" in a row"))
                return false;
        if (!Py_EnterRecursiveCall(" in a row")) {
                ok = PyDict_Check(value) ? add_dict(o, value) : add_list(o, value);
                Py_LeaveRecursiveCall();
        }
        Py_LeaveRecursiveCall();
        return ok;
}

/* 1, 0, or -1 with an exception. */
static int is_decimal(PyObject *value)
{
        static PyObject *decimal;
        if (!decimal) {
                PyObject *module = PyImport_ImportModule("decimal");
                decimal = module ? PyObject_GetAttrString(module, "Decimal") : NULL;
                Py_XDECREF(module);
        }
        return decimal ? PyObject_IsInstance(value, decimal) : -1;
}

static bool add_value(struct out *o, PyObject *value) /* NOLINT(misc-no-recursion) */
{
        if (PyUnicode_Check(value))
                return add_str(o, value, add_text);
        if (PyDict_Check(value) || PyList_Check(value) || PyTuple_Check(value))
                return add_nested(o, value);
        if (PyLong_Check(value))
                return add_int(o, value);
        if (PyBytes_Check(value))
                return add(o, PyBytes_AsString(value), (size_t)PyBytes_Size(value));
        if (value == Py_None)
                return true;
        int is_number = PyFloat_Check(value) ? 1 : is_decimal(value);
        if (is_number > 0) {
                double number = PyFloat_AsDouble(value);
                return !PyErr_Occurred() && add_float(o, number);
        }
        PyObject *text = is_number < 0 ? NULL : PyObject_Str(value);
        bool ok = text && add_str(o, text, add_text);
        Py_XDECREF(text);
        return ok;
}

PyObject *core__data_of(PyObject *module, PyObject *value)
{
        struct out o = { .p = NULL };
        (void)module;
        PyObject *data =
                add_value(&o, value) ? PyBytes_FromStringAndSize(o.p, (Py_ssize_t)o.n) : NULL;
        PyMem_Free(o.p);
        return data;
}

/* ---- tables of text, from Arrow's buffers ---- */

struct column {
        Py_buffer name, offsets, data;
};

static bool add_cell(struct out *o, const struct column *c, Py_ssize_t row)
{
        int32_t at[2] = { -1, -1 };
        if (row < (c->offsets.len / 4) - 1)
                memcpy(at, (const char *)c->offsets.buf + (4 * row), sizeof(at));
        if (at[0] < 0 || at[1] < at[0] || at[1] > c->data.len) {
                PyErr_SetString(PyExc_ValueError, "the offsets of a column do not fit its data");
                return false;
        }
        if (at[0] == at[1])
                return true;
        struct field f = { o->n, o->n + (size_t)c->name.len + 1 };
        return add(o, c->name.buf, (size_t)c->name.len) && add(o, "\1", 1) &&
               add_text(o, (const char *)c->data.buf + at[0], (size_t)(at[1] - at[0])) &&
               end_field(o, f);
}

static PyObject *data_of_rows(const struct column *columns, Py_ssize_t n, Py_ssize_t rows)
{
        struct out o = { .p = NULL };
        PyObject *all = PyList_New(rows);
        for (Py_ssize_t row = 0; all && row < rows; row++) {
                bool ok = true;
                o.n = 0;
                for (Py_ssize_t i = 0; ok && i < n; i++)
                        ok = add_cell(&o, &columns[i], row);
                drop_last_separator(&o, 0);
                PyObject *data = ok ? PyBytes_FromStringAndSize(o.p, (Py_ssize_t)o.n) : NULL;
                if (!data || PyList_SetItem(all, row, data) != 0)
                        Py_CLEAR(all);
        }
        PyMem_Free(o.p);
        return all;
}

PyObject *core__data_of_texts(PyObject *module, PyObject *args)
{
        PyObject *given = NULL;
        Py_ssize_t rows = 0, parsed = 0;
        (void)module;
        if (!PyArg_ParseTuple(args, "O!n:data_of_texts", &PyTuple_Type, &given, &rows))
                return NULL;
        Py_ssize_t n = PyTuple_Size(given);
        struct column *columns = PyMem_Malloc((size_t)n * sizeof(*columns));
        if (!columns)
                return PyErr_NoMemory();
        while (parsed < n &&
               PyArg_ParseTuple(PyTuple_GetItem(given, parsed), "s*y*y*", &columns[parsed].name,
                                &columns[parsed].offsets, &columns[parsed].data))
                parsed++;
        PyObject *all = parsed == n ? data_of_rows(columns, n, rows) : NULL;
        for (Py_ssize_t i = 0; i < parsed; i++) {
                PyBuffer_Release(&columns[i].name);
                PyBuffer_Release(&columns[i].offsets);
                PyBuffer_Release(&columns[i].data);
        }
        PyMem_Free(columns);
        return all;
}
