/* mount/bucket.c: learning what kind of bucket is mounted, at the start or at its first use. */
#include "client/folder.h"
#include "mount/priv.h"

enum orlop_code mount__bucket_describe(struct mount *m, struct orlop_error *ret_error)
{
        bool cached;
        struct orlop *latest = NULL;
        enum orlop_code code =
                client_folder_is_cached(m->h, &m->o.bucket, m->o.prefix, &cached, ret_error);
        if (!code && cached)
                code = orlop_open(&m->o.server, &latest, ret_error);
        if (code)
                return code;
        if (latest) {
                orlop_set_retry(latest, 0, ORLOP_RETRY_DISCOVER);
                orlop_set_latest(latest, true);
        }
        mount__lock(m);
        bool is_first = !m->knows_bucket;
        if (is_first) {
                m->latest = latest;
                m->doubts_appends = latest != NULL;
                m->knows_bucket = true;
        }
        mount__unlock(m);
        if (!is_first)
                orlop_close(latest);
        return ORLOP_OK;
}

int mount__bucket_await(struct mount *m)
{
        struct backoff p = { .failures = 0 };
        struct orlop_error why = { .status = 0 };
        int error;
        if (m->knows_bucket)
                return 0;
        do
                error = mount__errno_logged(m, mount__bucket_describe(m, &why), &why);
        while (mount__again(m, &p, &error));
        if (error && error != EINTR)
                mount__say(m, "bucket %s cannot be used: %s", m->o.bucket.name, why.message);
        return error == ENOENT ? EIO : error; /* programs would take it for a missing file */
}
