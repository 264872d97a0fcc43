/* flow/object/page_writes.c: pages of small writes (page.h), and both ends of the call that takes one to its owner.
 *
 * A page has the data in memory, so it takes no writes that get chunks or slices. The owner encrypts.
 * docs/format/replica.md has the call. */
#include "flow/object/page_writes.h"

#include "flow/crypt/plaintext.h"
#include "flow/layout/layout.h"
#include "flow/object/chunks.h"
#include "flow/object/write.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/spare_memory.h"
#include "flow/own/specs.h"
#include "flow/write/commit.h"
#include "flow/write/encrypt.h"
#include "net/rpc_bulk_wire.h"
#include "os/clock.h"
#include "store/put_group.h"
#include "store/unstored.h"

#define FILE_BYTES_MAX (RPC_BULK_FILES_MAX / 2) /* a job has several pages at a time */
#define FILE_BYTES_LEAST ((size_t)2 << 20)
#define SHRINK_NS NS_PER_SEC
#define SLOW_NS (3 * NS_PER_SEC) /* half of what an owner waits for its holders */
/* The data is in the page, and may be in its ciphertext. Small data is also in its put, read back, and in the messages
 * for the holders. */
#define COPIES_OF_SMALL_DATA 6u
#define COPIES_OF_A_FILE 2u
#define BYTES_PER_NAME 8192u /* for a name's transaction */

/* The bytes of files in this process's next pages. They follow the time that the last ones took. */
static _Atomic size_t file_bytes_max = FILE_BYTES_MAX / 2;

struct page_write {
        struct str name, custom, data;
        struct flow_page_result *result;
        struct write_record *record; /* null, or that of flow__page_add_record() */
        struct arena *arena;         /* for the record's result */
};

struct flow_page {
        struct node *node;
        const struct snapshot *snap; /* of the begin */
        const struct bucket *bucket;
        struct flow_put_options options;
        bool takes_files;
        bool is_served; /* another node has chosen its length */
        /* The writes that are not committed yet: */
        const struct cluster_member *owner; /* null: this node */
        struct arena arena;
        struct http_charge charge;
        size_t bytes, file_bytes;
        unsigned count;
        struct page_write writes[FLOW_PAGE_MAX];
};

static bool is_file(const struct flow_page *p, uint64_t size)
{
        return size > store_small_max(p->node->store);
}

static bool takes_stored(const struct flow_page *p, uint64_t size)
{
        const struct store *store = p->node->store;
        if (is_file(p, size) &&
            (!p->takes_files || size > store_grouped_max(store) ||
             flow__shape_for_write(p->snap, p->bucket, size, store_small_max(store)) != 0))
                return false;
        return flow_chunk_size(&p->bucket->props, size) == 0;
}

/* ---- at the owner ---- */

/* The memory that a version borrows. */
struct version_memory {
        struct flow_put_options options;
        char cksum[CKSUM_HEX_MAX];
};

static struct err *begin_version(struct flow_page *p, const struct bucket *b,
                                 const struct page_write *w, struct version_memory *m,
                                 struct flow_page_version *ret)
{
        struct str data = w->data, custom = w->custom;
        const struct write_record *r = w->record;
        struct put *put;
        if (r == NULL)
                TRY(flow__encrypt_in_memory(p->node, b, &data, &custom, &p->arena));
        else if (!flow__has_current_key(p->node, b, r))
                return err_static(ERR_CONFLICT);
        if (!takes_stored(p, data.n)) /* encryption has just been enabled */
                return err_static(ERR_TOO_LARGE);
        TRY(store_put_begin_grouped(p->node->store, &(struct obj_key){ b->bid, w->name }, data,
                                    SPACE_FOR_CLIENT, &put));
        m->options = (struct flow_put_options){ .size = (int64_t)data.n,
                                                .custom = custom,
                                                .custom_replace = p->options.custom_replace,
                                                .cond = flow__write_cond(b, p->options.cond) };
        if (r == NULL)
                cksum_of(b->props.checksum.type, data.p, data.n, m->cksum);
        *ret = (struct flow_page_version){ .key = w->name,
                                           .data = data,
                                           .version = { .data = flow__memory_source(data),
                                                        .put = put,
                                                        .options = &m->options,
                                                        .cksum_type = b->props.checksum.type,
                                                        .cksum = m->cksum } };
        if (r != NULL) {
                ret->version.options = &r->options;
                ret->version.cksum_type = r->cksum_type;
                ret->version.cksum = r->cksum.p;
                ret->version.dated = r->dated;
        }
        return NULL;
}

