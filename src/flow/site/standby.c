/* flow/site/standby.c: see standby.h. docs/format/transfer.md describes the document. */
#include "flow/site/standby.h"

#include "base/digest.h"
#include "cluster/many_docs.h"
#include "flow/accounts/accounts.h"
#include "flow/accounts/denials.h"
#include "flow/accounts/issuers.h"
#include "flow/accounts/names.h"
#include "flow/accounts/removals.h"
#include "flow/changes/gap.h"
#include "flow/own/teams.h"
#include "flow/site/config.h"
#include "flow/site/followed.h"
#include "flow/site/name_marks.h"
#include "flow/site/settings.h"
#include "os/clock.h"
#include "s3/policy.h"

#define OVERTAKE_NS (60 * NS_PER_SEC)
#define ITEMS_MAX 5000u /* two digests of each fit into one document */
#define ABSENT 0        /* as a digest */

static bool is_account(const char *key)
{
        return strchr(key, '/') != NULL;
}

static bool needs_users(const char *key)
{
        return is_account(key) || strcmp(key, "owner") == 0;
}

/* Name marks have no place in the ledger, whose size is limited. */
static size_t count_for_ledger(json_t *items)
{
        size_t n = 0;
        const char *key;
        json_t *value;
        json_object_foreach (items, key, value)
                n += !flow__is_name_mark(key, value);
        return n;
}

/* For flow_issuers_check(), which searches all items for each person and group. */
static struct err *copy_except_marks(json_t *items, json_t *into)
{
        const char *key;
        json_t *value;
        json_object_foreach (items, key, value)
                if (!flow__is_name_mark(key, value) && json_object_set(into, key, value) != 0)
                        return err_static(ERR_NO_MEMORY);
        return NULL;
}

/* These would announce every change twice, or refuse what the source has accepted. */
static bool waits_for_promotion(const char *key)
{
        return strcmp(key, "notifications") == 0 || strcmp(key, "quota") == 0;
}

static int add_to_digest(const char *p, size_t n, void *d)
{
        digest_update(d, p, n);
        return 0;
}

static json_int_t digest(const json_t *value)
{
        unsigned char sum[DIGEST_MAX];
        struct digest d;
        json_int_t n = 1;
        if (value == NULL || json_is_null(value))
                return ABSENT;
        digest_init(&d, DIGEST_SHA256);
        json_dump_callback(value, add_to_digest, &d,
                           JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);
        (void)digest_final(&d, sum);
        for (unsigned i = 0; i < 7; i++)
                n = n * 256 + sum[i];
        return n;
}

json_int_t flow__standby_digest(const json_t *items)
{
        return digest(items);
}

