/* daemon/https.c: see https.h. */
#define LOG_FOLDER "daemon"
#include "daemon/https.h"

#include <limits.h>
#include <stdio.h>

#include "base/log.h"
#include "os/file.h"
#include "os/tls_kernel.h"

#define COPY "https.json"
#define COPY_MAX ((size_t)64 * 1024)

/* Texts are borrowed, and end with a null byte. */
struct https {
        struct str cert, key, ca;
        enum tls_client_auth auth;
};

static struct str text(const json_t *section, const char *key)
{
        return json_str(json_object_get(section, key));
}

static void take_section(struct https *h, const json_t *section, bool enabled)
{
        json_int_t auth = json_integer_value(json_object_get(section, "client_auth_tls"));
        if (enabled && h->cert.n == 0) {
                h->cert = text(section, "server_crt");
                h->key = text(section, "server_key");
        }
        if (h->ca.n == 0 && auth >= TLS_AUTH_VERIFY_IF_GIVEN)
                h->ca = text(section, "client_ca_tls");
        if (auth > h->auth)
                h->auth = (enum tls_client_auth)MIN(auth, (json_int_t)TLS_AUTH_REQUIRE_VERIFIED);
}

/* With a certificate in net.http.pub, the rest of net.http is about AIStore's ports between nodes. */
static void take(struct https *h, const json_t *http)
{
        const json_t *pub = json_object_get(http, "pub");
        bool enabled = json_is_true(json_object_get(http, "use_https"));
        take_section(h, pub, enabled);
        if (text(pub, "server_crt").n == 0)
                take_section(h, http, enabled);
}

static struct err *choose(const struct settings *s, const json_t *copy, struct https *ret)
{
        const json_t *file = json_object_get(json_object_get(s->cluster, "net"), "http");
        *ret = (struct https){ s->tls_cert, s->tls_key, s->tls_client_ca,
                               s->tls_client_ca.n > 0 ? TLS_AUTH_VERIFY_IF_GIVEN : TLS_AUTH_NONE };
        take(ret, file);
        take(ret, copy);
        if (s->tls_client_auth.n == 0)
                return NULL;
        if (str_eq(s->tls_client_auth, STR("off")))
                ret->auth = TLS_AUTH_NONE;
        else if (str_eq(s->tls_client_auth, STR("optional")))
                ret->auth = TLS_AUTH_VERIFY_IF_GIVEN;
        else if (str_eq(s->tls_client_auth, STR("required")))
                ret->auth = TLS_AUTH_REQUIRE_VERIFIED;
        else
                return err_new(ERR_INVALID,
                               "--tls-client-auth: expecting required, optional or off");
        return NULL;
}

/* *ret stays null if there is no copy. A damaged copy is rewritten by https_save(). */
static void read_copy(const char *home, char path[static PATH_MAX], json_t **ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        if (home == NULL)
                return;
        snprintf(path, PATH_MAX, "%s/" COPY, home);
        struct err *e = file_read_all(AT_FDCWD, path, COPY_MAX, &b);
        err_free(e != NULL ? e : json_parse(buf_str(&b), COPY_MAX, ret));
}

static void use_kernel_tls(bool has_https)
{
        if (!has_https) {
                log_warn(
                        "--kernel-tls has no effect: it requires --tls-cert or net.http.use_https");
                return;
        }
        tls_kernel_enable();
        const char *problem = tls_kernel_problem();
        if (problem != NULL)
                log_warn("kernel TLS is unavailable, because %s; OpenSSL encrypts "
                         "instead. " TLS_KERNEL_ADVICE,
                         problem);
}

struct err *https_open(const struct settings *s, const char *home, struct renewal *renewal,
                       struct tls_ctx **ret)
{
        AUTO_JSON json_t *copy = NULL;
        char path[PATH_MAX];
        struct https h;
        read_copy(home, path, &copy);
        TRY(choose(s, copy, &h));
        if (h.auth >= TLS_AUTH_VERIFY_IF_GIVEN &&
            (h.ca.n == 0 || (h.cert.n == 0 && s->tls_client_auth.n > 0)))
                return err_new(ERR_INVALID, "verifying client certificates requires --tls-cert and "
                                            "--tls-client-ca, or net.http.client_ca_tls");
        if (h.cert.n == 0 && h.auth != TLS_AUTH_NONE)
                log_warn("no client certificates are required: net.http.client_auth_tls applies "
                         "only with net.http.use_https or --tls-cert");
        if (s->kernel_tls)
                use_kernel_tls(h.cert.n > 0);
        if (h.cert.n == 0)
                return NULL;
        renewal_init(renewal, (struct str[]){ h.cert, h.key, h.ca });
        struct err *e = tls_server_new(h.cert.p, h.key.n > 0 ? h.key.p : "", ret);
        TRY(s->tls_cert.n > 0
                    ? e
                    : err_wrap(e,
                               "net.http.use_https (--tls-cert and --tls-key override its files)"));
        if (h.auth == TLS_AUTH_NONE)
                return NULL;
        return err_wrap(tls_server_ask(*ret, h.auth, h.ca.p), "%s",
                        s->tls_client_ca.n > 0
                                ? "--tls-client-ca"
                                : "net.http.client_ca_tls (--tls-client-ca overrides it)");
}

bool https_requires_certificates(const struct settings *s, const char *home)
{
        AUTO_JSON json_t *copy = NULL;
        char path[PATH_MAX];
        struct https h;
        read_copy(home, path, &copy);
        AUTO_ERR struct err *e = choose(s, copy, &h);
        return e == NULL && h.cert.n > 0 && h.auth == TLS_AUTH_REQUIRE_VERIFIED;
}

static json_t *section_of(const struct config *c, const char *section)
{
        static const char *const files[] = { "server_crt", "server_key", "client_ca_tls" };
        char key[64];
        snprintf(key, sizeof(key), "%s.client_auth_tls", section);
        json_t *j = json_pack("{s:I}", "client_auth_tls", (json_int_t)config_int(c, key));
        for (size_t i = 0; i < ARRAY_LEN(files); i++) {
                snprintf(key, sizeof(key), "%s.%s", section, files[i]);
                json_object_set_new(j, files[i], json_string(config_str(c, key)));
        }
        return j;
}

struct err *https_save(const struct settings *s, const char *home, const struct config *c,
                       bool *ret_changed)
{
        AUTO_JSON json_t *old = NULL, *now = section_of(c, "net.http");
        char path[PATH_MAX];
        struct https a, b;
        json_object_set_new(now, "pub", section_of(c, "net.http.pub"));
        json_object_set_new(now, "use_https",
                            json_boolean(config_bool_at(c, CONFIG_O_NET_HTTP_USE_HTTPS)));
        read_copy(home, path, &old);
        TRY(choose(s, old, &a));
        TRY(choose(s, now, &b));
        bool same = str_eq(a.cert, b.cert) && str_eq(a.key, b.key) && str_eq(a.ca, b.ca) &&
                    a.auth == b.auth;
        *ret_changed = !same && a.cert.n + b.cert.n > 0;
        if (same)
                return NULL;
        AUTO_FREE char *data = json_dumps(now, JSON_COMPACT);
        return data != NULL ? file_replace(AT_FDCWD, path, str_of(data), 0600)
                            : err_static(ERR_NO_MEMORY);
}
