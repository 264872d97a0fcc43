/* api/users/disabled.c: see disabled.h. */
#include "api/users/disabled.h"

#include <ctype.h>

#include "api/users/external.h"
#include "api/users/index.h"
#include "api/users/people.h"
#include "base/log_limit.h"
#include "cluster/document.h"
#include "flow/accounts/holders.h"
#include "flow/accounts/mark.h"
#include "s3/policy.h"

/* ---- who a mark means ---- */

/* Whether the mark's issuer exists beside this one. They are different providers then. */
static bool is_beside(const struct issuer_list *issuers, const struct issuer *issuer,
                      const struct disabled_mark *m)
{
        for (size_t i = 0; m->issuer.n > 0 && i < issuers->n; i++) {
                const struct issuer *one = &issuers->items[i];
                if (str_eq(one->name, m->issuer) && str_eq(one->url, m->url))
                        return one != issuer;
        }
        return false;
}

/* A mark covers every issuer with its URL, except those known to be other providers. */
static bool covers(const struct issuer_list *issuers, const struct issuer *issuer,
                   const struct disabled_mark *m)
{
        if (!str_eq(m->url, issuer->url))
                return false;
        return m->others != NULL ? !flow_mark_spares(m, issuer->created_ns)
                                 : !is_beside(issuers, issuer, m);
}

