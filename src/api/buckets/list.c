/* api/buckets/list.c: listing buckets and objects: GET /v1/buckets[/B] with {"action":"list"}.
 *
 * An object page is encoded as it is listed (flow_list: from all targets), straight into one
 * buffer: no tree, no memory per entry. A page reserves its memory as it grows. It ends with a
 * token when it gets no more, or at PAGE_BYTES_MAX, whatever page size a client asks for; clients go
 * on at the token in any case. In msgpack the number of entries goes in front of them: room for it is left, and
 * filled in at the end. */
#include <stdio.h>

#include "api/buckets/buckets.h"
#include "api/buckets/inventory.h"
#include "api/request/access.h"
#include "api/request/bucket_find.h"
#include "api/request/count.h"
#include "api/request/current.h"
#include "api/request/effects.h"
#include "api/request/rate.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "archive/ending.h"
#include "base/log_limit.h"
#include "base/msgpack.h"
#include "flow/crypt/plaintext.h"
#include "flow/inventory.h"
#include "flow/list/turns.h"
#include "flow/object/protection.h"
#include "flow/shard/shard.h"
#include "meta/features.h"
#include "os/clock.h"
#include "os/random.h"

#define PAGE_BYTES_MAX (16u << 20)
#define PAGE_BYTES_AHEAD (SMALL_BODY_MAX / 2) /* are reserved beyond a page's end: for the next entry, and the token */
#define PAGE_DEFAULT 10000 /* wire */
#define TIME_FORMAT_MAX 64 /* applied to each entry */
#define UUID_LEN 10
#define INSIDE_NS (8 * NS_PER_SEC)

/* ---- buckets ---- */

/* What a list of buckets is asked for. */
struct wanted {
        bool all_providers, any_namespace, any_remote, system;
        bool local_only; /* without the buckets of attached clusters */
        bool unknown;   /* those alone, or */
        bool clouds;    /* those too that the cluster does not know yet, */
        struct bck of;  /* of this place */
        enum provider provider;
        char uuid[NS_UUID_MAX + 1], name[NS_NAME_MAX + 1]; /* of the namespace */
};

static bool is_wanted(const struct api_req *r, const struct wanted *w, const struct bck *b)
{
        if (!w->all_providers && b->provider != w->provider)
                return false;
        if (b->ns_uuid[0] ? w->local_only : w->any_remote)
                return false;
        bool whole_cluster = w->uuid[0] && !w->name[0];
        if (!w->any_namespace && (strcmp(b->ns_uuid, w->uuid) != 0 || (!whole_cluster && strcmp(b->ns_name, w->name) != 0)))
                return false;
        if (r->env.name.n)
                return str_eq(r->env.name, str_of(b->name));
        return w->system || !bck_is_system(b);
}

static struct err *decode_wanted(struct api_req *r, struct wanted *w)
{
        struct str provider = api_param(r, "provider"), space = api_param(r, "namespace"),
                   presence = api_param(r, "presence");
        bool here = api__asks_presence(r); /* only what the cluster has: nobody else needs to be asked */

        *w = (struct wanted){ .all_providers = provider.n == 0 };
        /* wire: whatever remote cluster, any namespace of it */
        w->any_remote = str_eq(space, STR("@@#"));
        w->any_namespace = space.n == 0 || str_eq(space, STR("@")) || w->any_remote;
        /* As in AIStore, a list without a namespace omits attached clusters: `ais rmb --all` destroys
         * every bucket in that list. Orlop's clients ask for them. */
        bool attached;
        TRY(api_param_bool(r, "attached", &attached));
        w->local_only = space.n == 0 && !attached;
        w->unknown = str_eq(presence, STR("5"));
        TRY(api_param_bool(r, "sys", &w->system));
        if (provider.n)
                TRY(provider_parse(provider, &w->provider));
        w->of.provider = w->provider;
        w->clouds = !here && (w->all_providers || w->provider != PROVIDER_AIS) && !w->any_remote;
        if (w->provider != PROVIDER_AIS && !here && !api__cloud_reaches(r, &w->of))
                return err_new(ERR_MISSING_BACKEND, "%s backend is missing in the cluster configuration",
                               provider_name(w->provider));
        if (!w->any_namespace)
                TRY(namespace_parse(space, w->uuid, w->name));
        str_copy(w->of.ns_uuid, sizeof(w->of.ns_uuid), str_of(w->uuid));
        str_copy(w->of.ns_name, sizeof(w->of.ns_name), str_of(w->name));
        backend_cluster_name(r->node->backends, &w->of);
        str_copy(w->uuid, sizeof(w->uuid), str_of(w->of.ns_uuid));
        if (w->uuid[0] && !here && !api__cloud_reaches(r, &w->of))
                return err_new(ERR_NOT_FOUND, "remote cluster \"%s\" does not exist", w->uuid);
        w->clouds = w->clouds || (w->uuid[0] && !here);
        return NULL;
}

