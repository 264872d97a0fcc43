/* meta/tracing.c: see tracing.h. */
#include "meta/tracing.h"

#include <stdio.h>
#include <stdlib.h>

#include "meta/option.h"

#define TEXT(o) config_str_at(c, CONFIG_O_TRACING_##o)
#define BOOL(o) config_bool_at(c, CONFIG_O_TRACING_##o)
#define ALNUM "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DEFAULT_PER_MILLION 10000u
#define ATTRIBUTES_MAX 64u

static bool has_only(struct str s, const char *allowed)
{
        return strspn(s.p, allowed) >= s.n;
}

struct err *tracing_per_million(const struct config *c, uint32_t *ret)
{
        const char *text = TEXT(SAMPLER_PROBABILITY);
        char *end;
        double p = strtod(text, &end);
        if (*end != '\0' || !(p == 0 || (p >= 1e-6 && p <= 1)))
                return err_new(ERR_INVALID, "invalid tracing.sampler_probability \"%s\": expecting 0, or 0.000001 to 1", text);
        *ret = text[0] == '\0' ? DEFAULT_PER_MILLION : (uint32_t)(p * 1e6 + 0.5);
        return NULL;
}

static bool is_authority(struct str s)
{
        if (s.n == 0 || !has_only(s, ALNUM ".-_:[]"))
                return false;
        ptrdiff_t host_end = s.p[0] == '[' ? str_find(s, ']') + 1 : str_find(s, ':');
        struct str rest = host_end < 0 ? STR_NONE : str_skip(s, (size_t)host_end);
        uint64_t port;
        return host_end != 0 && (rest.n == 0 || (rest.p[0] == ':' && str_u64(str_skip(rest, 1), &port) && port > 0 && port <= UINT16_MAX));
}

struct err *tracing_url(const struct config *c, char ret[static TRACING_URL_MAX])
{
        struct str rest = str_of(TEXT(EXPORTER_ENDPOINT));
        bool https = str_starts(rest, STR("https://")), has_scheme = https || str_starts(rest, STR("http://"));
        rest = str_skip(rest, !has_scheme ? 0 : https ? 8 : 7);
        struct str authority = str_cut(&rest, '/'), path = rest.n > 0 ? rest : STR("v1/traces");
        bool valid = is_authority(authority) && has_only(path, ALNUM "-._~%/"), grpc = !has_scheme && str_ends(authority, STR(":4317"));
        if (!has_scheme)
                https = !BOOL(SKIP_VERIFY);
        authority.n -= grpc ? 5 : 0;
        /* The value is not repeated in the error, because it may contain a password. */
        if (!valid || snprintf(ret, TRACING_URL_MAX, "http%s://" STR_FMT "%s/" STR_FMT, https ? "s" : "", STR_ARG(authority),
                               grpc ? ":4318" : "", STR_ARG(path)) >= TRACING_URL_MAX)
                return err_new(ERR_INVALID, "invalid tracing.exporter_endpoint: expecting a URL such as http://collector:4318, "
                                            "without a user or a query");
        return NULL;
}

static struct err *check_attributes(const char *text)
{
        AUTO_JSON json_t *doc = NULL;
        const char *key;
        json_t *value;
        if (text[0] == '\0')
                return NULL;
        TRY(json_parse(str_of(text), SIZE_MAX, &doc));
        if (json_object_size(doc) > ATTRIBUTES_MAX)
                return err_new(ERR_INVALID, "tracing.attributes has more than %u members", ATTRIBUTES_MAX);
        json_object_foreach(doc, key, value)
                if (!json_is_string(value))
                        return err_new(ERR_INVALID, "invalid tracing.attributes: the value of \"%s\" must be a string", key);
        return NULL;
}

struct err *tracing_check(const struct config *c)
{
        char url[TRACING_URL_MAX];
        uint32_t per_million;
        TRY(tracing_per_million(c, &per_million));
        if (TEXT(EXPORTER_ENDPOINT)[0] != '\0')
                TRY(tracing_url(c, url));
        else if (BOOL(ENABLED))
                return err_new(ERR_INVALID, "tracing.enabled requires tracing.exporter_endpoint, such as http://collector:4318");
        if (!has_only(str_of(TEXT(TOKEN_HEADER)), ALNUM "-_"))
                return err_new(ERR_INVALID, "invalid tracing.exporter_auth.token_header: expecting a header name such as Authorization");
        if (TEXT(TOKEN_FILE)[0] != '\0' && TEXT(TOKEN_HEADER)[0] == '\0')
                return err_new(ERR_INVALID, "tracing.exporter_auth.token_file requires tracing.exporter_auth.token_header");
        return check_attributes(TEXT(ATTRIBUTES));
}
