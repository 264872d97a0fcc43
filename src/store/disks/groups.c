/* store/disks/groups.c: see groups.h. Each group is one call of a helper (handover.h), which owns the data. */
#include "store/disks/groups.h"

#include "base/log_limit.h"
#include "store/disks/handover.h"

/* A group of 8 MiB takes a hard disk a tenth of that. */
#define SLOW_NS (2 * NS_PER_SEC)

struct call {
        struct disk_call base;
        struct content_draft *drafts; /* heap */
        unsigned n;
        bool fast;
};

static void draft_fini(struct content_draft *d)
{
        buf_fini(&d->data);
        buf_fini(&d->self);
}

static struct err *perform(void *call)
{
        struct call *c = call;
        struct mountpath *mp = c->base.mp;
        int64_t began = clock_mono_ns();
        struct err *e = content_write_group(mp->contents, c->drafts, c->n, c->fast);
        if (clock_mono_ns() - began >= SLOW_NS && content_takes_groups(mp->contents)) {
                log_info("%s: a group of files was slow, so bulk work syncs each file for a minute",
                         mp->path);
                content_pause_groups(mp->contents);
        }
        return e;
}

static void free_drafts(struct call *c)
{
        for (unsigned i = 0; i < c->n; i++)
                draft_fini(&c->drafts[i]);
        free(c->drafts);
}

static void discard(void *call, bool succeeded)
{
        struct call *c = call;
        for (unsigned i = 0; succeeded && i < c->n; i++)
                err_free(content_remove(c->base.mp->contents, c->drafts[i].id));
        free_drafts(c);
}

/* Takes the drafts of the first file's disk. Null: they were not written. */
static struct handover *start(struct grouped_file *files, unsigned n, bool fast)
{
        struct mountpath *mp = files[0].mp;
        struct call c = { .base = { mp, perform, discard, .step = "disk sync" },
                          .drafts = calloc(n, sizeof(*c.drafts)),
                          .fast = fast };
        for (struct grouped_file *f = files; c.drafts != NULL && f < files + n; f++)
                if (f->mp == mp) {
                        c.drafts[c.n++] = f->draft;
                        f->draft = (struct content_draft){};
                }
        bool responds = mp->hangs_ns == 0 && mp->stuck_writes == 0;
        struct handover *h = c.n > 0 && responds ? disk_start(&c.base, sizeof(c)) : NULL;
        if (h == NULL)
                free_drafts(&c);
        return h;
}

static void finish(struct handover *h, struct grouped_file *files, unsigned n)
{
        struct call c;
        struct err *e = disk_finish(h, &c.base, sizeof(c));
        for (unsigned i = 0, k = 0; e == NULL && i < n; i++)
                if (files[i].mp == files[0].mp) {
                        files[i].draft.id = c.drafts[k++].id;
                        files[i].is_stored = true;
                }
        if (!c.base.abandoned)
                free_drafts(&c);
        if (e != NULL && e->code != ERR_BUSY)
                log_err_limited(LOG_INFO, LOG_FOLDER, e,
                                "%s: a group of files is written again, one by one",
                                files[0].mp->path);
        else
                err_free(e);
}

void disk_write_groups(struct grouped_file *files, unsigned n, bool fast)
{
        struct handover *calls[CONTENT_GROUP_MAX] = {}; /* at the first file of each disk */
        bool has_call[STORE_MOUNTPATHS_MAX] = {};
        ASSERT(n <= CONTENT_GROUP_MAX);
        for (unsigned i = 0; i < n; i++) {
                files[i].is_stored = false;
                if (files[i].mp == NULL || has_call[files[i].mp->index])
                        continue;
                has_call[files[i].mp->index] = true;
                calls[i] = start(files + i, n - i, fast);
        }
        for (unsigned i = 0; i < n; i++) {
                if (calls[i] != NULL)
                        finish(calls[i], files + i, n - i);
                draft_fini(&files[i].draft);
        }
}
