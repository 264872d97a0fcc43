/* cluster/member/credentials.c: what members prove themselves with: the cluster's own authority, certificates, and the keys that
 * seal secrets inside documents. keys.json (0600) holds this process's; the authority's key is in the document "ca",
 * sealed with the key that voters have. */
#define LOG_FOLDER "cluster"

#include "base/log.h"
#include "cluster/member/member.h"
#include "cluster/state/files.h"
#include "cluster/state/instance.h"
#include "cluster/state/publish.h"
#include "cluster/state/state.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/random.h"
#include "os/tls.h"

#include <stdio.h>

#define KEY_LIFE_NS (24 * 3600 * NS_PER_SEC)
#define FOLLOW_AGAIN_NS (5 * NS_PER_SEC) /* after a failure */
#define KEYS_FILE "keys.json"
#define SWAP_TEXT(a, b)          \
        do {                     \
                char *t_ = (a);  \
                (a) = (b);       \
                (b) = t_;        \
        } while (0)

struct keys_doc {
        struct str ca, cert, key, ca_key, member_key, voter_key;
};

static struct err *keys_decode(const json_t *j, struct credentials *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct keys_doc, "ca", JSON_F_STR, ca),
                JSON_FIELD(struct keys_doc, "certificate", JSON_F_STR, cert),
                JSON_FIELD(struct keys_doc, "key", JSON_F_STR, key),
                JSON_FIELD(struct keys_doc, "ca_key", JSON_F_STR, ca_key),
                JSON_FIELD(struct keys_doc, "member_key", JSON_F_STR, member_key),
                JSON_FIELD(struct keys_doc, "voter_key", JSON_F_STR, voter_key),
        };
        struct keys_doc d = { .ca = STR_NONE };
        TRY(json_decode(j, fields, ARRAY_LEN(fields), true, "keys", &d));
        struct credentials c = { .has_voter_key = d.voter_key.n > 0 };
        if (!d.ca.n || !d.cert.n || !d.key.n || !str_from_hex(d.member_key, c.member_key, sizeof(c.member_key)) ||
            (c.has_voter_key && !str_from_hex(d.voter_key, c.voter_key, sizeof(c.voter_key))))
                return err_new(ERR_CORRUPT, "%s is incomplete", KEYS_FILE);
        c.ca = str_dup(d.ca);
        c.cert = str_dup(d.cert);
        c.key = str_dup(d.key);
        c.ca_key = d.ca_key.n ? str_dup(d.ca_key) : NULL;
        *ret = c;
        return c.ca && c.cert && c.key ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *cluster__credentials_read(int dir, struct credentials *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_JSON json_t *j = NULL;
        TRY(cluster__file_read(dir, KEYS_FILE, &b));
        struct err *e = json_parse(buf_str(&b), 1 << 20, &j);
        if (!e)
                e = keys_decode(j, ret);
        return e && err_code(e) != ERR_NO_MEMORY ? err_recode(e, ERR_CORRUPT, "read %s", KEYS_FILE) : e;
}

struct err *cluster__credentials_write(struct places *p, const struct credentials *cr)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        char hex[2 * PKI_SEAL_KEY + 1];
        jw_init(&w, &b, true);
        jw_object(&w, NULL);
        jw_cstr(&w, "ca", cr->ca);
        jw_cstr(&w, "certificate", cr->cert);
        jw_cstr(&w, "key", cr->key);
        jw_cstr(&w, "ca_key", cr->ca_key);
        str_to_hex(cr->member_key, sizeof(cr->member_key), hex);
        jw_cstr(&w, "member_key", hex);
        str_to_hex(cr->voter_key, sizeof(cr->voter_key), hex);
        jw_cstr(&w, "voter_key", cr->has_voter_key ? hex : "");
        jw_object_end(&w);
        return cluster__file_write(p, KEYS_FILE, &b);
}

void cluster__credentials_fini(struct credentials *cr)
{
        free(cr->ca);
        free(cr->cert);
        pki_secret_free(cr->key);
        pki_secret_free(cr->ca_key);
        memset(cr, 0, sizeof(*cr));
}

struct err *cluster__credentials_found(const struct identity *id, struct credentials *ret)
{
        struct credentials c = { .has_voter_key = true };
        char *csr = NULL;
        struct err *e = pki_ca_new(id->uuid, &c.ca, &c.ca_key);
        if (!e)
                e = pki_request_new(id->member, &c.key, &csr);
        if (!e)
                e = pki_sign(c.ca, c.ca_key, csr, id->member, id->uuid, date_now_ns() / NS_PER_SEC + CERT_LIFE_S,
                             &c.cert);
        free(csr);
        if (e) {
                cluster__credentials_fini(&c);
                return e;
        }
        random_bytes(c.member_key, sizeof(c.member_key));
        random_bytes(c.voter_key, sizeof(c.voter_key));
        *ret = c;
        return NULL;
}

