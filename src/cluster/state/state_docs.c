/* cluster/state/state_docs.c: the state as documents, and back (docs/format/control.md).
 *
 * `cluster` holds versions and placements, `member/<id>` a process, `bucket/<uname>` a bucket,
 * `config` the persistent configuration, `options/cluster` those of its options that older programs
 * do not know; whatever else there is (keys, tokens, jobs) stays as it is in state.docs. Decoding
 * is strict: a document that a later version has written is an error and not a guess; the feature
 * level sees to it that none comes. Errors: MALFORMED with the document's key, NO_MEMORY. */
#include <limits.h>
#include <stdio.h>

#include "cluster/state/earlier_doc.h"
#include "cluster/state/state.h"
#include "meta/bucket_brief.h"
#include "meta/placement.h"


/* ---- encoding ---- */

static void encode_set(struct json_w *w, const char *key, const struct epoch_set *s)
{
        jw_object(w, key);
        jw_u64s(w, "epoch", s->epoch);
        if (s->first_bid)
                jw_u64s(w, "first_bid", s->first_bid);
        if (s->renewals)
                jw_u64s(w, "renewals", s->renewals);
        jw_array(w, "targets");
        for (unsigned i = 0; i < s->n; i++)
                jw_cstr(w, NULL, s->targets[i].id);
        jw_array_end(w);
        bool alone = true;
        for (unsigned i = 0; i < s->n; i++)
                alone = alone && s->targets[i].domain == i;
        if (!alone) {
                jw_array(w, "domains");
                for (unsigned i = 0; i < s->n; i++)
                        jw_uint(w, NULL, s->targets[i].domain);
                jw_array_end(w);
        }
        cluster__encode_weights(w, s, NULL);
        jw_object_end(w);
}

struct err *cluster__encode_cluster(const struct state *s, struct buf *b)
{
        struct json_w w;
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "uuid", s->uuid);
        jw_i64s(&w, "created", s->created_ns);
        jw_u64s(&w, "generation", s->generation);
        jw_u64s(&w, "feature_level", s->feature_level);
        jw_u64s(&w, "smap_version", s->smap_version);
        jw_u64s(&w, "bmd_version", s->bmd_version);
        jw_u64s(&w, "config_version", s->config_version);
        jw_u64s(&w, "next_bid", s->next_bid);
        jw_cstr(&w, "primary", s->primary);
        jw_u64s(&w, "term", s->term);
        jw_u64s(&w, "settled_hlc", s->settled_hlc);
        if (s->by_size)
                jw_bool(&w, "by_size", true);
        encode_set(&w, "placement", &s->epochs.current);
        jw_array(&w, "earlier");
        for (unsigned i = 0; i < s->epochs.earlier_count; i++)
                cluster__encode_earlier(&w, &s->epochs.earlier[i], i ? &s->epochs.earlier[i - 1] : &s->epochs.current);
        jw_array_end(&w);
        jw_object_end(&w);
        return buf_err(b);
}

static const char *const net_names[CLUSTER_NETS] = { "public", "data", "control" };

struct err *cluster__encode_member(const struct member *m, struct buf *b)
{
        struct json_w w;
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "proxy", m->m.proxy);
        jw_cstr(&w, "target", m->m.target);
        jw_cstr(&w, "host", m->m.host);
        jw_int(&w, "port", m->m.port);
        jw_bool(&w, "up", m->m.up);
        jw_bool(&w, "electable", m->m.voter);
        jw_int(&w, "proxy_flags", m->m.proxy_flags);
        jw_int(&w, "target_flags", m->m.target_flags);
        jw_i64s(&w, "joined", m->m.joined_ns);
        jw_i64s(&w, "down", m->m.down_ns);
        jw_u64s(&w, "incarnation", m->m.incarnation);
        jw_u64s(&w, "voter", m->voter_id);
        jw_u64s(&w, "since", m->since);
        jw_u64s(&w, "feature_level", m->feature_level);
        if (m->crash)
                jw_u64s(&w, "crash", m->crash);
        if (m->m.weight) {
                jw_u64s(&w, "weight", m->m.weight);
                jw_u64s(&w, "fitted", m->fitted);
        }
        if (m->m.handed_over)
                jw_bool(&w, "handed_over", true);
        if (m->size)
                jw_u64s(&w, "size", m->size);
        if (m->more_urls[0])
                jw_cstr(&w, "more_urls", m->more_urls);
        if (m->m.label[0])
                jw_cstr(&w, "label", m->m.label);
        for (unsigned i = 0; i < CLUSTER_NETS; i++) {
                jw_object(&w, net_names[i]);
                jw_cstr(&w, "host", m->addr[i].host);
                jw_cstr(&w, "port", m->addr[i].port);
                jw_cstr(&w, "url", m->addr[i].url);
                jw_object_end(&w);
        }
        jw_object_end(&w);
        return buf_err(b);
}