static int by_name(const void *a, const void *b)
{
        return bck_cmp(a, b);
}

/* A cloud that does not answer must not hide all other buckets, unless it was asked for by name. */
static struct err *ask_clouds(struct api_req *r, const struct wanted *w, struct bck **ret, size_t *ret_n)
{
        struct bck of = w->of, *list[PROVIDER_COUNT] = { NULL };
        size_t count[PROVIDER_COUNT] = { 0 }, n = 0;

        if (!w->all_providers || w->uuid[0])
                return api__cloud_reaches(r, &of) ? api__cloud_buckets(r, &of, r->env.name, ret, ret_n) : NULL;
        for (int p = PROVIDER_AIS + 1; p < PROVIDER_COUNT; p++) {
                of.provider = (enum provider)p;
                if (api__cloud_reaches(r, &of))
                        log_err_limited(LOG_WARN, "api", api__cloud_buckets(r, &of, r->env.name, &list[p], &count[p]),
                                        "buckets of %s are not listed", provider_name(of.provider));
                n += count[p];
        }
        *ret = arena_alloc(r->arena, (n + 1) * sizeof(**ret));
        if (*ret == NULL)
                return err_static(ERR_NO_MEMORY);
        for (int p = 0; p < PROVIDER_COUNT; p++) {
                if (count[p] > 0)
                        memcpy(*ret + *ret_n, list[p], count[p] * sizeof(**ret));
                *ret_n += count[p];
        }
        qsort(*ret, *ret_n, sizeof(**ret), by_name);
        return NULL;
}

static struct err *list_buckets(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct wanted wanted;
        struct json_w w;

        struct bck *clouds = NULL;
        size_t left = 0;

        TRY(api__await_current(r));
        bool all;
        TRY(api_permit_bucket_list(r, &all));
        TRY(decode_wanted(r, &wanted));
        if (wanted.clouds && all)
                TRY(ask_clouds(r, &wanted, &clouds, &left));
        api__json(r, &w, &b);
        jw_array(&w, NULL);
        for (size_t i = 0; i < r->snap->bucket_count; i++) { /* sorted as the wire wants it */
                const struct bck *known = &snapshot_bucket_at(r->snap, i)->bck;

                if (wanted.unknown || bck_is_removed(known) || !is_wanted(r, &wanted, known) ||
                    (!all && !api_sees_bucket(r, known)))
                        continue;
                for (; left > 0 && bck_cmp(clouds, known) < 0; clouds++, left--)
                        bck_json(&w, NULL, clouds);
                bck_json(&w, NULL, known);
        }
        for (; left > 0; clouds++, left--)
                bck_json(&w, NULL, clouds);
        jw_array_end(&w);
        return api_reply_json(r, &b);
}

/* ---- objects: the request ---- */

enum list_flags {
        LIST_CACHED = 1,
        LIST_MISSING = 2,
        LIST_DELETED = 4,
        LIST_ARCHIVE = 8,
        LIST_NAME_ONLY = 16,
        LIST_NAME_SIZE = 32,
        LIST_ONLY_KNOWN = 64,
        LIST_NO_LOOKUP = 128,
        LIST_ADD_NOTHING = 256,
        LIST_NOT_CACHED = 512,
        LIST_NO_RECURSION = 2048,
        LIST_DIFF = 4096,
        LIST_NO_DIRS = 8192, /* as in AIStore, only for cloud buckets */
        LIST_INVENTORY = 32768,
        LIST_MEMBERS_ONLY = 65536,
        LIST_KNOWN_FLAGS = 2 * LIST_MEMBERS_ONLY - 1
};
enum entry_flags {
        ENTRY_CACHED = 64,
        ENTRY_INSIDE = 128,
        ENTRY_DIR = 256,
        ENTRY_ARCHIVE = 512,
        ENTRY_CHANGED = 1024,
        ENTRY_GONE = 2048,
        ENTRY_CHUNKED = 8192
};

struct list_msg {
        struct str uuid, props, time_format, prefix, start_after, token, target;
        uint64_t flags;
        int64_t page_size;
        json_t *hdr;
        const char *target_id; /* of `target`; null: all */
        const struct bucket *inventory; /* which has what is to be listed; null: it is asked for */
};
/* Which members entries get. */
struct want {
        bool size, checksum, atime, version, location, custom, copies, modified;
};
/* One page being made. */
struct page {
        struct buf b;
        bool msgpack;
        struct json_w w;
        struct want want;
        struct str time_format;
        struct api_req *r;
        struct buf scratch;
        size_t count, max;
        size_t reserved;    /* bytes for `b` */
        uint64_t on_all;    /* rights that the requester has on every listed object */
        bool absent_only;   /* what lies here is left out */
        bool inside;        /* archives are listed with what is in them: */
        bool members_only;  /* neither the archives themselves nor other entries are listed */
        int64_t until_ns;   /* clock_mono: then the page ends, since indexes may have to be made */
        struct err *failed; /* one could not be asked */
        struct str before;  /* the first name to leave out, with all later ones; empty: none */
        bool reached;       /* such a name has come */
        struct buf *newest; /* the last name that was visited; may be null */
};

