/* flow/site/marker.c: see marker.h.
 *
 * A marker waits for every file that withdraws it, because both follow from needs(). So the entry
 * that restores a marker stays in the queue until that file has arrived. */
#define LOG_FOLDER "flow"
#include "flow/site/marker.h"

#include "base/log.h"
#include "flow/site/cached.h"
#include "flow/site/pending.h"
#include "flow/site/same.h"
#include "flow/site/sync.h"
#include "flow/site/torn.h"
#include "flow/site/transfer.h"
#include "flow/site/unanswered.h"
#include "os/clock.h"

#define FIRST_FILE_NS NS_PER_SEC             /* a marker waits so long for a file to follow it, */
#define NEXT_FILE_NS (10 * NS_PER_SEC)       /* and so long if one has */
#define COPY_NS ((uint64_t)900 * NS_PER_SEC) /* files that are added later are no part of it */

/* The newest version of a name that has data. */
struct newest {
        uint64_t born;   /* 0: there is none */
        uint64_t writes; /* at least; a rename or a delete can restart the count */
        uint64_t size;
        bool deleted;
        bool pointer; /* if it is a marker, it may name a checkpoint beside it */
};

static struct newest newest_of(struct str name, const struct site_versions *in)
{
        size_t i = 0;
        while (i < in->n && in->list[i].marker)
                i++;
        if (i == in->n)
                return (struct newest){ .deleted = true };
        uint64_t writes = MAX(in->list[i].number, (uint64_t)(in->n - i));
        bool pointer = writes > 1 || flow__is_named_pointer(name);
        return (struct newest){ .born = in->list[i].born,
                                .writes = writes,
                                .size = in->list[i].size,
                                .deleted = i > 0,
                                .pointer = pointer };
}

static struct err *read_newest(const struct site_link *l, struct str name, struct newest *ret)
{
        AUTO_BUF struct buf listed = BUF_INIT;
        AUTO_ARENA struct arena a;
        struct site_versions versions;
        arena_init(&a, 1024, 0);
        TRY(flow__versions_of(l->node, l->bucket, name, &listed));
        TRY(flow__versions_parse(buf_str(&listed), &a, &versions));
        *ret = newest_of(name, &versions);
        return NULL;
}

/* Whether a marker is wrong while the destination has `copy` instead of this file. A pointer such
 * as "latest" needs no new files. A file that keeps changing under one marker is a log. */
static bool needs(struct newest marker, struct newest file, uint64_t copy)
{
        if (file.born == 0 || file.born == copy)
                return false;
        if (copy == 0)
                return !marker.pointer && file.born < marker.born + COPY_NS;
        return copy <= marker.born || file.writes == 2;
}

/* As needs(), except for a file that was rewritten with equal bytes. It may read the whole copy. */
static struct err *needs_data(const struct site_link *l, struct newest marker, struct str name,
                              struct newest file, uint64_t copy, bool *ret)
{
        const struct s3_transfer version = { .born = file.born, .size = file.size };
        bool needed = needs(marker, file, copy), same = false;
        if (needed && copy != 0)
                TRY(flow__site_same_data(l, name, &version, &same));
        *ret = needed && !same;
        return NULL;
}

/* ---- waiting ---- */

struct later_files {
        const struct site_link *link;
        struct newest marker;
        struct buf names; /* of one page: those that may be in the backlog */
        bool sent;        /* the marker; before that, waiting is cheaper than comparing data */
        bool any;
        bool spans_loss; /* its save was in progress when a disk or node was lost */
        uint64_t unsent; /* the time of one that the marker needs; 0: none */
};

static void visit_file(void *arg, const struct flow_list_entry *e)
{
        struct later_files *f = arg;
        uint64_t loss = flow__torn_all_time(f->link->clearance->torn);
        if (e->dir || !flow__is_checkpoint_file(f->link->config, e->name))
                return;
        f->spans_loss |=
                !f->marker.pointer && e->meta->born < loss && f->marker.born < loss + COPY_NS;
        if (e->meta->born <= f->marker.born)
                return;
        f->any = true;
        if (e->meta->stamp.hlc >= f->link->clearance->before[1])
                buf_add_lstr(&f->names, e->name);
}

static struct err *check_page(struct later_files *f)
{
        TRY(buf_err(&f->names));
        for (struct buf_reader r = buf_reader_of(buf_str(&f->names));
             r.p != r.end && f->unsent == 0;) {
                struct str name = buf_get_lstr(&r);
                struct newest file;
                uint64_t copy;
                TRY(read_newest(f->link, name, &file));
                TRY(flow__site_kind(f->link)->current(f->link, name, &copy));
                bool needed = needs(f->marker, file, copy);
                if (f->sent)
                        TRY(needs_data(f->link, f->marker, name, file, copy, &needed));
                if (needed)
                        f->unsent = file.born;
        }
        return NULL;
}

static struct err *find_later_files(const struct site_link *l, const struct site_name *marker,
                                    struct later_files *ret)
{
        AUTO_ARENA struct arena a;
        struct flow_list_options o = { .prefix = flow__folder_of(marker->name),
                                       .start_after = STR(""),
                                       .page_size = 1000,
                                       .full = true };
        struct err *e = NULL;
        arena_init(&a, 4096, 0);
        *ret = (struct later_files){ .link = l,
                                     .marker = newest_of(marker->name, &marker->here),
                                     .sent = marker->found != SITE_SAME,
                                     .names = BUF_INIT };
        for (bool more = true; e == NULL && more && ret->unsent == 0;) {
                buf_clear(&ret->names);
                e = flow_list(l->node, l->bucket, &o, visit_file, ret, &a, &more, &o.start_after);
                if (e == NULL)
                        e = check_page(ret);
        }
        buf_fini(&ret->names);
        return e;
}

