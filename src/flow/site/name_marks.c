/* flow/site/name_marks.c: see name_marks.h and docs/format/transfer.md.
 *
 * Stored marks are recognized by their exact text, because parsing them is the cost to avoid. A mark
 * with any other text is always sent. */
#include "flow/site/name_marks.h"

#include "base/hash.h"
#include "cluster/many_docs.h"
#include "flow/accounts/accounts.h"
#include "flow/site/config.h"

#define OWNER_DOC "user/"
#define REMOVED_DOC "authn/removed:"
#define RANGES 256u
#define MANY_NAMES 100u /* their marks are about as long as the digests */

struct ranges {
        uint64_t digests[RANGES];
        bool sent[RANGES];
};

bool flow__is_name_mark(const char *key, const json_t *value)
{
        if (!json_is_object(value))
                return false;
        if (str_starts(str_of(key), STR(OWNER_DOC)))
                return site_text(value, "display_name").n == 0;
        return str_starts(str_of(key), STR(REMOVED_DOC)) &&
               json_array_size(json_object_get(value, "keys")) == 0;
}

static bool is_stored_mark(struct str key, struct str body)
{
        return (str_starts(key, STR(OWNER_DOC)) && str_eq(body, STR("{\"display_name\":\"\"}"))) ||
               (str_starts(key, STR(REMOVED_DOC)) &&
                (str_eq(body, STR("{\"keys\":[]}")) ||
                 str_eq(body, STR("{\"keys\":[],\"recorded\":true}"))));
}

bool flow__marks_are_many(struct cluster *c)
{
        return cluster_docs_count(c, STR(OWNER_DOC), STR(OWNER_DOC "\xff")) >= MANY_NAMES ||
               cluster_docs_count(c, STR(REMOVED_DOC), STR(REMOVED_DOC "\xff")) >= MANY_NAMES;
}

/* Adds a mark to the digest of its range, and returns whether that range is omitted. */
static bool note_mark(void *ranges, struct str key, struct str body)
{
        struct ranges *r = ranges;
        if (!is_stored_mark(key, body))
                return false;
        uint64_t hash = hash_xxh64(key.p, key.n, 0);
        r->digests[hash % RANGES] ^= hash / RANGES;
        return !r->sent[hash % RANGES];
}

static struct err *visit(void *ranges, struct str key, struct str body)
{
        (void)note_mark(ranges, key, body);
        return NULL;
}

struct err *flow__marks_digests(struct cluster *c, json_t **ret)
{
        AUTO_JSON json_t *digests = json_array();
        struct ranges r = { .digests = { 0 } };
        TRY(cluster_doc_each(c, STR(OWNER_DOC), visit, &r));
        TRY(cluster_doc_each(c, STR(REMOVED_DOC), visit, &r));
        for (unsigned i = 0; i < RANGES; i++)
                if (json_array_append_new(digests, json_integer((json_int_t)r.digests[i])) != 0)
                        return err_static(ERR_NO_MEMORY);
        *ret = json_incref(digests);
        return NULL;
}

/* Returns whether an omitted range differs. It is sent from now on. */
static bool choose_ranges(struct ranges *r, const json_t *theirs)
{
        bool more = false;
        for (unsigned i = 0; i < RANGES; i++)
                if (!r->sent[i] &&
                    (json_int_t)r->digests[i] != json_integer_value(json_array_get(theirs, i)))
                        r->sent[i] = more = true;
        return more;
}

/* The digests come from the same pass as the accounts, so a user who is removed meanwhile is never
 * sent without their mark. Each repetition sends a further range, which bounds the loop. */
struct err *flow__accounts_to_send(struct node *n, const json_t *digests, json_t *items)
{
        AUTO_JSON json_t *accounts = json_object();
        struct ranges r = { .digests = { 0 } };
        if (json_array_size(digests) != RANGES)
                return flow_accounts_get(n, ACCOUNTS_PLAIN, items);
        do {
                json_object_clear(accounts);
                memset(r.digests, 0, sizeof(r.digests));
                TRY(flow_accounts_get_except(n, ACCOUNTS_PLAIN, note_mark, &r, accounts));
        } while (choose_ranges(&r, digests));
        return json_object_update(items, accounts) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

struct compared {
        const json_t *sent, *received;
};

static bool is_unrelated_mark(void *compared, struct str key, struct str body)
{
        const struct compared *c = compared;
        return is_stored_mark(key, body) && json_object_getn(c->sent, key.p, key.n) == NULL &&
               json_object_getn(c->received, key.p, key.n) == NULL;
}

struct err *flow__accounts_to_compare(struct node *n, const json_t *sent, const json_t *received,
                                      json_t *items)
{
        return flow_accounts_get_except(n, ACCOUNTS_PLAIN, is_unrelated_mark,
                                        &(struct compared){ sent, received }, items);
}
