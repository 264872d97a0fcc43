/* daemon/gateway.c: see gateway.h. */
#define LOG_FOLDER "daemon"
#include "daemon/gateway.h"

#include "base/log.h"
#include "cluster/date.h"
#include "daemon/finding.h"
#include "daemon/https.h"
#include "os/clock.h"

#include <stdlib.h>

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

struct err *gateway_join(const struct settings *s, struct pool *pool,
                         const struct gateway_terms *own, struct cluster **ret)
{
        const struct gateway_opts o = { .token = s->join.n > 0 ? s->join.p : NULL,
                                        .secret = s->join_secret_text,
                                        .names = s->discover,
                                        .own = *own,
                                        .pool = pool };
        TRY(cluster_gateway_new(&o, ret));
        TRY(cluster_date_start(*ret));
        for (int64_t log_ns = 0;;) {
                struct err *e = cluster_gateway_join(*ret);
                if (e == NULL && (cluster_gateway_rules(*ret) & ~own->rules & GATEWAY_AUDIT))
                        log_warn("the cluster's nodes have --audit, but they do not record the "
                                 "requests at a gateway: give it --audit too");
                if (err_code(e) != ERR_UNAVAILABLE)
                        return err_wrap(e, "join the cluster");
                bool logs = clock_mono_ns() >= log_ns;
                log_ns = logs ? clock_mono_ns() + LOG_EVERY_NS : log_ns;
                log_err(logs ? LOG_WARN : LOG_DEBUG, LOG_FOLDER, e, "waiting for the cluster");
                if (!finding_pause())
                        return err_new(ERR_CANCELLED, "stopped while waiting for the cluster");
        }
}
