/* Small objects whose data is intact but whose metadata record is lost.
 *
 * Only the record says whether the data is encrypted, locked or private, so such data never becomes
 * an object again. A rebuild stops until the operator accepts the loss, and then saves the data as
 * ordinary files. */
#include <stdio.h>

#include "store/fsck/fsck_priv.h"

/* INVALID_NAME or a system error: the name is not usable as a relative path. */
static struct err *write_below(int top, struct str path, struct str data)
{
        AUTO_FD int dir = -1;
        for (;;) {
                char name[200];
                bool last = str_find(path, '/') < 0;
                struct str part = str_cut(&path, '/');
                int parent = dir >= 0 ? dir : top, child;
                if (part.n == 0 || part.p[0] == '.' || str_find(part, '\0') >= 0 ||
                    !str_copy(name, sizeof(name), part))
                        return err_static(ERR_INVALID_NAME);
                if (last) {
                        AUTO_FD int fd = -1;
                        TRY(file_open(parent, name, O_CREAT | O_EXCL | O_WRONLY, 0600, &fd));
                        TRY(file_write_full(fd, data.p, data.n));
                        TRY(file_sync(fd));
                        return file_sync(parent);
                }
                TRY(file_mkdir(parent, name, 0700));
                TRY(file_open_dir(parent, name, &child));
                cleanup_fd(&dir);
                dir = child;
        }
}

static struct err *save(struct fsck_disk *d, const struct obj_key *k, struct content_id id,
                        struct str data)
{
        AUTO_BUF struct buf path = BUF_INIT;
        char name[256], flat[48];
        TRY(fsck_open_quarantine(d));
        buf_printf(&path, "objects/%016llx/", (unsigned long long)k->bid);
        buf_adds(&path, k->name);
        TRY(buf_err(&path));
        AUTO_ERR struct err *e = object_is_older(k->name)
                                         ? err_static(ERR_INVALID_NAME)
                                         : write_below(d->quarantine_fd, buf_str(&path), data);
        snprintf(flat, sizeof(flat), "%016llx%08x.data", (unsigned long long)id.hi,
                 (unsigned)id.lo);
        if (e != NULL)
                TRY(file_replace(d->quarantine_fd, flat, data, 0600));
        fsck_say(d->fsck, "%s: its data was saved as quarantine/%s", d->path,
                 e != NULL ? flat : fsck_name(buf_str(&path), name));
        return NULL;
}

struct err *fsck_stranded(struct fsck_disk *d, const struct obj_key *k, struct str key,
                          struct str value, bool *ret_stays)
{
        struct content_id id;
        struct str data;
        bool elsewhere;
        AUTO_ERR struct err *damaged = record_small_decode(key, value, &id, &data);
        *ret_stays = false;
        if (damaged != NULL)
                return NULL;
        TRY(fsck_is_superseded(d->fsck, key, fsck_small_stamp(id), &elsewhere));
        if (elsewhere)
                return NULL;
        d->stranded++;
        d->stranded_bytes += data.n;
        d->fsck->report.lost++;
        *ret_stays = d->fsck->mode != FSCK_ACCEPT_LOSS;
        return *ret_stays ? NULL : save(d, k, id, data);
}

struct err *fsck_refuse_stranded(const struct fsck *f)
{
        unsigned long long objects = 0, bytes = 0;
        for (const struct fsck_disk *d = f->disk; d < f->disk + f->n; d++) {
                objects += d->rebuilds ? d->stranded : 0;
                bytes += d->rebuilds ? d->stranded_bytes : 0;
        }
        if (objects == 0 || f->mode == FSCK_ACCEPT_LOSS)
                return NULL;
        return err_new(
                ERR_PRECONDITION,
                "%llu small objects (%llu bytes) have lost their metadata records, including "
                "any data keys, locks and ACLs. Their disks stay out of service. To remove "
                "these objects from the disks and save their data in quarantine/, run fsck "
                "--rebuild --accept-loss. Replicated buckets then restore them",
                objects, bytes);
}
