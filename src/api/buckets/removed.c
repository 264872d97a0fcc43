/* api/buckets/removed.c: buckets that were removed and are kept (cluster/removed.h).
 *
 *   GET  /v1/orlop/removed-buckets   those that who asks may destroy, the oldest first
 *   POST /v1/orlop "restore-bucket"  value: {id, to: a bucket, null for its old name}
 *   POST /v1/orlop "purge-bucket"    value: {id}
 *
 * Whoever may destroy a bucket may see, restore and purge it. */
#include "api/buckets/removed.h"

#include <stdlib.h>

#include "api/buckets/new_name.h"
#include "api/request/access.h"
#include "api/request/ask.h"
#include "api/request/author.h"
#include "api/request/reply.h"
#include "auth/grant.h"

#define SIZES "/v1/orlop/removed-sizes"

struct err *api__bucket_remove(struct api_req *r, uint64_t *ret_bid, bool *ret_kept)
{
        struct cluster_author by;
        *ret_kept = config_int_at(r->snap->config, CONFIG_O_SPACE_KEEP_REMOVED) > 0;
        if (!*ret_kept)
                return cluster_bucket_destroy(r->node->cluster, &r->bck, ret_bid);
        api__author(r, &by);
        return cluster_bucket_keep(r->node->cluster, &r->bck, &by, ret_bid);
}

/* ---- the list ---- */

struct sums {
        struct removed_size *of;
        unsigned n;
        bool all; /* every target has said its part of every bucket */
};

static void add_size(struct sums *s, uint64_t bid, uint64_t objects, uint64_t bytes)
{
        for (unsigned i = 0; i < s->n; i++)
                if (s->of[i].bid == bid) {
                        s->of[i].objects += objects;
                        s->of[i].bytes += bytes;
                }
}

static struct err *add_answer(struct sums *s, struct str answer)
{
        AUTO_JSON json_t *list = NULL;
        TRY(json_parse(answer, SIZE_MAX, &list));
        s->all = s->all && json_array_size(list) >= s->n;
        for (size_t i = 0; i < json_array_size(list); i++) {
                const json_t *one = json_array_get(list, i);
                uint64_t bid;
                if (str_hex64(json_str(json_object_get(one, "id")), &bid))
                        add_size(s, bid, (uint64_t)json_integer_value(json_object_get(one, "objects")),
                                 (uint64_t)json_integer_value(json_object_get(one, "bytes")));
        }
        return NULL;
}

static struct err *ask_sizes(struct api_req *r, struct sums *s)
{
        struct api_ask *list;
        unsigned n;
        TRY(api__other_members(r, &list, &n));
        TRY(api__ask(r, "GET", STR(SIZES), STR_NONE, list, n));
        for (unsigned i = 0; i < n; i++)
                TRY(add_answer(s, list[i].answer));
        return NULL;
}

static struct err *sum_sizes(struct api_req *r, const struct cluster_removed *list, unsigned n,
                             struct sums *ret)
{
        struct sums s = { arena_alloc(r->arena, (n + 1) * sizeof(*s.of)), n, true };
        struct removed_size own;
        if (s.of == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < n; i++) {
                s.of[i] = (struct removed_size){ .bid = list[i].bid };
                if (r->node->store != NULL && removed_size_of(r->api->removed, list[i].bid, &own))
                        add_size(&s, own.bid, own.objects, own.bytes);
                else
                        s.all = s.all && r->node->store == NULL;
        }
        struct err *e = ask_sizes(r, &s);
        s.all = s.all && e == NULL;
        err_free(e);
        *ret = s;
        return NULL;
}

static void write_one(struct json_w *w, const struct cluster_removed *x,
                      const struct removed_size *size, int64_t keep_ns)
{
        char id[20];
        snprintf(id, sizeof(id), "%016llx", (unsigned long long)x->bid);
        jw_object(w, NULL);
        jw_cstr(w, "id", id);
        bck_json(w, "bucket", &x->bck);
        jw_i64s(w, "removed", x->at_ns);
        jw_i64s(w, "until", x->at_ns + keep_ns);
        jw_cstr(w, "user", x->by.user);
        jw_cstr(w, "address", x->by.address);
        if (size != NULL) {
                jw_uint(w, "objects", size->objects);
                jw_uint(w, "bytes", size->bytes);
        }
        jw_object_end(w);
}

