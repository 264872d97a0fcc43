/* daemon/renewal.c: see renewal.h. It polls, because kubelet switches a link above the files, and inotify misses changes on
 * network file systems. */
#define LOG_FOLDER "daemon"
#include "daemon/renewal.h"

#include <sys/stat.h>

#include "base/log.h"
#include "os/clock.h"

#define POLL_NS (2 * NS_PER_SEC)
#define MIX 0x100000001b3u

static uint64_t fingerprint(const struct renewal *r)
{
        uint64_t sum = 0;
        for (unsigned i = 0; i < RENEWAL_FILES; i++) {
                struct stat st;
                if (stat(r->paths[i], &st) != 0)
                        st = (struct stat){ .st_ino = 0 };
                const uint64_t parts[] = { st.st_ino, (uint64_t)st.st_size,
                                           (uint64_t)st.st_ctim.tv_sec,
                                           (uint64_t)st.st_ctim.tv_nsec };
                for (size_t k = 0; k < ARRAY_LEN(parts); k++)
                        sum = (sum ^ parts[k]) * MIX;
        }
        return sum;
}

void renewal_init(struct renewal *r, const struct str paths[static RENEWAL_FILES])
{
        for (unsigned i = 0; i < RENEWAL_FILES; i++)
                str_copy(r->paths[i], sizeof(r->paths[i]), paths[i].n > 0 ? paths[i] : STR(""));
        r->loaded = r->seen = fingerprint(r);
}

/* The files must be the same at two polls, because they may be replaced one after the other. */
static bool is_changing(struct renewal *r)
{
        uint64_t before = r->seen;
        r->seen = fingerprint(r);
        return r->seen != before;
}

/* A failed reload is repeated, and the task reports its error. */
static struct err *poll_once(void *arg)
{
        struct renewal *r = arg;
        if (is_changing(r))
                return TASK_SKIPPED;
        if (r->seen == r->loaded && !tls_server_stale(r->tls))
                return NULL;
        TRY(tls_server_reload(r->tls));
        r->loaded = r->seen;
        log_info("the TLS certificate was reloaded from %s", r->paths[0]);
        return NULL;
}

struct err *renewal_start(struct renewal *r, struct tls_ctx *tls)
{
        r->tls = tls;
        return tls != NULL ? task_start(&r->task, "tls-files", POLL_NS, poll_once, r) : NULL;
}

/* The value is NEW,OLD, or one name, which may contain a comma. */
void renewal_init_token_key(struct renewal *r, struct str files)
{
        struct str former = files, first = files.n > 0 ? str_cut(&former, ',') : files;
        renewal_init(r, (struct str[]){ files, first, former });
}

static struct err *poll_token_key(void *arg)
{
        struct renewal *r = arg;
        if (is_changing(r) || r->seen == r->loaded)
                return NULL;
        log_info("%s has changed: reloading the keys", r->paths[0]);
        api_reload_keys(r->api);
        r->loaded = r->seen;
        return NULL;
}

struct err *renewal_start_token_key(struct renewal *r, struct api *api)
{
        r->api = api;
        if (r->paths[0][0] == '\0')
                return NULL;
        return task_start(&r->task, "token-key", POLL_NS, poll_token_key, r);
}
