/* cluster/state/traits.c: see traits.h. Documents are searched for a member's name before they are parsed. In their
 * strings quotes are escaped, and cannot match. */
#include "cluster/state/traits.h"

#include "base/hash.h"
#include "base/json.h"
#include "base/tree.h"
#include "cluster/encryption.h"
#include "cluster/replication.h"

static const char *const documents[TRAITS] = {
        [TRAIT_ENCRYPTED] = BUCKET_CONFIG_DOC, [TRAIT_NOTIFIES] = BUCKET_CONFIG_DOC, [TRAIT_POLICY] = BUCKET_CONFIG_DOC,
        [TRAIT_SENDS] = REPLICATION_DOC,       [TRAIT_REPLICA] = REPLICA_DOC,
};

static bool has_trait(enum trait trait, struct str body)
{
        switch (trait) {
        case TRAIT_ENCRYPTED:
                return str_find_str(body, STR("\"sealed\":true")) >= 0;
        case TRAIT_NOTIFIES:
                return str_find_str(body, STR("\"notify\":")) >= 0;
        case TRAIT_POLICY:
                return str_find_str(body, STR("\"policy\"")) >= 0;
        case TRAIT_REPLICA:
                return !str_eq(body, STR(REPLICA_PROMOTED));
        default:
                return true;
        }
}

/* Null when out of memory. A document that cannot be parsed means the default key, and all names. */
static struct trait_item *item_new(enum trait trait, uint64_t bid, struct str body)
{
        AUTO_JSON json_t *doc = NULL;
        AUTO_ERR struct err *e = trait == TRAIT_ENCRYPTED || trait == TRAIT_SENDS ? json_parse(body, SIZE_MAX, &doc) : NULL;
        struct trait_item *item = err_code(e) != ERR_NO_MEMORY ? calloc(1, sizeof(*item)) : NULL;
        if (!item)
                return NULL;
        atomic_init(&item->refs, 1);
        item->bid = bid;
        if (trait == TRAIT_ENCRYPTED)
                item->by = encryption_by_name(json_str(json_object_get(doc, "kms")));
        if (trait == TRAIT_SENDS)
                (void)str_copy(item->prefix, sizeof(item->prefix), json_str(json_object_get(doc, "prefix")));
        return item;
}

/* ---- owners ---- */

struct owned {
        atomic_uint refs;
        uint64_t bid;
        struct str user; /* an item has it in the same allocation */
};

static int by_owner(const void *arg, const void *item)
{
        const struct owned *a = arg, *b = item;
        int d = str_cmp(a->user, b->user);
        return d != 0 ? d : (a->bid > b->bid) - (a->bid < b->bid);
}

static struct tree_key owned_key(const struct owned *o)
{
        return (struct tree_key){ hash_xxh64(o->user.p, o->user.n, 0), by_owner, o };
}

/* Adds the bucket to those of the owner that its configuration names, or removes it from them. A document that cannot be
 * parsed names none. */
static struct err *set_owned(struct traits *t, uint64_t bid, const struct doc_ref *config, bool add)
{
        AUTO_JSON json_t *doc = NULL;
        AUTO_ERR struct err *bad = config ? json_parse(config->body, SIZE_MAX, &doc) : NULL;
        const struct owned wanted = { .bid = bid, .user = json_str(json_object_get(doc, "owner")) };
        if (wanted.user.n == 0)
                return err_code(bad) == ERR_NO_MEMORY ? err_static(ERR_NO_MEMORY) : NULL;
        const struct tree_key key = owned_key(&wanted);
        if (!add)
                return tree_put(&t->owned, &key, NULL, 0);
        struct owned *item = malloc(sizeof(*item) + wanted.user.n);
        if (!item)
                return err_static(ERR_NO_MEMORY);
        atomic_init(&item->refs, 1);
        item->bid = bid;
        item->user = (struct str){ memcpy(item + 1, wanted.user.p, wanted.user.n), wanted.user.n };
        struct err *e = tree_put(&t->owned, &key, item, 0);
        tree_item_unref(item);
        return e;
}

uint64_t cluster__traits_owned(const struct traits *t, struct str user, size_t i)
{
        const struct owned first = { .user = user };
        const struct tree_key key = owned_key(&first);
        bool found;
        i += tree_find(t->owned, &key, &found);
        const struct owned *item = i < tree_count(t->owned) ? tree_at(t->owned, i) : NULL;
        return item && str_eq(item->user, user) ? item->bid : 0;
}

/* ---- following ---- */

struct following {
        struct traits *traits;
        const struct docs *from;
};

static struct err *follow_owner(const struct following *f, struct str key, const struct doc_ref *now)
{
        uint64_t bid;
        if (!str_starts(key, STR(BUCKET_CONFIG_DOC)) || !str_hex64(str_skip(key, sizeof(BUCKET_CONFIG_DOC) - 1), &bid))
                return NULL;
        TRY(set_owned(f->traits, bid, cluster__docs_get(f->from, key), false));
        return set_owned(f->traits, bid, now, true);
}

static struct err *follow_document(void *arg, struct str key, const struct doc_ref *now)
{
        const struct following *f = arg;
        struct traits *t = f->traits;
        for (enum trait trait = 0; trait < TRAITS; trait++) {
                const struct str prefix = str_of(documents[trait]);
                uint64_t bid;
                if (!str_starts(key, prefix) || !str_hex64(str_skip(key, prefix.n), &bid))
                        continue;
                bool has = now && has_trait(trait, now->body);
                struct trait_item *item = has ? item_new(trait, bid, now->body) : NULL;
                if (has && !item)
                        return err_static(ERR_NO_MEMORY);
                struct err *e = tree_put(&t->of[trait], &(struct tree_key){ .rank = bid }, item, 0);
                tree_item_unref(item);
                TRY(e);
        }
        return follow_owner(f, key, now);
}

struct err *cluster__traits_follow(const struct traits *before, const struct docs *from, const struct docs *to, struct traits *ret)
{
        for (unsigned i = 0; i < TRAITS; i++)
                ret->of[i] = tree_ref(before->of[i]);
        ret->owned = tree_ref(before->owned);
        return cluster__docs_diff(from, to, follow_document, &(struct following){ ret, from });
}

void cluster__traits_fini(struct traits *t)
{
        for (unsigned i = 0; i < TRAITS; i++)
                tree_unref(t->of[i]);
        tree_unref(t->owned);
}