struct err *api__removed_list(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_FREE struct cluster_removed *list = NULL;
        int64_t keep = config_int_at(r->snap->config, CONFIG_O_SPACE_KEEP_REMOVED);
        struct sums sums;
        struct json_w w;
        unsigned n;
        TRY(cluster_removed_list(r->node->cluster, &list, &n));
        TRY(sum_sizes(r, list, n, &sums));
        api__json(r, &w, &b);
        jw_array(&w, NULL);
        for (unsigned i = 0; i < n; i++)
                if (api_may(r, &list[i].bck, STR_NONE, ACCESS_DESTROY))
                        write_one(&w, &list[i], sums.all ? &sums.of[i] : NULL, keep);
        jw_array_end(&w);
        return api_reply_json(r, &b);
}

struct err *api__removed_sizes(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_FREE struct cluster_removed *list = NULL;
        struct removed_size size;
        struct json_w w;
        char id[20];
        unsigned n;
        TRY(cluster_removed_list(r->node->cluster, &list, &n));
        api__json(r, &w, &b);
        jw_array(&w, NULL);
        for (unsigned i = 0; i < n; i++) {
                size = (struct removed_size){ .bid = list[i].bid };
                if (r->node->store != NULL && !removed_size_of(r->api->removed, list[i].bid, &size))
                        continue;
                snprintf(id, sizeof(id), "%016llx", (unsigned long long)size.bid);
                jw_object(&w, NULL);
                jw_cstr(&w, "id", id);
                jw_uint(&w, "objects", size.objects);
                jw_uint(&w, "bytes", size.bytes);
                jw_object_end(&w);
        }
        jw_array_end(&w);
        return api_reply_json(r, &b);
}

/* ---- restore, purge ---- */

struct wish {
        struct str id;
        const json_t *to;
};

/* The removed bucket that the message names; r->bck is what it was called. */
static struct err *find(struct api_req *r, struct wish *ret, uint64_t *ret_bid)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct wish, "id", JSON_F_STR, id),
                JSON_FIELD(struct wish, "to", JSON_F_OBJECT, to),
        };
        AUTO_FREE struct cluster_removed *list = NULL;
        unsigned n, i = 0;
        *ret = (struct wish){ .to = NULL };
        TRY(api_value(r, fields, ARRAY_LEN(fields), "removed bucket", ret));
        if (!str_hex64(ret->id, ret_bid))
                return err_new(ERR_INVALID, "the id of a removed bucket is missing");
        TRY(cluster_removed_list(r->node->cluster, &list, &n));
        while (i < n && list[i].bid != *ret_bid)
                i++;
        if (i == n)
                return err_new(ERR_BUCKET_NOT_FOUND, "no removed bucket has the id " STR_FMT,
                               STR_ARG(ret->id));
        r->bck = list[i].bck;
        return api_permit(r, &r->bck, ACCESS_DESTROY);
}

struct err *api__removed_restore(struct api_req *r)
{
        struct wish wish;
        uint64_t bid;
        TRY(find(r, &wish, &bid));
        struct bck to = r->bck;
        if (wish.to != NULL)
                TRY(bck_from_json(wish.to, &to));
        TRY(api_permit(r, &to, ACCESS_CREATE));
        TRY(new_name_check(r, bid, &r->bck, &to));
        TRY(cluster_bucket_restore(r->node->cluster, bid, &to));
        api__log_done(r, &to, "restored");
        api__buckets_spread(r);
        api_reply_empty(r, 200);
        return NULL;
}

struct err *api__removed_purge(struct api_req *r)
{
        struct wish wish;
        uint64_t bid;
        TRY(find(r, &wish, &bid));
        TRY(api_permit_purge(r, bid, &r->bck));
        TRY(cluster_bucket_purge(r->node->cluster, bid));
        api__log_done(r, &r->bck, "removed for good");
        api_reply_empty(r, 200);
        return NULL;
}