/* Without this member, ec.enabled with one copy means the old erasure coding. So a bucket that waits for its conversion has the ID 0. */
static void encode_coding(struct json_w *w, const struct bucket *b)
{
        const struct bucket_coding *c = &b->coding, plain = bucket_coding_of(&b->props, b->bid);
        if (memcmp(c, &plain, sizeof(plain)) == 0)
                return;
        jw_object(w, "coding");
        jw_u64s(w, "id", c->id);
        jw_int(w, "data", c->data);
        jw_int(w, "parity", c->parity);
        jw_i64s(w, "objsize_limit", c->objsize_limit);
        jw_object_end(w);
}

static void encode_changes(struct json_w *w, const struct redundancy_change *changes)
{
        if (changes[0].epoch == 0)
                return;
        jw_array(w, "redundancy_before");
        for (unsigned i = 0; i < BUCKET_CHANGES_MAX && changes[i].epoch != 0; i++) {
                jw_object(w, NULL);
                jw_u64s(w, "epoch", changes[i].epoch);
                jw_u64s(w, "copies", changes[i].copies);
                jw_object_end(w);
        }
        jw_array_end(w);
}

struct err *cluster__encode_bucket(const struct bucket *bucket, struct buf *b)
{
        struct json_w w;
        char uname[192];
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "origin", bck_uname(&bucket->origin, uname));
        bucket_brief_json(&w, "brief", bucket);
        encode_coding(&w, bucket);
        encode_changes(&w, bucket->redundancy_before);
        jw_object_end(&w);
        return buf_err(b);
}

struct err *cluster__encode_config(const struct config *c, bool apart, struct buf *b)
{
        struct json_w w;
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        config_json_stored(&w, c, apart);
        jw_object_end(&w);
        return buf_err(b);
}

/* ---- decoding ---- */

struct set_doc {
        uint64_t epoch, first_bid, renewals;
        const json_t *targets, *domains, *pending, *weights;
};

/* Of the next target: its own index, or that of one before who is the first of his domain; else UINT_MAX. */
static unsigned domain_of(const struct epoch_set *s, const json_t *j)
{
        json_int_t v = json_is_integer(j) ? json_integer_value(j) : -1;
        if (v < 0 || v > (json_int_t)s->n || (v < (json_int_t)s->n && s->targets[v].domain != (unsigned)v))
                return UINT_MAX;
        return (unsigned)v;
}

