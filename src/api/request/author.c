/* api/request/author.c: see author.h. */
#define LOG_FOLDER "api"
#include "api/request/author.h"

#include "auth/grant.h"
#include "base/log_limit.h"

struct str api__bare_address(struct str peer)
{
        size_t n = peer.n;
        while (n > 0 && peer.p[n - 1] != ':')
                n--;
        if (n <= 1)
                return peer;
        if (peer.p[0] == '[' && peer.p[n - 2] == ']')
                return (struct str){ peer.p + 1, n - 3 };
        return (struct str){ peer.p, n - 1 };
}

struct str api__asker_address(const struct api_req *r)
{
        struct str told = STR_NONE;
        if (r->internal || r->by_gateway)
                told = http_req_header(r->rq, STR("Orlop-From"));
        if (r->internal && told.p == NULL)
                told = http_req_header(r->rq, STR("Orlop-S3-From"));
        return told.p != NULL ? told : api__bare_address(str_of(r->rq->peer));
}

struct str api__asker(const struct api_req *r)
{
        return r->grant != NULL ? str_of(r->grant->user) : r->user;
}

void api__author(const struct api_req *r, struct cluster_author *ret)
{
        *ret = (struct cluster_author){ .user = "" };
        str_copy(ret->user, sizeof(ret->user), api__asker(r));
        str_copy(ret->address, sizeof(ret->address), api__asker_address(r));
}

/* ---- the log ---- */

/* What the native API's messages do to buckets. */
static const char *what_was_done(const struct api_req *r)
{
        static const char *const actions[][2] = {
                { "create-bck", "created" },
                { "destroy-bck", "removed" },
                { "move-bck", "renamed" },
                { "set-bprops", "changed (properties)" },
                { "reset-bprops", "changed (all properties to defaults)" },
                { "make-n-copies", "changed (copies)" },
                { "ec-encode", "changed (erasure coding)" },
                { "evict-remote-bck", "evicted" },
                { "backup-create", "created from a backup" },
        };
        for (size_t i = 0; i < ARRAY_LEN(actions); i++)
                if (str_eq(r->env.action, str_of(actions[i][0])))
                        return actions[i][1];
        return NULL;
}

void api__log_bucket_change(struct api_req *r)
{
        const char *done = r->env.action.n > 0 && r->bck.name[0] != '\0' ? what_was_done(r) : NULL;
        if (done != NULL && r->rs->status >= 200 && r->rs->status < 300)
                api__log_done(r, &r->bck, done);
}

void api__log_done(struct api_req *r, const struct bck *b, const char *done)
{
        AUTO_BUF struct buf line = BUF_INIT;
        struct cluster_author by;
        char text[192];
        static struct log_limit removals, others; /* no flood of other changes hides a removal */
        if (!log_limit_admits(strstr(done, "removed") ? &removals : &others, LOG_LIMIT_CHANGES, LOG_INFO, LOG_FOLDER))
                return;
        api__author(r, &by);
        buf_printf(&line, "bucket %s was %s by user ", bck_text(b, text), done);
        json_quote(&line, str_of(by.user));
        buf_printf(&line, " from %s", by.address);
        if (buf_cstr(&line) != NULL)
                log_info("%s", buf_cstr(&line));
}