static struct err *read_ledger(struct node *n, const struct bucket *b, json_t **ret)
{
        TRY(flow__bucket_doc_get(n, LEDGER_DOC, b->bid, ret));
        if (*ret == NULL)
                *ret = json_pack("{s:{}, s:{}}", "received", "waiting");
        return *ret != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *flow__standby_forget(struct node *n, const struct bucket *b)
{
        return flow__site_doc_put(n, LEDGER_DOC, b->bid, NULL);
}

struct err *flow__standby_settings(struct node *n, const struct bucket *b, bool users, json_t **ret)
{
        AUTO_JSON json_t *items = NULL;
        TRY(flow_settings_get(n, b, &items));
        if (!users)
                json_object_del(items, "owner");
        else if (json_object_get(items, "owner") == NULL)
                json_object_set_new(items, "owner", json_object());
        *ret = json_incref(items);
        return NULL;
}

/* The caller json_decref()s, also after an error. */
static struct err *all_items(struct node *n, const struct bucket *b, bool users, json_t **ret)
{
        TRY(flow__standby_settings(n, b, users, ret));
        return users ? flow_accounts_get(n, ACCOUNTS_PLAIN, *ret) : NULL;
}

struct err *flow__standby_note_policy(struct node *n, const struct bucket *b)
{
        AUTO_JSON json_t *ledger = NULL, *have = NULL;
        TRY(read_ledger(n, b, &ledger));
        TRY(flow_settings_get(n, b, &have));
        json_object_set_new(ledger, "former_policy",
                            json_integer(digest(json_object_get(have, "policy"))));
        return flow__site_doc_put(n, LEDGER_DOC, b->bid, ledger);
}

struct err *flow__standby_lifecycle(struct node *n, const struct bucket *b, json_t **ret,
                                    bool *ret_own)
{
        AUTO_JSON json_t *ledger = NULL, *have = NULL;
        TRY(flow_settings_get(n, b, &have));
        TRY(read_ledger(n, b, &ledger));
        *ret = json_incref(json_object_get(have, "lifecycle"));
        *ret_own = *ret != NULL &&
                   digest(*ret) != site_number(json_object_get(ledger, "received"), "lifecycle");
        return NULL;
}

struct err *flow__standby_note_lifecycle(struct node *n, const struct bucket *b)
{
        AUTO_JSON json_t *rules = NULL;
        bool own;
        TRY(flow__standby_lifecycle(n, b, &rules, &own));
        return own ? flow__site_remember(n, b->bid, json_pack("{s:b}", "own_lifecycle", true))
                   : NULL;
}

bool flow__standby_shares_policy(struct node *n, const struct bucket *b)
{
        AUTO_JSON json_t *ledger = NULL, *have = NULL;
        AUTO_ERR struct err *e =
                err_first(read_ledger(n, b, &ledger), flow_settings_get(n, b, &have));
        json_int_t policy = digest(json_object_get(have, "policy"));
        return e == NULL && (policy == site_number(json_object_get(ledger, "received"), "policy") ||
                             policy == site_number(ledger, "former_policy"));
}

static void report(json_t *differences, const char *kind, const char *key, const char *why)
{
        char name[256];
        flow__site_report(differences, kind, str_of(flow_account_text(key, name)), why);
}

static struct err *check_item(struct node *n, const struct site_sender *by, const char *key,
                              const json_t *value, const json_t *have)
{
        /* A first quota only restricts the bucket, unless it charges a user. */
        bool harmless =
                strcmp(key, "quota") == 0 && have == NULL && json_object_get(value, "user") == NULL;
        enum s3_op op = flow_setting_op(key);
        if (op == S3_OP_NONE && !by->admin && !harmless)
                return err_new(
                        ERR_ACCESS,
                        "the profile's key must belong to an administrator of the destination");
        if (op != S3_OP_NONE && !by->may(by->arg, op))
                return err_new(ERR_ACCESS, "the profile's key lacks %s at the destination",
                               s3_op_action(op, false));
        return is_account(key) ? flow_account_check(n, ACCOUNTS_PLAIN, key, value)
                               : flow_setting_check(n, key, value);
}

/* The accounts are stored in their order. New ones share their commits. */
static struct err *apply(struct node *n, const struct bucket *b, json_t *changes)
{
        AUTO_JSON json_t *settings = json_object(), *batch = json_object();
        const char *key;
        json_t *value;
        json_object_foreach (changes, key, value) {
                bool alone = is_account(key) && (json_is_null(value) || flow_is_issuer(key) ||
                                                 flow_account_is_person(key) ||
                                                 cluster_doc_exists(n->cluster, str_of(key)));
                if (alone) {
                        TRY(flow_accounts_add(n, batch));
                        json_object_clear(batch);
                        TRY(flow_account_put(n, key, value));
                } else if (json_object_set(is_account(key) ? batch : settings, key, value) != 0) {
                        return err_static(ERR_NO_MEMORY);
                }
        }
        TRY(flow_accounts_add(n, batch));
        return flow_settings_change(n, b, settings);
}

/* Reserves the names in the items that this site takes, before they are in force. */
static struct err *hold_names(struct node *n, const struct bucket *b, const json_t *message,
                              json_t *items, const json_t *refused)
{
        json_t *names = json_object_get(message, "names"), *value;
        const char *key;
        char from[64];
        TRY(flow__names_source(n, b->bid, from));
        json_object_foreach (json_is_object(names) ? items : NULL, key, value)
                if (json_object_get(refused, key) == NULL)
                        TRY(flow_names_hold(n->cluster, names, str_of(from), value));
        return NULL;
}

/* As `orlop issuer rm` does, takes the groups of the issuers that `changes` ends from the roles. Exempt are the roles that
 * the other site has too: in `want`, or with their digest in `base`. */
static struct err *release_groups(struct node *n, json_t *have, const json_t *want,
                                  const json_t *base, json_t *changes)
{
        AUTO_JSON json_t *ended = json_object();
        const char *key;
        json_t *value;
        json_object_foreach (changes, key, value)
                if (flow_is_issuer(key) && flow_issuer_ends(json_object_get(have, key), value) &&
                    json_object_set(ended, key, json_object_get(have, key)) != 0)
                        return err_static(ERR_NO_MEMORY);
        json_object_foreach (json_object_size(ended) > 0 ? have : NULL, key, value) {
                bool changed = false;
                if (!json_equal(value, json_object_get(want, key)) &&
                    digest(value) != site_number(base, key))
                        TRY(flow_denials_release_groups(n->cluster, ended, key, value, &changed));
                if (changed)
                        TRY(flow_account_put(n, key, value));
        }
        return NULL;
}

/* The items of a message with this bucket's name in them, and this site's items. Of its name
 * marks, only those in the message or in `received` are read. */
static struct err *read_both(struct node *n, const struct bucket *b, const struct site_sender *by,
                             const json_t *message, const json_t *received, json_t **ret_want,
                             json_t **ret_have)
{
        *ret_want = json_deep_copy(json_object_get(message, "items"));
        if (!json_is_object(*ret_want) || count_for_ledger(*ret_want) > ITEMS_MAX)
                return err_new(ERR_INVALID, "expected at most %u settings, users, roles and keys",
                               ITEMS_MAX);
        if (site_flag(message, "users") && !by->admin)
                return err_new(ERR_ACCESS, "to replicate users, the profile's key must belong to "
                                           "an administrator of the destination");
        TRY(flow_settings_rename(*ret_want, site_text(message, "name"), str_of(b->bck.name)));
        TRY(flow__standby_settings(n, b, site_flag(message, "users"), ret_have));
        return site_flag(message, "users")
                       ? flow__accounts_to_compare(n, *ret_want, received, *ret_have)
                       : NULL;
}

/* Binds the people's keys among the items to this site's document of their issuer. */
static void rebind_keys(json_t *items, const json_t *theirs, const json_t *own)
{
        const struct issuer from = flow_issuer_decode(STR_NONE, theirs),
                            to = flow_issuer_decode(STR_NONE, own);
        const char *key;
        json_t *value;
        json_object_foreach (items, key, value)
                flow_issuer_rebind(value, &from, &to);
}

/* Whether both documents of this key are issuers, and are related in that way. */
static bool are_issuers(const char *key, const json_t *own, const json_t *theirs,
                        bool (*related)(const struct issuer *a, const struct issuer *b))
{
        if (!flow_is_issuer(key))
                return false;
        const struct issuer a = flow_issuer_at(key, own), b = flow_issuer_at(key, theirs);
        return related(&a, &b);
}

/* ---- following ---- */

struct following {
        const json_t *have, *removals;
        json_t *received, *refused;
};

/* The replica's own public access block also applies to what the source sends. */
static bool is_blocked(const struct following *f, const char *key, const json_t *value)
{
        AUTO_ARENA struct arena a;
        const json_t *own = json_object_get(f->have, "public-access-block");
        const struct s3_policy *p;
        struct s3_fault fault;
        arena_init(&a, 0, 0);
        if (json_is_null(value) || site_number(f->received, "public-access-block") == digest(own))
                return false;
        if (strcmp(key, "acl") == 0)
                return (site_number(own, "blocks") & S3_BLOCK_ACLS) != 0;
        return strcmp(key, "policy") == 0 && (site_number(own, "blocks") & S3_BLOCK_POLICY) != 0 &&
               s3_policy_parse(&a, site_text(value, "policy"), &p, &fault) == S3_OK &&
               s3_policy_is_public(p);
}

/* Whether this site has itself added the source's issuer. It stays this site's own, because credentials here are bound to it. */
static bool is_twin(const struct following *f, const char *key, const json_t *value)
{
        const json_t *own = json_object_get(f->have, key);
        return site_number(f->received, key) == ABSENT && !json_equal(own, value) &&
               are_issuers(key, own, value, flow_issuers_agree);
}

static struct err *check_not_own(const struct following *f, const char *key, const json_t *value)
{
        bool set_by_replication = strcmp(key, "versioning") == 0 || strcmp(key, "owner") == 0 ||
                                  flow_account_is_person(key);
        if (flow_removals_forbid(f->removals, key, value))
                return err_new(ERR_ACCESS, "it was removed at the destination; remove it here too");
        const json_t *own =
                site_number(f->received, key) == ABSENT ? json_object_get(f->have, key) : NULL;
        if (are_issuers(key, own, value, flow_issuers_collide))
                return err_new(ERR_EXISTS, "the destination has its own, with other settings; "
                                           "make them equal with `orlop issuer set`");
        if (own != NULL && !set_by_replication && !flow__is_name_mark(key, own))
                return err_new(ERR_EXISTS,
                               "the destination has its own; remove it there to get the source's");
        if (flow_account_depends(key, value, f->refused))
                return err_new(ERR_EXISTS, "its user or role is not replicated");
        return is_blocked(f, key, value)
                       ? err_new(ERR_ACCESS, "the destination blocks public access")
                       : NULL;
}

/* Removals stay recorded while there is space, for a source that is rebuilt from an old backup. */
static void record(json_t *received, const char *key, const json_t *value)
{
        if (flow__is_name_mark(key, value) ||
            (json_is_null(value) && json_object_size(received) > ITEMS_MAX / 2))
                json_object_del(received, key);
        else
                json_object_set_new(received, key, json_integer(digest(value)));
}

struct err *flow__standby_add_inherited(struct node *n, const struct bucket *b,
                                        const json_t *history, json_t *message)
{
        AUTO_JSON json_t *ledger = NULL;
        if (site_number(history, "promoted") == 0)
                return NULL;
        TRY(read_ledger(n, b, &ledger));
        json_object_set(message, "inherited", json_object_get(ledger, "received"));
        json_object_set(message, "inherited_from", json_object_get(history, "source"));
        return NULL;
}

/* After a switch, the items that this site had sent to the new source are no longer its own. */
static struct err *hand_over(struct node *n, const struct bucket *b, const json_t *message,
                             const struct following *f)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const char *key;
        json_t *value;
        char id[64];
        if (!str_eq(site_text(message, "inherited_from"), flow_site_source(s, b->bid, id)))
                return NULL;
        AUTO_JSON json_t *sent = json_deep_copy(f->have);
        TRY(flow_settings_rename(sent, str_of(b->bck.name), site_text(message, "name")));
        json_object_foreach (sent, key, value)
                if (site_number(f->received, key) == ABSENT &&
                    site_number(json_object_get(message, "inherited"), key) == digest(value))
                        record(f->received, key, json_object_get(f->have, key));
        return NULL;
}