static struct err *decode_set(const json_t *j, struct epoch_set *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct set_doc, "epoch", JSON_F_U64S, epoch),
                JSON_FIELD(struct set_doc, "first_bid", JSON_F_U64S, first_bid),
                JSON_FIELD(struct set_doc, "renewals", JSON_F_U64S, renewals),
                JSON_FIELD(struct set_doc, "targets", JSON_F_ARRAY, targets),
                JSON_FIELD(struct set_doc, "domains", JSON_F_ARRAY, domains),
                JSON_FIELD(struct set_doc, "pending", JSON_F_ARRAY, pending),
                JSON_FIELD(struct set_doc, "weights", JSON_F_ARRAY, weights),
        };
        struct set_doc d = { .epoch = 0 };
        TRY(json_decode(j, fields, ARRAY_LEN(fields), true, "placement", &d));
        size_t n = json_array_size(d.targets);
        if (d.epoch <= d.renewals || !d.targets || n > EPOCHS_TARGETS_MAX || (d.domains && json_array_size(d.domains) != n))
                return err_new(ERR_MALFORMED, "invalid placement");
        struct epoch_set s = { d.epoch, d.first_bid, 0, calloc(n + 1, sizeof(*s.targets)), d.renewals };
        if (!s.targets)
                return err_static(ERR_NO_MEMORY);
        for (; s.n < n; s.n++) {
                struct str id = json_str(json_array_get(d.targets, s.n));
                str_copy(s.targets[s.n].id, sizeof(s.targets[s.n].id), id);
                s.targets[s.n].domain = d.domains ? domain_of(&s, json_array_get(d.domains, s.n)) : s.n;
                if (!id_check(id) || s.targets[s.n].domain > s.n || (s.n && strcmp(s.targets[s.n - 1].id, s.targets[s.n].id) >= 0))
                        break;
        }
        size_t marked = 0; /* both lists are sorted */
        for (unsigned k = 0; k < s.n && marked < json_array_size(d.pending); k++) {
                s.targets[k].pending = str_eq(json_str(json_array_get(d.pending, marked)), str_of(s.targets[k].id));
                marked += s.targets[k].pending;
        }
        if (s.n < n || marked != json_array_size(d.pending) || !cluster__decode_weights(d.weights, NULL, &s)) {
                free(s.targets);
                return err_new(ERR_MALFORMED, "targets of placement %llu", (unsigned long long)d.epoch);
        }
        *ret = s;
        return NULL;
}

static struct err *decode_epochs(const json_t *current, const json_t *earlier, struct epochs *e)
{
        TRY(decode_set(current, &e->current));
        if (json_array_size(earlier) > EPOCHS_EARLIER_HARD)
                return err_new(ERR_MALFORMED, "%zu earlier placements", json_array_size(earlier));
        for (size_t i = 0; i < json_array_size(earlier); i++) {
                const json_t *j = json_array_get(earlier, i);
                const struct epoch_set *newer = i ? &e->earlier[i - 1] : &e->current;
                TRY(cluster__earlier_is_difference(j) ? cluster__decode_earlier(j, newer, &e->earlier[i]) : decode_set(j, &e->earlier[i]));
                e->earlier_count++;
                if (e->earlier[i].epoch >= newer->epoch)
                        return err_new(ERR_MALFORMED, "earlier placements are not in order");
        }
        return NULL;
}

struct cluster_doc {
        struct str uuid, primary;
        int64_t created;
        uint64_t generation, feature_level, smap_version, bmd_version, config_version, next_bid, term, settled_hlc;
        const json_t *placement, *earlier;
        bool by_size;
};

static struct err *decode_cluster(const json_t *j, struct state *s)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct cluster_doc, "uuid", JSON_F_STR, uuid),
                JSON_FIELD(struct cluster_doc, "created", JSON_F_I64S, created),
                JSON_FIELD(struct cluster_doc, "generation", JSON_F_U64S, generation),
                JSON_FIELD(struct cluster_doc, "feature_level", JSON_F_U64S, feature_level),
                JSON_FIELD(struct cluster_doc, "smap_version", JSON_F_U64S, smap_version),
                JSON_FIELD(struct cluster_doc, "bmd_version", JSON_F_U64S, bmd_version),
                JSON_FIELD(struct cluster_doc, "config_version", JSON_F_U64S, config_version),
                JSON_FIELD(struct cluster_doc, "next_bid", JSON_F_U64S, next_bid),
                JSON_FIELD(struct cluster_doc, "primary", JSON_F_STR, primary),
                JSON_FIELD(struct cluster_doc, "term", JSON_F_U64S, term),
                JSON_FIELD(struct cluster_doc, "settled_hlc", JSON_F_U64S, settled_hlc),
                JSON_FIELD(struct cluster_doc, "placement", JSON_F_OBJECT, placement),
                JSON_FIELD(struct cluster_doc, "earlier", JSON_F_ARRAY, earlier),
                JSON_FIELD(struct cluster_doc, "by_size", JSON_F_BOOL, by_size),
        };
        struct cluster_doc d = { .created = 0 };
        TRY(json_decode(j, fields, ARRAY_LEN(fields), true, "cluster", &d));
        if (!id_check(d.uuid) || !d.placement || d.next_bid == 0 || d.primary.n > NODE_ID_MAX || d.created <= 0)
                return err_new(ERR_MALFORMED, "a part is missing");
        struct epochs e = { .earlier_count = 0 };
        struct err *err = decode_epochs(d.placement, d.earlier, &e);
        if (err) {
                cluster__epochs_fini(&e);
                return err;
        }
        cluster__epochs_fini(&s->epochs);
        s->epochs = e;
        str_copy(s->uuid, sizeof(s->uuid), d.uuid);
        str_copy(s->primary, sizeof(s->primary), d.primary);
        s->created_ns = d.created;
        s->generation = d.generation;
        s->feature_level = d.feature_level;
        s->smap_version = d.smap_version;
        s->bmd_version = d.bmd_version;
        s->config_version = d.config_version;
        s->next_bid = d.next_bid;
        s->by_size = d.by_size;
        s->term = d.term;
        s->settled_hlc = d.settled_hlc;
        return NULL;
}