/* Records in a mark's document which of the issuer's people it means. */
static struct err *describe(struct cluster *c, const struct issuer *issuer, struct str id,
                            json_t *doc)
{
        AUTO_JSON json_t *subjects = NULL;
        TRY(people_subjects(c, id, &subjects));
        bool named = issuer->name.n > 0;
        json_t *members = json_pack("{s:s, s:s*, s:O*}", "url", issuer->url.p, "claim",
                                    named ? issuer->name_claim : NULL, "subjects",
                                    named && json_array_size(subjects) > 0 ? subjects : NULL);
        return json_object_update_new(doc, members) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

/* ---- checking a token ---- */

struct search {
        struct cluster *cluster;
        const struct issuer_list *issuers;
        const struct issuer *issuer;
        const json_t *claims;
        json_t *index; /* the IDs of the marks, by each value that a claim of their person may have */
};

#define WORD_MAX 256

static struct str folded(struct str value, char buf[static WORD_MAX])
{
        size_t n = MIN(value.n, (size_t)WORD_MAX);
        for (size_t i = 0; i < n; i++)
                buf[i] = (char)tolower((unsigned char)value.p[i]);
        return (struct str){ buf, n };
}

static struct err *add_word(json_t *index, struct str value, struct str id)
{
        char buf[WORD_MAX];
        struct str word = folded(value, buf);
        if (json_object_getn(index, word.p, word.n) == NULL)
                json_object_setn_new_nocheck(index, word.p, word.n, json_array());
        return json_array_append_new(json_object_getn(index, word.p, word.n),
                                     json_stringn_nocheck(id.p, id.n)) == 0
                       ? NULL
                       : err_static(ERR_NO_MEMORY);
}

static struct err *add_words(json_t *index, const json_t *values, struct str id)
{
        for (size_t i = 0; i < json_array_size(values); i++)
                TRY(add_word(index, json_str(json_array_get(values, i)), id));
        return NULL;
}

static struct err *add_mark(json_t *index, struct str id, struct str body)
{
        AUTO_JSON json_t *doc = NULL;
        TRY(json_parse(body, SIZE_MAX, &doc));
        const struct disabled_mark m = flow_mark_decode(id, doc);
        for (size_t i = 0; i < id.n; i++)
                if (i == 0 || id.p[i - 1] == ':' || id.p[i - 1] == '#')
                        TRY(add_word(index, str_skip(id, i), id));
        TRY(add_words(index, m.subjects, id));
        return add_words(index, m.refused, id);
}

/* A name that was disabled before anybody had it as their ID may be a login name. */
static struct err *means_login(const struct search *s, const struct disabled_mark *m, bool *ret)
{
        struct str prefix = s->issuer->prefix;
        bool own = m->url.n == 0 && str_starts(m->id, prefix); /* an earlier release wrote it */
        bool seen;
        *ret = false;
        if (m->subjects != NULL || !(own || covers(s->issuers, s->issuer, m)) ||
            !people_claims_have_login(s->claims, own ? str_skip(m->id, prefix.n) : m->name))
                return NULL;
        TRY(users_has(s->cluster, USERS_GROUPS, m->id, &seen));
        *ret = !seen;
        return NULL;
}

/* Another login name must not let the person in. */
static struct err *bind_subject(const struct search *s, const struct disabled_mark *m)
{
        json_t *subject = json_object_get(s->claims, "sub");
        if (!json_is_string(subject) || flow_mark_has_refused(m, json_str(subject)))
                return NULL;
        AUTO_JSON json_t *next = json_deep_copy(m->doc);
        if (m->refused == NULL)
                json_object_set_new(next, "refused", json_array());
        if (!m->has_url)
                TRY(describe(s->cluster, s->issuer, m->id, next));
        if (json_array_append(json_object_get(next, "refused"), subject) != 0)
                return err_static(ERR_NO_MEMORY);
        return users_swap(s->cluster, USERS_DISABLED, m->id, m->doc, next);
}

static struct err *check_mark(const struct search *s, struct str id)
{
        AUTO_JSON json_t *doc = NULL;
        bool by_login;
        TRY(users_get(s->cluster, USERS_DISABLED, id, &doc));
        if (doc == NULL)
                return NULL;
        const struct disabled_mark m = flow_mark_decode(id, doc);
        TRY(means_login(s, &m, &by_login));
        if (by_login)
                log_err_limited(LOG_WARN, LOG_FOLDER, bind_subject(s, &m),
                                "cannot record who has a blocked login name");
        if (by_login || (covers(s->issuers, s->issuer, &m) &&
                         (flow_mark_has_subject(&m, json_str(json_object_get(s->claims, "sub"))) ||
                          str_eq(m.name, json_str(s3_claim(s->claims, m.claim))))))
                return err_new(ERR_UNAUTHORIZED, "the user is disabled as " STR_FMT, STR_ARG(id));
        return NULL;
}

static struct err *check_claim(const struct search *s, json_t *claim)
{
        char buf[WORD_MAX];
        struct str word = folded(json_str(claim), buf);
        const char *member;
        json_t *one;
        size_t i;
        json_object_foreach (claim, member, one)
                TRY(check_claim(s, one));
        json_array_foreach (json_object_getn(s->index, word.p, word.n), i, one)
                TRY(check_mark(s, json_str(one)));
        return NULL;
}

struct err *disabled_check(struct cluster *c, const json_t *description)
{
        static struct users_index marks = { .prefix = DISABLED_DOC, .add = add_mark };
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        AUTO_JSON json_t *index = NULL;
        json_t *claims = json_object_get(description, AUTH_CLAIM_JWT);
        const struct issuer *issuer;
        TRY(external_find_issuer(c, description, &issuers, &issuer));
        TRY(users_index_get(c, &marks, &index));
        return check_claim(&(struct search){ c, &issuers, issuer, claims, index }, claims);
}

/* ---- disabling ---- */

/* If the ID has passed from a disabled person to this issuer's, marks the former as URL#NAME.
 * issuer null: it has passed to a local user. */
static struct err *retain_former_holder(struct cluster *c, const struct issuer *issuer,
                                        struct str id)
{
        AUTO_JSON json_t *doc = NULL;
        AUTO_BUF struct buf by_url = BUF_INIT;
        TRY(users_get(c, USERS_DISABLED, id, &doc));
        const struct disabled_mark m = flow_mark_decode(id, doc);
        if (m.url.n == 0 || (issuer != NULL && str_eq(m.url, issuer->url)))
                return NULL;
        buf_printf(&by_url, STR_FMT "#" STR_FMT, STR_ARG(m.url), STR_ARG(m.name));
        TRY(buf_err(&by_url));
        return users_put(c, USERS_DISABLED, buf_str(&by_url), doc);
}

struct err *disabled_add(struct cluster *c, struct str id)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        AUTO_JSON json_t *old = NULL, *doc = json_object();
        const struct issuer *issuer;
        bool seen;
        TRY(users_get(c, USERS_DISABLED, id, &old));
        TRY(external_issuers(c, &issuers));
        TRY(external_issuer_of_id(c, &issuers, id, &issuer));
        if (old != NULL && (issuer == NULL || str_eq(flow_mark_decode(id, old).url, issuer->url)))
                return NULL;
        if (issuer == NULL)
                return users_put(c, USERS_DISABLED, id, doc);
        TRY(retain_former_holder(c, issuer, id));
        TRY(describe(c, issuer, id, doc));
        TRY(users_has(c, USERS_GROUPS, id, &seen));
        if (!seen)
                json_object_set(doc, "unseen", json_true());
        if (seen && !str_starts(id, issuer->prefix)) /* a local user would share the mark */
                TRY(flow_holder_put(c, HELD_USER, id, doc, STR_NONE));
        return users_put(c, USERS_DISABLED, id, doc);
}

