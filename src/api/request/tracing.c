/* api/request/tracing.c: see tracing.h. */
#define LOG_FOLDER "traces"
#include "api/request/tracing.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/state.h"
#include "base/log.h"
#include "meta/tracing.h"
#include "net/otlp.h"
#include "orlop_version.h"
#include "os/trace.h"

struct tracing {
        struct otlp *exporter;
        const char *token_file;
};

struct err *tracing_new(const char *token_file, struct tracing **ret)
{
        struct tracing *t = calloc(1, sizeof(*t));
        struct err *e = t != NULL ? otlp_new(&t->exporter) : err_static(ERR_NO_MEMORY);
        if (e != NULL) {
                free(t);
                return e;
        }
        t->token_file = token_file != NULL ? token_file : "";
        *ret = t;
        return NULL;
}

void tracing_free(struct tracing *t)
{
        if (t == NULL)
                return;
        trace_configure(false, 0);
        otlp_free(t->exporter);
        free(t);
}

const char *tracing_failure(struct tracing *t, char buf[static 256])
{
        return otlp_failure(t->exporter, buf);
}

/* The service is named PREFIX-ROLE, as in AIStore. A node with both roles is named after the prefix alone. */
static struct err *describe_node(const struct snapshot *s, json_t **ret)
{
        struct str prefix = str_of(config_str_at(s->config, CONFIG_O_TRACING_SERVICE_NAME_PREFIX));
        const char *attributes = config_str_at(s->config, CONFIG_O_TRACING_ATTRIBUTES);
        const struct cluster_node *self = s->target != NULL ? s->target : s->proxy;
        AUTO_JSON json_t *extra = NULL;
        prefix.n -= str_ends(prefix, STR("-"));
        if (prefix.n == 0)
                prefix = STR("orlop");
        if (attributes[0] != '\0')
                TRY(json_parse(str_of(attributes), SIZE_MAX, &extra));
        *ret = json_pack("{s:s%+, s:s, s:s, s:s}", "service.name", prefix.p, prefix.n,
                         self == NULL ? "-gateway" : s->proxy == NULL ? "-target" : s->target == NULL ? "-proxy" : "", "service.version", ORLOP_VERSION,
                         "service.instance.id", self != NULL ? self->id : s->member_id, "orlop.cluster", s->uuid);
        return *ret == NULL || (extra != NULL && json_object_update(*ret, extra) != 0) ? err_static(ERR_NO_MEMORY) : NULL;
}

/* The API must not be able to send any file of this machine to any address, so only the node's operator names it. */
static const char *token_refusal(const struct tracing *t, const struct config *c)
{
        const char *named = config_str_at(c, CONFIG_O_TRACING_TOKEN_FILE);
        if (named[0] != '\0' && strcmp(named, t->token_file) != 0)
                return "tracing.exporter_auth.token_file is not allowed on this node; start orlopd with --tracing-token-file and that path";
        if (config_str_at(c, CONFIG_O_TRACING_TOKEN_HEADER)[0] != '\0' && t->token_file[0] == '\0')
                return "tracing.exporter_auth.token_header is set, but this node was started without --tracing-token-file";
        return "";
}

static struct err *apply(struct tracing *t, const struct snapshot *s)
{
        const struct config *c = s->config;
        bool enabled = config_bool_at(c, CONFIG_O_TRACING_ENABLED);
        AUTO_JSON json_t *resource = NULL;
        char url[TRACING_URL_MAX] = "";
        uint32_t per_million = 0;
        if (enabled) {
                TRY(tracing_url(c, url));
                TRY(tracing_per_million(c, &per_million));
                TRY(describe_node(s, &resource));
        }
        const char *header = config_str_at(c, CONFIG_O_TRACING_TOKEN_HEADER);
        const struct otlp_settings settings = {
                .url = url,
                .skip_verify = config_bool_at(c, CONFIG_O_TRACING_SKIP_VERIFY),
                .token_header = header[0] == '\0' && t->token_file[0] != '\0' ? "Authorization" : header,
                .token_file = t->token_file,
                .refusal = token_refusal(t, c),
                .resource = resource,
        };
        TRY(otlp_configure(t->exporter, &settings));
        trace_configure(enabled, per_million);
        return NULL;
}

void tracing_follow(struct tracing *t, const struct snapshot *s)
{
        log_err(LOG_ERROR, LOG_FOLDER, apply(t, s), "the tracing settings were not applied");
}
