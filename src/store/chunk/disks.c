/* store/chunk/disks.c: see disks.h. */
#include "store/chunk/disks.h"
#include "store/disks/calls.h"
#include "store/faults.h"

struct mountpath *chunk_disk_enter(struct mountpath *home, struct content_id id)
{
        struct store *s = home->store;
        if (!id.disk)
                return mountpath_enter(home) ? home : NULL;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                if (!mountpath_enter(s->mp[i]))
                        continue;
                if (s->mp[i]->digest == id.disk)
                        return s->mp[i];
                mountpath_leave(s->mp[i]);
        }
        return NULL;
}

struct err *chunk_disk_absent(struct content_id id)
{
        return err_new(ERR_CORRUPT, "chunk %016llx%016llx is on a disk that is not in service",
                       (unsigned long long)id.hi, (unsigned long long)id.lo);
}

bool chunk_disk_is_usable(const struct mountpath *mp)
{
        return atomic_load(&mp->state) == MOUNTPATH_ACTIVE && !atomic_load(&mp->closing) &&
               !atomic_load(&mp->hangs_ns) && atomic_load(&mp->fault) == DISK_SOUND;
}

uint64_t chunk_disk_load(const struct mountpath *mp, uint64_t bytes)
{
        unsigned weight = atomic_load(&mp->share);
        return bytes * 1024 / MAX(weight, 1u);
}

static bool is_released(struct mountpath *disk, struct content_id id)
{
        unsigned links;
        if (!id.disk || !content_may_be_released(disk->contents, id.home))
                return false;
        AUTO_ERR struct err *e = disk_links(disk, id, &links);
        return e != NULL;
}

bool chunks_are_lacking(struct mountpath *home, struct str chunks)
{
        for (struct record_chunk c; record_chunk_next(&chunks, &c);) {
                struct mountpath *mp = chunk_disk_enter(home, c.id);
                if (!mp)
                        return true;
                bool released = is_released(mp, c.id);
                mountpath_leave(mp);
                if (released)
                        return true;
        }
        return false;
}

bool chunks_are_within(const struct mp_set *set, struct str chunks)
{
        for (struct record_chunk c; record_chunk_next(&chunks, &c);) {
                bool found = !c.id.disk;
                for (unsigned i = 0; i < set->n && !found; i++)
                        found = set->mp[i]->digest == c.id.disk;
                if (!found)
                        return false;
        }
        return true;
}

void chunk_settle(struct mountpath *home, struct content_id id, bool used)
{
        struct mountpath *mp = id.disk ? chunk_disk_enter(home, id) : home;
        if (!mp) /* a sweep follows its return */
                return;
        if (used)
                content_settled(mp->contents, id);
        else
                log_err(LOG_WARN, LOG_FOLDER, disk_remove(mp, id),
                        "%s: an unused data file stays until the next cleanup", mp->path);
        if (id.disk)
                mountpath_leave(mp);
}
