/* cluster/unknown.c: see unknown.h.
 *
 * An adoption advances the next ID, and so skips IDs that another target may report later. The
 * document skipped/ID names the first ID of such a range. */
#define LOG_FOLDER "cluster"
#include "cluster/unknown.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/log.h"
#include "cluster/state/change_frame.h"
#include "cluster/state/instance.h"
#include "cluster/state/redundancy.h"
#include "os/clock.h"
#include "os/date.h"

#define UNKNOWN "unknown/"
#define SKIPPED "skipped/"

static struct str numbered(const char *prefix, uint64_t n, char buf[static 40])
{
        snprintf(buf, 40, "%s%" PRIu64, prefix, n);
        return str_of(buf);
}

/* The i-th document below the prefix, and the number in its key. Null behind the last one. */
static const struct doc_ref *doc_at(const struct state *s, struct str prefix, size_t i,
                                    uint64_t *ret_number)
{
        bool found;
        size_t first = cluster__docs_find(&s->docs, prefix, &found);
        const struct doc_ref *d = cluster__docs_under(&s->docs, first + i, prefix);
        return d != NULL && str_u64(str_skip(d->key, prefix.n), ret_number) ? d : NULL;
}

static bool was_issued(const struct state *s, uint64_t id)
{
        const struct doc_ref *d;
        uint64_t first, end;
        for (size_t i = 0; (d = doc_at(s, STR(SKIPPED), i, &end)) != NULL; i++)
                if (str_u64(d->body, &first) && id >= first && id < end)
                        return false;
        return id < s->next_bid;
}

struct err *cluster_unknown_report(struct cluster *c, uint64_t bid, bool *ret_keep)
{
        char key[40];
        mutex_lock(&c->publish);
        bool adopted = cluster__buckets_by_id(&c->state.buckets, bid) != NULL;
        bool unknown = !adopted && !was_issued(&c->state, bid & ~BID_AIS);
        mutex_unlock(&c->publish);
        if (unknown)
                TRY(cluster_doc_put(c, numbered(UNKNOWN, bid, key), STR("{}")));
        *ret_keep = adopted || (unknown && (bid & BID_AIS)); /* a cloud has its own objects */
        return NULL;
}

static struct err *add_bucket(struct state *s, uint64_t bid)
{
        struct bucket b = { .bck.provider = PROVIDER_AIS, .bid = bid, .created_ns = date_now_ns() };
        uint64_t number = bid & ~BID_AIS;
        do
                snprintf(b.bck.name, sizeof(b.bck.name), "adopted-%" PRIu64, number++);
        while (cluster__buckets_get(&s->buckets, &b.bck) != NULL);
        b.origin = b.bck;
        bucket_props_default(s->in_force->c, PROVIDER_AIS, &b.props);
        b.props.access = ACCESS_CLUSTER | ACCESS_HEAD_BCK | ACCESS_PATCH | ACCESS_SET_ACL;
        b.props.ec.enabled = b.props.lru.enabled = false;
        str_copy(b.props.versions, sizeof(b.props.versions),
                 STR("suspended")); /* it may have some */
        /* A default of D+P could fail for lack of targets. */
        b.props.redundancy = (unsigned)config_int(s->in_force->c, "redundancy.copies");
        TRY(cluster__redundancy_of_new(s, &b));
        log_error("a disk has a bucket that is newer than the cluster metadata: it is kept as "
                  "ais://%s; set its access property to read it",
                  b.bck.name);
        s->bmd_version++;
        return cluster__buckets_put(&s->buckets, &b);
}

static struct err *adopt(void *cluster, struct str key, struct str body)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        struct state *s = &ch.next;
        char end[40], first[40];
        uint64_t bid;
        (void)body;
        if (!str_u64(str_skip(key, sizeof(UNKNOWN) - 1), &bid))
                return err_new(ERR_MALFORMED, "document \"" STR_FMT "\"", STR_ARG(key));
        uint64_t id = bid & ~BID_AIS;
        TRY(cluster__change_begin(cluster, &ch));
        if ((bid & BID_AIS) && cluster__buckets_by_id(&s->buckets, bid) == NULL)
                TRY(add_bucket(s, bid));
        if (id > s->next_bid)
                TRY(cluster__docs_put(&s->docs, numbered(SKIPPED, id, end),
                                      numbered("", s->next_bid, first), 0));
        s->next_bid = MAX(s->next_bid, id + 1);
        TRY(cluster__docs_put(&s->docs, key, STR_NONE, 0));
        return cluster__change_commit(&ch);
}

struct err *cluster_unknown_adopt(struct cluster *c)
{
        return cluster_doc_each(c, STR(UNKNOWN), adopt, c);
}