/* others: as in struct disabled_mark; null unless the issuer is being removed. */
static struct err *complete(struct cluster *c, const struct issuer *issuer,
                            const struct disabled_mark *m, json_t *others)
{
        AUTO_ERR struct err *received = users_check_own(c, USERS_DISABLED, m->id);
        if (received != NULL)
                return NULL;
        AUTO_JSON json_t *next = json_deep_copy(m->doc);
        if (m->issuer.n == 0) /* an earlier release wrote it */
                TRY(describe(c, issuer, m->id, next));
        if (others != NULL && str_eq(flow_mark_decode(m->id, next).url, issuer->url))
                json_object_set(next, "others", others);
        return json_equal(m->doc, next) ? NULL : users_swap(c, USERS_DISABLED, m->id, m->doc, next);
}

struct err *disabled_retain(struct cluster *c, struct str issuer_name, bool removes)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        AUTO_JSON json_t *all = NULL, *others = json_array();
        const struct issuer *issuer = NULL;
        const char *id;
        json_t *doc;
        TRY(external_issuers(c, &issuers));
        for (size_t i = 0; i < issuers.n; i++)
                if (str_eq(issuers.items[i].name, issuer_name))
                        issuer = &issuers.items[i];
        if (issuer == NULL)
                return NULL;
        for (const struct issuer *one = issuers.items; one < issuers.items + issuers.n; one++)
                if (one != issuer && str_eq(one->url, issuer->url) &&
                    json_array_append_new(others, json_integer(one->created_ns)) != 0)
                        return err_static(ERR_NO_MEMORY);
        TRY(users_all(c, USERS_DISABLED, &all));
        json_object_foreach (all, id, doc) {
                const struct disabled_mark m = flow_mark_decode(str_of(id), doc);
                if (str_starts(m.id, issuer->prefix))
                        TRY(complete(c, issuer, &m, removes ? others : NULL));
        }
        return NULL;
}

/* ---- enabling ---- */

/* Whether a mark means the person of this issuer who has this name and these subjects. */
static bool means(const struct disabled_mark *m, const struct issuer *issuer, struct str name,
                  const json_t *subjects)
{
        for (size_t i = 0; i < json_array_size(subjects); i++)
                if (flow_mark_has_subject(m, json_str(json_array_get(subjects, i))))
                        return true;
        return str_eq(m->claim, str_of(issuer->name_claim)) && str_eq(m->name, name);
}

static struct err *remove_former(struct cluster *c, const struct issuer_list *issuers,
                                 const struct issuer *issuer, struct str id, bool *ret_any)
{
        AUTO_JSON json_t *all = NULL, *subjects = NULL;
        struct str name = str_skip(id, str_starts(id, issuer->prefix) ? issuer->prefix.n : 0);
        const char *former;
        json_t *doc;
        TRY(people_subjects(c, id, &subjects));
        if (strcmp(issuer->name_claim, "sub") == 0)
                json_array_append_new(subjects, json_stringn(name.p, name.n));
        TRY(users_all(c, USERS_DISABLED, &all));
        json_object_foreach (all, former, doc) {
                const struct disabled_mark m = flow_mark_decode(str_of(former), doc);
                if (str_eq(id, m.id) || !covers(issuers, issuer, &m) ||
                    !means(&m, issuer, name, subjects))
                        continue;
                *ret_any = true;
                bool stays = is_beside(issuers, issuer, &m); /* it is that issuer's person */
                if (stays)
                        json_array_append_new(json_object_get(doc, "others"),
                                              json_integer(issuer->created_ns));
                TRY(users_put(c, USERS_DISABLED, m.id, stays ? doc : NULL));
        }
        return NULL;
}

struct err *disabled_remove_local(struct cluster *c, struct str name)
{
        TRY(retain_former_holder(c, NULL, name));
        return users_put(c, USERS_DISABLED, name, NULL);
}

struct err *disabled_remove(struct cluster *c, struct str id, bool *ret_former)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        const struct issuer *issuer;
        bool local;
        *ret_former = false;
        TRY(users_has(c, USERS_USER, id, &local));
        if (local)
                return disabled_remove_local(c, id);
        TRY(external_issuers(c, &issuers));
        TRY(external_issuer_of_id(c, &issuers, id, &issuer));
        if (issuer != NULL) {
                TRY(retain_former_holder(c, issuer, id));
                TRY(remove_former(c, &issuers, issuer, id, ret_former));
        }
        return users_put(c, USERS_DISABLED, id, NULL);
}
