/* cluster/state/sign_keys.c: keys for signatures: documents of the state, sealed with the key that all members have. */
#define LOG_FOLDER "cluster"

#include "base/log.h"
#include "cluster/state/instance.h"
#include "cluster/state/publish.h"
#include "cluster/state/state.h"
#include "os/clock.h"
#include "os/pki.h"

#define GRACE_NS (60 * NS_PER_SEC)

struct key_found {
        struct cluster_key key;
        int64_t created_ns;
};

static struct err *key_decode(const struct cluster *c, const struct doc_ref *d, struct key_found *ret)
{
        AUTO_JSON json_t *j = NULL;
        AUTO_BUF struct buf plain = BUF_INIT;
        TRY(json_parse(d->body, DOC_BODY_MAX, &j));
        if (!str_i64(json_str(json_object_get(j, "created")), &ret->created_ns))
                return err_new(ERR_MALFORMED, "a key without time");
        TRY(pki_unseal(c->member_key, json_str(json_object_get(j, "secret")), &plain));
        if (plain.n != sizeof(ret->key.secret))
                return err_new(ERR_MALFORMED, "a key of %zu bytes", plain.n);
        memcpy(ret->key.secret, plain.p, plain.n);
        ret->key.peppers = json_is_true(json_object_get(j, "peppered")) ? &c->peppers : NULL;
        str_copy(ret->key.id, sizeof(ret->key.id), str_skip(d->key, strlen("key/")));
        return NULL;
}

int64_t cluster__key_created(const struct cluster *c, const struct doc_ref *d)
{
        struct key_found k = { .created_ns = 0 };
        err_free(key_decode(c, d, &k));
        return k.created_ns;
}

unsigned cluster__keys_open(const struct cluster *c, const struct state *s, struct cluster_key ret[SNAPSHOT_KEYS_MAX])
{
        struct key_found list[SNAPSHOT_KEYS_MAX + 1];
        unsigned n = 0;
        bool found;
        if (!c->member_key)
                return 0;
        for (size_t i = cluster__docs_find(&s->docs, STR("key/"), &found);
             cluster__docs_under(&s->docs, i, STR("key/")); i++) {
                struct key_found k = { .created_ns = 0 };
                struct err *e = key_decode(c, cluster__docs_at(&s->docs, i), &k);
                if (e) {
                        log_err(LOG_ERROR, LOG_FOLDER, e, "a key for signing redirects cannot be used");
                        continue;
                }
                unsigned at = n;
                for (; at > 0 && list[at - 1].created_ns < k.created_ns; at--)
                        list[at] = list[at - 1];
                list[at] = k;
                n = MIN(n + 1, (unsigned)SNAPSHOT_KEYS_MAX);
        }
        int64_t grace_ns = config_int_at(s->in_force->c, CONFIG_O_AUTH_INTRA_CLUSTER_ROTATION_GRACE);
        for (unsigned i = 0; i < n; i++) {
                ret[i] = list[i].key;
                ret[i].signature_life_ns = config_int_at(s->in_force->c, CONFIG_O_AUTH_INTRA_CLUSTER_NONCE_WINDOW);
                if (i > 0)
                        ret[i].expires_ns = list[i - 1].created_ns + (grace_ns > 0 ? grace_ns : GRACE_NS);
        }
        return n;
}
