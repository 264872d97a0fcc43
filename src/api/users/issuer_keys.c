/* api/users/issuer_keys.c: see issuer_keys.h. */
#include "api/users/issuer_keys.h"

#include "os/clock.h"
#include "os/date.h"

#define RENEW_NS (86400 * NS_PER_SEC)
#define USABLE_NS (7 * RENEW_NS) /* an older set may have keys that the issuer has withdrawn */

static bool has_same(const json_t *a, const json_t *b, const char *member)
{
        return str_eq(json_str(json_object_get(a, member)), json_str(json_object_get(b, member)));
}

static struct err *load_within(struct cluster *c, const json_t *issuer, int64_t age_ns,
                               json_t **ret)
{
        AUTO_JSON json_t *doc = NULL;
        struct str name = json_str(json_object_get(issuer, "name"));
        *ret = NULL;
        if (name.n == 0)
                return NULL;
        TRY(users_get(c, USERS_ISSUER_KEYS, name, &doc));
        if (has_same(doc, issuer, "url") && has_same(doc, issuer, "ca") &&
            date_is_within(json_integer_value(json_object_get(doc, "fetched")), age_ns))
                *ret = json_incref(json_object_get(doc, "keys"));
        return NULL;
}

struct err *issuer_keys_load(struct cluster *c, const json_t *issuer, json_t **ret)
{
        return load_within(c, issuer, USABLE_NS, ret);
}

struct err *issuer_keys_save(struct cluster *c, const json_t *issuer, json_t *keys)
{
        AUTO_JSON json_t *stored = NULL;
        struct str name = json_str(json_object_get(issuer, "name"));
        if (name.n == 0)
                return NULL;
        TRY(load_within(c, issuer, RENEW_NS, &stored));
        if (json_equal(stored, keys))
                return NULL;
        AUTO_JSON json_t *doc = json_pack(
                "{s:O, s:O*, s:I, s:O}", "url", json_object_get(issuer, "url"), "ca",
                json_object_get(issuer, "ca"), "fetched", (json_int_t)date_now_ns(), "keys", keys);
        return doc != NULL ? users_put(c, USERS_ISSUER_KEYS, name, doc) : err_static(ERR_NO_MEMORY);
}
