/* store/disks/leftovers.c: finds the places that an erase must not empty, because they may have the last
 * copy of an object (store_check_erasable() of store/erase.h). */
#include "store/chunk/release.h"
#include "store/erase.h"
#include "store/resilver.h"
#include "store/upload/upload.h"

static struct err *refuse_folder(const struct mountpath *mp, const char *parent, const char *name)
{
        return err_new(
                ERR_CONFLICT,
                "data that was set aside may include deleted objects, or the last copies of "
                "others: recover what you need, and then lose the rest with \"rm -r %s/%s%s\"",
                mp->path, parent, name);
}

static struct err *refuse_quarantine(void *mp, const char *name, unsigned char type)
{
        (void)name;
        (void)type;
        return refuse_folder(mp, "orlop/", "quarantine");
}

static struct err *check_inside(void *mountpath, const char *name, unsigned char type)
{
        struct mountpath *mp = mountpath;
        (void)type;
        if (strcmp(name, "quarantine") == 0)
                return file_each(mp->orlop_fd, name, refuse_quarantine, mp);
        return str_starts(str_of(name), STR("old-")) ? refuse_folder(mp, "orlop/", name) : NULL;
}

/* A node sets its data aside when it leaves its cluster (daemon/left.h). */
static struct err *check_beside(void *mp, const char *name, unsigned char type)
{
        (void)type;
        return str_starts(str_of(name), STR("orlop.left-")) ? refuse_folder(mp, "", name) : NULL;
}

static struct err *check_disk(struct mountpath *disk)
{
        AUTO_MOUNTPATH struct mountpath *mp = mountpath_enter(disk) ? disk : NULL;
        enum mountpath_lacks lacks;
        if (mp == NULL && atomic_load(&disk->detached))
                return NULL;
        if (mp == NULL || atomic_load(&mp->hangs_ns) != 0)
                return err_new(ERR_UNAVAILABLE,
                               "deleted data may remain on %s, which is out of service: bring it "
                               "back, or detach it, which loses the objects that only it has",
                               disk->path);
        TRY(mountpath_lacks(mp->orlop_fd, &lacks));
        if (lacks != LACKS_NOTHING)
                return err_new(
                        ERR_CONFLICT,
                        "%s keeps data files that may have lost their metadata records: stop "
                        "the node, and run \"orlop fsck --rebuild\"",
                        mp->path);
        TRY(file_each(mp->orlop_fd, ".", check_inside, mp));
        return file_each(AT_FDCWD, mp->path, check_beside, mp);
}

struct err *store_check_erasable(struct store *s)
{
        bool has_chunks;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++)
                TRY(check_disk(s->mp[i]));
        if (store_is_mixed(s))
                return err_new(ERR_CONFLICT,
                               "copies of deleted objects may remain after a change of disks: run "
                               "\"orlop job start resilver --node %s --wait\" first",
                               s->target_id);
        TRY(chunks_find_homeless(s, &has_chunks));
        if (has_chunks)
                return err_new(ERR_CONFLICT,
                               "the chunks that a lost disk has left may include deleted data: run "
                               "\"orlop job start cleanup-store --lost-disks --wait\" first, which "
                               "loses the large objects that only that disk could bring back");
        return NULL;
}
