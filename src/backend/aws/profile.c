/* backend/aws/profile.c: the files that AWS's tools read, ~/.aws/credentials and ~/.aws/config.
 *
 * Keys can be in any case. In the config file a profile's section is called "profile NAME", except for "default".
 * Sections "services NAME" and "sso-session NAME" are stored like profiles, under their whole title. */
#include "backend/aws/aws.h"

#include "backend/common/ini.h"
#include "os/file.h"

#define FILE_MAX ((size_t)1 << 20)

static const struct {
        const char *parent, *key;
        size_t offset;
} keys[] = {
        { "", "aws_access_key_id", offsetof(struct profile, access_key) },
        { "", "aws_secret_access_key", offsetof(struct profile, secret_key) },
        { "", "aws_session_token", offsetof(struct profile, session_token) },
        { "", "aws_security_token", offsetof(struct profile, session_token) },
        { "", "region", offsetof(struct profile, region) },
        { "", "endpoint_url", offsetof(struct profile, endpoint) },
        { "", "ca_bundle", offsetof(struct profile, ca_bundle) },
        { "", "services", offsetof(struct profile, services) },
        { "s3", "endpoint_url", offsetof(struct profile, s3_endpoint) },
        { "s3", "addressing_style", offsetof(struct profile, addressing) },
        { "sts", "endpoint_url", offsetof(struct profile, sts_endpoint) },
        { "", "role_arn", offsetof(struct profile, role) },
        { "", "role_session_name", offsetof(struct profile, session_name) },
        { "", "external_id", offsetof(struct profile, external_id) },
        { "", "source_profile", offsetof(struct profile, source) },
        { "", "credential_source", offsetof(struct profile, credential_source) },
        { "", "web_identity_token_file", offsetof(struct profile, token_file) },
        { "", "credential_process", offsetof(struct profile, process) },
        { "", "sso_session", offsetof(struct profile, sso_session) },
        { "", "sso_start_url", offsetof(struct profile, sso_start_url) },
        { "", "sso_region", offsetof(struct profile, sso_region) },
        { "", "sso_account_id", offsetof(struct profile, sso_account) },
        { "", "sso_role_name", offsetof(struct profile, sso_role) },
        { "", "mfa_serial", offsetof(struct profile, mfa_serial) },
        { "", "login_session", offsetof(struct profile, login_session) },
};

const struct profile *profiles_find_section(const struct profiles *p, struct str kind, struct str name)
{
        for (unsigned i = 0; i < p->n; i++)
                if (str_starts(p->list[i].name, kind) && str_eq(str_skip(p->list[i].name, kind.n), name))
                        return &p->list[i];
        return NULL;
}

const struct profile *profiles_find(const struct profiles *p, struct str name)
{
        return profiles_find_section(p, STR(""), name);
}

static struct err *add_profile(struct profiles *p, struct str name, struct profile **ret)
{
        if (p->n == p->room) {
                unsigned room = MAX(2 * p->room, 8u);
                struct profile *list = arena_alloc(&p->arena, room * sizeof(*list));
                if (list == NULL)
                        return err_static(ERR_NO_MEMORY);
                if (p->n > 0)
                        memcpy(list, p->list, p->n * sizeof(*list));
                p->list = list;
                p->room = room;
        }
        p->list[p->n] = (struct profile){ .name = str_arena(&p->arena, name) };
        if (p->list[p->n].name.p == NULL)
                return err_static(ERR_NO_MEMORY);
        *ret = &p->list[p->n++];
        return NULL;
}

static struct err *section(struct profiles *p, struct str name, unsigned number, struct profile **ret)
{
        if (str_starts(name, STR("profile ")))
                name = backend__unquote(str_skip(name, 8));
        *ret = (struct profile *)profiles_find(p, name);
        if (*ret == NULL && p->n == PROFILES_MAX)
                return err_new(ERR_INVALID, "line %u: more than %u profiles", number, PROFILES_MAX);
        return *ret != NULL ? NULL : add_profile(p, name, ret);
}

static struct err *set(struct profiles *p, struct profile *at, struct str parent, struct str key, struct str value)
{
        for (size_t i = 0; i < ARRAY_LEN(keys); i++)
                if (str_eq_nocase(key, str_of(keys[i].key)) && str_eq_nocase(parent, str_of(keys[i].parent))) {
                        struct str copy = str_arena(&p->arena, value);
                        if (copy.p == NULL)
                                return err_static(ERR_NO_MEMORY);
                        *(struct str *)((char *)at + keys[i].offset) = copy;
                }
        return NULL;
}

struct reading {
        struct profiles *profiles;
        struct profile *at;
};

static struct err *take_line(void *arg, const struct ini_line *line)
{
        struct reading *r = arg;
        return line->is_header ? section(r->profiles, line->section, line->number, &r->at)
                               : set(r->profiles, r->at, line->parent, line->key, line->value);
}

struct err *profiles_read(struct profiles *p, struct str text)
{
        return ini_read(text, take_line, &(struct reading){ .profiles = p });
}

static struct err *read_profiles(struct profiles *p, struct str path)
{
        AUTO_BUF struct buf text = BUF_INIT;
        if (path.n == 0)
                return NULL;
        struct err *e = file_read_all(AT_FDCWD, path.p, FILE_MAX, &text);
        if (e == NULL)
                e = profiles_read(p, buf_str(&text));
        if (text.n > 0)
                explicit_bzero(text.p, text.n);
        if (err_code(e) != ERR_NOT_FOUND)
                return e != NULL ? err_wrap(e, "%s", path.p) : NULL;
        err_free(e);
        return NULL;
}

struct err *aws_read_files(const struct backend_options *o, struct profiles *p)
{
        TRY(read_profiles(p, o->config));
        return read_profiles(p, o->credentials);
}
