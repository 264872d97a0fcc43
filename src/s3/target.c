/* s3/target.c: requests into operations. First where (host and path), then what (sub-resource and parameters), then
 * headers; last the row of the table. Everything is decoded once and only the decoded text is looked at: see s3/sig.h.
 */
#include "s3/target.h"

#include "s3/cksum.h"
#include "s3/known.h"

#define WRITE_OFFSET "x-amz-write-offset-bytes"
#define RENAME_SOURCE "x-amz-rename-source"

/* ---- tables ---- */

static const struct op_row {
        const char *name, *method, *sub, *action, *version_action;
        enum s3_level level;
} ops[S3_OP_COUNT] = {
        [S3_OP_NONE] = { "NONE", "", "", "", "", S3_SERVICE },
#define X(name, method, level, sub, action, version_action) \
        [S3_OP_##name] = { #name, #method, sub, action, version_action, S3_##level },
        S3_OPS(X)
#undef X
                [S3_OP_PREFLIGHT] = { "PREFLIGHT", "OPTIONS", "", "", "", S3_SERVICE },
};

static const struct {
        const char *name, *levels, *methods;
} params[S3_P_COUNT] = {
#define X(name, text, levels, methods) [S3_P_##name] = { text, levels, methods },
        S3_PARAMS(X)
#undef X
};

enum header_kind { UNKNOWN, OBEYED, LIST, REFUSED, IGNORED };
static const struct {
        struct str name;
        enum header_kind kind;
} header_rows[] = {
#define X(name, kind) { { name, sizeof(name) - 1 }, kind },
        S3_HEADERS(X)
#undef X
};

static const struct {
        const char *name, *levels;
} refused_subs[] = {
#define X(name, levels) { name, levels },
        S3_REFUSED_SUBS(X)
#undef X
};

const char *s3_op_name(enum s3_op op)
{
        return ops[op].name;
}

const char *s3_op_sub(enum s3_op op)
{
        return ops[op].sub;
}

const char *s3_op_action(enum s3_op op, bool of_version)
{
        return of_version && ops[op].version_action[0] != '\0' ? ops[op].version_action : ops[op].action;
}

struct parsing {
        const struct s3_target_rules *rules;
        const struct http_head *head;
        struct arena *a;
        struct s3_target *t;
        struct s3_fault *f;
        struct str sub; /* the sub-resource, static; p null: none */
        struct str
                unknown; /* a word without a value, which may be a sub-resource that is newer than our tables */
        struct http_header *headers;
        unsigned max_headers;
};

/* ---- where ---- */

struct str s3_bucket_of_host(const struct s3_target_rules *rules, struct str host)
{
        for (size_t i = host.n; i-- > 0 && host.p[i] != ']';) {
                if (host.p[i] == ':') {
                        host.n = i;
                        break;
                }
        }
        for (unsigned i = 0; i < rules->ndomains; i++) {
                struct str d = rules->domains[i];
                if (host.n > d.n + 1 && host.p[host.n - d.n - 1] == '.' &&
                    str_eq_nocase(str_skip(host, host.n - d.n), d))
                        return (struct str){ host.p, host.n - d.n - 1 };
        }
        return STR_NONE;
}

static struct str lower(struct arena *a, struct str s)
{
        char *p = arena_dup(a, s.p, s.n);
        for (size_t i = 0; p != NULL && i < s.n; i++)
                if (p[i] >= 'A' && p[i] <= 'Z')
                        p[i] = (char)(p[i] | 0x20);
        return (struct str){ p, p != NULL ? s.n : 0 };
}

static enum s3_code decode(struct parsing *p, struct str raw, bool plus, struct str *ret)
{
        struct err *e = str_percent_decode(p->a, raw, plus, ret);
        if (e == NULL)
                return S3_OK;
        bool bad = e->code == ERR_MALFORMED;
        err_free(e);
        return s3_fault_set(p->f, bad ? S3_INVALID_URI : S3_SLOW_DOWN, NULL);
}

/* A key as lists tell it becomes the bytes that it is of. */
static bool from_text(struct arena *a, struct str *key)
{
        struct err *e = str_from_text(a, *key, key);
        err_free(e);
        return e == NULL;
}

static struct str below_mount(const struct s3_target_rules *rules, const struct http_head *head)
{
        return str_starts(head->path, rules->mount) ? str_skip(head->path, rules->mount.n) : head->path;
}

static bool is_bucket_text(struct str name)
{
        return name.n <= 255 && str_is_utf8(name) && str_find(name, '\0') < 0 && str_find(name, '/') < 0;
}

struct str s3_target_bucket(const struct s3_target_rules *rules, const struct http_head *head, struct arena *a)
{
        struct str path = below_mount(rules, head), name = s3_bucket_of_host(rules, head->host);
        if (name.p != NULL) {
                name = lower(a, name);
        } else {
                path = str_starts(path, STR("/")) ? str_skip(path, 1) : path;
                err_free(str_percent_decode(a, str_cut(&path, '/'), false, &name));
        }
        return name.n > 0 && is_bucket_text(name) ? name : STR_NONE;
}

static enum s3_code parse_path(struct parsing *p)
{
        struct s3_target *t = p->t;
        struct str path;
        enum s3_code c = decode(p, below_mount(p->rules, p->head), false, &path);
        if (c != S3_OK)
                return c;
        if (path.n != 0 && path.p[0] == '/')
                path = str_skip(path, 1);
        struct str virtual = s3_bucket_of_host(p->rules, p->head->host);
        if (virtual.p != NULL) {
                t->bucket = lower(p->a, virtual);
                t->key = path;
        } else if (path.n != 0) {
                t->bucket = str_cut(&path, '/');
                t->key = path;
                if (t->bucket.n == 0)
                        return s3_fault_set(p->f, S3_INVALID_BUCKET_NAME, NULL);
        }
        if (t->key.n == 0)
                t->key = STR_NONE;
        t->level = t->key.p != NULL ? S3_OBJECT : t->bucket.p != NULL ? S3_BUCKET : S3_SERVICE;
        if (t->key.n > S3_KEY_MAX)
                return s3_fault_set(p->f, S3_KEY_TOO_LONG, NULL);
        if (!str_is_utf8(t->key) || str_find(t->key, '\0') >= 0)
                return s3_fault_set(p->f, S3_INVALID_URI, NULL);
        if (!from_text(p->a, &t->key))
                return s3_fault_set(p->f, S3_SLOW_DOWN, NULL);
        if (!is_bucket_text(t->bucket))
                return s3_fault_set(p->f, S3_INVALID_BUCKET_NAME, NULL);
        return S3_OK;
}

/* ---- what ---- */

static enum s3_code bad_argument(struct parsing *p, const char *text, struct str name)
{
        s3_fault_set(p->f, S3_INVALID_ARGUMENT, "%s", text);
        p->f->field = "ArgumentName";
        str_copy(p->f->value, sizeof(p->f->value), name);
        return p->f->code;
}

static enum s3_code not_implemented(struct parsing *p, struct str name)
{
        s3_fault_set(p->f, S3_NOT_IMPLEMENTED, NULL);
        p->f->field = "Header";
        str_copy(p->f->value, sizeof(p->f->value), name);
        return p->f->code;
}

static char method_letter(enum http_method m)
{
        switch (m) {
        case HTTP_GET:
                return 'G';
        case HTTP_HEAD:
                return 'H';
        case HTTP_PUT:
                return 'P';
        case HTTP_POST:
                return 'O';
        case HTTP_DELETE:
                return 'D';
        case HTTP_PATCH:
        case HTTP_OPTIONS:
        case HTTP_OTHER:
                break;
        }
        return '?';
}

/* Whether it names an operation of some level. */
static bool is_sub(struct str name, struct str *ret)
{
        for (unsigned i = 1; i < S3_OP_COUNT; i++) {
                if (name.n != 0 && str_eq(name, str_of(ops[i].sub))) {
                        *ret = str_of(ops[i].sub);
                        return true;
                }
        }
        return false;
}

/* Whether a parameter that means nothing for this request shows that another one was meant: a forgotten key would make
 * "end this upload" an end of the bucket. */
static bool tells_of_other(enum s3_param i)
{
        return i == S3_P_UPLOAD_ID || i == S3_P_PART_NUMBER || i == S3_P_VERSION_ID || i == S3_P_LIST_TYPE;
}

bool s3_names_sub_resource(struct str name)
{
        struct str sub;
        return is_sub(name, &sub) && !str_eq(name, STR("list-type"));
}

static enum s3_code take_param(struct parsing *p, enum s3_param i, struct str value)
{
        struct str name = str_of(params[i].name);
        if (strchr(params[i].levels, "sbo"[p->t->level]) == NULL ||
            strchr(params[i].methods, method_letter(p->head->method)) == NULL)
                return tells_of_other(i) ? bad_argument(p, "A parameter has no meaning for this request", name) : S3_OK;
        if (p->t->params[i].p != NULL)
                return bad_argument(p, "A parameter is given twice", name);
        p->t->params[i] = value.p != NULL ? value : STR("");
        return S3_OK;
}

/* What an object or a bucket has at S3, and not here. Where S3 has no such thing, a reader's word is passed over. */
static bool is_refused_sub(const struct parsing *p, struct str name)
{
        bool reads = p->head->method == HTTP_GET || p->head->method == HTTP_HEAD;
        for (unsigned i = 0; i < ARRAY_LEN(refused_subs); i++)
                if (str_eq(name, str_of(refused_subs[i].name)))
                        return !reads || strchr(refused_subs[i].levels, "sbo"[p->t->level]) != NULL;
        return false;
}

static bool is_signature_param(struct str name)
{
        static const char *const names[] = { "X-Amz-Algorithm",      "X-Amz-Credential",    "X-Amz-Date",
                                             "X-Amz-Expires",        "X-Amz-SignedHeaders", "X-Amz-Signature",
                                             "X-Amz-Content-Sha256", "X-Amz-Security-Token" };
        for (unsigned i = 0; i < ARRAY_LEN(names); i++)
                if (str_eq(name, str_of(names[i])))
                        return true;
        return false;
}

static enum s3_code add_header(struct parsing *p, struct str name, struct str value)
{
        if (p->t->nheaders == p->max_headers)
                return s3_fault_set(p->f, S3_REQUEST_HEADERS_TOO_LARGE, NULL);
        p->headers[p->t->nheaders++] = (struct http_header){ name, value.p != NULL ? value : STR("") };
        return S3_OK;
}

bool s3_is_metadata_header(struct str name)
{
        static const char *const names[] = { "cache-control", "content-disposition", "content-encoding", "content-language", "content-type",
                                             "expires", "x-amz-website-redirect-location" };
        const struct str prefix = STR("x-amz-meta-");
        for (size_t i = 0; i < ARRAY_LEN(names); i++)
                if (str_eq_nocase(name, str_of(names[i])))
                        return true;
        return name.n > prefix.n && str_starts_nocase(name, prefix);
}

static enum header_kind kind_of(struct str name)
{
        if (!str_starts_nocase(name, STR("x-amz-")))
                return UNKNOWN;
        if (str_starts_nocase(name, STR("x-amz-meta-")))
                return LIST;
        for (unsigned i = 0; i < ARRAY_LEN(header_rows); i++)
                if (name.n == header_rows[i].name.n && str_eq_nocase(name, header_rows[i].name))
                        return header_rows[i].kind;
        return UNKNOWN;
}

/* An address is often signed before there is a content: S3 holds none to the checksum that such a query tells. */
static bool is_of_content(struct str name)
{
        enum s3_cksum k;
        return s3_cksum_from_header(name, &k) || str_eq_nocase(name, STR("x-amz-sdk-checksum-algorithm"));
}

static enum s3_code take_query_header(struct parsing *p, struct str name, struct str value)
{
        enum header_kind kind = kind_of(name);
        if (kind == UNKNOWN || kind == IGNORED || is_of_content(name))
                return S3_OK;
        return p->t->presigned ? add_header(p, name, value) : not_implemented(p, name);
}

static enum s3_code take_query(struct parsing *p, struct str name, struct str value)
{
        struct str sub;
        for (unsigned i = 0; i < S3_P_COUNT; i++) {
                if (str_eq(name, str_of(params[i].name))) {
                        enum s3_code c = take_param(p, (enum s3_param)i, value);
                        if (c != S3_OK || !is_sub(name, &sub))
                                return c;
                        break;
                }
        }
        if (is_sub(name, &sub)) {
                if (p->sub.p != NULL)
                        return bad_argument(p, "Conflicting query string parameters", name);
                p->sub = sub;
                return S3_OK;
        }
        if (is_refused_sub(p, name))
                return not_implemented(p, name);
        if (value.n == 0 && name.n > 0 && name.p[0] >= 'a' && name.p[0] <= 'z' &&
            !str_starts(name, STR("x-")))
                p->unknown = name;
        return str_starts_nocase(name, STR("x-amz-")) && !is_signature_param(name) ? take_query_header(p, name, value) : S3_OK;
}

/* Such a request must not be taken for a listing, an overwrite or a deletion. Only reads of objects,
 * and listings with their parameters, pass: readers add words to URLs, as to get past a cache. */
static bool is_unknown_operation(const struct parsing *p)
{
        if (p->unknown.n == 0 || p->sub.p != NULL)
                return false;
        if (p->head->method != HTTP_GET && p->head->method != HTTP_HEAD)
                return true;
        for (unsigned i = 0; i < S3_P_COUNT; i++)
                if (p->t->params[i].p != NULL)
                        return false;
        return p->t->level == S3_BUCKET;
}

static enum s3_code parse_query(struct parsing *p)
{
        struct str rest = p->head->query, key, value, name, text;
        enum s3_code c = S3_OK;
        while (c == S3_OK && http_query_next(&rest, &key, &value)) {
                if (key.n == 0 && value.n == 0)
                        continue;
                if ((c = decode(p, key, true, &name)) == S3_OK && (c = decode(p, value, true, &text)) == S3_OK)
                        c = from_text(p->a, &text) ? take_query(p, name, text)
                                                   : s3_fault_set(p->f, S3_SLOW_DOWN, NULL);
        }
        return c == S3_OK && is_unknown_operation(p) ? not_implemented(p, p->unknown) : c;
}

/* Whether the query is signed: then it may stand for headers. Looked at before anything else of it. */
static bool is_presigned(const struct http_head *head)
{
        struct str rest = head->query, key, value;
        while (http_query_next(&rest, &key, &value))
                if (str_eq(key, STR("X-Amz-Signature")) || str_eq(key, STR("AWSAccessKeyId")))
                        return true;
        return false;
}

/* ---- headers ---- */

/* Headers of HTTP whose lines are one list (RFC 9110, 5.3), and which an object keeps or a condition reads. */
static bool is_list_of_http(struct str name)
{
        static const char *const names[] = { "cache-control", "content-encoding", "content-language", "if-match",
                                             "if-none-match" };
        for (unsigned i = 0; i < ARRAY_LEN(names); i++)
                if (str_eq_nocase(name, str_of(names[i])))
                        return true;
        return false;
}

/* Lines of a list become one, where the first of them was. */
static enum s3_code join_lists(struct parsing *p)
{
        struct http_header *h = p->headers;
        unsigned n = 0;
        for (unsigned i = 0; i < p->t->nheaders; i++) {
                unsigned first = 0;
                while (first < n && !str_eq_nocase(h[first].name, h[i].name))
                        first++;
                if (first == n || (kind_of(h[i].name) != LIST && !is_list_of_http(h[i].name))) {
                        h[n++] = h[i];
                        continue;
                }
                h[first].value = str_printf(p->a, STR_FMT "," STR_FMT, STR_ARG(h[first].value), STR_ARG(h[i].value));
                if (h[first].value.p == NULL)
                        return s3_fault_set(p->f, S3_SLOW_DOWN, NULL);
        }
        p->t->nheaders = n;
        return S3_OK;
}

static enum s3_code check_headers(struct parsing *p)
{
        const struct s3_target *t = p->t;
        for (unsigned i = 0; i < t->nheaders; i++) {
                struct str name = t->headers[i].name;
                enum header_kind kind = kind_of(name);
                if (kind == REFUSED)
                        return not_implemented(p, name);
                for (unsigned j = 0; kind == OBEYED && j < i; j++) /* it would mean two things */
                        if (str_eq_nocase(t->headers[j].name, name))
                                return bad_argument(p, "A header is given twice", name);
        }
        return S3_OK;
}

/* Without its meaning, such a header would turn an append or a rename into an overwrite. */
static enum s3_code check_meaning(struct parsing *p, enum s3_op op)
{
        for (unsigned i = 0; i < p->t->nheaders; i++) {
                struct str name = p->t->headers[i].name;
                if ((op != S3_OP_PUT_OBJECT && str_eq_nocase(name, STR(WRITE_OFFSET))) ||
                    (op != S3_OP_RENAME_OBJECT && str_starts_nocase(name, STR(RENAME_SOURCE)) && kind_of(name) == OBEYED))
                        return bad_argument(p, "A header has no meaning for this request", name);
        }
        return S3_OK;
}

enum s3_code s3_target_set_headers(struct s3_target *t, const struct http_header *headers, unsigned n,
                                   struct s3_fault *f)
{
        struct parsing p = { .t = t, .f = f };
        t->headers = headers;
        t->nheaders = n;
        enum s3_code c = check_headers(&p);
        return c != S3_OK ? c : check_meaning(&p, S3_OP_POST_OBJECT);
}

struct str s3_target_find(const struct s3_target *t, struct str name)
{
        for (unsigned i = 0; i < t->nheaders; i++)
                if (t->headers[i].name.n == name.n && str_eq_nocase(t->headers[i].name, name))
                        return t->headers[i].value;
        return STR_NONE;
}

/* ---- the row ---- */

/* What every bucket is, and can not be made otherwise here. */
static bool is_fixed(struct str sub)
{
        static const char *const names[] = { "accelerate", "requestPayment", "website" };
        for (unsigned i = 0; i < ARRAY_LEN(names); i++)
                if (str_eq(sub, str_of(names[i])))
                        return true;
        return false;
}

static enum s3_code find_op(struct parsing *p)
{
        struct s3_target *t = p->t;
        bool copy = s3_target_header(t, "x-amz-copy-source").p != NULL, sub_here = false;
        struct str sub = p->sub.p != NULL ? p->sub : STR("");
        struct str method = copy && p->head->method == HTTP_PUT ? STR("COPY")
                                                                : str_of(http_method_name(p->head->method));
        for (unsigned i = 1; i < S3_OP_PREFLIGHT && t->op == S3_OP_NONE; i++) {
                if (ops[i].level != t->level || ops[i].sub[0] != sub.p[0] || !str_eq(str_of(ops[i].sub), sub))
                        continue;
                sub_here = true;
                if (str_eq(str_of(ops[i].method), method))
                        t->op = (enum s3_op)i;
        }
        if (t->op == S3_OP_NONE && copy)
                return not_implemented(p, STR("x-amz-copy-source"));
        if (copy && !str_eq(method, STR("COPY")))
                return bad_argument(p, "A copy source has no meaning for this request", STR("x-amz-copy-source"));
        if (t->op == S3_OP_NONE)
                return sub_here && !is_fixed(sub) ? s3_fault_set(p->f, S3_METHOD_NOT_ALLOWED, NULL) : not_implemented(p, sub);
        return S3_OK;
}

static enum s3_code check_params(struct parsing *p)
{
        struct s3_target *t = p->t;
        struct str number = t->params[S3_P_PART_NUMBER];
        uint64_t n = 0;
        bool part_op = t->op == S3_OP_UPLOAD_PART || t->op == S3_OP_UPLOAD_PART_COPY;
        if (number.p != NULL) {
                if (!str_u64(number, &n) || n < 1 || n > 10000)
                        return bad_argument(p, "Part number must be an integer between 1 and 10000, inclusive",
                                            STR("partNumber"));
                if (!part_op && t->op != S3_OP_GET_OBJECT && t->op != S3_OP_HEAD_OBJECT)
                        return bad_argument(p, "A parameter has no meaning for this request", STR("partNumber"));
        }
        t->part_number = (unsigned)n;
        if (part_op && n == 0)
                return bad_argument(p, "This operation needs a part number", STR("partNumber"));
        if (t->params[S3_P_VERSION_ID].p != NULL &&
            (t->op == S3_OP_PUT_OBJECT || t->op == S3_OP_COPY_OBJECT || t->op == S3_OP_RENAME_OBJECT || p->sub.p == NULL) &&
            p->head->method == HTTP_PUT)
                return bad_argument(p, "This operation does not accept a version-id", STR("versionId"));
        if (t->op == S3_OP_LIST_OBJECTS_V2 && !str_eq(t->params[S3_P_LIST_TYPE], STR("2")))
                return bad_argument(p, "Invalid list type", STR("list-type"));
        return S3_OK;
}

/* "[/]BUCKET/KEY", as Amazon's model has it, or the key alone. */
static enum s3_code read_rename_source(struct parsing *p)
{
        struct s3_target *t = p->t;
        struct str key = STR_NONE;
        err_free(str_percent_decode(p->a, s3_target_header(t, RENAME_SOURCE), false, &key));
        if (str_starts(key, STR("/")))
                key = str_skip(key, 1);
        if (key.n > t->bucket.n && str_starts(key, t->bucket) && key.p[t->bucket.n] == '/')
                key = str_skip(key, t->bucket.n + 1);
        if (key.n == 0 || key.n > S3_KEY_MAX || !str_is_utf8(key) || str_find(key, '\0') >= 0)
                return bad_argument(p, "The source of a rename must be BUCKET/KEY, percent-encoded", STR(RENAME_SOURCE));
        t->rename_source = key;
        return from_text(p->a, &t->rename_source) ? S3_OK : s3_fault_set(p->f, S3_SLOW_DOWN, NULL);
}

static enum s3_code read_arguments(struct parsing *p)
{
        struct str offset = s3_target_header(p->t, WRITE_OFFSET);
        p->t->appends = offset.p != NULL;
        if (p->t->appends && !str_u64(offset, &p->t->write_offset))
                return bad_argument(p, "The write offset must be a number of bytes", STR(WRITE_OFFSET));
        return p->t->op == S3_OP_RENAME_OBJECT ? read_rename_source(p) : S3_OK;
}

enum s3_code s3_target_parse(const struct s3_target_rules *rules, const struct http_head *head, struct arena *a,
                             struct s3_target *ret, struct s3_fault *ret_fault)
{
        struct s3_target t = { .op = S3_OP_NONE, .presigned = is_presigned(head) };
        struct parsing p = { .rules = rules, .head = head, .a = a, .t = &t, .f = ret_fault };
        enum s3_code c;
        p.max_headers = head->nheaders;
        for (size_t i = 0; t.presigned && i < head->query.n; i++)
                p.max_headers += head->query.p[i] == '&';
        p.headers = arena_alloc(a, (p.max_headers + 1) * sizeof(*p.headers));
        if (p.headers == NULL)
                return s3_fault_set(ret_fault, S3_SLOW_DOWN, NULL);
        memcpy(p.headers, head->headers, head->nheaders * sizeof(*p.headers));
        t.headers = p.headers;
        t.nheaders = head->nheaders;
        if ((c = parse_path(&p)) != S3_OK) {
                /* A preflight passes, so that the page can read why its request is refused. */
                if (head->method != HTTP_OPTIONS || (t.bucket = s3_target_bucket(rules, head, a)).n == 0)
                        return c;
                *ret_fault = (struct s3_fault){ .code = S3_OK };
                t.key = STR_NONE;
                t.level = S3_BUCKET;
        }
        if (head->method == HTTP_OPTIONS) {
                t.op = S3_OP_PREFLIGHT;
                *ret = t;
                return S3_OK;
        }
        if ((c = parse_query(&p)) != S3_OK || (c = join_lists(&p)) != S3_OK || (c = check_headers(&p)) != S3_OK ||
            (c = find_op(&p)) != S3_OK || (c = check_params(&p)) != S3_OK || (c = check_meaning(&p, t.op)) != S3_OK ||
            (c = read_arguments(&p)) != S3_OK)
                return c;
        *ret = t;
        return S3_OK;
}

enum s3_code s3_target_count(const struct s3_target *t, enum s3_param i, unsigned fallback, unsigned most,
                             unsigned *ret, struct s3_fault *f)
{
        struct str s = t->params[i];
        uint64_t n;
        if (s.n == 0) {
                *ret = fallback;
                return S3_OK;
        }
        if (!str_u64(s, &n) || n > INT32_MAX) {
                s3_fault_set(f, S3_INVALID_ARGUMENT, "Provided %s not an integer or within integer range",
                             params[i].name);
                f->field = "ArgumentName";
                str_copy(f->value, sizeof(f->value), str_of(params[i].name));
                return f->code;
        }
        *ret = (unsigned)MIN(n, most);
        return S3_OK;
}

/* ---- names ---- */

bool s3_bucket_name_ok(struct str s)
{
        static const char *const prefixes[] = { "xn--", "sthree-", "amzn-s3-demo-" };
        static const char *const suffixes[] = { "-s3alias", "--ol-s3", ".mrap", "--x-s3", "--table-s3" };
        bool digits_only = true, was_plain = false;
        unsigned dots = 0;
        if (s.n < 3 || s.n > S3_BUCKET_MAX)
                return false;
        for (size_t i = 0; i < s.n; i++) {
                char c = s.p[i];
                bool digit = c >= '0' && c <= '9', plain = digit || (c >= 'a' && c <= 'z'), edge = i == 0 || i + 1 == s.n;
                if (!plain && (edge || (c != '.' && c != '-')))
                        return false;
                if (!plain && !was_plain && (c == '.' || s.p[i - 1] == '.')) /* between dots stands a name of DNS */
                        return false;
                was_plain = plain;
                dots += c == '.';
                digits_only = digits_only && (digit || c == '.');
        }
        if (digits_only && dots == 3)
                return false;
        for (unsigned i = 0; i < ARRAY_LEN(prefixes); i++)
                if (str_starts(s, str_of(prefixes[i])))
                        return false;
        for (unsigned i = 0; i < ARRAY_LEN(suffixes); i++)
                if (str_ends(s, str_of(suffixes[i])))
                        return false;
        return true;
}

bool s3_copy_source_parse(struct arena *a, struct str value, struct str *ret_bucket, struct str *ret_key,
                          struct str *ret_version)
{
        struct str query = value, path = str_cut(&query, '?'), text, key = STR_NONE, id = STR_NONE, k, v;
        struct err *e = str_percent_decode(a, path, false, &text);
        if (e != NULL) {
                err_free(e);
                return false;
        }
        while (http_query_next(&query, &k, &v)) {
                if (!str_eq(k, STR("versionId")) || id.p != NULL)
                        return false;
                e = str_percent_decode(a, v, false, &id);
                if (e != NULL) {
                        err_free(e);
                        return false;
                }
        }
        if (text.n != 0 && text.p[0] == '/')
                text = str_skip(text, 1);
        key = text;
        struct str bucket = str_cut(&key, '/');
        if (bucket.n == 0 || key.n == 0 || key.n > S3_KEY_MAX || !str_is_utf8(key) ||
            str_find(key, '\0') >= 0 || !from_text(a, &key))
                return false;
        *ret_bucket = bucket;
        *ret_key = key;
        *ret_version = id;
        return true;
}
