/* flow/accounts/issuer.c: see issuer.h. */
#include "flow/accounts/issuer.h"

#include "flow/accounts/member.h"

static int64_t lifetime(const json_t *doc, const char *member)
{
        return json_object_get(doc, member) != NULL ? member_number(doc, member)
                                                    : ISSUER_LIFETIME_UNSET;
}

struct issuer flow_issuer_decode(struct str name, const json_t *doc)
{
        const json_t *audience = json_object_get(doc, "audience");
        struct str claim = member_text(doc, "name_claim"), client = member_text(doc, "client");
        if (client.p == NULL && name.n > 0)
                client = json_str(json_array_get(audience, 0));
        return (struct issuer){ .doc = doc,
                                .name = name,
                                .url = member_text(doc, "url"),
                                .keys = member_text(doc, "keys"),
                                .created_ns = member_number(doc, "created"),
                                .prefix = member_text(doc, "prefix"),
                                .name_claim = claim.n > 0 ? claim.p : "sub",
                                .has_name_claim = claim.n > 0,
                                .is_default = member_flag(doc, "default"),
                                .reserves = member_flag(doc, "reserves"),
                                .audience = audience,
                                .groups_claims = json_object_get(doc, "groups_claims"),
                                .admin_group = member_text(doc, "admin_group"),
                                .ca = member_text(doc, "ca"),
                                .client = client,
                                .client_secret = member_text(doc, "client_secret"),
                                .scope = member_text(doc, "scope"),
                                .key_lifetime_ns = lifetime(doc, "key_lifetime"),
                                .login_lifetime_ns = lifetime(doc, "login_lifetime") };
}

bool flow_is_issuer(const char *key)
{
        return str_starts(str_of(key), STR(ISSUER_DOC));
}

struct issuer flow_issuer_at(const char *key, const json_t *doc)
{
        ASSERT(flow_is_issuer(key));
        return flow_issuer_decode(str_of(key + strlen(ISSUER_DOC)), doc);
}

/* The keys of an issuer's key file, or null. The caller json_decref()s. */
static json_t *keys_of(const struct issuer *issuer)
{
        AUTO_JSON json_t *file = NULL;
        err_free(json_parse_file(issuer->keys, SIZE_MAX, &file));
        return json_incref(json_object_get(file, "keys"));
}

static bool have_different_keys(const struct issuer *issuer, const struct issuer *other)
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

/* Kubernetes clusters often have the same URL. Only their keys tell their tokens apart. */
bool flow_issuers_collide(const struct issuer *a, const struct issuer *b)
{
        return a->url.n > 0 && str_eq(a->url, b->url) && !have_different_keys(a, b);
}

bool flow_issuers_are_one_provider(const struct issuer *a, const struct issuer *b)
{
        return (a->created_ns != 0 && a->created_ns == b->created_ns) || flow_issuers_collide(a, b);
}

/* The documents are compared, so that a setting of a later release counts too. */
bool flow_issuers_agree(const struct issuer *a, const struct issuer *b)
{
        static const char *const history[] = { "created", "revived", "default", "reserves" };
        AUTO_JSON json_t *ours = json_deep_copy(a->doc), *theirs = json_deep_copy(b->doc);
        for (size_t i = 0; i < ARRAY_LEN(history); i++) {
                json_object_del(ours, history[i]);
                json_object_del(theirs, history[i]);
        }
        return json_is_object(ours) && json_equal(ours, theirs);
}