struct err *flow__marker_waits(const struct site_link *l, struct site_name *marker, bool *ret)
{
        int64_t age = cluster_time_ns(l->node->cluster) - (int64_t)marker->queued;
        struct later_files f;
        *ret = age < FIRST_FILE_NS;
        if (*ret)
                return NULL;
        TRY(find_later_files(l, marker, &f));
        marker->awaits = f.unsent;
        marker->torn |= f.spans_loss;
        marker->torn |= f.any && f.marker.deleted; /* the old version is of the previous save */
        *ret = f.unsent != 0 || (f.any && age < NEXT_FILE_NS);
        return NULL;
}

/* ---- withdrawing ---- */

/* The first entry survives a crash. The second is for a file that is deleted during the request,
 * which lets the first one finish too early. */
static struct err *withdraw(const struct site_link *l, struct str name)
{
        const struct changed_name entry = { .name = name };
        struct site_name marker = { .name = name };
        ASSERT(!l->dry && flow__site_rank(l->config, name) > 0);
        TRY(flow__site_log(l, &entry));
        struct err *e = flow__site_kind(l)->withdraw(l, &marker);
        if (marker.unanswered) {
                AUTO_ERR struct err *unrecorded =
                        flow__unanswered_add(l, &entry, 1, cluster_time_ns(l->node->cluster));
                if (unrecorded != NULL)
                        atomic_store(&l->flow->unrecorded, true);
        }
        TRY_WRAP(e, "delete the destination's commit marker " STR_FMT, STR_ARG(name));
        TRY(flow__site_log(l, &entry));
        return flow__site_evict(l, name);
}

struct err *flow__marker_confirm(const struct site_link *l, const struct site_name *marker)
{
        struct later_files f;
        if (l->clearance == NULL || flow__site_rank(l->config, marker->name) == 0)
                return NULL;
        AUTO_ERR struct err *unknown = find_later_files(l, marker, &f);
        return unknown != NULL || f.unsent != 0 ? withdraw(l, marker->name) : NULL;
}

/* Sets *found if either site has this marker. */
static struct err *withdraw_if_needed(const struct site_link *l, struct str name,
                                      struct str file_name, struct newest file, uint64_t copy,
                                      bool *found)
{
        struct newest marker;
        uint64_t there;
        TRY(read_newest(l, name, &marker));
        if (copy == 0 && (marker.deleted || file.born < marker.born))
                return NULL;
        TRY(flow__site_kind(l)->current(l, name, &there));
        *found |= there != 0 || marker.born != 0;
        if (there == 0 || (there == SITE_FOREIGN && marker.deleted))
                return NULL;
        /* A resumed job overwrites a folder that was begun after the pointer, which names another. */
        if (flow__is_named_pointer(name) && there != SITE_FOREIGN && copy > there &&
            flow__folder_of(file_name).n > flow__folder_of(name).n)
                return NULL;
        if (marker.born == 0) /* it has expired, or the job has deleted it first */
                marker.born = there + COPY_NS;
        bool needed;
        TRY(needs_data(l, marker, file_name, file, copy, &needed));
        return needed ? withdraw(l, name) : NULL;
}

static struct err *withdraw_in(const struct site_link *l, struct str folder, struct str file_name,
                               struct newest file, uint64_t copy, bool *found)
{
        for (unsigned i = 0; i < l->config->nlast; i++) {
                AUTO_BUF struct buf path = BUF_INIT;
                buf_adds(&path, folder);
                buf_adds(&path, flow__file_of(l->config->last[i]));
                TRY(buf_err(&path));
                struct str name = buf_str(&path);
                AUTO_ERR struct err *invalid = object_stored_name_check(name);
                if (invalid == NULL && flow__site_rank(l->config, name) > 0 &&
                    s3_replication_rule(&l->config->rules, name, NULL) != NULL)
                        TRY(withdraw_if_needed(l, name, file_name, file, copy, found));
        }
        return NULL;
}

struct err *flow__markers_withdraw(const struct site_link *l, const struct site_name *file,
                                   uint64_t copy)
{
        struct newest version = newest_of(file->name, &file->here);
        struct str folder = flow__folder_of(file->name);
        bool found = false;
        if (l->dry || l->clearance == NULL || l->config->nlast == 0 || version.born == 0 ||
            version.born == copy || !flow__is_checkpoint_file(l->config, file->name))
                return NULL;
        /* A new file damages nothing, so it is sent in any case. The markers of higher folders stay:
         * they may point to an older checkpoint. */
        if (copy == 0) {
                log_err(LOG_WARN, LOG_FOLDER,
                        withdraw_in(l, folder, file->name, version, copy, &found),
                        "a commit marker may be ahead of its files");
                return NULL;
        }
        for (;; folder = flow__folder_of((struct str){ folder.p, folder.n - 1 })) {
                TRY(withdraw_in(l, folder, file->name, version, copy, &found));
                if (found || folder.n == 0)
                        return NULL;
        }
}