struct err *cluster__ca_document(const struct credentials *cr, struct buf *b)
{
        AUTO_BUF struct buf sealed = BUF_INIT;
        struct json_w w;
        TRY(pki_seal(cr->voter_key, str_of(cr->ca_key), &sealed));
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "certificate", cr->ca);
        jw_str(&w, "key", buf_str(&sealed));
        jw_object_end(&w);
        return buf_err(b);
}

struct err *cluster__ca_sign(struct many *m, const char *csr, const char *member, char **ret_cert)
{
        AUTO_JSON json_t *doc = NULL;
        AUTO_BUF struct buf key = BUF_INIT;
        uint64_t index;
        if (!m->cred.has_voter_key)
                return err_new(ERR_UNAVAILABLE, "this node cannot sign certificates");
        TRY(cluster__authority_get(m->c, &doc, &index));
        const char *signer = json_string_value(json_object_get(doc, "certificate"));
        TRY(pki_unseal(m->cred.voter_key, json_str(json_object_get(doc, "key")), &key));
        struct err *e = pki_sign(signer ? signer : "", buf_cstr(&key), csr, member, m->c->id.uuid,
                                 date_now_ns() / NS_PER_SEC + CERT_LIFE_S, ret_cert);
        if (key.p)
                memset(key.p, 0, key.n);
        return e;
}

struct err *cluster__credentials_use(struct many *m)
{
        const struct tls_pem pem = { m->cred.cert, m->cred.key, m->cred.ca };
        if (m->tls)
                TRY(tls_ctx_set_pem(m->tls, &pem));
        else
                TRY(tls_mutual_client_new(&pem, &m->tls));
        return m->credentials ? m->credentials(m->credentials_arg, m->cred.cert, m->cred.key, m->cred.ca) : NULL;
}

int64_t cluster_certificate_ends_s(struct cluster *c)
{
        return c->many && c->many->tls ? tls_ctx_ends_s(c->many->tls) : 0;
}

/* A new pair, signed by the leader. The caller frees both. */
static struct err *ask_pair(struct many *m, char **ret_key, char **ret_cert)
{
        char *key = NULL, *csr = NULL, *cert = NULL;
        struct err *e = pki_request_new(m->c->id.member, &key, &csr);
        struct rpc_peer leader;
        if (!e && cluster__many_leads(m)) {
                e = cluster__ca_sign(m, csr, m->c->id.member, &cert);
        } else if (!e && cluster__leader_peer(m->c, &leader)) {
                AUTO_JSON json_t *in = json_pack("{s:s}", "csr", csr), *out = NULL;
                e = rpc_call_json(m->client, &leader, "POST", "/cluster/renew", in, clock_mono_ns() + 5 * NS_PER_SEC,
                                  &out);
                cert = e ? NULL : str_dup(json_str(json_object_get(out, "certificate")));
        }
        free(csr);
        if (!e && !(cert && cert[0]))
                e = err_new(ERR_UNAVAILABLE, "there is no primary to sign it");
        if (e) {
                pki_secret_free(key);
                free(cert);
                return e;
        }
        *ret_key = key;
        *ret_cert = cert;
        return NULL;
}

/* Trusts these authorities from now on; signer: with a new certificate by this one, which the leader makes. The beater's. */
static struct err *change(struct many *m, const char *ca, const char *signer)
{
        char *key = NULL, *cert = NULL, *trusted = str_dup(str_of(ca));
        struct err *e = trusted ? NULL : err_static(ERR_NO_MEMORY);
        if (!e && signer)
                e = ask_pair(m, &key, &cert);
        if (!e && signer)
                e = pki_verify(signer, cert);
        if (!e) {
                struct credentials next = m->cred;
                next.ca = trusted;
                next.key = signer ? key : next.key;
                next.cert = signer ? cert : next.cert;
                e = cluster__credentials_write(&m->c->places, &next); /* first, so that a failure is tried again */
                explicit_bzero(&next, sizeof(next));
        }
        if (!e) {
                SWAP_TEXT(m->cred.ca, trusted);
                if (signer) {
                        SWAP_TEXT(m->cred.key, key);
                        SWAP_TEXT(m->cred.cert, cert);
                }
                e = cluster__credentials_use(m);
        }
        pki_secret_free(key);
        free(cert);
        free(trusted);
        return e;
}