static bool has(struct str csv, const char *word)
{
        return str_find_str(csv, str_of(word)) >= 0; /* wire: matched as a substring */
}

/* An uncached object has the cloud's MD5, and gets the bucket's checksum when it is cached. Orlop's own
 * clients, which alone ask for "modified", would take that for a change of the object. */
static bool shows_checksum(const struct want *w, const struct obj_meta *m)
{
        bool of_cloud = m->copies == 0 && m->cksum_type == CKSUM_MD5;
        return w->checksum && m->cksum.n > 0 && !(of_cloud && w->modified);
}

static void choose_props(const struct list_msg *m, struct want *w)
{
        struct str p = m->props;

        *w = (struct want){ .size = true };
        if (m->flags & LIST_NAME_ONLY || str_eq(p, STR("name"))) {
                w->size = false;
        } else if (p.n == 0) {
                w->checksum = w->atime = (m->flags & LIST_CACHED) != 0;
        } else if (!(m->flags & LIST_NAME_SIZE)) {
                *w = (struct want){ has(p, "size"),     has(p, "checksum"), has(p, "atime"), has(p, "version"),
                                    has(p, "location"), has(p, "custom"),   has(p, "copies"),
                                    has(p, "modified") };
        }
}

static struct err *decode(struct api_req *r, struct list_msg *m)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct list_msg, "uuid", JSON_F_STR, uuid),
                JSON_FIELD(struct list_msg, "props", JSON_F_STR, props),
                JSON_FIELD(struct list_msg, "time_format", JSON_F_STR, time_format),
                JSON_FIELD(struct list_msg, "prefix", JSON_F_STR, prefix),
                JSON_FIELD(struct list_msg, "start_after", JSON_F_STR, start_after),
                JSON_FIELD(struct list_msg, "continuation_token", JSON_F_STR, token),
                JSON_FIELD(struct list_msg, "target", JSON_F_STR, target),
                JSON_FIELD(struct list_msg, "flags", JSON_F_U64S, flags),
                JSON_FIELD(struct list_msg, "pagesize", JSON_F_INT, page_size),
                JSON_FIELD(struct list_msg, "hdr", JSON_F_OBJECT, hdr),
        };
        *m = (struct list_msg){ .uuid = STR_NONE };
        TRY(api_value(r, fields, ARRAY_LEN(fields), "list", m));
        TRY(str_from_text(r->arena, m->prefix, &m->prefix));
        TRY(str_from_text(r->arena, m->start_after, &m->start_after));
        return str_from_text(r->arena, m->token, &m->token);
}

static struct err *check(struct api_req *r, struct list_msg *m)
{
        const uint64_t not_with_inventory = LIST_CACHED | LIST_MISSING | LIST_DELETED | LIST_ARCHIVE | LIST_NOT_CACHED | LIST_DIFF;
        const struct cluster_node *target;
        char text[192];

        if (m->flags & ~(uint64_t)LIST_KNOWN_FLAGS)
                return err_new(ERR_INVALID, "list-objects: the flags %llu are not supported",
                               (unsigned long long)(m->flags & ~(uint64_t)LIST_KNOWN_FLAGS));
        if (m->flags & LIST_MEMBERS_ONLY)
                m->flags |= LIST_ARCHIVE;
        if (m->page_size < 0)
                return err_new(ERR_INVALID, "invalid pagesize %ld", (long)m->page_size);
        if (m->time_format.n > TIME_FORMAT_MAX)
                return err_new(ERR_INVALID, "time format of %zu bytes (at most %d)", m->time_format.n, TIME_FORMAT_MAX);
        if (m->uuid.n && (m->uuid.n < 9 || !id_check(m->uuid)))
                return err_new(ERR_INVALID, "list-objects: invalid UUID \"" STR_FMT "\"", STR_ARG(m->uuid));
        TRY(object_prefix_check(&m->prefix));
        if (m->target.n) {
                target = snapshot_node(r->snap, m->target);
                if (!target || !target->target)
                        return err_new(ERR_NODE_NOT_FOUND, "node " STR_FMT " not present in Smap v%lu",
                                       STR_ARG(m->target), (unsigned long)r->snap->smap_version);
                m->target_id = target->id;
        }
        if (m->flags & LIST_INVENTORY) {
                if (m->flags & not_with_inventory)
                        return err_new(ERR_INVALID, "listing by inventory: incompatible flags %llu",
                                       (unsigned long long)(m->flags & not_with_inventory));
                return api__inventory_of(r, &m->inventory);
        }
        if (bck_is_remote(&r->bck))
                return NULL;
        m->flags &= ~(uint64_t)LIST_NO_DIRS; /* wire: only clouds leave directories out */
        if (m->flags & LIST_NOT_CACHED)
                return err_new(ERR_INVALID, "%s is not a remote bucket - cannot list 'not cached' objects",
                               bck_text(&r->bck, text));
        if (m->flags & LIST_DIFF)
                return err_new(ERR_INVALID,
                               "cannot perform remote versions check (or diff vs remote bucket): bucket %s does not "
                               "provide remote versioning info",
                               bck_text(&r->bck, text));
        return NULL;
}

