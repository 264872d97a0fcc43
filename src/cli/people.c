/* cli/people.c: see people.h. */
#include "cli/people.h"

#include <string.h>
#include <strings.h>

static json_t *get_quietly(struct cli *c, const char *path, const char *query)
{
        const struct orlop_call call = { .method = "GET", .path = path, .query = query };
        struct orlop_reply *r;
        struct orlop_error e;
        json_t *response = NULL;
        if (orlop_call(c->h, &call, &r, &e))
                return NULL;
        err_free(json_parse(str_of(orlop_reply_body(r, NULL)), SIZE_MAX, &response));
        orlop_reply_free(r);
        return response;
}

json_t *cli_people(struct cli *c)
{
        return get_quietly(c, "/v1/authn/users", "people=true");
}

const char *cli_person_id(json_t *people, const char *name)
{
        const char *id, *found = name, *colon = strchr(name, ':');
        unsigned count = 0;
        json_t *one;
        if (!colon || !colon[1] || json_object_get(people, name))
                return name;
        json_object_foreach (people, id, one) {
                bool by_email = strncmp(id, name, (size_t)(colon - name) + 1) == 0 &&
                                strcasecmp(cli__field(one, "email"), colon + 1) == 0;
                if (by_email || strcasecmp(cli__field(one, "login"), name) == 0) {
                        found = id;
                        count++;
                }
        }
        return count == 1 ? found : name;
}

const char *cli_login_or(const json_t *object, const char *member)
{
        return cli__field(object, cli__field(object, "login")[0] ? "login" : member);
}

void cli_check_user(struct cli *c, const char *name)
{
        AUTO_JSON json_t *people = cli_people(c);
        if (people && (json_object_size(people) > 0 || strchr(name, ':')) &&
            !json_object_get(people, cli_person_id(people, name)))
                cli__error("warning: %s is no user, and nobody of that name has signed in: see "
                           "\"orlop user ls\"",
                           name);
}

void cli_check_group(struct cli *c, const char *group)
{
        AUTO_JSON json_t *people = cli_people(c),
                         *issuers = get_quietly(c, "/v1/authn/issuers", NULL);
        bool has_issuer = !strchr(group, ':') || str_starts(str_of(group), STR("system:"));
        const char *id;
        json_t *one, *name;
        size_t i;
        json_object_foreach (people, id, one)
                json_array_foreach (json_object_get(one, "groups"), i, name)
                        if (str_eq(json_str(name), str_of(group)))
                                return;
        json_array_foreach (issuers, i, one)
                has_issuer =
                        has_issuer || str_starts(str_of(group), str_of(cli__field(one, "prefix")));
        if (issuers && !has_issuer)
                cli__error("warning: group %s names no issuer: see \"orlop issuer ls\"", group);
        else if (json_array_size(issuers) > 0)
                cli__error("warning: nobody has signed in with the group %s yet; \"orlop user ls "
                           "--json\" shows the known groups",
                           group);
}

const char *cli_holder_kind(const char *argument)
{
        static const char *const kinds[] = { "user", "role", "group" };
        for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
                if (str_starts(str_of(argument), str_of(kinds[i])) &&
                    argument[strlen(kinds[i])] == ':')
                        return kinds[i];
        return NULL;
}