static void complete_record(const struct page_write *w, const struct flow_version *v)
{
        struct obj_meta m = v->meta;
        m.cksum = str_arena(w->arena, m.cksum);
        m.custom = str_arena(w->arena, m.custom);
        w->record->meta = w->record->encrypted ? flow_plain_meta(&m) : m;
        w->record->same = v->same;
}

static void commit_here(struct flow_page *p)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(p->node->cluster);
        const struct bucket *b = flow__bucket_for_page(p->node, s, p->bucket->bid);
        struct flow_page_version *versions = arena_alloc(&p->arena, p->count * sizeof(*versions));
        struct version_memory *memory = arena_alloc(&p->arena, p->count * sizeof(*memory));
        const struct page_write *writes[FLOW_PAGE_MAX];
        unsigned begun = 0;
        if (b == NULL || versions == NULL || memory == NULL)
                return;
        for (unsigned i = 0; i < p->count; i++) {
                AUTO_ERR struct err *e =
                        begin_version(p, b, &p->writes[i], &memory[i], &versions[begun]);
                if (e == NULL)
                        writes[begun++] = &p->writes[i];
        }
        int64_t began = clock_mono_ns();
        flow__commit_page(p->node, s, b, versions, begun, &p->arena);
        if (p->file_bytes > 0 && p->file_bytes <= FILE_BYTES_LEAST &&
            store_group_was_slow(began, SLOW_NS)) /* readers wait for pages */
                store_pause_groups(p->node->store);
        for (unsigned i = 0; i < begun; i++) {
                struct err *e = versions[i].err;
                struct flow_page_result *result = writes[i]->result;
                result->done = versions[i].done && !store_is_unstored(e);
                if (result->done && e == NULL && writes[i]->record != NULL)
                        complete_record(writes[i], &versions[i].version);
                if (result->done)
                        result->err = flow__object_err(e, b, versions[i].key);
                else
                        err_free(e);
        }
}

/* ---- at another node ---- */

/* NOT_OWNER is the result of a write that was left out. */
static struct err *read_results(struct flow_page *p, struct str response)
{
        struct rpc_bulk_item items[FLOW_PAGE_MAX];
        unsigned count;
        TRY(rpc_bulk_decode(response, p->count, items, &count));
        if (count != p->count)
                return err_new(ERR_MALFORMED, "%u results for %u writes", count, p->count);
        for (unsigned i = 0; i < count; i++) {
                struct flow_page_result *r = p->writes[i].result;
                struct err *e = rpc_bulk_error(&items[i], p->owner->id);
                r->done = err_code(e) != ERR_NOT_OWNER;
                if (!r->done)
                        err_free(e);
                else /* EXISTS: the owner cannot decide obj_cond.since */
                        r->err = err_code(e) == ERR_EXISTS ? e : flow__peer_err(e, p->owner->id);
        }
        return NULL;
}

static void commit_away(struct flow_page *p)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(p->node->cluster);
        AUTO_BUF struct buf response = BUF_INIT;
        struct flow_sending *list = arena_zalloc(&p->arena, p->count * sizeof(*list));
        AUTO_ERR struct err *e = flow__check_fence(p->node, s);
        char text[256];
        if (list == NULL || e != NULL || s->placement.epoch != p->snap->placement.epoch)
                return;
        for (unsigned i = 0; i < p->count; i++) {
                const struct page_write *w = &p->writes[i];
                list[i].parcel =
                        (struct parcel){ .bid = p->bucket->bid,
                                         .name = w->name,
                                         .meta = { .size = w->data.n, .custom = w->custom } };
                list[i].source = flow__memory_source(w->data);
        }
        e = flow__peer_write_many(p->node, s, p->owner, p->bucket, &p->options, list, p->count,
                                  &response);
        if (e == NULL)
                e = read_results(p, buf_str(&response));
        for (unsigned i = 0; e != NULL && e->code != ERR_NOT_OWNER && i < p->count; i++) {
                p->writes[i].result->done = true;
                p->writes[i].result->err =
                        err_new(ERR_UNAVAILABLE, "target %s has not confirmed the write: %s",
                                p->owner->id, err_text(e, text, sizeof(text)));
        }
}

/* ---- filling ---- */