struct addr_doc {
        struct str host, port, url;
};

static struct err *decode_addr(const json_t *j, struct cluster_addr *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct addr_doc, "host", JSON_F_STR, host),
                JSON_FIELD(struct addr_doc, "port", JSON_F_STR, port),
                JSON_FIELD(struct addr_doc, "url", JSON_F_STR, url),
        };
        struct addr_doc d = { .host = STR_NONE };
        TRY(json_decode(j, fields, ARRAY_LEN(fields), true, "address", &d));
        if (!str_copy(ret->host, sizeof(ret->host), d.host) || !str_copy(ret->port, sizeof(ret->port), d.port) ||
            !str_copy(ret->url, sizeof(ret->url), d.url))
                return err_new(ERR_MALFORMED, "an address is too long");
        return NULL;
}

struct member_doc {
        struct str proxy, target, host, label, more_urls;
        int64_t port, proxy_flags, target_flags, joined, down;
        bool up, electable, handed_over;
        uint64_t incarnation, voter, since, feature_level, crash, weight, fitted, size;
        const json_t *addr[CLUSTER_NETS];
};

static struct err *id_or_empty(struct str id, char *ret)
{
        if (id.n && !id_check(id))
                return err_new(ERR_MALFORMED, "invalid node id");
        str_copy(ret, NODE_ID_MAX + 1, id);
        return NULL;
}

