/* cli/preview_removals.c: dry runs of removing users, roles, keys, issuers, ETLs, nodes and disks. */
#include <string.h>

#include "cli/people.h"
#include "cli/preview.h"

#define USERS "/v1/authn/users"
#define KEYS "/v1/orlop/s3-keys"

/* Whether an item of the array has this text in `member`, or without a member, is this text. */
static bool contains(const json_t *array, const char *member, const char *text)
{
        for (size_t i = 0; i < json_array_size(array); i++) {
                const json_t *item = json_array_get(array, i);
                if (str_eq(json_str(member ? json_object_get(item, member) : item), str_of(text)))
                        return true;
        }
        return false;
}

static int would_remove(struct cli *c, const char *name, bool exists)
{
        if (exists)
                cli__would(c, "remove", NULL, name);
        else
                cli__error("%s: \"%s\" does not exist", c->command, name);
        return exists ? CLI_OK : CLI_NOT_FOUND;
}

/* The response of `path` is an array, or has one in `list`. Its items have their names in `member`. */
static int remove_listed(struct cli *c, const struct cli_args *a, const char *path,
                         const char *list, const char *member)
{
        AUTO_JSON json_t *all = NULL;
        int code = cli__get_json(c, path, NULL, NULL, NULL, &all);
        const json_t *items = list ? json_object_get(all, list) : all;
        for (unsigned i = 0; i < a->npos && !code; i++)
                code = would_remove(c, a->pos[i], contains(items, member, a->pos[i]));
        return code;
}

int cli__preview_role_rm(struct cli *c, const struct cli_args *a)
{
        return remove_listed(c, a, "/v1/authn/roles", NULL, "name");
}

int cli__preview_key_rm(struct cli *c, const struct cli_args *a)
{
        return remove_listed(c, a, KEYS, "keys", "access_key");
}

int cli__preview_issuer_rm(struct cli *c, const struct cli_args *a)
{
        return remove_listed(c, a, "/v1/authn/issuers", NULL, "name");
}

int cli__preview_etl_rm(struct cli *c, const struct cli_args *a)
{
        return remove_listed(c, a, "/v1/etl", NULL, "id");
}

int cli__preview_user_rm(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *users = NULL, *all = NULL;
        int code = cli__get_json(c, USERS, "people=true", NULL, NULL, &users);
        if (!code)
                code = cli__get_json(c, KEYS, NULL, NULL, NULL, &all);
        const json_t *keys = json_object_get(all, "keys");
        for (unsigned i = 0; i < a->npos && !code; i++) {
                const char *id = cli_person_id(users, a->pos[i]);
                code = would_remove(c, a->pos[i], json_object_get(users, id) != NULL);
                for (size_t k = 0; k < json_array_size(keys) && !code; k++) {
                        const json_t *key = json_array_get(keys, k);
                        if (strcmp(cli__field(key, "user"), id) == 0)
                                cli__would(c, "revoke", NULL, cli__field(key, "access_key"));
                }
        }
        return code;
}

static int print_losses(struct cli *c, const char *node)
{
        AUTO_JSON json_t *losses = cli__health_loss(c, node);
        AUTO_JSON json_t *line = json_pack("{s:s, s:O}", "node", node, "lost", losses);
        if (line && c->json)
                cli__json_line(line);
        return line ? CLI_OK : CLI_FAILED;
}

int cli__preview_node_rm(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *report = NULL;
        AUTO_BUF struct buf all = BUF_INIT;
        bool loses = cli_has(a, "lost") || cli_has(a, "no-rebalance");
        if (cli_has(a, "cancel"))
                return cli__usage(
                        a, err_new(ERR_INVALID, "--cancel cannot be combined with --dry-run"));
        int code = cli__get_json(c, "/v1/orlop/health", "objects=false", NULL, NULL, &report);
        const json_t *nodes = json_object_get(report, "nodes");
        for (unsigned i = 0; i < a->npos && !code; i++) {
                const char *id = a->pos[i];
                code = would_remove(c, id,
                                    contains(nodes, "id", id) || contains(nodes, "target", id) ||
                                            contains(nodes, "proxy", id));
                buf_printf(&all, "%s%s", i > 0 ? "," : "", id);
        }
        if (code || !loses)
                return code;
        return all.bad ? CLI_FAILED : print_losses(c, buf_cstr(&all));
}

/* The target makes the same check, but has no dry run. */
static int check_mirrors(struct cli *c, const char *node, const char *path, const json_t *available)
{
        AUTO_JSON json_t *report = NULL;
        const json_t *row, *member = NULL;
        size_t i, working = json_array_size(available);
        bool works = contains(available, NULL, path);
        int code = cli__get_json(c, "/v1/orlop/health", "objects=false", NULL, NULL, &report);
        if (code)
                return code;
        json_array_foreach (json_object_get(report, "nodes"), i, row)
                if (strcmp(cli__field(row, "target"), node) == 0)
                        member = row;
        json_array_foreach (json_object_get(report, "disks_down"), i, row) {
                if (strcmp(cli__field(row, "node"), cli__field(member, "id")) != 0)
                        continue;
                working -= contains(available, NULL, cli__field(row, "path"));
                works = works && strcmp(cli__field(row, "path"), path) != 0;
        }
        uint64_t copies = cli__number(member, "mirror_copies");
        if (!works || copies <= 1 || working > copies)
                return CLI_OK;
        cli__error("a bucket with mirror.copies=%u needs mountpath %s: attach another disk first, "
                   "lower that property, or add --force",
                   (unsigned)copies, path);
        return CLI_FAILED;
}

int cli__preview_detach(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL;
        char node[64], path[4096];
        struct str given = str_of(a->pos[0]);
        int code = cli__target(c, a, node);
        if (!code)
                code = cli__get_json(c, "/v1/cluster", "what=mountpaths", NULL, NULL, &all);
        if (code)
                return code;
        while (given.n > 1 && str_ends(given, STR("/")))
                given.n--;
        const json_t *disks = json_object_get(json_object_get(all, "targets"), node);
        bool known = str_copy(path, sizeof(path), given) &&
                     (contains(json_object_get(disks, "available"), NULL, path) ||
                      contains(json_object_get(disks, "waiting_dd"), NULL, path) ||
                      contains(json_object_get(disks, "disabled"), NULL, path));
        if (!known) {
                cli__error("target %s has no mountpath %s", node, a->pos[0]);
                return CLI_NOT_FOUND;
        }
        if (!cli_has(a, "give-up") && !cli_has(a, "force"))
                code = check_mirrors(c, node, path, json_object_get(disks, "available"));
        if (!code)
                cli__would(c, cli_has(a, "give-up") ? "discard" : "detach", NULL, path);
        return code;
}