struct flow_page *flow_page_begin(struct node *n, uint64_t bid, const struct flow_put_options *o)
{
        ASSERT(o->cond.kind == COND_NONE || o->cond.kind == COND_ABSENT);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = flow__bucket_for_page(n, s, bid);
        struct flow_page *p = b != NULL ? malloc(sizeof(*p)) : NULL;
        if (p == NULL)
                return NULL;
        *p = (struct flow_page){ .node = n, .snap = snapshot_ref(s), .bucket = b, .options = *o };
        p->takes_files = s->feature_level >= FEATURE_LEVEL_15 && store_takes_groups(n->store);
        arena_init(&p->arena, 64 * 1024, SIZE_MAX); /* has_room() is the limit */
        return p;
}

struct node *flow__page_node(const struct flow_page *p)
{
        return p->node;
}

const struct bucket *flow_page_bucket(const struct flow_page *p)
{
        return p->bucket;
}

bool flow__page_takes(const struct flow_page *p, struct str custom, uint64_t size)
{
        return size <= store_grouped_max(p->node->store) &&
               takes_stored(p, flow__stored_size(p->node, p->bucket, custom, size));
}

static void commit(struct flow_page *p)
{
        int64_t began = clock_mono_ns();
        if (p->count > 0)
                (p->owner != NULL ? commit_away : commit_here)(p);
        if (p->file_bytes > 0 && store_group_was_slow(began, SHRINK_NS))
                file_bytes_max =
                        MAX(MIN(p->file_bytes / 2, (size_t)file_bytes_max), FILE_BYTES_LEAST);
        else if (p->file_bytes > file_bytes_max / 2 && !store_group_was_slow(began, SHRINK_NS / 2))
                file_bytes_max = MIN(2 * file_bytes_max, FILE_BYTES_MAX);
        arena_reset(&p->arena);
        http_budget_release(&p->charge);
        p->count = 0;
        p->bytes = p->file_bytes = 0;
}

static bool has_room(struct flow_page *p, size_t size, struct str custom)
{
        size_t in_file = is_file(p, size) ? size : 0, bytes = size + custom.n;
        return p->count < FLOW_PAGE_MAX && p->bytes + bytes - in_file <= RPC_BULK_RECORDS_MAX &&
               p->file_bytes + in_file <= (p->is_served ? FILE_BYTES_MAX : file_bytes_max) &&
               flow_take_spare_memory(p->node, &p->charge,
                                      COPIES_OF_SMALL_DATA * (bytes - in_file) +
                                              COPIES_OF_A_FILE * in_file + BYTES_PER_NAME);
}

static void count_bytes(struct flow_page *p, const struct page_write *w)
{
        p->bytes += w->custom.n;
        *(is_file(p, w->data.n) ? &p->file_bytes : &p->bytes) += w->data.n;
        w->result->bytes = w->data.n;
}

/* Returns the memory for the data of the next write, or null. The write counts after p->count++. */
static char *prepare_write(struct flow_page *p, struct str name, struct str custom, size_t size,
                           struct flow_page_result *ret)
{
        struct page_write *w = &p->writes[p->count];
        char *data = arena_alloc(&p->arena, size);
        ASSERT(!ret->done);
        *w = (struct page_write){ .name = str_arena(&p->arena, name),
                                  .custom = str_arena(&p->arena, custom),
                                  .data = { data, size },
                                  .result = ret };
        count_bytes(p, w);
        return w->name.p != NULL && w->custom.n == custom.n ? data : NULL;
}

bool flow__page_add(struct flow_page *p, struct str name, struct str custom,
                    const struct flow_source *data, struct flow_page_result *ret)
{
        const struct cluster_member *owner = NULL;
        size_t size = (size_t)data->size;
        if (!flow__page_takes(p, custom, data->size))
                return false;
        if (!snapshot_owns(p->snap, snapshot_digest(p->bucket, name))) {
                AUTO_ERR struct err *e = flow__owner_of(p->snap, p->bucket, name, &owner);
                if (e != NULL)
                        return false;
        }
        if (owner != p->owner || !has_room(p, size, custom)) {
                commit(p);
                p->owner = owner;
                if (!has_room(p, size, custom))
                        return false;
        }
        char *memory = prepare_write(p, name, custom, size, ret);
        AUTO_ERR struct err *e = memory != NULL ? flow__source_read(data, 0, memory, size)
                                                : err_static(ERR_NO_MEMORY);
        p->count += e == NULL;
        return e == NULL;
}