struct err *cluster__decode_member(struct str id, const json_t *j, struct member *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct member_doc, "proxy", JSON_F_STR, proxy),
                JSON_FIELD(struct member_doc, "target", JSON_F_STR, target),
                JSON_FIELD(struct member_doc, "host", JSON_F_STR, host),
                JSON_FIELD(struct member_doc, "port", JSON_F_INT, port),
                JSON_FIELD(struct member_doc, "up", JSON_F_BOOL, up),
                JSON_FIELD(struct member_doc, "handed_over", JSON_F_BOOL, handed_over),
                JSON_FIELD(struct member_doc, "electable", JSON_F_BOOL, electable),
                JSON_FIELD(struct member_doc, "proxy_flags", JSON_F_INT, proxy_flags),
                JSON_FIELD(struct member_doc, "target_flags", JSON_F_INT, target_flags),
                JSON_FIELD(struct member_doc, "joined", JSON_F_I64S, joined),
                JSON_FIELD(struct member_doc, "down", JSON_F_I64S, down),
                JSON_FIELD(struct member_doc, "incarnation", JSON_F_U64S, incarnation),
                JSON_FIELD(struct member_doc, "voter", JSON_F_U64S, voter),
                JSON_FIELD(struct member_doc, "since", JSON_F_U64S, since),
                JSON_FIELD(struct member_doc, "feature_level", JSON_F_U64S, feature_level),
                JSON_FIELD(struct member_doc, "crash", JSON_F_U64S, crash),
                JSON_FIELD(struct member_doc, "weight", JSON_F_U64S, weight),
                JSON_FIELD(struct member_doc, "fitted", JSON_F_U64S, fitted),
                JSON_FIELD(struct member_doc, "size", JSON_F_U64S, size),
                JSON_FIELD(struct member_doc, "label", JSON_F_STR, label),
                JSON_FIELD(struct member_doc, "more_urls", JSON_F_STR, more_urls),
                JSON_FIELD(struct member_doc, "public", JSON_F_OBJECT, addr[CLUSTER_NET_PUBLIC]),
                JSON_FIELD(struct member_doc, "data", JSON_F_OBJECT, addr[CLUSTER_NET_DATA]),
                JSON_FIELD(struct member_doc, "control", JSON_F_OBJECT, addr[CLUSTER_NET_CONTROL]),
        };
        struct member_doc d = { .port = 0 };
        struct member m;
        memset(&m, 0, sizeof(m)); /* members are compared as bytes */
        TRY(json_decode(j, fields, ARRAY_LEN(fields), true, "member", &d));
        if (!id_check(id) || d.port < 0 || d.port > 65535 || (d.proxy.n == 0 && d.target.n == 0) || d.voter == 0 ||
            d.fitted > PLACEMENT_WEIGHT_MAX)
                return err_new(ERR_MALFORMED, "a part is missing or invalid");
        str_copy(m.m.id, sizeof(m.m.id), id);
        TRY(id_or_empty(d.proxy, m.m.proxy));
        TRY(id_or_empty(d.target, m.m.target));
        if (!str_copy(m.m.host, sizeof(m.m.host), d.host))
                return err_new(ERR_MALFORMED, "its host name is too long");
        if (d.label.n && (!cluster_label_check(d.label) || !str_copy(m.m.label, sizeof(m.m.label), d.label)))
                return err_new(ERR_MALFORMED, "its label");
        if (d.more_urls.n && !str_copy(m.more_urls, sizeof(m.more_urls), d.more_urls))
                return err_new(ERR_MALFORMED, "its addresses are too long");
        m.m.port = (uint16_t)d.port;
        m.m.up = d.up;
        m.m.handed_over = d.handed_over;
        m.m.voter = d.electable;
        m.m.proxy_flags = (unsigned)d.proxy_flags;
        m.m.target_flags = (unsigned)d.target_flags;
        m.m.joined_ns = d.joined;
        m.m.down_ns = d.down;
        m.m.incarnation = d.incarnation;
        m.voter_id = d.voter;
        m.since = d.since;
        m.crash = d.crash;
        m.size = d.size;
        m.m.weight = d.weight;
        m.fitted = (uint32_t)d.fitted;
        m.feature_level = d.feature_level;
        for (unsigned i = 0; i < CLUSTER_NETS; i++)
                TRY(decode_addr(d.addr[i], &m.addr[i]));
        *ret = m;
        return NULL;
}

struct bucket_doc {
        struct str origin;
        const json_t *props, *brief, *coding, *redundancy_before;
};

static struct err *decode_coding(const json_t *j, struct bucket_coding *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct bucket_coding, "id", JSON_F_U64S, id),
                JSON_FIELD(struct bucket_coding, "data", JSON_F_INT, data),
                JSON_FIELD(struct bucket_coding, "parity", JSON_F_INT, parity),
                JSON_FIELD(struct bucket_coding, "objsize_limit", JSON_F_I64S, objsize_limit),
        };
        struct bucket_coding c = { .id = 0 };
        TRY(json_decode(j, fields, ARRAY_LEN(fields), true, "coding", &c));
        if (c.id != 0 && (c.data < 1 || c.data > BUCKET_CODING_MAX || c.parity < 1 || c.parity > BUCKET_CODING_MAX))
                return err_new(ERR_MALFORMED, "its coding");
        *ret = c;
        return NULL;
}

static struct err *decode_changes(const json_t *list, struct redundancy_change ret[static BUCKET_CHANGES_MAX])
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct redundancy_change, "epoch", JSON_F_U64S, epoch),
                JSON_FIELD(struct redundancy_change, "copies", JSON_F_U64S, copies),
        };
        if (json_array_size(list) > BUCKET_CHANGES_MAX)
                return err_new(ERR_MALFORMED, "its earlier redundancy");
        for (size_t i = 0; i < json_array_size(list); i++) {
                TRY(json_decode(json_array_get(list, i), fields, ARRAY_LEN(fields), true, "redundancy_before", &ret[i]));
                if (ret[i].epoch == 0 || ret[i].copies < 1 || ret[i].copies > BUCKET_COPIES_MAX)
                        return err_new(ERR_MALFORMED, "its earlier redundancy");
        }
        return NULL;
}