/* ---- objects: entries ---- */

static void add_escaped(struct buf *b, struct str text, struct str special)
{
        for (size_t i = 0; i < text.n; i++)
                if (str_find(special, text.p[i]) >= 0)
                        buf_printf(b, "%%%02X", (unsigned)text.p[i]);
                else
                        buf_addc(b, text.p[i]);
}

/* A pair that would be ambiguous begins with a colon, and is percent-encoded: "[a:50% :note:two%20words]". */
static void custom_text(struct page *p, struct str custom)
{
        struct str key, value;
        const char *sep = "";

        buf_addc(&p->scratch, '[');
        while (store_custom_next(&custom, &key, &value)) {
                if (store_custom_is_content(key))
                        continue;
                bool escapes = str_find(key, ' ') >= 0 || str_find(key, ':') >= 0 || str_find(value, ' ') >= 0;
                buf_printf(&p->scratch, "%s%s", sep, escapes ? ":" : "");
                add_escaped(&p->scratch, key, escapes ? STR("% :") : STR(""));
                buf_addc(&p->scratch, ':');
                add_escaped(&p->scratch, value, escapes ? STR("% ") : STR(""));
                sep = " ";
        }
        buf_addc(&p->scratch, ']');
}

/* The text members of an entry, in the wire's order; key is the JSON name or the msgpack one. */
static void add_text(struct page *p, const char *json_key, const char *msgpack_key, struct str v)
{
        if (p->msgpack) {
                mp_str(&p->b, str_of(msgpack_key));
                mp_str(&p->b, v);
                return;
        }
        buf_printf(&p->b, ",\"%s\":", json_key);
        json_quote(&p->b, v);
}

static void add_scratch(struct page *p, const char *json_key, const char *msgpack_key)
{
        add_text(p, json_key, msgpack_key, buf_str(&p->scratch));
        buf_clear(&p->scratch);
}

/* Of a bucket that lives elsewhere it is told there, and kept beside the object. */
static struct str version_there(const struct obj_meta *m)
{
        return m->version == 0 ? store_custom_get(m->custom, STR("version")) : STR_NONE;
}

static uint32_t rich_members(const struct page *p, const struct flow_list_entry *e)
{
        const struct want *w = &p->want;
        const struct obj_meta *m = e->meta;

        return (uint32_t)(shows_checksum(w, m) + (w->atime && m->atime_ns) +
                          (w->version && (m->version || version_there(m).n)) +
                          (w->location && e->target) + (w->custom && m->custom.n) + w->copies +
                          (w->modified && m->mtime_ns));
}

static void add_rich(struct page *p, const struct flow_list_entry *e)
{
        const struct obj_meta *m = e->meta;
        const struct want *w = &p->want;

        if (shows_checksum(w, m))
                add_text(p, "checksum", "cs", m->cksum);
        if (w->atime && m->atime_ns) {
                api__time_layout(&p->scratch, p->time_format, m->atime_ns);
                add_scratch(p, "atime", "a");
        }
        if (w->version && m->version) {
                buf_addu(&p->scratch, m->version);
                add_scratch(p, "version", "v");
        } else if (w->version && version_there(m).n) {
                add_text(p, "version", "v", version_there(m));
        }
        if (w->location && e->target) {
                buf_printf(&p->scratch, "t[%s]:mp[" STR_FMT "%s" STR_FMT "]", e->target, STR_ARG(e->mountpath),
                           e->disk.n ? ", " : "", STR_ARG(e->disk));
                add_scratch(p, "location", "t");
        }
        if (w->custom && m->custom.n) {
                custom_text(p, m->custom);
                add_scratch(p, "custom-md", "m");
        }
        if (w->modified && m->mtime_ns) { /* not of the wire, whose clients never ask for it */
                api__time_layout(&p->scratch, p->time_format, m->mtime_ns);
                add_scratch(p, "modified", "modified");
        }
}

