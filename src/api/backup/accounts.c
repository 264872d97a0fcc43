/* api/backup/accounts.c: see accounts.h. */
#include "api/backup/accounts.h"

#include <stdio.h>

#include "api/users/credentials.h"
#include "api/users/external.h"
#include "flow/accounts/accounts.h"
#include "flow/accounts/denials.h"
#include "flow/accounts/issuers.h"
#include "flow/accounts/removals.h"
#include "os/random.h"

/* A name stands for the account alone: a user's keys may have been deleted because they had leaked. */
static bool is_named(const json_t *name, const char *key)
{
        char text[256];
        const char *last = strrchr(flow_account_text(key, text), ' ');
        return flow_account_gives_access(key) && last != NULL &&
               (str_eq(json_str(name), str_of(last + 1)) || str_eq(json_str(name), str_of(text)));
}

static struct err *find_revived(json_t *saved, const json_t *revive, json_t *keys)
{
        for (size_t i = 0; i < json_array_size(revive); i++) {
                const json_t *name = json_array_get(revive, i);
                unsigned found = 0;
                const char *key;
                json_t *doc;
                json_object_foreach (saved, key, doc)
                        if (is_named(name, key))
                                found += json_object_set(keys, key, doc) == 0;
                if (found != 1)
                        return err_new(
                                found == 0 ? ERR_NOT_FOUND : ERR_INVALID,
                                "--revive " STR_FMT ": %s", STR_ARG(json_str(name)),
                                found == 0
                                        ? "the backup has no such user, role, issuer or access key"
                                        : "the name is ambiguous; write \"user NAME\", "
                                          "\"role NAME\" or \"issuer NAME\"");
        }
        return NULL;
}

/* The key of the issuer's document for a person's access key or record; otherwise "". */
static const char *issuer_of(const char *key, const json_t *doc, char buf[static 64])
{
        bool person = flow_account_is_person(key);
        struct str user =
                person ? str_of(key + strlen(PERSON_DOC)) : json_str(json_object_get(doc, "user"));
        if (!person && json_object_get(doc, "external") == NULL)
                return "";
        struct str name = str_cut(&user, ':');
        snprintf(buf, 64, "authn/issuer:" STR_FMT, STR_ARG(name));
        return buf;
}

static struct err *check_issuers(struct cluster *c, json_t *saved, json_t *have)
{
        AUTO_JSON json_t *own = NULL;
        const char *key;
        char text[256];
        json_t *doc;
        TRY(flow_issuers_of(c, have, &own));
        json_object_foreach (saved, key, doc)
                if (json_object_get(have, key) == NULL || flow_account_is_person(key))
                        TRY_WRAP(flow_issuers_check(own, saved, key), "the backup's %s",
                                 flow_account_text(key, text));
        return NULL;
}

/* Earlier releases gave users no time of creation, so a new password made them another account. */
static bool had_name(const json_t *have, const char *key, const json_t *doc)
{
        char note[256];
        if (!str_starts(str_of(key), STR(USER_DOC)) || json_object_get(doc, "created") != NULL)
                return false;
        snprintf(note, sizeof(note), "authn/removed:%.200s", key + strlen(USER_DOC));
        return json_object_get(have, note) != NULL;
}

struct err *backup_accounts_choose(struct cluster *c, json_t *saved, json_t *have,
                                   const json_t *revive, bool unrecorded, json_t *report)
{
        AUTO_JSON json_t *removals = NULL, *revived = json_object(), *withheld = json_object();
        char text[256], buf[64];
        const char *key;
        json_t *doc;
        TRY(flow_removals_among(c, saved, &removals));
        TRY(find_revived(saved, revive, revived));
        json_object_foreach (saved, key, doc) {
                const char *issuer = issuer_of(key, doc, buf);
                const struct issuer then = flow_issuer_decode(STR_NONE,
                                                              json_object_get(saved, issuer)),
                                    now = flow_issuer_decode(STR_NONE,
                                                             json_object_get(have, issuer));
                /* A new cluster may have added the same issuer before the restore. */
                flow_issuer_rebind(doc, &then, &now);
                if (json_object_get(have, key) != NULL)
                        continue;
                bool orphan = flow_account_depends(key, doc, withheld) ||
                              json_object_get(withheld, issuer) != NULL;
                bool removed = flow_removals_have(removals, key, doc) || had_name(have, key, doc) ||
                               (unrecorded && flow_account_gives_access(key));
                if (!orphan && !removed)
                        continue;
                bool wanted = !orphan && json_object_get(revived, key) != NULL;
                if (!wanted)
                        json_object_set(withheld, key, doc);
                else if (flow_removals_forbid(removals, key, doc))
                        json_object_set_new(doc, "revived",
                                            json_integer((json_int_t)(random_u64() >> 12)));
                if (flow_account_gives_access(key))
                        json_array_append_new(
                                json_object_get(report, wanted ? "revived" : "removed"),
                                json_sprintf("%s%s", flow_account_text(key, text),
                                             orphan ? " depends on a user, role or issuer that"
                                                    : ""));
        }
        json_object_foreach (withheld, key, doc)
                json_object_del(saved, key);
        json_object_foreach (saved, key, doc) /* as the removal of their issuer has done */
                TRY(flow_denials_release_groups(c, withheld, key, doc, &(bool){ false }));
        return check_issuers(c, saved, have);
}

struct err *backup_accounts_test(struct cluster *c, json_t *saved, json_t *broken)
{
        AUTO_JSON json_t *working = json_object(); /* the last description that worked, by user */
        char name[256], why[256];
        const char *key;
        json_t *doc;
        json_object_foreach (saved, key, doc) {
                struct str user = json_str(json_object_get(doc, "user"));
                struct auth_grant *g = NULL;
                bool disabled;
                if (!str_starts(str_of(key), STR(USERS_S3KEY_DOC)) || users_key_unusable(doc))
                        continue;
                AUTO_JSON json_t *description = credentials_of_key(user, doc);
                if (json_equal(description, json_object_getn(working, user.p, user.n)))
                        continue;
                TRY(users_has(c, USERS_DISABLED, user, &disabled));
                AUTO_ERR struct err *e = disabled ? NULL : credentials_grant(c, description, &g);
                auth_grant_unref(g);
                if (e == NULL)
                        json_object_setn(working, user.p, user.n, description);
                else
                        json_array_append_new(broken, json_sprintf("%s of " STR_FMT " (%s)",
                                                                   flow_account_text(key, name),
                                                                   STR_ARG(user),
                                                                   err_text(e, why, sizeof(why))));
        }
        return NULL;
}
