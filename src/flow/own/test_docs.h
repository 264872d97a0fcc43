/* flow/own/test_docs.h: the documents of a cluster made by hand: there are none. */
#ifndef ORLOP_FLOW_OWN_TEST_DOCS_H
#define ORLOP_FLOW_OWN_TEST_DOCS_H

#include "cluster/buckets.h"
#include "cluster/coding.h"
#include "cluster/control.h"
#include "cluster/document.h"
#include "cluster/gateway.h"
#include "cluster/encryption.h"
#include "cluster/many_docs.h"
#include "cluster/parsed.h"
#include "cluster/replication.h"
#include "cluster/unknown.h"
#include "cluster/unreachable.h"

struct err *cluster_doc_each(struct cluster *c, struct str prefix, struct err *(*fn)(void *arg, struct str key, struct str body), void *arg)
{
        return (void)c, (void)prefix, (void)fn, (void)arg, NULL;
}

#ifndef ORLOP_FLOW_SIM_TEST_WORLD_H /* the simulation has crashes */
bool cluster_has_unrecorded_crash(struct cluster *c)
{
        return (void)c, false;
}
#endif

struct err *cluster_unknown_report(struct cluster *c, uint64_t bid, bool *ret_keep)
{
        return (void)c, (void)bid, *ret_keep = false, NULL;
}

static bool old_slices_are_outdated;

bool snapshot_slices_are_current(const struct snapshot *s, const struct bucket *b)
{
        return (void)s, (void)b, !old_slices_are_outdated;
}

struct err *cluster_doc_get(struct cluster *c, struct str key, struct arena *a, struct str *ret)
{
        return (void)c, (void)key, (void)a, (void)ret, err_static(ERR_NOT_FOUND);
}

struct err *cluster_doc_parsed(struct cluster *c, struct str key, doc_parse_fn *parse, struct str context, struct arena *a, const void **ret)
{
        return (void)c, (void)key, (void)parse, (void)context, (void)a, *ret = NULL, NULL;
}

bool cluster_doc_retry(struct cluster *c, unsigned *tries, struct err **e)
{
        return (void)c, (void)e, *tries = 0, false;
}

struct err *cluster_bucket_doc_swap(struct cluster *c, uint64_t bid, const struct cluster_bucket_doc *doc, struct str old,
                                    struct err *(*fn)(void *arg, struct bucket_props *props), void *arg)
{
        return (void)c, (void)bid, (void)doc, (void)old, (void)fn, (void)arg, err_static(ERR_UNSUPPORTED);
}

struct err *cluster_doc_swap(struct cluster *c, struct str key, struct str old, struct str body)
{
        return (void)c, (void)key, (void)old, (void)body, err_static(ERR_UNSUPPORTED);
}

struct err *cluster_doc_put(struct cluster *c, struct str key, struct str body)
{
        return (void)c, (void)key, (void)body, err_static(ERR_UNSUPPORTED);
}

struct err *cluster_docs_add(struct cluster *c, json_t *texts)
{
        return (void)c, (void)texts, err_static(ERR_UNSUPPORTED);
}

size_t cluster_docs_count(struct cluster *c, struct str from, struct str to)
{
        return (void)c, (void)from, (void)to, 0;
}

bool cluster_doc_exists(struct cluster *c, struct str key)
{
        return (void)c, (void)key, false;
}

void cluster_spread(struct cluster *c, int64_t deadline_mono_ns)
{
        (void)c, (void)deadline_mono_ns;
}

const char *snapshot_replicated_prefix(const struct snapshot *s, uint64_t bid)
{
        return (void)s, (void)bid, NULL;
}

uint64_t snapshot_replicated_bucket(const struct snapshot *s, size_t i)
{
        return (void)s, (void)i, 0;
}

uint64_t snapshot_owned_bucket(const struct snapshot *s, struct str user, size_t i)
{
        return (void)s, (void)user, (void)i, 0;
}

bool snapshot_is_replica(const struct snapshot *s, uint64_t bid)
{
        return (void)s, (void)bid, false;
}

const struct encryption *snapshot_encryption(const struct snapshot *s, uint64_t bid)
{
        return (void)s, (void)bid, NULL;
}

const struct bucket *snapshot_bucket_ais(const struct snapshot *s, struct str name)
{
        const struct bucket *second = s->bucket_count > 1 ? snapshot_bucket_at(s, 1) : NULL;
        return second != NULL && str_eq(name, str_of(second->bck.name)) ? second : NULL;
}

size_t snapshot_bucket_position(const struct snapshot *s, const struct bck *bck)
{
        return (void)bck, s->bucket_count;
}

const struct bucket *snapshot_bucket_with_coding(const struct snapshot *s, size_t i)
{
        return i == 0 && snapshot_bucket_at(s, 0)->coding.id != 0 ? snapshot_bucket_at(s, 0) : NULL;
}

struct err *snapshot_buckets_diff(const struct snapshot *before, const struct snapshot *after, bucket_change_fn *fn, void *arg)
{
        return fn(arg, before != NULL ? snapshot_bucket_at(before, 0) : NULL, snapshot_bucket_at(after, 0));
}

struct err *cluster_bucket_create(struct cluster *c, const struct bck *bck, const struct bucket_props *props, uint64_t *ret_bid)
{
        return (void)c, (void)bck, (void)props, (void)ret_bid, err_static(ERR_UNSUPPORTED);
}

struct err *cluster_member_remove(struct cluster *c, struct str id, bool lost)
{
        return (void)c, (void)id, (void)lost, err_static(ERR_UNSUPPORTED);
}

struct str cluster_gateway_label(struct cluster *c)
{
        (void)c;
        return STR("");
}

bool cluster_is_leader(struct cluster *c)
{
        return (void)c, false;
}

struct err *cluster_report_unreachable(struct cluster *c, const char *target)
{
        return (void)c, (void)target, NULL;
}

#endif
