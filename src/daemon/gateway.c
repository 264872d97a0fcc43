/* daemon/gateway.c: see gateway.h. */
#define LOG_FOLDER "daemon"
#include "daemon/gateway.h"

#include "base/log.h"
#include "cluster/date.h"
#include "daemon/finding.h"
#include "daemon/https.h"
#include "gateway/saved.h"
#include "os/clock.h"
#include "os/random.h"

#include <stdlib.h>

#define SAVED_PROXIES_MAX 16u
#define PAUSE_MAX_NS (30 * NS_PER_SEC)
#define LOG_EVERY_NS (30 * NS_PER_SEC)

unsigned gateway_rules_of(const struct settings *s, const char *home)
{
        const struct {
                bool applies;
                unsigned rule;
        } rules[] = { { s->s3_keys.n > 0 || getenv(settings_key_variable(false)) != NULL,
                        GATEWAY_ASKS_S3 },
                      { s->s3_require_user, GATEWAY_REQUIRES_USER },
                      { s->s3_no_v2, GATEWAY_REFUSES_V2 },
                      { s->token_key.n > 0, GATEWAY_TOKEN_KEY },
                      { s->s3_seal_keys.n > 0, GATEWAY_MASTER_KEYS },
                      { s->audit_required, GATEWAY_AUDIT_REQUIRED },
                      { s->audit.n > 0, GATEWAY_AUDIT },
                      { https_requires_certificates(s, home), GATEWAY_CLIENT_CERTIFICATES } };
        unsigned all = 0;
        for (size_t i = 0; i < ARRAY_LEN(rules); i++)
                all |= rules[i].applies ? rules[i].rule : 0;
        return all;
}

const char *gateway_scratch_dir(void)
{
        const char *dir = getenv("TMPDIR");
        return dir != NULL && dir[0] != '\0' ? dir : "/tmp";
}

const char *gateway_state_parent(const struct settings *s)
{
        return s->state.n > 0 ? s->state.p : getenv("STATE_DIRECTORY");
}

const char *gateway_dir_beside_cache(struct settings *s)
{
        const char *dir = NULL;
        for (unsigned i = 0; dir == NULL && i < s->cache_dir_count; i++)
                dir = gateway_state_dir(&s->arena, s->cache_dirs[i]);
        return dir;
}

const char *gateway_open_state(struct settings *s)
{
        const char *parent = gateway_state_parent(s);
        const char *dir = parent != NULL ? gateway_state_dir(&s->arena, parent) : NULL;
        if (parent != NULL && dir == NULL)
                log_warn("the cluster's addresses cannot be saved in %s: make it writable for this "
                         "user",
                         parent);
        return dir != NULL ? dir : gateway_dir_beside_cache(s);
}

static struct err *save_addresses(void *addresses)
{
        struct gateway_addresses *a = addresses;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(a->cluster);
        AUTO_BUF struct buf names = BUF_INIT;
        unsigned count = 0;
        if (s->smap_version == a->saved_version)
                return NULL;
        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++)
                if (m->proxy[0] != '\0' && m->port != 0 && count++ < SAVED_PROXIES_MAX)
                        buf_printf(&names, strchr(m->host, ':') != NULL ? "[%s]:%u," : "%s:%u,",
                                   m->host, m->port);
        TRY(buf_err(&names));
        a->saved_version = s->smap_version;
        return gateway_saved_write(a->dir, a->origin, buf_str(&names));
}

/* The saved addresses, and those of --discover. */
static struct str load_addresses(struct settings *s, struct gateway_addresses *a)
{
        AUTO_BUF struct buf names = BUF_INIT;
        a->dir = gateway_open_state(s);
        a->origin = s->join.n > 0 ? s->join : s->discover;
        gateway_saved_read(a->dir, a->origin, &names);
        buf_adds(&names, s->discover);
        return str_arena(&s->arena, buf_str(&names));
}

static struct err *follow_addresses(struct gateway_addresses *a, struct cluster *c)
{
        a->cluster = c;
        task_wake(&a->task);
        return task_start(&a->task, "gateway-addresses", 0, save_addresses, a);
}

/* A slow failure may mean that many gateways are starting. If all came back at once, no join would
 * end in time. False: a signal came. */
static bool pause_after(int64_t took_ns)
{
        uint64_t most = (uint64_t)MIN(4 * took_ns, PAUSE_MAX_NS);
        int64_t until = clock_mono_ns() + (int64_t)(random_u64() % (most + 1));
        while (finding_pause())
                if (clock_mono_ns() >= until)
                        return true;
        return false;
}

struct err *gateway_join(struct settings *s, struct pool *pool, struct gateway_addresses *addresses,
                         const struct gateway_terms *own, struct cluster **ret)
{
        const struct gateway_opts o = { .token = s->join.n > 0 ? s->join.p : NULL,
                                        .secret = s->join_secret_text,
                                        .names = load_addresses(s, addresses),
                                        .label = s->label,
                                        .own = *own,
                                        .pool = pool };
        TRY(cluster_gateway_new(&o, ret));
        TRY(cluster_date_start(*ret));
        for (int64_t log_ns = 0;;) {
                int64_t began_ns = clock_mono_ns();
                struct err *e = cluster_gateway_join(*ret);
                if (e == NULL && (cluster_gateway_rules(*ret) & ~own->rules & GATEWAY_AUDIT))
                        log_warn("the cluster's nodes have --audit, but they do not record the "
                                 "requests at a gateway: give it --audit too");
                if (e == NULL)
                        return follow_addresses(addresses, *ret);
                if (err_code(e) != ERR_UNAVAILABLE)
                        return err_wrap(e, "join the cluster");
                bool logs = clock_mono_ns() >= log_ns;
                log_ns = logs ? clock_mono_ns() + LOG_EVERY_NS : log_ns;
                log_err(logs ? LOG_WARN : LOG_DEBUG, LOG_FOLDER, e, "waiting for the cluster");
                if (!pause_after(clock_mono_ns() - began_ns))
                        return err_new(ERR_CANCELLED, "stopped while waiting for the cluster");
        }
}