static void add_msgpack(struct page *p, const struct flow_list_entry *e, unsigned flags)
{
        const struct obj_meta *m = e->meta;
        bool size = m && p->want.size && m->size > 0;

        mp_map(&p->b, 2 + (uint32_t)size + (m ? rich_members(p, e) : 0));
        mp_str(&p->b, STR("n"));
        mp_str(&p->b, e->name);
        if (size) {
                mp_str(&p->b, STR("s"));
                mp_uint(&p->b, m->size);
        }
        if (m) {
                add_rich(p, e);
                if (p->want.copies) {
                        mp_str(&p->b, STR("c"));
                        mp_uint(&p->b, flow_listed_copies(p->r->snap, p->r->bucket, e->name, m));
                }
        }
        mp_str(&p->b, STR("f"));
        mp_uint(&p->b, flags);
}

static void add_json(struct page *p, const struct flow_list_entry *e, unsigned flags)
{
        const struct obj_meta *m = e->meta;

        buf_adds(&p->b, p->count ? STR(",{\"name\":") : STR("{\"name\":"));
        json_quote(&p->b, e->name);
        if (m) {
                add_rich(p, e);
                if (p->want.size && m->size > 0) {
                        buf_adds(&p->b, STR(",\"size\":\""));
                        buf_addu(&p->b, m->size);
                        buf_addc(&p->b, '"');
                }
                if (p->want.copies) {
                        buf_adds(&p->b, STR(",\"copies\":"));
                        buf_addu(&p->b, flow_listed_copies(p->r->snap, p->r->bucket, e->name, m));
                }
        }
        buf_adds(&p->b, STR(",\"flags\":"));
        buf_addu(&p->b, flags);
        buf_addc(&p->b, '}');
}

static void add_entry(struct page *p, const struct flow_list_entry *e, unsigned flags)
{
        if (p->msgpack)
                add_msgpack(p, e, flags);
        else
                add_json(p, e, flags);
        p->count++;
}

/* Extends the JSON entry that was added last. Only AIStore's clients ask for MessagePack. */
static void add_fault(struct page *p, const char *fault)
{
        if (!fault || p->msgpack || p->b.bad)
                return;
        p->b.n--; /* the entry's closing brace */
        buf_adds(&p->b, STR(",\"archive_fault\":"));
        json_quote(&p->b, str_of(fault));
        buf_addc(&p->b, '}');
}

/* "shard.tar/inner" for each member, as if it were an object. */
static void add_members(struct page *p, struct str shard, const struct archive_index *ix)
{
        AUTO_BUF struct buf name = BUF_INIT;

        for (uint32_t i = 0; i < archive_index_count(ix) && !p->b.bad; i++) {
                struct archive_member m;

                archive_index_member(ix, i, &m);
                while (str_starts(m.name, STR("./")) || str_starts(m.name, STR("/")))
                        m.name = str_skip(m.name, m.name.p[0] == '.' ? 2 : 1);
                buf_clear(&name);
                buf_adds(&name, shard);
                buf_addc(&name, '/');
                buf_adds(&name, m.name);

                struct obj_meta meta = { .size = m.size };
                struct flow_list_entry e = { .name = buf_str(&name), .meta = &meta, .target = "" };
                add_entry(p, &e, ENTRY_CACHED | ENTRY_INSIDE);
        }
}

/* An object that is called like an archive and can not be read as one stays a plain entry: it must
 * not hide the others. */
static struct err *open_archive(struct page *p, struct str name, struct archive_index **ret)
{
        flow_list_turn_end();
        struct err *e = flow_shard_index_anywhere(p->r->node, p->r->bucket, name, ret);

        switch (err_code(e)) {
        case ERR_NOT_FOUND: /* deleted a moment ago */
        case ERR_FORBIDDEN: /* SSE-C */
        case ERR_ARCHIVED:
        case ERR_INVALID:
        case ERR_UNSUPPORTED:
        case ERR_TOO_LARGE:
        case ERR_CORRUPT:
                err_free(e);
                return NULL;
        default:
                return e;
        }
}

/* The members of an archive and an object's metadata are for those who may read the object. */
static bool may_read(struct page *p, struct str name, uint64_t right)
{
        const struct bucket *b = p->r->bucket;
        return (b->props.access & right) != 0 &&
               ((p->on_all & right) != 0 || api_may(p->r, &b->bck, name, right));
}

