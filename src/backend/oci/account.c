/* backend/oci/account.c: who this node is at OCI: a user's key, by the file of Oracle's tools or by single values,
 * which stand before it; or a principal (principal.c). */
#include "backend/oci/oci.h"

#include "backend/common/ini.h"
#include "os/file.h"
#include "os/signing_key.h"

#define FILE_MAX ((size_t)256 * 1024)
#define REREAD_S 3600

struct reading {
        struct str section;
        struct arena *arena;
        struct oci_settings *settings;
};

static struct err *take_line(void *arg, const struct ini_line *line)
{
        const struct reading *r = arg;
        struct oci_settings *s = r->settings;
        const struct {
                const char *key;
                struct str *value;
        } keys[] = { { "user", &s->user },     { "tenancy", &s->tenancy },   { "fingerprint", &s->fingerprint },
                     { "region", &s->region }, { "key_file", &s->key_file } };
        if (line->value.n == 0 || line->parent.n > 0 || !str_eq(line->section, r->section))
                return NULL;
        for (size_t i = 0; i < ARRAY_LEN(keys); i++)
                if (str_eq_nocase(line->key, str_of(keys[i].key))) {
                        *keys[i].value = str_arena(r->arena, line->value);
                        return keys[i].value->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
                }
        return NULL;
}

struct err *oci_settings_read(struct str file, struct str section, struct arena *a, struct oci_settings *ret)
{
        *ret = (struct oci_settings){ STR(""), STR(""), STR(""), STR(""), STR("") };
        TRY(ini_read(file, take_line, &(struct reading){ STR("DEFAULT"), a, ret }));
        return ini_read(file, take_line, &(struct reading){ section, a, ret });
}

/* People write "~/…" there. */
static struct str at_home(struct str path, struct str home, struct arena *a)
{
        if (!str_starts(path, STR("~/")) || home.n == 0)
                return str_arena(a, path);
        return str_printf(a, STR_FMT STR_FMT, STR_ARG(home), STR_ARG(str_skip(path, 1)));
}

static void split(struct str text, struct oci_who *ret)
{
        ret->key_id = str_cut(&text, '\n');
        ret->tenancy = str_cut(&text, '\n');
        ret->region = str_cut(&text, '\n');
        ret->pem = text;
}

struct err *oci_who(struct backends *be, struct arena *a, struct oci_who *ret, struct str *ret_token)
{
        struct oci *oci = be->oci;
        TRY(token_get(&oci->token, oci->principal, be, a, ret_token));
        split(*ret_token, ret);
        return NULL;
}

/* How we are known, unless as a user. Null: as one. */
static struct err *choose_principal(const struct backend_oci *o, token_fetch_fn **ret)
{
        bool machine = str_eq(o->auth, STR("instance_principal")), resource = str_eq(o->auth, STR("resource_principal"));
        bool pod = str_eq(o->auth, STR("oke_workload_identity")), user = o->auth.n == 0 || str_eq(o->auth, STR("api_key"));
        if (machine && o->metadata.n == 0)
                return err_new(ERR_INVALID, "OCI_CLI_AUTH=instance_principal requires --cloud-identity oci");
        if (resource && (o->session.n == 0 || o->session_key.n == 0))
                return err_new(ERR_INVALID, "OCI_RESOURCE_PRINCIPAL_RPST or _PRIVATE_PEM is not set");
        if (pod && o->pod_host.n == 0)
                return err_new(ERR_INVALID, "KUBERNETES_SERVICE_HOST is not set");
        if (!machine && !resource && !pod && !user)
                return err_new(ERR_INVALID, "OCI_CLI_AUTH: \"" STR_FMT "\" is not supported", STR_ARG(o->auth));
        machine |= o->auth.n == 0 && o->metadata.n > 0 && o->config.n == 0 && o->user.n == 0;
        *ret = machine ? oci_machine : resource ? oci_resource : pod ? oci_pod : NULL;
        return NULL;
}

static struct err *set_endpoint(struct oci *oci, struct str url)
{
        struct http_endpoint at;
        while (url.n > 0 && url.p[url.n - 1] == '/')
                url.n--;
        oci->endpoint = url;
        return url.n > 0 ? http_endpoint_parse(url, &at) : NULL;
}

