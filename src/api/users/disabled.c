/* api/users/disabled.c: see disabled.h. */
#include "api/users/disabled.h"

#include <ctype.h>

#include "api/users/external.h"
#include "api/users/index.h"
#include "api/users/people.h"
#include "base/log.h"
#include "cluster/document.h"
#include "flow/accounts/holders.h"
#include "flow/accounts/issuers.h"
#include "s3/policy.h"

static struct str text(const json_t *object, const char *member)
{
        return json_str(json_object_get(object, member));
}

static bool contains(const json_t *list, const json_t *value)
{
        for (size_t i = 0; i < json_array_size(list); i++)
                if (json_equal(json_array_get(list, i), value))
                        return true;
        return false;
}

/* ---- who a mark means ---- */

/* The person whose token from `url` has this `name` in this `claim`. */
struct meant {
        struct str url; /* empty: only the ID is known */
        struct str claim, name;
        struct str issuer; /* its name, if the ID starts with one */
};

static struct meant meant_by(struct str id, const json_t *mark)
{
        struct meant m = { text(mark, "url"), text(mark, "claim"), id, STR_NONE };
        if (str_starts(id, STR("https://")) && str_find(id, '#') >= 0)
                m.url = str_cut(&m.name, '#');
        else if (m.claim.n > 0)
                m.issuer = str_cut(&m.name, ':');
        if (m.claim.n == 0)
                m.claim = STR("sub");
        return m;
}

/* Whether the mark's issuer exists beside this one. They are different providers then. */
static bool is_beside(const json_t *issuers, const json_t *issuer, const struct meant *m)
{
        for (size_t i = 0; m->issuer.n > 0 && i < json_array_size(issuers); i++) {
                const json_t *one = json_array_get(issuers, i);
                if (str_eq(text(one, "name"), m->issuer) && str_eq(text(one, "url"), m->url))
                        return one != issuer;
        }
        return false;
}

/* A mark covers every issuer with its URL, except those known to be other providers. */
static bool covers(const json_t *issuers, const json_t *issuer, const struct meant *m,
                   const json_t *mark)
{
        const json_t *others = json_object_get(mark, "others");
        if (!str_eq(m->url, text(issuer, "url")))
                return false;
        return others != NULL ? !contains(others, json_object_get(issuer, "created"))
                              : !is_beside(issuers, issuer, m);
}

static bool has_subject(const struct meant *m, const json_t *mark, const json_t *subject)
{
        return contains(json_object_get(mark, "subjects"), subject) ||
               contains(json_object_get(mark, "refused"), subject) ||
               (str_eq(m->claim, STR("sub")) && str_eq(m->name, json_str(subject)));
}

