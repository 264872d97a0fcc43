/* cli/placement.c: see placement.h. */
#include "cli/placement.h"

#include "cli/hosts.h"

/* The part of all names that the target owns. */
static double share_of(const json_t *placement, const char *target)
{
        const json_t *targets = json_object_get(placement, "targets"),
                     *weights = json_object_get(placement, "weights");
        double own = 0, all = 0;
        for (size_t i = 0; i < json_array_size(targets); i++) {
                double weight = weights != NULL ? json_number_value(json_array_get(weights, i)) : 1;
                all += weight;
                if (str_eq(json_str(json_array_get(targets, i)), str_of(target)))
                        own = weight;
        }
        return all > 0 ? own / all : 0;
}

/* By redundancy: the target's share of the objects or, without a target, the usable part of the capacity. */
static json_t *by_redundancy(const json_t *state, const char *target)
{
        const json_t *shares = json_object_get(state, "shares");
        json_t *parts = json_object();
        for (size_t i = 0; i < json_array_size(shares); i++) {
                const json_t *row = json_array_get(shares, i);
                const json_t *part =
                        target != NULL ? json_object_get(json_object_get(row, "targets"), target)
                                       : json_object_get(row, "usable");
                json_object_set_new(parts, cli__field(row, "redundancy"),
                                    json_real(json_number_value(part)));
        }
        return parts;
}

static void print_parts(struct cli *c, json_t *parts)
{
        for (void *at = json_object_iter(parts); at != NULL; at = json_object_iter_next(parts, at))
                cli__say(c, " %11.1f%%", 100 * json_number_value(json_object_iter_value(at)));
}

static json_t *describe(const json_t *state)
{
        const json_t *members = json_object_get(state, "members");
        const char *mode = "equal";
        json_t *targets = json_array();
        for (size_t i = 0; i < json_array_size(members); i++) {
                const json_t *m = json_array_get(members, i);
                const char *target = cli__field(m, "target");
                uint64_t weight = 0;
                if (str_u64(str_of(cli__field(m, "weight")), &weight) && weight != 0)
                        mode = json_is_true(json_object_get(state, "by_size")) ? "size" : "manual";
                if (target[0] != '\0')
                        json_array_append_new(
                                targets,
                                json_pack("{s:s, s:s, s:I, s:f, s:o}", "node", cli__field(m, "id"),
                                          "target", target, "weight", (json_int_t)weight, "owns",
                                          share_of(json_object_get(state, "placement"), target),
                                          "stores", by_redundancy(state, target)));
        }
        return json_pack("{s:s, s:o, s:o}", "weights", mode, "targets", targets, "usable",
                         by_redundancy(state, NULL));
}

static int fetch(struct cli *c, json_t **ret)
{
        AUTO_JSON json_t *state = NULL;
        int code = cli__get_json(c, "/v1/orlop/cluster", "shares=true", NULL, NULL, &state);
        if (code != CLI_OK)
                return code;
        *ret = describe(state);
        return *ret != NULL ? CLI_OK : cli__fail_err(err_static(ERR_NO_MEMORY));
}

int cli__run_placement(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *view = NULL;
        int code = fetch(c, &view);
        (void)a;
        if (code != CLI_OK)
                return code;
        if (c->json) {
                cli__json_line(view);
                return CLI_OK;
        }
        const json_t *targets = json_object_get(view, "targets");
        bool sizes = strcmp(cli__field(view, "weights"), "size") == 0;
        cli__say(c, "weights: %s\n%-20s %14s %7s", cli__field(view, "weights"), "NODE", "WEIGHT",
                 "OWNS");
        json_t *usable = json_object_get(view, "usable");
        for (void *at = json_object_iter(usable); at != NULL;
             at = json_object_iter_next(usable, at))
                cli__say(c, " %*s %s", 11 - (int)strlen(json_object_iter_key(at)), "STORES",
                         json_object_iter_key(at));
        cli__say(c, "\n");
        for (size_t i = 0; i < json_array_size(targets); i++) {
                const json_t *t = json_array_get(targets, i);
                uint64_t weight = cli__number(t, "weight");
                char text[32];
                const char *shown = sizes || weight % (1u << 20) == 0 ? cli__bytes(weight, text)
                                                                      : cli__count(weight, text);
                cli__say(c, "%-20s %14s %6.1f%%", cli__field(t, "node"), weight != 0 ? shown : "-",
                         100 * json_number_value(json_object_get(t, "owns")));
                print_parts(c, json_object_get(t, "stores"));
                cli__say(c, "%s\n", cli_hosts_in(c, cli__field(t, "node")));
        }
        if (json_object_size(usable) > 0) {
                cli__say(c, "%-43s", "usable capacity");
                print_parts(c, usable);
                cli__say(c, "\n");
        }
        return CLI_OK;
}

static int add_zeros(struct cli *c, json_t *weights)
{
        AUTO_JSON json_t *view = NULL;
        int code = fetch(c, &view);
        const json_t *targets = json_object_get(view, "targets");
        for (size_t i = 0; i < json_array_size(targets); i++)
                json_object_set_new(weights, cli__field(json_array_get(targets, i), "target"),
                                    json_string("0"));
        return code;
}

static int add_arguments(const struct cli_args *a, json_t *weights)
{
        for (unsigned i = 0; i < a->npos; i++) {
                struct str value = str_of(a->pos[i]);
                char node[64];
                uint64_t weight;
                if (!str_copy(node, sizeof(node), str_cut(&value, '=')) ||
                    !str_size(value, &weight) || weight == 0 ||
                    json_object_set_new(weights, node,
                                        json_sprintf("%llu", (unsigned long long)weight)) != 0)
                        return cli__usage(a, err_new(ERR_INVALID,
                                                     "\"%s\": expecting size, equal, or "
                                                     "NODE=WEIGHT with a weight above 0",
                                                     a->pos[i]));
                if (json_object_size(weights) <= i)
                        return cli__usage(a, err_new(ERR_INVALID, "node %s is given twice", node));
        }
        return CLI_OK;
}

static bool says(const struct cli_args *a, const char *word)
{
        return a->npos == 1 && strcmp(a->pos[0], word) == 0;
}

static int set_weights(struct cli *c, const struct cli_args *a, char **ret_id)
{
        AUTO_JSON json_t *message = json_pack("{s:{}}", "weights");
        json_t *weights = json_object_get(message, "weights");
        int code = says(a, "equal") ? add_zeros(c, weights) : add_arguments(a, weights);
        if (code != CLI_OK)
                return code;
        AUTO_FREE char *text = json_dumps(message, JSON_COMPACT);
        return cli__act(c, "PUT", "/v1/cluster", NULL, NULL, "set-placement-weights", "", text,
                        ret_id);
}

int cli__run_placement_set(struct cli *c, const struct cli_args *a)
{
        AUTO_FREE char *id = NULL;
        int code = says(a, "size") ? cli__act(c, "PUT", "/v1/cluster", NULL, NULL, "weigh-by-size",
                                              "", NULL, &id)
                                   : set_weights(c, a, &id);
        return code != CLI_OK ? code
                              : cli__report_rebalance(c, a, "placement", id != NULL ? id : "");
}
