/* api/users/index.c: see index.h. */
#include "api/users/index.h"

#include "base/hash.h"
#include "cluster/document.h"
#include "os/thread.h"

static struct mutex lock = { .m = PTHREAD_MUTEX_INITIALIZER, .name = "indexes", .rank = RANK_LEAF };

struct pass {
        const struct users_index *index;
        json_t *value; /* null: only the digest is wanted */
        uint64_t digest;
};

static struct err *visit(void *arg, struct str key, struct str body)
{
        struct pass *p = arg;
        p->digest = hash_xxh64(body.p, body.n, hash_xxh64(key.p, key.n, p->digest));
        return p->value != NULL
                       ? p->index->add(p->value, str_skip(key, strlen(p->index->prefix)), body)
                       : NULL;
}

struct err *users_index_get(struct cluster *c, struct users_index *index, json_t **ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        mutex_lock(&lock);
        struct users_index was = *index;
        AUTO_JSON json_t *value = json_incref(was.value);
        mutex_unlock(&lock);
        if (was.cluster != c || was.seq != s->seq) {
                struct pass p = { &was, NULL, 0 };
                TRY(cluster_doc_each(c, str_of(was.prefix), visit, &p));
                if (value == NULL || p.digest != was.digest) {
                        json_decref(value);
                        p = (struct pass){ &was, value = json_object(), 0 };
                        if (value == NULL)
                                return err_static(ERR_NO_MEMORY);
                        TRY(cluster_doc_each(c, str_of(was.prefix), visit, &p));
                }
                mutex_lock(&lock);
                json_t *former = index->value;
                *index = (struct users_index){ was.prefix, was.add,  c,
                                               s->seq,     p.digest, json_incref(value) };
                mutex_unlock(&lock);
                json_decref(former);
        }
        *ret = json_incref(value);
        return NULL;
}
