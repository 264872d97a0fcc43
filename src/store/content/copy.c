/* store/content/copy.c: a second name for a data file. */
#include "os/random.h"
#include "store/content/content_priv.h"

struct err *content_link(struct content_dir *d, struct content_id id, struct content_id place, bool sync, struct content_id *ret)
{
        char path[CONTENT_PATH], new_path[CONTENT_PATH];
        struct content_id link = { id.hi, id.lo ^ (1 + random_u64() % CONTENT_LINK_BITS), place.disk, place.home };
        content__path(id, "", path);
        content__path(link, "", new_path);
        if (sync) {
                AUTO_FD int fd = -1;
                TRY(file_open(d->content_fd, path, O_RDONLY, 0, &fd));
                TRY(file_datasync(fd));
        }
        TRY(content__make_folder(d, link));
        TRY(content_keep(d, link));
        struct err *e = file_link(d->content_fd, path, new_path);
        if (e)
                content_settled(d, link);
        else
                *ret = link;
        return e;
}

struct err *content_links(struct content_dir *d, struct content_id id, unsigned *ret)
{
        char path[CONTENT_PATH];
        struct stat st;
        content__path(id, "", path);
        TRY(file_stat_at(d->content_fd, path, &st));
        *ret = (unsigned)st.st_nlink;
        return NULL;
}