void flow__page_add_record(struct flow_page *p, struct str name, struct str data,
                           struct write_record *r, struct arena *a, struct flow_page_result *ret)
{
        const struct flow_put_options *o = &r->options;
        ASSERT(p->owner == NULL && r->cksum.p[r->cksum.n] == '\0');
        if (r->bucket->bid != p->bucket->bid || object_is_older(name) ||
            (o->cond.kind != COND_NONE && o->cond.kind != COND_ABSENT) || !takes_stored(p, data.n))
                return;
        if (!has_room(p, data.n, o->custom)) {
                commit(p);
                if (!has_room(p, data.n, o->custom))
                        return;
        }
        p->writes[p->count] = (struct page_write){ .name = name,
                                                   .custom = o->custom,
                                                   .data = data,
                                                   .result = ret,
                                                   .record = r,
                                                   .arena = a };
        count_bytes(p, &p->writes[p->count++]);
}

static void page_free(struct flow_page *p)
{
        if (p == NULL)
                return;
        arena_fini(&p->arena);
        http_budget_release(&p->charge);
        cluster_unpin(p->snap);
        free(p);
}

void flow_page_end(struct flow_page *p)
{
        commit(p);
        page_free(p);
}

/* ---- serving ---- */

static struct err *read_request(void *request, void *p, size_t n, size_t *ret_n)
{
        return http_req_read(request, p, n, ret_n);
}

/* Reads to the end, where the checksum is verified. */
static struct err *read_data(struct parcel_stream *in, char *data, size_t size)
{
        char none;
        size_t got;
        for (size_t at = 0; at < size; at += got) {
                TRY(parcel_read(in, data + at, size - at, &got));
                if (got == 0)
                        return err_new(ERR_MALFORMED, "the data of a write is cut off");
        }
        return parcel_read(in, &none, 1, &got);
}

/* Skips the writes that do not fit, and all if `p` is null. */
static struct err *receive(struct flow_page *p, uint64_t bid, struct parcel_stream *in,
                           struct flow_page_result results[static FLOW_PAGE_MAX],
                           unsigned *ret_count)
{
        for (unsigned i = 0;; i++) {
                struct parcel x;
                bool end;
                TRY(parcel_next(in, &end, &x));
                *ret_count = i;
                if (end)
                        return NULL;
                if (i == FLOW_PAGE_MAX || x.bid != bid || x.absent || x.no_content ||
                    x.meta.moved || x.meta.tombstone || parcel_content_size(&x) != x.meta.size)
                        return err_new(ERR_MALFORMED,
                                       "a page has too many writes, or one without object data");
                TRY(object_stored_name_check(x.name));
                size_t size = (size_t)x.meta.size;
                if (p == NULL || !flow__page_takes(p, x.meta.custom, x.meta.size) ||
                    !has_room(p, size, x.meta.custom))
                        continue;
                char *data = prepare_write(p, x.name, x.meta.custom, size, &results[i]);
                if (data == NULL)
                        continue;
                TRY(read_data(in, data, size));
                stat_came(&p->node->stats, size);
                p->count++;
        }
}

struct err *flow__page_serve(struct rpc_req *rq)
{
        AUTO_BUF struct buf out = BUF_INIT;
        struct flow_page_result results[FLOW_PAGE_MAX] = { { .done = false } };
        struct parcel_stream in = { .read = read_request, .arg = rq->http };
        struct write_args q = { .moves = false };
        unsigned count = 0;
        TRY(RPC_READ(rq, &flow__write_many_spec, &q));
        CAUSE_SCOPE(flow__cause_received(q.cause));
        const struct flow_put_options o = { .custom_replace = !q.merge,
                                            .cond.kind = q.cond.absent ? COND_ABSENT : COND_NONE };
        struct flow_page *p = flow_page_begin(rq->ctx, q.key.bid, &o);
        if (p != NULL)
                p->is_served = true;
        struct err *e = receive(p, q.key.bid, &in, results, &count);
        parcel_stream_fini(&in);
        if (e == NULL && p != NULL)
                commit(p);
        page_free(p);
        TRY(e);
        for (unsigned i = 0; i < count; i++) {
                AUTO_ERR struct err *result =
                        results[i].done ? results[i].err : err_static(ERR_NOT_OWNER);
                if (result != NULL)
                        rpc_bulk_add_error(&out, result);
                else
                        rpc_bulk_add(&out, STR(""), STR(""));
        }
        TRY(buf_err(&out));
        return rpc_reply_bytes(rq, buf_str(&out));
}
