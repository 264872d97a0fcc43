/* api/users/issuer_keys.c: see issuer_keys.h. */
#include "api/users/issuer_keys.h"

#include "flow/accounts/member.h"
#include "os/clock.h"
#include "os/date.h"

#define RENEW_NS (86400 * NS_PER_SEC)
#define USABLE_NS (7 * RENEW_NS) /* an older set may have keys that the issuer has withdrawn */

static struct err *load_within(struct cluster *c, const struct issuer *issuer, int64_t age_ns,
                               json_t **ret)
{
        AUTO_JSON json_t *doc = NULL;
        struct str name = issuer->name;
        *ret = NULL;
        if (name.n == 0)
                return NULL;
        TRY(users_get(c, USERS_ISSUER_KEYS, name, &doc));
        if (str_eq(member_text(doc, "url"), issuer->url) &&
            str_eq(member_text(doc, "ca"), issuer->ca) &&
            date_is_within(json_integer_value(json_object_get(doc, "fetched")), age_ns))
                *ret = json_incref(json_object_get(doc, "keys"));
        return NULL;
}

struct err *issuer_keys_load(struct cluster *c, const struct issuer *issuer, json_t **ret)
{
        return load_within(c, issuer, USABLE_NS, ret);
}

struct err *issuer_keys_save(struct cluster *c, const struct issuer *issuer, json_t *keys)
{
        AUTO_JSON json_t *stored = NULL;
        struct str name = issuer->name;
        if (name.n == 0)
                return NULL;
        TRY(load_within(c, issuer, RENEW_NS, &stored));
        if (json_equal(stored, keys))
                return NULL;
        AUTO_JSON json_t *doc =
                json_pack("{s:s, s:s*, s:I, s:O}", "url", issuer->url.p, "ca", issuer->ca.p,
                          "fetched", (json_int_t)date_now_ns(), "keys", keys);
        return doc != NULL ? users_put(c, USERS_ISSUER_KEYS, name, doc) : err_static(ERR_NO_MEMORY);
}