static struct err *renew(struct many *m)
{
        struct pki_facts facts;
        TRY(pki_cert_facts(m->cred.cert, &facts));
        int64_t now = date_now_ns() / NS_PER_SEC;
        if (now >= facts.not_before && now < facts.not_before + (facts.not_after - facts.not_before) / 3 * 2)
                return NULL;
        AUTO_JSON json_t *doc = NULL;
        uint64_t index;
        TRY(cluster__authority_get(m->c, &doc, &index));
        const char *signer = json_string_value(json_object_get(doc, "certificate"));
        return change(m, m->cred.ca, signer ? signer : "");
}

void cluster__credentials_renew(struct many *m)
{
        log_err(LOG_WARN, LOG_FOLDER, renew(m), "renew this node's certificate");
}

/* ---- following the authority ---- */

static struct err *follow(struct many *m)
{
        AUTO_JSON json_t *doc = NULL;
        AUTO_BUF struct buf trusted = BUF_INIT;
        uint64_t index;
        TRY(cluster__authority_get(m->c, &doc, &index));
        TRY(cluster__authority_trusted(doc, &trusted));
        const char *signer = json_string_value(json_object_get(doc, "certificate"));
        if (!signer)
                return err_new(ERR_MALFORMED, "the document \"ca\" has no certificate");
        struct err *e = pki_verify(signer, m->cred.cert);
        bool mine = !e;
        err_free(e);
        if (!mine || !str_eq(buf_str(&trusted), str_of(m->cred.ca)))
                TRY(change(m, buf_cstr(&trusted), mine ? NULL : signer));
        atomic_store(&m->authority, index);
        return NULL;
}

void cluster__authority_follow(struct many *m)
{
        int64_t now = clock_mono_ns();
        mutex_lock(&m->c->publish);
        const struct doc_ref *d = cluster__docs_get(&m->c->state.docs, STR("ca"));
        bool same = !d || d->modified == atomic_load(&m->authority);
        mutex_unlock(&m->c->publish);
        if (same || now < m->authority_again_ns)
                return;
        struct err *e = follow(m);
        m->authority_again_ns = e ? now + FOLLOW_AGAIN_NS : 0;
        log_err(LOG_WARN, LOG_FOLDER, e, "the cluster's CA has changed, and this node cannot switch to it yet");
}

/* ---- keys of signatures ---- */

struct err *cluster__keys_rotate(struct many *m, struct state *s, bool *ret_changed)
{
        struct str oldest = STR_NONE;
        int64_t newest_ns = 0, oldest_ns = INT64_MAX, now = cluster__clock_now(m);
        unsigned n = 0;
        bool found;
        *ret_changed = false;
        for (size_t i = cluster__docs_find(&s->docs, STR("key/"), &found);
             cluster__docs_under(&s->docs, i, STR("key/")); i++, n++) {
                int64_t created_ns = cluster__key_created(m->c, cluster__docs_at(&s->docs, i));
                newest_ns = MAX(newest_ns, created_ns);
                if (created_ns < oldest_ns) {
                        oldest_ns = created_ns;
                        oldest = cluster__docs_at(&s->docs, i)->key;
                }
        }
        struct cluster_key keys[SNAPSHOT_KEYS_MAX];
        int64_t ttl_ns = config_int_at(s->in_force->c, CONFIG_O_AUTH_INTRA_CLUSTER_TTL);
        bool upgraded = cluster__keys_open(m->c, s, keys) > 0 && keys[0].peppers == NULL;
        if (n && !upgraded && now - newest_ns < (ttl_ns > 0 ? ttl_ns : KEY_LIFE_NS))
                return NULL;
        AUTO_BUF struct buf b = BUF_INIT, sealed = BUF_INIT;
        unsigned char secret[32];
        char id[9], key[16];
        struct json_w w;
        random_bytes(secret, sizeof(secret));
        random_id(id, 8);
        TRY(pki_seal(m->cred.member_key, (struct str){ (const char *)secret, sizeof(secret) }, &sealed));
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_i64s(&w, "created", MAX(now, newest_ns + 1));
        jw_bool(&w, "peppered", true);
        jw_str(&w, "secret", buf_str(&sealed));
        jw_object_end(&w);
        TRY(buf_err(&b));
        if (n >= 2)
                TRY(cluster__docs_put(&s->docs, oldest, STR_NONE, 0));
        snprintf(key, sizeof(key), "key/%s", id);
        *ret_changed = true;
        return cluster__docs_put(&s->docs, str_of(key), buf_str(&b), 0);
}
