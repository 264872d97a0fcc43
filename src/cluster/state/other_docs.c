/* cluster/state/other_docs.c: small documents that other folders keep in the cluster's state. */
#include "cluster/document.h"
#include "cluster/state/change_frame.h"
#include "cluster/state/instance.h"
#include "cluster/state/publish.h"
#include "cluster/state/state.h"

/* Prefixes of documents that belong to other folders. */
static bool doc_is_foreign(struct str key)
{
        static const char *const own[] = { "cluster", "config", "bucket", "member", "key", "join", "ca", "time",
                                           "options" };
        struct str first = str_cut(&key, '/');
        for (size_t i = 0; i < ARRAY_LEN(own); i++)
                if (str_eq(first, str_of(own[i])))
                        return false;
        return first.n > 0 && key.n > 0;
}

static struct err *doc_check(struct str key, struct str body)
{
        if (!doc_is_foreign(key) || key.n > DOC_KEY_MAX)
                return err_new(ERR_INVALID, "document \"" STR_FMT "\" cannot be changed", STR_ARG(key));
        if (body.p && !str_is_utf8(body))
                return err_new(ERR_INVALID, "document \"" STR_FMT "\" is not text", STR_ARG(key));
        if (body.n > DOC_BODY_MAX)
                return err_new(ERR_TOO_LARGE, "document \"" STR_FMT "\" has %zu bytes", STR_ARG(key), body.n);
        return NULL;
}

struct err *cluster__doc_swap_in(struct state *s, struct str key, struct str old, struct str body)
{
        TRY(doc_check(key, body));
        const struct doc_ref *have = cluster__docs_get(&s->docs, key);
        if (have ? !old.p || !str_eq(have->body, old) : old.p != NULL)
                return err_static(ERR_CONFLICT);
        if (have ? body.p && str_eq(have->body, body) : !body.p)
                return NULL;
        return cluster__docs_put(&s->docs, key, body, 0);
}

struct err *cluster_doc_replace(struct cluster *c, struct str key, struct str old, struct str body)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin(c, &ch));
        TRY(cluster__doc_swap_in(&ch.next, key, old, body));
        return cluster__change_commit(&ch);
}

struct err *cluster__doc_put(struct cluster *c, struct str key, struct str body)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(doc_check(key, body));
        TRY(cluster__change_begin(c, &ch));
        const struct doc_ref *have = cluster__docs_get(&ch.next.docs, key);
        if (have ? body.p && str_eq(have->body, body) : !body.p)
                return NULL;
        TRY(cluster__docs_put(&ch.next.docs, key, body, 0));
        return cluster__change_commit(&ch);
}

struct err *cluster_doc_each(struct cluster *c, struct str prefix,
                             struct err *(*fn)(void *arg, struct str key, struct str body), void *arg)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        const struct docs *docs = cluster__snapshot_docs(s);
        const struct doc_ref *d;
        bool found;
        for (size_t i = cluster__docs_find(docs, prefix, &found); (d = cluster__docs_under(docs, i, prefix)) != NULL; i++)
                TRY(fn(arg, d->key, d->body));
        return NULL;
}

struct err *cluster_doc_first(struct cluster *c, struct str prefix, struct arena *a, struct str *ret_key, struct str *ret_body)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        const struct docs *docs = cluster__snapshot_docs(s);
        bool found;
        const struct doc_ref *d = cluster__docs_under(docs, cluster__docs_find(docs, prefix, &found), prefix);
        *ret_key = *ret_body = STR_NONE;
        if (d == NULL)
                return NULL;
        *ret_key = str_arena(a, d->key);
        *ret_body = str_arena(a, d->body);
        return ret_key->p != NULL && ret_body->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *cluster_doc_get(struct cluster *c, struct str key, struct arena *a, struct str *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        const struct doc_ref *d = cluster__docs_get(cluster__snapshot_docs(s), key);
        *ret = d != NULL ? str_arena(a, d->body) : STR_NONE;
        return d == NULL || ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}
