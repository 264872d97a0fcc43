/* flow/site/issuers.c: see issuers.h. */
#include "flow/site/issuers.h"

#include "flow/own/teams.h"

/* The keys of an issuer's key file, or null. The caller json_decref()s. */
static json_t *keys_of(const json_t *issuer)
{
        AUTO_JSON json_t *file = NULL;
        err_free(json_parse_file(json_str(json_object_get(issuer, "keys")), SIZE_MAX, &file));
        return json_incref(json_object_get(file, "keys"));
}

static bool have_different_keys(const json_t *issuer, const json_t *other)
{
        AUTO_JSON json_t *ours = keys_of(issuer), *theirs = keys_of(other);
        const json_t *a, *b;
        size_t i, k;
        json_array_foreach (ours, i, a)
                json_array_foreach (theirs, k, b)
                        if (json_equal(json_object_get(a, "n"), json_object_get(b, "n")) ||
                            json_equal(json_object_get(a, "x"), json_object_get(b, "x")))
                                return false;
        return ours != NULL && theirs != NULL;
}

static bool has_same(const json_t *a, const json_t *b, const char *member)
{
        return json_equal(json_object_get(a, member), json_object_get(b, member));
}

/* Kubernetes clusters often have the same URL. Only their keys tell their tokens apart. */
bool flow_issuers_collide(const json_t *issuer, const json_t *other)
{
        return has_same(issuer, other, "url") && !have_different_keys(issuer, other);
}

/* An issuer keeps its time of creation when its keys are replaced. */
static bool is_same_provider(const json_t *issuer, const json_t *other)
{
        return has_same(issuer, other, "created") || flow_issuers_collide(issuer, other);
}

static bool is_issuer(const char *key)
{
        return str_starts(str_of(key), STR(ISSUER_DOC));
}

static const char *name_of(const char *key)
{
        return key + strlen(ISSUER_DOC);
}

struct err *flow_issuers_of(json_t *accounts, json_t **ret)
{
        const char *key;
        json_t *doc;
        *ret = json_object();
        json_object_foreach (accounts, key, doc)
                if ((is_issuer(key) || json_object_get(doc, "groups") != NULL) &&
                    json_object_set(*ret, key, doc) != 0)
                        return err_static(ERR_NO_MEMORY);
        return NULL;
}

/* The key of the issuer with this name, or of the default issuer if name.p is null; otherwise null. */
static const char *find(json_t *accounts, struct str name)
{
        const char *key;
        json_t *doc;
        json_object_foreach (accounts, key, doc)
                if (is_issuer(key) &&
                    (name.p != NULL ? str_eq(name, str_of(name_of(key)))
                                    : json_is_true(json_object_get(doc, "default"))))
                        return key;
        return NULL;
}

static struct err *check_provider(const char *own_key, const json_t *own, const json_t *other)
{
        if (!json_is_object(other) || is_same_provider(own, other))
                return NULL;
        return err_new(ERR_EXISTS,
                       "issuer %s of the receiving cluster is another provider, so rights would "
                       "pass to the wrong people: "
                       "run `orlop issuer rm %s` there, and remove its groups from the roles",
                       name_of(own_key), name_of(own_key));
}

/* `name` is a person or a group: "ISSUER:NAME", or any other text for the default issuer. */
static struct err *check_name(json_t *own, json_t *incoming, struct str name)
{
        struct str issuer = str_find(name, ':') >= 0 ? str_cut(&name, ':') : STR_NONE;
        if (find(own, issuer) == NULL && find(incoming, issuer) == NULL)
                issuer = STR_NONE;
        const char *ours = find(own, issuer);
        return ours == NULL ? NULL
                            : check_provider(ours, json_object_get(own, ours),
                                             json_object_get(incoming, find(incoming, issuer)));
}

static struct err *check_groups(json_t *own, json_t *incoming, const json_t *role)
{
        const json_t *group;
        size_t i;
        json_array_foreach (json_object_get(role, "groups"), i, group)
                TRY(check_name(own, incoming, json_str(group)));
        return NULL;
}

static struct err *check_issuer(json_t *own, const char *key, json_t *doc)
{
        AUTO_JSON json_t *alone = json_pack("{s:O}", key, doc);
        const char *own_key;
        json_t *other;
        if (alone == NULL)
                return err_static(ERR_NO_MEMORY);
        json_object_foreach (own, own_key, other) {
                if (!is_issuer(own_key))
                        TRY(check_groups(own, alone, other));
                else if (strcmp(own_key, key) == 0)
                        TRY(check_provider(own_key, other, doc));
                else if (flow_issuers_collide(doc, other))
                        return err_new(
                                ERR_EXISTS,
                                "it would accept the tokens of issuer %s of the receiving cluster: "
                                "first run `orlop issuer rm %s` there",
                                name_of(own_key), name_of(own_key));
        }
        return NULL;
}

struct err *flow_issuers_check(json_t *own, json_t *incoming, const char *key)
{
        json_t *doc = json_object_get(incoming, key);
        if (!json_is_object(doc))
                return NULL;
        if (is_issuer(key))
                return check_issuer(own, key, doc);
        if (str_starts(str_of(key), STR(PERSON_DOC)))
                return check_name(own, incoming, str_of(key + strlen(PERSON_DOC)));
        return check_groups(own, incoming, doc);
}