static void visit(void *arg, const struct flow_list_entry *stored)
{
        struct page *p = arg;
        struct flow_list_entry shown = *stored, *e = &shown;
        struct obj_meta plain;

        if (stored->meta && flow_is_encrypted(stored->meta)) {
                plain = flow_plain_meta(stored->meta);
                shown.meta = &plain;
        }
        unsigned flags = e->dir ? ENTRY_DIR : !e->target ? 0 : ENTRY_CACHED | (e->meta->chunks ? ENTRY_CHUNKED : 0);
        AUTO_ARCHIVE_INDEX struct archive_index *ix = NULL;

        p->reached |= p->before.n > 0 && str_cmp(e->name, p->before) >= 0;
        if (p->newest != NULL) {
                buf_clear(p->newest);
                buf_adds(p->newest, e->name);
        }
        if (p->reached || (p->absent_only && e->target))
                return;
        flags |= e->there == FLOW_THERE_CHANGED ? ENTRY_CHANGED : e->there == FLOW_THERE_GONE ? ENTRY_GONE : 0;
        if (p->want.custom && e->meta && e->meta->custom.n &&
            !may_read(p, e->name, ACCESS_HEAD_OBJ)) {
                plain = *e->meta;
                plain.custom = STR_NONE;
                shown.meta = &plain;
        }
        if (p->inside && !e->dir && !p->failed && archive_format_of_name(e->name) != ARCHIVE_NONE &&
            may_read(p, e->name, ACCESS_GET))
                p->failed = open_archive(p, e->name, &ix);
        if (!p->members_only)
                add_entry(p, e, flags | (ix ? ENTRY_ARCHIVE : 0));
        if (ix && !p->members_only)
                add_fault(p, archive_ending_fault(archive_index_ending(ix)));
        if (ix)
                add_members(p, e->name, ix);
}

/* ---- objects: the page ---- */

/* Whether the page has the memory for a further entry. A small page reserves it only when it is complete. */
static bool may_grow(struct page *p)
{
        if (p->b.n + PAGE_BYTES_AHEAD <= MAX(p->reserved, SMALL_BODY_MAX))
                return true;
        size_t wanted = p->b.n + p->b.n / 8 + 2 * SMALL_BODY_MAX;
        AUTO_ERR struct err *refused = api__reserve_response(p->r, wanted - p->reserved);
        if (refused == NULL)
                p->reserved = wanted;
        return refused == NULL;
}

static bool is_large(void *arg)
{
        struct page *p = arg;

        return p->b.n >= PAGE_BYTES_MAX || p->b.bad || p->count >= p->max || p->failed || p->reached ||
               (p->inside && clock_mono_ns() > p->until_ns) || !may_grow(p);
}

static void note_one(void *arg, const struct flow_list_entry *e)
{
        (void)e;
        *(bool *)arg = true;
}

/* Sets *ret to the prefix with a slash, if a listing of one level meets a folder of that name. */
static struct err *find_folder(struct api_req *r, const struct flow_list_options *o, struct str *ret)
{
        struct flow_list_options probe = { .page_size = 1, .target = o->target };
        struct str last;
        bool more;

        *ret = STR("");
        if (!o->no_recursion || o->prefix.n == 0 || str_ends(o->prefix, STR("/")))
                return NULL;
        probe.prefix = str_printf(r->arena, STR_FMT "/", STR_ARG(o->prefix));
        if (probe.prefix.p == NULL)
                return err_static(ERR_NO_MEMORY);
        bool found = o->continues && str_starts(o->start_after, probe.prefix);
        if (!found)
                TRY(flow_list(r->node, r->bucket, &probe, note_one, &found, r->arena, &more, &last));
        if (found)
                *ret = probe.prefix;
        return NULL;
}

/* For Orlop's own clients, the name of a folder means only that folder. Those of 0.8.0 send no parameter. */
static struct err *means_folder(struct api_req *r, bool *ret)
{
        TRY(api_param_bool(r, "as-folder", ret));
        *ret |= str_starts(http_req_header(r->rq, STR("User-Agent")), STR("orlop/"));
        return NULL;
}

/* Adds the entries of one range of names to the page. *token becomes the last name that was covered. */
static struct err *list_range(struct page *p, const struct bucket *b, struct flow_list_options o, bool *ret_more, struct str *token)
{
        struct str last = STR("");

        o.page_size = p->max - MIN(p->count, p->max - 1);
        TRY(flow_list(p->r->node, b, &o, visit, p, p->r->arena, ret_more, &last));
        if (last.n > 0)
                *token = last;
        return NULL;
}

/* Siblings may follow the folder, so a page that its last entry fills needs a token too. */
static struct err *list_inside(struct page *p, const struct bucket *b, struct flow_list_options o, bool *ret_more, struct str *token)
{
        AUTO_BUF struct buf newest = BUF_INIT;

