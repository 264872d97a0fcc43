/* flow/object/rekey.c: see rekey.h. Both changes are conditional on the version's stamp, so a concurrent write wins. */
#include "flow/object/rekey.h"

#include "cluster/replication.h"
#include "flow/changes/gap.h"
#include "flow/crypt/data_key.h"
#include "flow/crypt/plaintext.h"
#include "flow/object/etag.h"
#include "flow/own/kept_index.h"
#include "flow/object/versions.h"
#include "flow/object/write.h"
#include "flow/own/cause.h"

bool flow_needs_rekey(struct node *n, struct str custom, const struct encryption *to)
{
        struct encryption now = flow_object_encryption(custom);
        if (now.kind == ENCRYPTION_NONE)
                return to->kind != ENCRYPTION_NONE;
        return now.kind != ENCRYPTION_CUSTOMER && !flow_key_is_current(n, custom, to->kind != ENCRYPTION_NONE ? to : &now);
}

/* Encryption is not logged, so a comparison must bring it to another site. */
static struct err *request_comparison(struct node *n, const struct bucket *b)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return snapshot_replicated_prefix(s, b->bid) != NULL ? flow__gap_mark(n, b->bid, GAP_FOR_CHANGES_NS, 0) : NULL;
}

static struct err *encrypt(struct node *n, const struct bucket *b, struct str key, const struct encryption *to, struct flow_object *o)
{
        AUTO_BUF struct buf custom = BUF_INIT;
        AUTO_KEY struct data_key data_key;
        char etag[FLOW_ETAG_MAX];
        TRY(flow_key_new(n, to, NULL, false, &data_key));
        /* An ETag that is derived from the record might change with it. */
        TRY(flow_pair_set(o->meta.custom, CUSTOM_ETAG, str_of(flow_etag(&o->meta, etag)), &custom));
        const struct flow_source source = flow__source_of(o);
        const struct flow_put_options options = { .size = (int64_t)source.size, .key = &data_key,
                                                  .custom = buf_str(&custom), .has_custom = true, .custom_replace = true,
                                                  .cond = { .kind = COND_STAMP, .stamp = o->meta.stamp },
                                                  .rewrites = true, .moves = true };
        TRY(request_comparison(n, b)); /* in case this node fails */
        TRY(flow__write_here(n, b, key, &options, &source, NULL));
        return request_comparison(n, b);
}

static struct err *rewrap(struct node *n, const struct bucket *b, struct str key, const struct encryption *to, const struct obj_meta *m)
{
        AUTO_BUF struct buf pair = BUF_INIT;
        AUTO_KEY struct data_key data_key;
        TRY(flow_key_open(n, m->custom, NULL, &data_key));
        struct encryption by = to->kind != ENCRYPTION_NONE ? *to : data_key.by;
        TRY(flow_key_rewrap(n, &data_key, &by));
        TRY(flow_pair_set(STR_NONE, CUSTOM_SEALED, str_of(data_key.pair), &pair));
        return flow_set_custom_of(n, b, key, m->stamp, buf_str(&pair), false);
}

struct err *flow_rekey(struct node *n, const struct bucket *b, struct str key, const struct encryption *to, uint64_t *ret_bytes)
{
        CAUSE_SCOPE(flow_cause_via(VIA_MAINTENANCE));
        AUTO_ARENA struct arena a;
        struct flow_object o;
        struct obj_meta m;
        arena_init(&a, 1024, 0);
        TRY(flow_head(n, b, key, &a, &m));
        *ret_bytes = flow_plain_size(&m);
        if (!flow_needs_rekey(n, m.custom, to))
                return NULL;
        if (flow_is_encrypted(&m)) {
                TRY(rewrap(n, b, key, to, &m));
        } else {
                TRY(flow_open(n, b, key, FLOW_OPEN(.stored = true), &a, &o));
                struct err *e = stamp_cmp(o.meta.stamp, m.stamp) == 0 ? encrypt(n, b, key, to, &o) : err_static(ERR_PRECONDITION);
                flow_object_close(&o);
                TRY(e);
        }
        flow__index_forget(n, b, object_name_of(key)); /* it is in plaintext, or under the old key */
        return NULL;
}
