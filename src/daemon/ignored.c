/* daemon/ignored.c: see ignored.h. */
#define LOG_FOLDER "daemon"
#include "daemon/ignored.h"

#include <stdarg.h>

#include "base/log.h"

void ignored_warn(struct settings *s, const char *format, ...)
{
        char text[1024];
        va_list args;
        va_start(args, format);
        vsnprintf(text, sizeof(text), format, args);
        va_end(args);
        if (s->warnings == NULL)
                s->warnings = json_object();
        json_object_set_new_nocheck(s->warnings, text, json_true());
}

void ignored_note(struct settings *s, const char *what, const char *why)
{
        ignored_warn(s, "%s has no effect: %s", what, why);
}

void ignored_find(struct settings *s)
{
        static const char no_cluster[] = "it requires --cluster-listen",
                          no_disks[] = "a proxy stores no objects",
                          no_wait[] = "the primary does not wait for other nodes";
        bool gateway = settings_is_gateway(s), alone = !gateway && s->cluster_listen.n == 0;
        bool proxy = str_eq(s->role, STR("proxy")), target = str_eq(s->role, STR("target"));
        const struct {
                bool ignored;
                const char *option, *why;
        } rows[] = {
                { s->ntargets.n > 0, "--ntargets", no_wait },
                { s->skip_startup, "--skip-startup", no_wait },
                { s->expect.n > 0 && s->discover.n == 0, "--expect", "it requires --discover" },
                { alone && s->peers.n > 0, "--peers", no_cluster },
                { alone && s->non_electable, "--non-electable", no_cluster },
                { alone && s->trusted_network, "--trusted-network", no_cluster },
                { alone && s->openssl_alone, "--openssl-alone", no_cluster },
                { alone && s->s3_redirect.n > 0, "--s3-redirect", no_cluster },
                { alone && s->all_addresses, "--all-addresses", no_cluster },
                { gateway && s->all_addresses, "--all-addresses", "set it on the nodes" },
                { target && s->non_electable, "--non-electable", "a target is never the primary" },
                { target && s->provision.n > 0, "--provision", "a target is never the primary" },
                { proxy && s->weight.n > 0, "--weight", no_disks },
                { proxy && s->attach_empty_disks, "--attach-empty-disks", no_disks },
                { s->no_ui && s->ui_client.n > 0, "--ui-client", "--no-ui disables the console" },
                { s->tls_client_ca.n > 0 && str_eq(s->tls_client_auth, STR("off")),
                  "--tls-client-ca", "--tls-client-auth is off" },
        };
        for (size_t i = 0; i < ARRAY_LEN(rows); i++)
                if (rows[i].ignored)
                        ignored_note(s, rows[i].option, rows[i].why);
}

void ignored_log(const struct settings *s)
{
        for (void *i = json_object_iter(s->warnings); i != NULL;
             i = json_object_iter_next(s->warnings, i))
                log_warn("%s", json_object_iter_key(i));
}