static struct err *decode_bucket(const struct bck *bck, const json_t *j, struct bucket *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct bucket_doc, "origin", JSON_F_STR, origin),
                JSON_FIELD(struct bucket_doc, "props", JSON_F_OBJECT, props),
                JSON_FIELD(struct bucket_doc, "brief", JSON_F_OBJECT, brief),
                JSON_FIELD(struct bucket_doc, "coding", JSON_F_OBJECT, coding),
                JSON_FIELD(struct bucket_doc, "redundancy_before", JSON_F_ARRAY, redundancy_before),
        };
        struct bucket_doc d = { .props = NULL };
        struct bucket b;
        TRY(json_decode(j, fields, ARRAY_LEN(fields), true, "bucket", &d));
        TRY(d.brief ? bucket_from_brief(d.brief, bck, &b) : bucket_from_json(d.props, bck, &b));
        TRY(uname_parse(d.origin, &b.origin, NULL));
        if (d.coding != NULL)
                TRY(decode_coding(d.coding, &b.coding));
        TRY(decode_changes(d.redundancy_before, b.redundancy_before));
        if ((b.bid & ~BID_AIS) == 0)
                return err_new(ERR_MALFORMED, "it has no id");
        *ret = b;
        return NULL;
}

/* ---- one document more ---- */

static struct err *take_bucket(struct state *s, struct str uname, const json_t *j)
{
        struct bck bck;
        struct bucket b;
        TRY(uname_parse(uname, &bck, NULL));
        if (!j)
                return cluster__buckets_remove(&s->buckets, &bck);
        TRY(decode_bucket(&bck, j, &b));
        return cluster__buckets_put(&s->buckets, &b);
}

static struct err *take_member(struct state *s, struct str id, const json_t *j)
{
        struct member m;
        if (!j) {
                cluster__state_member_remove(s, id);
                return NULL;
        }
        TRY(cluster__decode_member(id, j, &m));
        return cluster__state_member_put(s, &m);
}

/* Each of the two documents leaves alone what the other one has. */
static struct err *take_config(struct state *s, const json_t *j, bool apart)
{
        const struct config *have = s->config ? s->config->c : NULL;
        struct config *c = apart && have ? config_clone(have) : config_new();
        if (!c)
                return err_static(ERR_NO_MEMORY);
        struct err *e = config_take_apart(c, apart ? NULL : have);
        if (!e && j)
                e = config_load_private(c, j);
        struct shared_config *next = e ? NULL : cluster__state_config_new(c);
        if (e)
                config_free(c);
        else if (!next)
                e = err_static(ERR_NO_MEMORY);
        TRY(e);
        return cluster__state_config_take(s, next);
}

static struct err *take_parsed(struct state *s, struct str key, const json_t *j)
{
        struct str rest = key, kind = str_cut(&rest, '/');
        if (str_eq(key, STR("cluster")))
                return j ? decode_cluster(j, s) : err_new(ERR_MALFORMED, "it was removed");
        if (str_eq(key, STR("config")))
                return j ? take_config(s, j, false) : err_new(ERR_MALFORMED, "it was removed");
        if (str_eq(key, STR(DOC_OPTIONS)))
                return take_config(s, j, true);
        return str_eq(kind, STR("bucket")) ? take_bucket(s, rest, j) : take_member(s, rest, j);
}

bool cluster__doc_is_typed(struct str key)
{
        return str_eq(key, STR("cluster")) || str_eq(key, STR("config")) ||
               str_eq(key, STR(DOC_OPTIONS)) || str_starts(key, STR("bucket/")) ||
               str_starts(key, STR("member/"));
}

struct err *cluster__state_take(struct state *s, const struct doc *d)
{
        if (!cluster__doc_is_typed(d->key))
                return cluster__docs_put(&s->docs, d->key, d->body, d->modified);
        AUTO_JSON json_t *j = NULL;
        struct err *e = d->body.p ? json_parse(d->body, DOC_BODY_MAX, &j) : NULL;
        if (!e)
                e = take_parsed(s, d->key, j);
        if (e && err_code(e) != ERR_NO_MEMORY)
                return err_recode(e, ERR_MALFORMED, "document \"" STR_FMT "\"", STR_ARG(d->key));
        return e;
}