        p->newest = &newest;
        struct err *e = list_range(p, b, o, ret_more, token);
        p->newest = NULL;
        TRY(err_first(e, buf_err(&newest)));
        if (*ret_more || p->count < p->max)
                return NULL;
        *ret_more = true;
        *token = newest.n > 0 ? str_arena(p->r->arena, buf_str(&newest)) : o.prefix;
        return token->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* As in AIStore, the folder's entries take its place among its siblings: "a-1", "a/x", "a/y/", "ab/". */
static struct err *list_around(struct page *p, const struct bucket *b, struct flow_list_options o, struct str folder, bool *ret_more,
                               struct str *ret_token)
{
        struct flow_list_options inner = o;
        bool is_before = str_cmp(o.start_after, folder) < 0;

        o.listing = inner.listing = 0; /* the targets keep one cursor for a listing */
        inner.prefix = folder;
        if (is_before) {
                p->before = folder;
                TRY(list_range(p, b, o, ret_more, ret_token));
                if (*ret_more && !p->reached)
                        return NULL;
                p->before = inner.start_after = STR("");
                p->reached = false;
                *ret_token = folder;
        }
        if (is_before || str_starts(o.start_after, folder)) {
                TRY(list_inside(p, b, inner, ret_more, ret_token));
                if (*ret_more)
                        return NULL;
                o.start_after = folder;
        }
        return list_range(p, b, o, ret_more, ret_token);
}

static struct err *list_bucket(struct page *p, const struct bucket *b, struct flow_list_options o, bool *ret_more, struct str *ret_token)
{
        struct str folder;
        bool only_folder;

        TRY(means_folder(p->r, &only_folder));
        if (only_folder && o.continues && !str_starts(str_skip(o.start_after, MIN(o.prefix.n, o.start_after.n)), STR("/")))
                return list_range(p, b, o, ret_more, ret_token); /* the first page has found no folder */
        TRY(find_folder(p->r, &o, &folder));
        if (folder.n > 0 && !only_folder)
                return list_around(p, b, o, folder, ret_more, ret_token);
        if (folder.n > 0)
                o.prefix = folder;
        return list_range(p, b, o, ret_more, ret_token);
}

static struct err *scan(struct api_req *r, const struct list_msg *m, struct str uuid, struct page *p, struct str *ret_token)
{
        const struct want *w = &p->want;
        struct flow_list_options o = {
                .prefix = m->prefix,
                .start_after = m->token.n ? m->token : m->start_after,
                .page_size = m->page_size ? (size_t)m->page_size : PAGE_DEFAULT,
                .no_recursion = m->flags & LIST_NO_RECURSION,
                .no_dirs = m->flags & LIST_NO_DIRS,
                .full = w->checksum || w->location || w->custom || w->copies || w->atime ||
                        (bck_is_remote(&r->bck) && (w->version || m->flags & LIST_DIFF)),
                .version_ids = w->version && r->bucket->props.features & FEATURE_S3_LIST_VERSIONS,
                .target = m->target_id,
                .present = m->flags & LIST_CACHED,
                .diff = m->flags & LIST_DIFF,
                .listing = m->uuid.n || !m->token.n ? hash_xxh64(uuid.p, uuid.n, 0) : 0, /* else the client does not return it */
                .continues = m->token.n > 0,
                .stop = is_large,
        };
        struct bucket b = *r->bucket;
        struct str last = STR("");
        bool more = false, latest;

        TRY(api_param_bool(r, "latest-ver", &latest));
        b.props.versioning.validate_warm_get |= latest; /* a stale copy is shown as the cloud has the object */
        p->max = o.page_size;
        p->inside = m->flags & LIST_ARCHIVE;
        p->members_only = m->flags & LIST_MEMBERS_ONLY;
        if (p->inside && api_may_prefix(r, &r->bucket->bck, m->prefix, ACCESS_GET))
                p->on_all |= ACCESS_GET;
        if (w->custom && api_may_prefix(r, &r->bucket->bck, m->prefix, ACCESS_HEAD_OBJ))
                p->on_all |= ACCESS_HEAD_OBJ;
        p->absent_only = m->flags & LIST_NOT_CACHED;
        p->until_ns = clock_mono_ns() + INSIDE_NS;
        struct err *e = m->inventory == NULL ? list_bucket(p, &b, o, &more, &last) :
                                               flow_inventory_list(r->node, m->inventory, &r->bucket->bck, &o, visit, p,
                                                                   r->arena, &more, &last);
        TRY(err_first(p->failed, e));
        *ret_token = more ? last : STR("");
        return buf_err(&p->b);
}

static struct err *page_msgpack(struct api_req *r, const struct list_msg *m, struct str uuid, struct page *p)
{
        struct str token;
        size_t count_at;