static struct err *describe(struct cluster *c, const json_t *issuer, struct str id, json_t *mark)
{
        AUTO_JSON json_t *subjects = NULL;
        TRY(people_subjects(c, id, &subjects));
        bool named = json_object_get(issuer, "name") != NULL;
        json_t *members =
                json_pack("{s:O, s:s*, s:O*}", "url", json_object_get(issuer, "url"), "claim",
                          named ? flow_issuer_name_claim(issuer) : NULL, "subjects",
                          named && json_array_size(subjects) > 0 ? subjects : NULL);
        return json_object_update_new(mark, members) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

/* ---- checking a token ---- */

struct search {
        struct cluster *cluster;
        const json_t *issuers, *issuer, *claims;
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

static struct err *add_mark(json_t *index, struct str id, struct str body)
{
        static const char *const lists[] = { "subjects", "refused" };
        AUTO_JSON json_t *mark = NULL;
        const json_t *subject;
        size_t k;
        TRY(json_parse(body, SIZE_MAX, &mark));
        for (size_t i = 0; i < id.n; i++)
                if (i == 0 || id.p[i - 1] == ':' || id.p[i - 1] == '#')
                        TRY(add_word(index, str_skip(id, i), id));
        for (size_t i = 0; i < ARRAY_LEN(lists); i++)
                json_array_foreach (json_object_get(mark, lists[i]), k, subject)
                        TRY(add_word(index, json_str(subject), id));
        return NULL;
}

/* A name that was disabled before anybody had it as their ID may be a login name. */
static struct err *means_login(const struct search *s, struct str id, const json_t *mark, bool *ret)
{
        const struct meant m = meant_by(id, mark);
        struct str prefix = text(s->issuer, "prefix");
        bool own = m.url.n == 0 && str_starts(id, prefix); /* an earlier release wrote it */
        bool seen;
        *ret = false;
        if (s->issuer == NULL || json_object_get(mark, "subjects") != NULL ||
            !(own || covers(s->issuers, s->issuer, &m, mark)) ||
            !people_claims_have_login(s->claims, own ? str_skip(id, prefix.n) : m.name))
                return NULL;
        TRY(users_has(s->cluster, USERS_GROUPS, id, &seen));
        *ret = !seen;
        return NULL;
}

/* Another login name must not let the person in. */
static struct err *bind_subject(const struct search *s, struct str id, const json_t *mark)
{
        AUTO_JSON json_t *next = json_deep_copy(mark);
        json_t *subject = json_object_get(s->claims, "sub");
        if (json_object_get(next, "refused") == NULL)
                json_object_set_new(next, "refused", json_array());
        json_t *refused = json_object_get(next, "refused");
        if (!json_is_string(subject) || contains(refused, subject))
                return NULL;
        if (json_object_get(next, "url") == NULL) /* an earlier release wrote it */
                TRY(describe(s->cluster, s->issuer, id, next));
        if (json_array_append(refused, subject) != 0)
                return err_static(ERR_NO_MEMORY);
        return users_swap(s->cluster, USERS_DISABLED, id, mark, next);
}

static struct err *check_mark(const struct search *s, struct str id)
{
        AUTO_JSON json_t *mark = NULL;
        bool by_login;
        TRY(users_get(s->cluster, USERS_DISABLED, id, &mark));
        if (mark == NULL)
                return NULL;
        const struct meant m = meant_by(id, mark);
        TRY(means_login(s, id, mark, &by_login));
        if (by_login)
                log_err(LOG_WARN, LOG_FOLDER, bind_subject(s, id, mark),
                        "cannot record who has a blocked login name");
        if (by_login || (covers(s->issuers, s->issuer, &m, mark) &&
                         (has_subject(&m, mark, json_object_get(s->claims, "sub")) ||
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
        static struct users_index marks = { .prefix = USERS_DISABLED_DOC, .add = add_mark };
        AUTO_JSON json_t *issuers = NULL, *index = NULL;
        json_t *claims = json_object_get(description, AUTH_CLAIM_JWT);
        TRY(external_issuers(c, &issuers));
        TRY(users_index_get(c, &marks, &index));
        const struct search s = { c, issuers, external_issuer_of(issuers, description), claims,
                                  index };
        return check_claim(&s, claims);
}

/* ---- disabling ---- */

/* If the ID has passed from a disabled person to this issuer's, marks the former as URL#NAME.
 * issuer null: it has passed to a local user. */
static struct err *retain_former_holder(struct cluster *c, const json_t *issuer, struct str id)
{
        AUTO_JSON json_t *mark = NULL;
        AUTO_BUF struct buf by_url = BUF_INIT;
        TRY(users_get(c, USERS_DISABLED, id, &mark));
        const struct meant m = meant_by(id, mark);
        if (m.url.n == 0 || str_eq(m.url, text(issuer, "url")))
                return NULL;
        buf_printf(&by_url, STR_FMT "#" STR_FMT, STR_ARG(m.url), STR_ARG(m.name));
        TRY(buf_err(&by_url));
        return users_put(c, USERS_DISABLED, buf_str(&by_url), mark);
}

struct err *disabled_add(struct cluster *c, struct str id)
{
        AUTO_JSON json_t *issuers = NULL, *old = NULL, *mark = json_object();
        const json_t *issuer;
        bool seen;
        TRY(users_get(c, USERS_DISABLED, id, &old));
        TRY(external_issuers(c, &issuers));
        TRY(external_issuer_of_id(c, issuers, id, &issuer));
        if (old != NULL && (issuer == NULL || str_eq(meant_by(id, old).url, text(issuer, "url"))))
                return NULL;
        if (issuer == NULL)
                return users_put(c, USERS_DISABLED, id, mark);
        TRY(retain_former_holder(c, issuer, id));
        TRY(describe(c, issuer, id, mark));
        TRY(users_has(c, USERS_GROUPS, id, &seen));
        if (!seen)
                json_object_set(mark, "unseen", json_true());
        if (seen && !str_starts(id, text(issuer, "prefix"))) /* a local user would share the mark */
                TRY(flow_holder_put(c, HELD_USER, id, mark, STR_NONE));
        return users_put(c, USERS_DISABLED, id, mark);
}

struct err *disabled_retain(struct cluster *c, struct str issuer_name, bool removes)
{
        AUTO_JSON json_t *issuers = NULL, *all = NULL, *others = json_array();
        const json_t *issuer = NULL, *one;
        const char *id;
        json_t *mark;
        size_t i;
        TRY(external_issuers(c, &issuers));
        json_array_foreach (issuers, i, one)
                if (str_eq(text(one, "name"), issuer_name))
                        issuer = one;
        json_array_foreach (issuers, i, one)
                if (one != issuer && str_eq(text(one, "url"), text(issuer, "url")) &&
                    json_array_append(others, json_object_get(one, "created")) != 0)
                        return err_static(ERR_NO_MEMORY);
        TRY(users_all(c, USERS_DISABLED, &all));
        json_object_foreach (issuer != NULL ? all : NULL, id, mark) {
                if (!str_starts(str_of(id), text(issuer, "prefix")))
                        continue;
                AUTO_ERR struct err *received = users_check_own(c, USERS_DISABLED, str_of(id));
                if (received != NULL)
                        continue;
                AUTO_JSON json_t *old = json_deep_copy(mark);
                if (json_object_get(mark, "claim") == NULL) /* an earlier release wrote it */
                        TRY(describe(c, issuer, str_of(id), mark));
                if (removes && str_eq(text(mark, "url"), text(issuer, "url")))
                        json_object_set(mark, "others", others);
                if (!json_equal(old, mark))
                        TRY(users_swap(c, USERS_DISABLED, str_of(id), old, mark));
        }
        return NULL;
}

/* ---- enabling ---- */

/* Whether a mark means the person of this issuer who has this name and these subjects. */
static bool means(const struct meant *m, const json_t *mark, const json_t *issuer, struct str name,
                  const json_t *subjects)
{
        for (size_t i = 0; i < json_array_size(subjects); i++)
                if (has_subject(m, mark, json_array_get(subjects, i)))
                        return true;
        return str_eq(m->claim, str_of(flow_issuer_name_claim(issuer))) && str_eq(m->name, name);
}

static struct err *remove_former(struct cluster *c, const json_t *issuers, const json_t *issuer,
                                 struct str id, bool *ret_any)
{
        AUTO_JSON json_t *all = NULL, *subjects = NULL;
        struct str prefix = text(issuer, "prefix"),
                   name = str_skip(id, str_starts(id, prefix) ? prefix.n : 0);
        const char *former;
        json_t *mark;
        TRY(people_subjects(c, id, &subjects));
        if (strcmp(flow_issuer_name_claim(issuer), "sub") == 0)
                json_array_append_new(subjects, json_stringn(name.p, name.n));
        TRY(users_all(c, USERS_DISABLED, &all));
        json_object_foreach (all, former, mark) {
                const struct meant m = meant_by(str_of(former), mark);
                if (str_eq(id, str_of(former)) || !covers(issuers, issuer, &m, mark) ||
                    !means(&m, mark, issuer, name, subjects))
                        continue;
                *ret_any = true;
                bool stays = is_beside(issuers, issuer, &m); /* it is that issuer's person */
                if (stays)
                        json_array_append(json_object_get(mark, "others"),
                                          json_object_get(issuer, "created"));
                TRY(users_put(c, USERS_DISABLED, str_of(former), stays ? mark : NULL));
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
        AUTO_JSON json_t *issuers = NULL;
        const json_t *issuer;
        bool local;
        *ret_former = false;
        TRY(users_has(c, USERS_USER, id, &local));
        if (local)
                return disabled_remove_local(c, id);
        TRY(external_issuers(c, &issuers));
        TRY(external_issuer_of_id(c, issuers, id, &issuer));
        if (issuer != NULL) {
                TRY(retain_former_holder(c, issuer, id));
                TRY(remove_former(c, issuers, issuer, id, ret_former));
        }
        return users_put(c, USERS_DISABLED, id, NULL);
}
