/* daemon/options.c: see options.h. */
#include "daemon/options.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <unistd.h>

#include "api/request/audit.h"
#include "base/log.h"
#include "daemon/listeners.h"
#include "os/egress.h"
#include "os/sock.h"

static bool is_url(struct str text)
{
        return str_find_str(text, STR("://")) >= 0;
}

static struct err *parse_log(const struct settings *s)
{
        if (str_find(s->log_level, '?') >= 0 || str_find(s->log_level, '@') >= 0)
                return err_new(ERR_INVALID,
                               "--log-level: expecting a level such as info, and not a URL");
        if (s->log_level.n > 0)
                TRY_WRAP(log_set_levels(s->log_level), "--log-level");
        if (s->log_format.n > 0 && !str_eq(s->log_format, STR("text")) &&
            !str_eq(s->log_format, STR("json")))
                return err_new(ERR_INVALID, "--log-format: expecting text or json");
        return NULL;
}

static struct err *check_urls(const struct settings *s)
{
        char ip[64];
        struct str host;
        uint16_t port;
        if (s->authn_url.n > 0 && !is_url(s->authn_url))
                return err_new(ERR_INVALID,
                               "--authn-url: expecting http://host:port or https://host:port");
        unsigned n = 0;
        for (struct str rest = s->public_url; rest.n > 0;) {
                struct str url = str_trim(str_cut(&rest, ','));
                if (!is_url(url))
                        return err_new(
                                ERR_INVALID,
                                "--public-url: expecting http://host:port or https://host:port");
                if (++n > CLUSTER_URLS_MAX)
                        return err_new(ERR_INVALID, "--public-url: at most %d addresses",
                                       CLUSTER_URLS_MAX);
                TRY_WRAP(address_told(url, STR_NONE, ip, &host, &port), "public address");
        }
        return NULL;
}

struct err *options_parse(const struct settings *s, struct option_values *ret)
{
        struct option_values v = { .sandbox = SANDBOX_SYSTEM };
        TRY(parse_log(s));
        TRY_WRAP(listeners_check(s->listen), "--listen");
        TRY_WRAP(listeners_check(s->s3_listen), "--s3-listen");
        TRY_WRAP(listeners_check(s->authn_listen), "--authn-listen");
        TRY(check_urls(s));
        TRY_WRAP(egress_check(s->trusted_proxies), "--trusted-proxies");
        TRY_WRAP(egress_check(s->download_from), "--download-from");
        if (str_eq(s->sandbox, STR("strict")))
                v.sandbox = SANDBOX_STRICT;
        else if (str_eq(s->sandbox, STR("off")))
                v.sandbox = SANDBOX_OFF;
        else if (s->sandbox.n > 0 && !str_eq(s->sandbox, STR("system")))
                return err_new(ERR_INVALID, "--sandbox: expecting system, strict or off");
        bool is_number = s->weight.n > 0 && !str_eq(s->weight, STR("size")) &&
                         !str_eq(s->weight, STR("equal"));
        if (is_number && (!str_size(s->weight, &v.weight) || v.weight > INT64_MAX))
                return err_new(ERR_INVALID,
                               "--weight: expecting size, equal, or a number such as 300 or 4TiB");
        if (s->s3_day.n > 0 && (!str_duration(s->s3_day, &v.day_ns) || v.day_ns <= 0))
                return err_new(ERR_INVALID, "--s3-day: \"" STR_FMT "\" is not a duration",
                               STR_ARG(s->s3_day));
        *ret = v;
        return NULL;
}

/* A start creates missing directories, so the nearest one that exists must be writable. */
static struct err *check_writable(struct str path)
{
        char copy[PATH_MAX], *at = copy;
        if (path.n == 0)
                return NULL;
        if (!str_copy(copy, sizeof(copy), path))
                return err_new(ERR_INVALID, "the path is too long");
        while (access(at, W_OK) != 0) {
                if (errno != ENOENT || strcmp(at, ".") == 0)
                        return err_sys(errno, "user %u cannot write to %s", (unsigned)geteuid(),
                                       at);
                at = dirname(at);
        }
        return NULL;
}

struct err *options_check_places(const struct settings *s)
{
        TRY_WRAP(check_writable(s->log_dir), "--log-dir");
        for (unsigned i = 0; i < s->cache_dir_count; i++)
                TRY_WRAP(check_writable(str_of(s->cache_dirs[i])), "--cache");
        if (s->audit.n == 0)
                return NULL;
        TRY(audit_check(s->audit.p));
        return is_url(s->audit) ? NULL : err_wrap(check_writable(s->audit), "--audit");
}