static struct err *keep_options(struct oci *oci, const struct backend_oci *o)
{
        oci->o = *o;
        struct str *const texts[] = { &oci->o.region,   &oci->o.endpoint, &oci->o.compartment, &oci->o.metadata, &oci->o.federation,
                                      &oci->o.session, &oci->o.session_key, &oci->o.pod_host, &oci->o.pod_ca, &oci->o.pod_token,
                                      &oci->o.config, &oci->o.profile, &oci->o.user, &oci->o.tenancy, &oci->o.fingerprint, &oci->o.key,
                                      &oci->o.key_file, &oci->o.home };
        TRY(backend__keep(&oci->arena, texts, ARRAY_LEN(texts)));
        oci->compartment = oci->o.compartment;
        return set_endpoint(oci, oci->o.endpoint);
}

/* ---- a user ---- */

static struct err *add_key(const struct backend_oci *o, struct str file_says, struct buf *ret)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 512, 0);
        struct str path = at_home(backend__first(o->key_file, file_says), o->home, &a);
        if (o->key.n > 0) {
                buf_adds(ret, o->key);
                return buf_err(ret);
        }
        if (path.n == 0)
                return err_new(ERR_INVALID, "there is no private key (key_file)");
        return err_wrap(file_read_all(AT_FDCWD, path.p, FILE_MAX, ret), "%s", path.p);
}

/* Appends the user's identity in the format of oci.token. */
static struct err *read_user(const struct backend_oci *o, struct buf *ret)
{
        AUTO_BUF struct buf text = BUF_INIT;
        struct str section = backend__first(o->profile, STR("DEFAULT"));
        if (o->config.n > 0) {
                struct err *e = file_read_all(AT_FDCWD, o->config.p, FILE_MAX, &text);
                if (e != NULL && (err_code(e) != ERR_NOT_FOUND || o->user.n == 0))
                        return err_wrap(e, "%s", o->config.p);
                err_free(e);
        }
        AUTO_ARENA struct arena a;
        struct oci_settings file;
        arena_init(&a, 1024, 0);
        TRY_WRAP(oci_settings_read(buf_str(&text), section, &a, &file), "%s", o->config.p);
        struct str user = backend__first(o->user, file.user);
        struct str tenancy = backend__first(o->tenancy, file.tenancy);
        struct str print = backend__first(o->fingerprint, file.fingerprint);
        if (user.n == 0 || tenancy.n == 0 || print.n == 0)
                return err_new(ERR_INVALID, "%s is not set", user.n == 0 ? "user" : tenancy.n == 0 ? "tenancy" : "fingerprint");
        buf_printf(ret, STR_FMT "/" STR_FMT "/" STR_FMT "\n" STR_FMT "\n" STR_FMT "\n", STR_ARG(tenancy), STR_ARG(user), STR_ARG(print),
                   STR_ARG(tenancy), STR_ARG(backend__first(o->region, file.region)));
        return add_key(o, file.key_file, ret);
}

/* A user's key is treated as a token, so that the files are read again when OCI refuses it. */
static struct err *fetch_user(void *arg, struct buf *ret_text, int64_t *ret_seconds)
{
        const struct backends *be = arg;
        *ret_seconds = REREAD_S;
        return read_user(&be->oci->o, ret_text);
}

/* Checks the files, and parses the key once for all requests. */
static struct err *set_user(struct oci *oci)
{
        AUTO_BUF struct buf text = BUF_INIT;
        struct oci_who who;
        oci->principal = fetch_user;
        TRY(read_user(&oci->o, &text));
        split(buf_str(&text), &who);
        oci->pem = str_arena(&oci->arena, who.pem);
        struct err *e = signing_key_new(who.pem, STR("RS256"), &oci->key);
        explicit_bzero(text.p, text.n);
        return err_wrap(e, "the private key (one with a passphrase cannot be used)");
}

static struct err *set_up(struct oci *oci, const struct backend_oci *o)
{
        TRY(choose_principal(o, &oci->principal));
        TRY(keep_options(oci, o));
        return oci->principal != NULL ? NULL : set_user(oci);
}

struct err *oci_new(const struct backend_oci *o, struct oci **ret)
{
        *ret = NULL;
        if (o->config.n == 0 && o->user.n == 0 && o->auth.n == 0 && o->metadata.n == 0)
                return NULL;
        struct oci *oci = calloc(1, sizeof(*oci));
        if (oci == NULL)
                return err_static(ERR_NO_MEMORY);
        arena_init(&oci->arena, 1024, 0);
        token_init(&oci->token);
        mutex_init(&oci->lock, "oci", RANK_LEAF);
        struct err *e = set_up(oci, o);
        if (e == NULL)
                *ret = oci;
        else
                oci_free(oci);
        return err_wrap(e, "OCI");
}

void oci_free(struct oci *oci)
{
        if (oci == NULL)
                return;
        signing_key_free(oci->key);
        token_fini(&oci->token);
        mutex_fini(&oci->lock);
        arena_fini(&oci->arena);
        free(oci);
}
