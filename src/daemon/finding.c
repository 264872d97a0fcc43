/* daemon/finding.c: see finding.h. */
#define LOG_FOLDER "daemon"
#include "daemon/finding.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/text.h"
#include "cluster/discover.h"
#include "daemon/cluster_port.h"
#include "daemon/left.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/secret.h"

#define SECRET_TEXT "ORLOP_JOIN_SECRET_TEXT" /* for who can give no file */
#define SECRET_MAX 4096
#define TOKEN_MAX 65536
#define AGAIN_MS 300

static struct err *read_secret(struct settings *s)
{
        AUTO_BUF struct buf text = BUF_INIT;
        const char *given = getenv(SECRET_TEXT);
        if (s->join_secret.n > 0)
                TRY_WRAP(secret_read_shared(s->join_secret.p, SECRET_MAX, &text), "--join-secret %s", s->join_secret.p);
        else if (given != NULL)
                buf_adds(&text, str_of(given));
        s->join_secret_text = str_arena(&s->arena, text_value(buf_str(&text)));
        if (text.p != NULL)
                explicit_bzero(text.p, text.n);
        return buf_err(&text);
}

static struct err *read_token(struct settings *s)
{
        AUTO_BUF struct buf text = BUF_INIT;
        if (s->join_file.n == 0)
                return NULL;
        if (s->join.n > 0)
                return err_new(ERR_INVALID, "--join and --join-file cannot be combined");
        TRY_WRAP(secret_read_private(s->join_file.p, TOKEN_MAX, &text), "--join-file %s", s->join_file.p);
        s->join = str_arena(&s->arena, buf_str(&text));
        explicit_bzero(text.p, text.n);
        return s->join.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* With a token, --discover only adds addresses. */
static struct err *check_gateway(const struct settings *s)
{
        bool has_secret = s->join_secret_text.n > 0;
        if (has_secret && s->join.n > 0)
                return err_new(ERR_INVALID, "a gateway joins with a token or with the join secret: remove one of them");
        if (s->join.n > 0 || (has_secret && s->discover.n > 0))
                return NULL;
        return err_new(ERR_INVALID, "--role gateway requires --endpoint URL. A trusted gateway requires --join-file FILE with a token from \"orlop cluster token --role gateway\", "
                                    "or --join-secret FILE and --discover NAME:PORT");
}

struct err *finding_secret(struct settings *s)
{
        TRY(read_secret(s));
        TRY(read_token(s));
        if (settings_is_gateway(s))
                return check_gateway(s);
        struct str secret = s->join_secret_text;
        if (s->discover.n > 0 && s->join_secret.n == 0 && secret.n == 0)
                return err_new(ERR_INVALID, "--discover requires --join-secret FILE");
        if (s->discover.n > 0 && (s->init || s->join.n > 0))
                return err_new(ERR_INVALID, "--discover cannot be combined with --init or --join");
        if (s->join_secret.n == 0 && secret.n == 0)
                return NULL;
        if (s->cluster_listen.n == 0)
                return err_new(ERR_INVALID, "--join-secret and --discover require --cluster-listen HOST:PORT");
        return secret.n >= DISCOVER_SECRET_MIN ? NULL :
               err_new(ERR_INVALID, "--join-secret %s: fewer than %d characters; create a secret with: openssl rand -hex 32", s->join_secret.n > 0 ? s->join_secret.p : SECRET_TEXT,
                       DISCOVER_SECRET_MIN);
}

bool finding_pause(void)
{
        const struct timespec t = { .tv_nsec = AGAIN_MS * 1000000L };
        sigset_t ends;
        sigemptyset(&ends);
        sigaddset(&ends, SIGTERM);
        sigaddset(&ends, SIGINT);
        return sigtimedwait(&ends, NULL, &t) < 0;
}

static struct err *ask_until_known(struct discover *d, struct buf *token)
{
        for (bool done = false;;) {
                TRY(discover_round(d, &done, token));
                if (done)
                        return NULL;
                if (!finding_pause())
                        return err_new(ERR_CANCELLED, "stopped while looking for a cluster");
        }
}

/* By an end: AIStore's operator waits for a target that runs, and takes away one that does not start. */
static struct err *rest(const char *state_dir)
{
        int64_t ns = left_rests_ns(state_dir);
        return ns == 0 ? NULL : err_new(ERR_LEFT, "this node was removed from its cluster a moment ago: it can join again in %ld s", (long)(ns / NS_PER_SEC + 1));
}

/* *value keeps its default without --expect. */
static struct err *read_expect(const struct settings *s, uint64_t *value)
{
        if (s->expect.n > 0 && (!str_u64(s->expect, value) || *value == 0 || *value > DISCOVER_NODES_MAX))
                return err_new(ERR_INVALID, "--expect: expecting a number from 1 to %d", DISCOVER_NODES_MAX);
        return NULL;
}

struct err *finding_check(const struct settings *s)
{
        uint64_t unused;
        TRY(read_expect(s, &unused));
        return discover_check_names(s->discover);
}

struct err *finding_cluster(struct settings *s, const char *state_dir, struct pool *pool)
{
        AUTO_BUF struct buf token = BUF_INIT;
        struct discover *d;
        char host[256];
        uint64_t expect = DISCOVER_EXPECT;
        if (s->discover.n == 0 || !left_is_new(state_dir))
                return NULL;
        TRY(read_expect(s, &expect));
        struct discover_opts o = { .secret = s->join_secret_text, .names = s->discover, .expect = (unsigned)expect,
                                   .joins_only = str_eq(s->role, STR("target")),
                                   .listen = s->cluster_listen.p, .host = host, .pool = pool };
        TRY(cluster_port_address(s, host, &o.port));
        TRY(rest(state_dir));
        TRY_WRAP(discover_new(&o, &d), "look for a cluster");
        struct err *e = ask_until_known(d, &token);
        discover_free(d);
        TRY(e);
        s->join = str_arena(&s->arena, buf_str(&token));
        s->init = token.n == 0;
        log_info(s->init ? "no cluster found; creating one" : "found a cluster; joining it");
        return NULL;
}