        mp_map(&p->b, 4);
        mp_str(&p->b, STR("UUID"));
        mp_str(&p->b, uuid);
        mp_str(&p->b, STR("Entries"));
        buf_addc(&p->b, (char)0xdd); /* array with a 32-bit count, big-endian */
        count_at = p->b.n;
        buf_add(&p->b, "\0\0\0\0", 4);
        TRY(scan(r, m, uuid, p, &token));
        for (unsigned i = 0; i < 4; i++)
                p->b.p[count_at + i] = (char)(p->count >> (24 - 8 * i));
        mp_str(&p->b, STR("ContinuationToken"));
        mp_str(&p->b, token);
        mp_str(&p->b, STR("Flags"));
        mp_uint(&p->b, 0);
        return api_reply_reserved(r, "application/msgpack", &p->b, p->reserved);
}

static struct err *page_json(struct api_req *r, const struct list_msg *m, struct str uuid, struct page *p)
{
        AUTO_BUF struct buf head = BUF_INIT;
        struct str token;

        TRY(scan(r, m, uuid, p, &token));
        buf_adds(&head, STR("{\"uuid\":"));
        json_quote(&head, uuid);
        buf_adds(&head, STR(",\"continuation_token\":"));
        json_quote(&head, token);
        buf_adds(&head, p->count ? STR(",\"entries\":[") : STR(",\"entries\":null"));
        buf_adds(&p->b, p->count ? STR("],\"flags\":0}\n") : STR(",\"flags\":0}\n"));
        size_t n = p->b.n;
        buf_adds(&p->b, buf_str(&head));
        TRY(err_first(buf_err(&head), buf_err(&p->b)));
        memmove(p->b.p + head.n, p->b.p, n); /* the token, known only now, goes in front */
        memcpy(p->b.p, head.p, head.n);
        return api_reply_reserved(r, "application/json; charset=utf-8", &p->b, p->reserved);
}

/* Wire: a cloud's bucket that the cluster does not know yet may be refused, or listed without making it known. */
static struct err *find_bucket(struct api_req *r, const struct list_msg *m)
{
        TRY(api_param_bool(r, "dont_add_remote_bck_md", &r->looks));
        r->looks |= (m->flags & LIST_ADD_NOTHING) != 0;
        r->blind = m->flags & LIST_NO_LOOKUP;
        return m->flags & LIST_ONLY_KNOWN && bck_is_remote(&r->bck) ? api_find_bucket(r, &r->bck, &r->bucket) : api__find_bucket(r);
}

static struct err *list_objects(struct api_req *r)
{
        int64_t start = clock_mono_ns();
        struct page p = { .b = BUF_INIT, .scratch = BUF_INIT, .msgpack = api_accepts_msgpack(r), .r = r };
        char uuid[UUID_LEN + 1];
        struct list_msg m;
        struct err *e;

        TRY(api__parse_bucket(r));
        TRY(decode(r, &m));
        TRY(find_bucket(r, &m));
        if (m.flags & LIST_NO_RECURSION)
                TRY(effects_set(r, S3_C_DELIMITER, STR("/")));
        TRY(effects_set(
                r, S3_C_MAX_KEYS,
                str_printf(r->arena, "%ld", m.page_size != 0 ? (long)m.page_size : PAGE_DEFAULT)));
        TRY(api_permit_list(r, &r->bucket->bck, m.prefix));
        TRY(api__limit_check(r));
        TRY(api__bucket_allows(r, r->bucket, ACCESS_LIST));
        TRY(check(r, &m));
        choose_props(&m, &p.want);
        p.time_format = m.time_format.n ? m.time_format : STR("02 Jan 06 15:04 MST");
        random_id(uuid, UUID_LEN);
        e = (p.msgpack ? page_msgpack : page_json)(r, &m, m.uuid.n ? m.uuid : str_of(uuid), &p);
        buf_fini(&p.b);
        buf_fini(&p.scratch);
        api__count_listed(r, e, start);
        return e;
}

/* The value decides: an object (even empty) lists objects, null lists buckets; without a message
 * the path does. */
struct err *api__bucket_list_any(struct api_req *r)
{
        bool path_bucket = r->nitems >= 2;

        if (r->object.n)
                return api__bad_uri(r);
        if (!r->env.doc)
                return path_bucket ? list_objects(r) : list_buckets(r);
        if (r->env.value) {
                if (!path_bucket)
                        return err_new(ERR_INVALID, "bucket name is missing");
                if (!json_is_object(r->env.value))
                        return err_new(ERR_MALFORMED, "failed to unmarshal list: expecting an object");
                return list_objects(r);
        }
        if (path_bucket && !str_eq(r->items[1], r->env.name))
                return err_new(ERR_INVALID, "bad list-buckets request: \"" STR_FMT "\" vs \"" STR_FMT "\"",
                               STR_ARG(r->items[1]), STR_ARG(r->env.name));
        return list_buckets(r);
}
