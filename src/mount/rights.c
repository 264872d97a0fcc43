/* mount/rights.c: refusing a write at open(), because shells and many programs ignore the result of close().
 *
 * One check covers a folder and everything below it, until the server refuses a save there. */
#include "mount/priv.h"

static bool is_checked(const struct claim *c)
{
        MOUNT_SCOPE(c->m);
        const struct name *folder = c->name->parent;
        while (folder && !folder->writable)
                folder = folder->parent;
        return folder != NULL;
}

int mount__check_writable(const struct claim *c)
{
        /* The server checks the permission first, and then refuses to keep a byte of an empty result. */
        const struct client_edit invalid = { .condition = EDIT_ABSENT, .keep = 1, .size = 0 };
        struct mount *m = c->m;
        struct orlop_info info;
        struct orlop_error why;
        if (c->removed || is_checked(c))
                return 0;
        enum orlop_code code = m->can_edit ? ORLOP_OK : client_edit_probe(m->h, &m->o.bucket);
        if (!code) {
                m->can_edit = true;
                code = client_edit(m->h, &m->o.bucket, c->path.text, &invalid, NULL, &info, &why);
                if (code == ORLOP_DENIED) {
                        mount__say(m, "%s cannot be written: %s", c->path.text, why.message);
                        return EACCES;
                }
        }
        MOUNT_SCOPE(m);
        if (code == ORLOP_INVALID || code == ORLOP_UNSUPPORTED)
                c->name->parent->writable = true;
        return 0;
}

void mount__doubt_writable(const struct name *name)
{
        for (struct name *folder = name->parent; folder; folder = folder->parent)
                folder->writable = false;
}