/* Whether newer items have been applied. The index alone would go back with a restored source. */
static bool is_overtaken(const json_t *ledger, const json_t *message)
{
        int64_t time = site_number(message, "time"), newest = site_number(ledger, "time");
        return time > 0 && time < newest && newest - time < OVERTAKE_NS &&
               site_number(message, "index") <= site_number(ledger, "index");
}

/* The issuers and roles of a replica that its source has not sent, and the source's issuers that it will not have. */
struct providers {
        json_t *own, *missing;
        json_t *incoming; /* the source's items, except name marks */
};

static struct err *check_change(struct node *n, const struct site_sender *by,
                                const struct following *f, const struct providers *p, json_t *want,
                                const char *key)
{
        const json_t *value = json_object_get(want, key);
        TRY(check_not_own(f, key, value));
        TRY(check_item(n, by, key, value, json_object_get(f->have, key)));
        TRY(flow_issuers_check(p->own, p->incoming, key));
        return flow_issuers_check_missing(p->missing, value);
}

static struct err *find_missing(struct node *n, const struct site_sender *by,
                                const struct following *f, const struct providers *p, json_t *want)
{
        const char *key;
        json_t *value;
        json_object_foreach (want, key, value) {
                if (!flow_is_issuer(key) || json_object_get(f->have, key) != NULL)
                        continue;
                AUTO_ERR struct err *e = check_change(n, by, f, p, want, key);
                if (e != NULL && json_object_set(p->missing, key, value) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

/* Takes the rights of names that mean somebody else here out of `want`, and thereby out of items that were received earlier.
 * A new role that is refused as a whole stays as it is. */
static struct err *withhold(struct node *n, const struct following *f, const struct providers *p,
                            const json_t *message, json_t *want, json_t *differences)
{
        AUTO_JSON json_t *own = NULL;
        const char *key;
        json_t *value;
        char text[512];
        TRY(flow_names_of(n->cluster, false, &own));
        json_object_foreach (want, key, value) {
                AUTO_ERR struct err *whole =
                        json_object_get(f->have, key) == NULL
                                ? err_first(flow_issuers_check(p->own, p->incoming, key),
                                            flow_issuers_check_missing(p->missing, value))
                                : NULL;
                AUTO_ERR struct err *e =
                        whole != NULL ? NULL
                                      : flow_names_withhold(own, json_object_get(message, "names"),
                                                            key, value);
                if (e == NULL)
                        continue;
                report(differences, "setting", key, err_text(e, text, sizeof(text)));
                if (json_object_size(value) == 0)
                        json_object_set(want, key, json_null());
        }
        return NULL;
}

/* An item that the source no longer sends is removed. A name mark may only have been omitted, so it
 * stays. The ledger has marks from earlier releases, and after an interrupted heartbeat. */
static void add_removed(const struct following *f, bool users, json_t *want)
{
        const char *key;
        json_t *value;
        json_object_foreach (f->received, key, value) {
                json_t *now = json_object_get(f->have, key);
                if (json_integer_value(value) != ABSENT && json_object_get(want, key) == NULL &&
                    (users || !needs_users(key)))
                        json_object_set(want, key,
                                        flow__is_name_mark(key, now) ? now : json_null());
        }
}

/* *ret_again: rights were withheld, and the accounts that have arrived with them may have removed the cause. */
static struct err *follow(struct node *n, const struct bucket *b, const struct site_sender *by,
                          const json_t *message, json_t *differences, bool *ret_again)
{
        AUTO_JSON json_t *ledger = NULL, *want = NULL, *have = NULL, *removals = NULL;
        AUTO_JSON json_t *changes = json_object(), *refused = json_object();
        bool dry = site_flag(message, "dry");
        const char *key;
        json_t *value;
        char text[512];
        TRY(read_ledger(n, b, &ledger));
        TRY(read_both(n, b, by, message, json_object_get(ledger, "received"), &want, &have));
        TRY(flow_removals_among(n->cluster, want, &removals));
        const struct following f = { have, removals, json_object_get(ledger, "received"), refused };
        json_int_t before = digest(f.received);
        TRY(hand_over(n, b, message, &f));
        json_object_foreach (want, key, value)
                if (is_twin(&f, key, value))
                        rebind_keys(want, value, json_object_get(have, key));
        AUTO_JSON json_t *own_issuers = NULL, *missing = json_object(), *incoming = json_object();
        TRY(copy_except_marks(want, incoming));
        TRY(flow_issuers_of(n->cluster, have, &own_issuers));
        json_object_foreach (f.received, key, value)
                if (json_integer_value(value) != ABSENT)
                        json_object_del(own_issuers, key);
        const struct providers providers = { own_issuers, missing, incoming };
        TRY(find_missing(n, by, &f, &providers, want));
        TRY(withhold(n, &f, &providers, message, want, differences));
        bool withheld = json_array_size(differences) > 0;
        add_removed(&f, site_flag(message, "users"), want);
        TRY(copy_except_marks(want, incoming));
        json_object_foreach (want, key, value) {
                const json_t *now = json_object_get(have, key);
                bool same = now != NULL ? json_equal(now, value) : json_is_null(value);
                if (is_twin(&f, key, value))
                        continue;
                AUTO_ERR struct err *e =
                        same ? NULL : check_change(n, by, &f, &providers, want, key);
                if (e != NULL) {
                        json_object_set(refused, key, json_true());
                        report(differences, "setting", key, err_text(e, text, sizeof(text)));
                        continue;
                }
                if (waits_for_promotion(key))
                        json_object_set(json_object_get(ledger, "waiting"), key, value);
                if (!same && (now != NULL || !waits_for_promotion(key)))
                        json_object_set(changes, key, value);
        }
        json_object_foreach (dry ? changes : NULL, key, value)
                if (!flow_account_is_person(key))
                        report(differences, "setting", key,
                               "the destination does not have the source's value yet");
        json_object_foreach (dry ? have : NULL, key, value)
                if (!is_account(key) && json_object_get(want, key) == NULL)
                        report(differences, "note", key, "only the destination has this setting");
        if (dry || is_overtaken(ledger, message))
                return NULL;
        *ret_again = withheld && json_object_size(changes) > 0;
        TRY(hold_names(n, b, message, want, refused));
        TRY(release_groups(n, have, want, NULL, changes));
        TRY(apply(n, b, changes));
        json_object_foreach (want, key, value)
                if (json_object_get(refused, key) == NULL && !is_twin(&f, key, value))
                        record(f.received, key, value);
        if (digest(f.received) != before) {
                json_object_set(ledger, "time", json_object_get(message, "time"));
                json_object_set(ledger, "index", json_object_get(message, "index"));
        }
        return flow__site_doc_put(n, LEDGER_DOC, b->bid, ledger);
}

struct err *flow__standby_follow(struct node *n, const struct bucket *b,
                                 const struct site_sender *by, const json_t *message,
                                 json_t *differences)
{
        AUTO_JSON json_t *found = json_array();
        bool again = false;
        TRY(follow(n, b, by, message, found, &again));
        if (again) {
                json_array_clear(found);
                TRY(follow(n, b, by, message, found, &again));
        }
        return json_array_extend(differences, found) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

/* ---- promotion and failback ---- */

struct err *flow__standby_promote(struct node *n, const struct bucket *b, bool users)
{
        AUTO_JSON json_t *ledger = NULL, *have = NULL, *changes = json_object(),
                         *digests = json_object();
        const char *key;
        json_t *value;
        TRY(read_ledger(n, b, &ledger));
        TRY(all_items(n, b, users, &have));
        json_object_foreach (json_object_get(ledger, "waiting"), key, value)
                if (json_object_get(have, key) == NULL && !json_is_null(value))
                        json_object_set(changes, key, value);
        TRY(apply(n, b, changes));
        json_object_update(have, changes);
        json_object_foreach (have, key, value)
                if (!flow__is_name_mark(key, value))
                        json_object_set_new(digests, key, json_integer(digest(value)));
        json_object_set(ledger, "promoted", digests);
        return flow__site_doc_put(n, LEDGER_DOC, b->bid, ledger);
}

/* An account in the ledger that has become a mark is never omitted, since it would count as removed. */
static struct err *add_accounts_to_return(struct node *n, const json_t *ledger, const json_t *marks,
                                          json_t *items)
{
        AUTO_JSON json_t *in_ledger = json_object();
        TRY(flow__accounts_to_send(n, marks, items));
        if (marks == NULL)
                return NULL;
        TRY(flow__accounts_to_compare(n, json_object_get(ledger, "promoted"),
                                      json_object_get(ledger, "received"), in_ledger));
        return json_object_update_missing(items, in_ledger) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *flow__standby_changes(struct node *n, const struct bucket *b, bool rebuilt,
                                  const json_t *marks, json_t *message)
{
        AUTO_JSON json_t *ledger = NULL, *have = NULL, *items = json_object();
        bool users = site_flag(message, "users");
        const char *key;
        json_t *value;
        TRY(read_ledger(n, b, &ledger));
        TRY(flow__standby_settings(n, b, users, &have));
        if (users)
                TRY(add_accounts_to_return(n, ledger, marks, have));
        json_t *base = json_object_get(ledger, "promoted"),
               *received = json_object_get(ledger, "received");
        json_t *const lists[] = { have, base, received };
        for (size_t i = 0; i < ARRAY_LEN(lists); i++)
                json_object_foreach (lists[i], key, value) {
                        json_t *now = json_object_get(have, key);
                        bool changed = base != NULL && digest(now) != site_number(base, key);
                        if ((users || !needs_users(key)) &&
                            (changed || (rebuilt && json_object_get(received, key) != NULL)))
                                json_object_set(items, key, now != NULL ? now : json_null());
                }
        if (users && json_object_set_new(message, "issuers", flow_issuers_outline(have)) != 0)
                return err_static(ERR_NO_MEMORY);
        if (!rebuilt)
                json_object_set(message, "base", base);
        AUTO_JSON json_t *names = NULL;
        TRY(flow_names_for_bucket(n->cluster, b->bid, &names));
        if (json_object_set(message, "names", names) != 0)
                return err_static(ERR_NO_MEMORY);
        return json_object_set(message, "items", items) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

/* A removal at this site wins over a change at the promoted site. */
static bool stays_removed(const json_t *removals, const json_t *base, const json_t *removed_users,
                          const char *key, const json_t *value, const json_t *now)
{
        if (flow_removals_forbid(removals, key, value))
                return true;
        if (now != NULL || !flow_account_gives_access(key))
                return false;
        return flow_account_depends(key, value, removed_users) ||
               (site_number(base, key) != ABSENT && flow_removals_have(removals, key, value));
}

struct err *flow__standby_merge(struct node *n, const struct bucket *b,
                                const struct site_sender *by, const json_t *message,
                                json_t *differences)
{
        AUTO_JSON json_t *want = NULL, *have = NULL, *changes = json_object();
        const json_t *base = json_object_get(message, "base");
        const char *key;
        json_t *value;
        char name[256];
        TRY(read_both(n, b, by, message, NULL, &want, &have));
        AUTO_JSON json_t *removals = NULL, *removed_users = json_object();
        json_object_foreach (json_object_get(message, "base"), key, value)
                if (str_starts(str_of(key), STR(USER_DOC)) && json_object_get(have, key) == NULL &&
                    json_object_get(want, key) == NULL)
                        json_object_set(removed_users, key, value);
        /* A changed role can name an issuer that has not changed. */
        AUTO_JSON json_t *own_issuers = NULL, *missing = json_object(),
                         *incoming = flow_issuers_outline(json_object_get(message, "issuers"));
        TRY(copy_except_marks(want, incoming));
        TRY(flow_removals_among(n->cluster, incoming, &removals));
        json_object_foreach (incoming, key, value)
                if (flow_is_issuer(key) && json_is_object(value) &&
                    json_object_get(have, key) == NULL &&
                    (json_object_get(want, key) == NULL ||
                     stays_removed(removals, base, removed_users, key, value, NULL)))
                        json_object_set(missing, key, value);
        json_object_foreach (incoming, key, value) /* each site has added it itself */
                if (json_object_get(want, key) == NULL &&
                    are_issuers(key, json_object_get(have, key), value, flow_issuers_collide) &&
                    !flow_removals_have(removals, key, value))
                        rebind_keys(want, value, json_object_get(have, key));
        TRY(flow_issuers_of(n->cluster, have, &own_issuers));
        AUTO_JSON json_t *names = NULL;
        TRY(flow_names_of(n->cluster, false, &names));
        flow_names_add_users(names, want);
        /* These are removed, or replaced without a conflict. */
        json_object_foreach (want, key, value)
                if (json_is_null(value) || (base != NULL && digest(json_object_get(have, key)) ==
                                                                    site_number(base, key))) {
                        json_object_del(own_issuers, key);
                        json_object_del(json_object_get(names, "issuers"), key);
                }
        json_object_foreach (want, key, value) {
                const json_t *now = json_object_get(have, key);
                if (digest(now) == digest(value) || (now != NULL && flow__is_name_mark(key, value)))
                        continue;
                struct err *e = check_item(n, by, key, value, now);
                if (e != NULL)
                        return err_recode(e, ERR_ACCESS, "%s", flow_account_text(key, name));
                if (stays_removed(removals, base, removed_users, key, value, now)) {
                        if (str_starts(str_of(key), STR(USER_DOC)))
                                json_object_set(removed_users, key, value);
                        report(differences, "conflict", key,
                               "the former source has removed it or its user, so it stays removed");
                        continue;
                }
                e = err_first(flow_issuers_check(own_issuers, incoming, key),
                              flow_issuers_check_missing(missing, value));
                if (e == NULL)
                        e = flow_names_withhold(names, json_object_get(message, "names"), key,
                                                value);
                if (e != NULL)
                        return err_recode(e, ERR_ACCESS, "%s", flow_account_text(key, name));
                if (base != NULL && digest(now) != site_number(base, key) &&
                    !flow_account_is_person(key))
                        report(differences, "conflict", key,
                               "both sites have changed it; the promoted site's value is used");
                else if (!flow__is_name_mark(key, value)) /* these could overflow the response */
                        report(differences, "setting", key,
                               json_is_null(value) ? "removed" : "copied");
                json_object_set(changes, key, value);
        }
        if (site_flag(message, "dry"))
                return NULL;
        TRY(hold_names(n, b, message, changes, NULL));
        TRY(release_groups(n, have, want, base, changes));
        return apply(n, b, changes);
}

struct err *flow__standby_returned(struct node *n, const struct bucket *b, const json_t *message)
{
        AUTO_JSON json_t *ledger = NULL;
        const char *key;
        json_t *value;
        TRY(read_ledger(n, b, &ledger));
        json_object_foreach (json_object_get(message, "items"), key, value)
                record(json_object_get(ledger, "received"), key, value);
        return flow__site_doc_put(n, LEDGER_DOC, b->bid, ledger);
}

struct err *flow__standby_suspend(struct node *n, const struct bucket *b)
{
        AUTO_JSON json_t *ledger = NULL, *changes = json_object();
        const char *key;
        json_t *value;
        TRY(read_ledger(n, b, &ledger));
        json_object_foreach (json_object_get(ledger, "received"), key, value)
                if (waits_for_promotion(key) && json_integer_value(value) != ABSENT)
                        json_object_set(changes, key, json_null());
        return apply(n, b, changes);
}
