/* flow/own/teams.c: see teams.h. */
#include "flow/own/teams.h"

#include <stdio.h>

#include "meta/bucket.h"

bool flow_is_team(struct str of)
{
        return str_starts(of, STR(TEAM_ROLE)) || str_starts(of, STR(TEAM_GROUP));
}

static struct err *collect(void *into, struct str key, struct str body)
{
        json_t *doc;
        (void)str_cut(&key, ':');
        TRY(json_parse(body, SIZE_MAX, &doc));
        return json_object_setn_new(into, key.p, key.n, doc) == 0 ? NULL
                                                                  : err_static(ERR_NO_MEMORY);
}

struct err *flow_teams_read(struct cluster *c, json_t **ret)
{
        AUTO_JSON json_t *all = json_pack("{s:{}, s:{}, s:{}}", USER_DOC, ROLE_DOC, PERSON_DOC);
        const char *prefix;
        json_t *docs;
        json_object_foreach (all, prefix, docs)
                TRY(cluster_doc_each(c, str_of(prefix), collect, docs));
        *ret = json_incref(all);
        return all != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static bool lists(const json_t *doc, const char *member, struct str name)
{
        const json_t *list = json_object_get(doc, member);
        for (size_t i = 0; i < json_array_size(list); i++)
                if (str_eq(json_str(json_array_get(list, i)), name))
                        return true;
        return false;
}

static void add_group(json_t *teams, struct str group, json_t *members)
{
        const char *id, *client;
        json_t *person, *claims;
        json_object_foreach (json_object_get(teams, PERSON_DOC), id, person)
                json_object_foreach (person, client, claims)
                        if (lists(claims, PERSON_GROUPS, group))
                                json_object_set(members, id, json_true());
}

json_t *flow_team_members(json_t *teams, const char *of)
{
        struct str name = str_of(of);
        json_t *members = json_object(), *user;
        const char *id;
        if (str_eq(str_cut(&name, ':'), STR("group"))) {
                add_group(teams, name, members);
                return members;
        }
        const json_t *role = json_object_getn(json_object_get(teams, ROLE_DOC), name.p, name.n);
        const json_t *groups = json_object_get(role, "groups");
        for (size_t i = 0; i < json_array_size(groups); i++)
                add_group(teams, json_str(json_array_get(groups, i)), members);
        json_object_foreach (json_object_get(teams, USER_DOC), id, user)
                if (lists(user, "roles", name))
                        json_object_set(members, id, json_true());
        return members;
}

static void add_if_writable(const json_t *rule, const struct snapshot *s, json_t *ids)
{
        struct bck name;
        uint64_t rights;
        char id[20];
        AUTO_ERR struct err *e = bck_from_json(json_object_get(rule, "bck"), &name);
        if (e != NULL || strcmp(name.ns_uuid, s->uuid) != 0 ||
            !str_u64(json_str(json_object_get(rule, "perm")), &rights) ||
            (rights & (ACCESS_PUT | ACCESS_APPEND)) == 0)
                return;
        name.ns_uuid[0] = '\0';
        const struct bucket *b = snapshot_bucket(s, &name);
        if (b == NULL)
                return;
        snprintf(id, sizeof(id), "%016llx", (unsigned long long)b->bid);
        json_object_set(ids, id, json_true());
}

void flow_team_buckets(json_t *teams, const char *of, const struct snapshot *s, json_t *ids)
{
        struct str name = str_of(of);
        bool group = str_eq(str_cut(&name, ':'), STR("group"));
        const char *id;
        json_t *role;
        json_object_foreach (json_object_get(teams, ROLE_DOC), id, role) {
                const json_t *rules = json_object_get(role, "buckets");
                if (group ? lists(role, "groups", name) : str_eq(name, str_of(id)))
                        for (size_t i = 0; i < json_array_size(rules); i++)
                                add_if_writable(json_array_get(rules, i), s, ids);
        }
}
