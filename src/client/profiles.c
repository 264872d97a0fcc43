/* client/profiles.c: see profiles.h. */
#include "client/profiles.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "os/file.h"

#define FILE_MAX ((size_t)4 << 20)

const char *profiles_variable(const char *name)
{
        const char *value = getenv(name);
        return value && value[0] ? value : NULL;
}

const char *profiles_endpoint_variable(void)
{
        const char *own = profiles_variable("ORLOP_ENDPOINT");
        return own ? own : profiles_variable("AIS_ENDPOINT");
}

const char *profiles_ais_token(void)
{
        const char *token = profiles_variable("AIS_AUTHN_TOKEN"),
                   *copy = profiles_variable(PROFILES_TOKEN_COPY);
        return token && copy && str_eq(str_of(token), str_of(copy)) ? NULL : token;
}

const char *profiles_token_variable(void)
{
        if (profiles_variable("ORLOP_TOKEN"))
                return "ORLOP_TOKEN";
        if (profiles_ais_token())
                return "AIS_AUTHN_TOKEN";
        return profiles_variable("AIS_AUTHN_TOKEN_FILE") ? "AIS_AUTHN_TOKEN_FILE" : NULL;
}

static struct str without_slash(const char *url)
{
        struct str s = str_of(url);
        s.n -= str_ends(s, STR("/"));
        return s;
}

bool profiles_key_applies(const char *endpoint)
{
        const char *own = profiles_endpoint_variable();
        if (profiles_variable(PROFILES_KEY_IGNORED) || (!own && profiles_variable("ORLOP_PROFILE")))
                return false;
        return !endpoint || !endpoint[0] ||
               str_eq(without_slash(endpoint), without_slash(own ? own : DEFAULT_ENDPOINT));
}

bool profiles_locate(struct profiles_place *ret)
{
        const char *xdg = profiles_variable("XDG_CONFIG_HOME"),
                   *base = xdg ? xdg : profiles_variable("HOME");
        if (!base)
                return false;
        snprintf(ret->dir, sizeof(ret->dir), "%s%s/orlop", base, xdg ? "" : "/.config");
        snprintf(ret->path, sizeof(ret->path), "%s/profiles.json", ret->dir);
        return true;
}

/* A service account may have no home, or another user's. It has no profiles then. */
struct err *profiles_load(json_t **ret)
{
        AUTO_BUF struct buf text = BUF_INIT;
        struct profiles_place at = { .path = "" };
        if (profiles_locate(&at) && access(at.path, F_OK) == 0)
                TRY_WRAP(file_read_secret(at.path, FILE_MAX, &text), "%s", at.path);
        TRY_WRAP(json_parse_file(text.n > 0 ? buf_str(&text) : STR("{}"), FILE_MAX, ret), "%s",
                 at.path);
        return json_is_object(*ret) ? NULL
                                    : err_new(ERR_MALFORMED, "%s: expected a JSON object", at.path);
}

static json_t *profile(const json_t *doc, const char *name)
{
        return name ? json_object_get(json_object_get(doc, "profiles"), name) : NULL;
}

struct err *profiles_named(const json_t *doc, const char *name, json_t **ret)
{
        *ret = profile(doc, name);
        if (json_string_length(json_object_get(*ret, "endpoint")) > 0)
                return NULL;
        return err_new(ERR_INVALID,
                       "there is no profile \"%s\": \"orlop profile ls\" lists them, and \"orlop "
                       "profile set\" creates one",
                       name);
}

static struct str next_url(struct str *list)
{
        struct str url = str_trim(str_cut(list, ','));
        url.n -= str_ends(url, STR("/"));
        return url;
}

/* Whether each URL of `wanted` is one of `saved`. */
static bool covers(struct str saved, struct str wanted)
{
        bool found = false;
        while (wanted.n > 0) {
                struct str url = next_url(&wanted);
                found = false;
                for (struct str rest = saved; rest.n > 0 && !found;)
                        found = str_eq(next_url(&rest), url);
                if (!found)
                        break;
        }
        return found;
}

static const json_t *if_covers(const json_t *entry, const char *endpoint)
{
        return covers(json_str(json_object_get(entry, "endpoint")), str_of(endpoint)) ? entry
                                                                                      : NULL;
}

static const json_t *login_without_profile(const json_t *doc, const char *endpoint)
{
        json_t *all = json_object_get(doc, "endpoints"), *entry = json_object_get(all, endpoint);
        const char *saved;
        if (json_object_get(entry, "token"))
                return entry;
        json_object_foreach (all, saved, entry)
                if (json_object_get(entry, "token") && covers(str_of(saved), str_of(endpoint)))
                        return entry;
        return NULL;
}

/* A profile that is not selected is never used: it may be that of an administrator. */
const json_t *profiles_for_endpoint(const json_t *doc, const char *endpoint)
{
        const char *usual = json_string_value(json_object_get(doc, "default"));
        const json_t *entry = if_covers(profile(doc, profiles_variable("ORLOP_PROFILE")), endpoint);
        if (!entry)
                entry = login_without_profile(doc, endpoint);
        return entry ? entry : if_covers(profile(doc, usual), endpoint);
}
