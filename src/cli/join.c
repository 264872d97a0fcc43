/* cli/join.c: how a new node gets in: cluster token, join-help. */
#include <inttypes.h>
#include <string.h>

#include "cli/priv.h"
#include "os/clock.h"

/* Asks for a token; the caller frees *ret. Prints failures. */
static int new_token(struct cli *c, const struct cli_args *a, int64_t *ret_ttl, uint64_t *ret_uses, char **ret)
{
        AUTO_BUF struct buf value = BUF_INIT;
        struct json_w w;
        struct err *e = cli_opt_duration(a, "ttl", 3600 * NS_PER_SEC, ret_ttl);
        if (!e)
                e = cli_opt_number(a, "uses", 1, 1000, 1, ret_uses);
        if (e)
                return cli__usage(a, e);
        jw_init(&w, &value, false);
        jw_object(&w, NULL);
        jw_int(&w, "ttl", *ret_ttl);
        jw_uint(&w, "uses", *ret_uses);
        jw_object_end(&w);
        return cli__act(c, "POST", "/v1/cluster", NULL, NULL, "orlop-token", "", buf_cstr(&value), ret);
}

static void token_json(const struct cli *c, const char *token, int64_t ttl, uint64_t uses, const char *command)
{
        struct buf b = BUF_INIT;
        struct json_w w;
        cli__json_begin(c, &w, &b);
        jw_cstr(&w, "token", token);
        jw_int(&w, "ttl_ns", ttl);
        jw_uint(&w, "uses", uses);
        if (command)
                jw_cstr(&w, "command", command);
        cli__json_end(&w);
}

static void print_gateway_result(const struct cli *c, const char *result, int64_t ttl, bool revoked)
{
        struct buf b = BUF_INIT;
        struct json_w w;
        uint64_t count = 0;

        if (!c->json) {
                printf("%s%s\n", revoked ? "gateway tokens revoked: " : "", result);
                return;
        }
        cli__json_begin(c, &w, &b);
        if (revoked && str_u64(str_of(result), &count)) {
                jw_uint(&w, "revoked", count);
        } else {
                jw_cstr(&w, "token", result);
                jw_int(&w, "ttl_ns", ttl);
        }
        cli__json_end(&w);
}

static int run_gateway_token(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf value = BUF_INIT;
        AUTO_FREE char *result = NULL;
        const char *role = cli_opt(a, "role"), *revoke = cli_opt(a, "revoke");
        struct json_w w;
        int64_t ttl = 0;
        struct err *e = cli_opt_duration(a, "ttl", 0, &ttl);

        if (!e && role && strcmp(role, "gateway") != 0)
                e = err_new(ERR_INVALID, "--role: expecting gateway; a token without a role admits proxies and targets");
        if (!e && (cli_opt(a, "uses") || (revoke && cli_opt(a, "ttl"))))
                e = err_new(ERR_INVALID, "--uses does not apply to gateway tokens, and --ttl does not apply to --revoke");
        if (e)
                return cli__usage(a, e);
        jw_init(&w, &value, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "role", "gateway");
        if (revoke)
                jw_cstr(&w, "revoke", revoke);
        else
                jw_int(&w, "ttl", ttl);
        jw_object_end(&w);
        int code = cli__act(c, "POST", "/v1/cluster", NULL, NULL, "orlop-token", "", buf_cstr(&value), &result);
        if (result)
                print_gateway_result(c, result, ttl, revoke != NULL);
        return code;
}

int cli__run_token(struct cli *c, const struct cli_args *a)
{
        AUTO_FREE char *token = NULL;
        int64_t ttl;
        uint64_t uses;

        if (cli_opt(a, "role") || cli_opt(a, "revoke"))
                return run_gateway_token(c, a);
        int code = new_token(c, a, &ttl, &uses, &token);
        if (!token)
                return code;
        if (c->json)
                token_json(c, token, ttl, uses, NULL);
        else
                printf("%s\n", token);
        return CLI_OK;
}

/* ---- how a node joins this cluster ---- */

static bool is_loopback(struct str host)
{
        return str_starts(host, STR("127.")) || str_starts(host, STR("[::1]")) || str_eq(host, STR("::1")) ||
               str_starts(host, STR("localhost"));
}

/* Whether a node that is here tells the others, or clients, an address of this machine alone. */
static bool is_local(const json_t *state, const json_t *smap)
{
        const json_t *members = json_object_get(state, "members");
        const char *id;
        json_t *node;
        for (size_t i = 0; i < json_array_size(members); i++)
                if (is_loopback(str_of(cli__field(json_array_get(members, i), "host"))))
                        return true;
        json_object_foreach(json_object_get(smap, "pmap"), id, node)
        {
                struct str url = str_of(cli__field(json_object_get(node, "public_net"), "direct_url"));
                if (is_loopback(str_skip(url, (size_t)(str_find_str(url, STR("://")) + 3))))
                        return true;
        }
        return false;
}

/* Options that a new node needs because those that are here have them, and a line about each. */
static void write_needs(struct cli *c, const char *tokens, bool local, struct buf *options, struct buf *notes)
{
        if (strcmp(tokens, "file") == 0) {
                buf_adds(options, STR(" --token-key token.key"));
                buf_adds(notes, STR("token.key is the file that the nodes here have for --token-key: copy it, with mode 0600.\n"));
        } else if (strcmp(tokens, "credentials") == 0) {
                buf_adds(notes, STR("If the nodes here have ORLOP_ACCESS_KEY and ORLOP_SECRET_KEY, or --s3-keys, give the new node the same.\n"));
        } else if (strcmp(tokens, "none") == 0 && !local) {
                buf_adds(options, STR(" --insecure"));
                buf_adds(notes, STR("This cluster does not require authentication, so a new node needs --insecure to listen beyond loopback.\n"));
        }
        if (strncmp(orlop_endpoint(c->h), "https:", 6) == 0) {
                buf_adds(options, STR(" --tls-cert cert.pem --tls-key key.pem"));
                buf_adds(notes, STR("cert.pem and key.pem are the new node's own certificate and key.\n"));
        }
}

static void print_help(bool local, const char *command, const char *notes, int64_t ttl, uint64_t uses)
{
        char lives[32];
        printf(local ? "The nodes advertise 127.0.0.1, so new nodes can join only on this machine:\n" :
                       "On each new machine, with its own address in place of ADDRESS, and its own directories:\n");
        printf("\n  %s\n\n%s", command, notes);
        if (local)
                printf("To add other machines, restart the existing nodes with a reachable address and with\n"
                       "credentials, then run this command again:\n\n"
                       "  (umask 077; head -c 32 /dev/urandom | base64 > token.key)\n"
                       "  orlopd --listen ADDRESS:8080 --cluster-listen ADDRESS:9080 --token-key token.key DIR...\n\n");
        printf("The token is valid for %s and %" PRIu64 " use(s); --ttl and --uses change that. For a service, "
               "put these options\n"
               "into /etc/default/orlopd, as ORLOP_JOIN=... and so on. With --role target the node only stores objects;\n"
               "with --role proxy it only routes requests and can become the primary. After it has joined, it starts\n"
               "without --join. \"orlop cluster show\" shows when the rebalance is complete.\n",
               str_duration_text(ttl, lives), uses);
}

int cli__run_join_help(struct cli *c, const struct cli_args *a)
{
        AUTO_FREE char *token = NULL;
        AUTO_BUF struct buf options = BUF_INIT, notes = BUF_INIT, command = BUF_INIT;
        AUTO_JSON json_t *smap = NULL;
        int64_t ttl;
        uint64_t uses;
        int code = new_token(c, a, &ttl, &uses, &token);
        if (!code)
                code = cli__get_json(c, "/v1/daemon", "what=smap", NULL, NULL, &smap);
        if (code || !token)
                return code;
        AUTO_JSON json_t *state = cli__cluster_state(c);
        bool local = is_local(state, smap);
        size_t n = json_array_size(json_object_get(state, "members"));
        write_needs(c, cli__field(state, "tokens"), local, &options, &notes);
        if (local)
                buf_printf(&command, "orlopd --listen 127.0.0.1:%zu --cluster-listen 127.0.0.1:%zu", 8080 + n, 9080 + n);
        else
                buf_adds(&command, STR("orlopd --listen ADDRESS:8080 --cluster-listen ADDRESS:9080"));
        buf_printf(&command, STR_FMT " --join %s DIR...", STR_ARG(buf_str(&options)), token);
        if (!buf_cstr(&command))
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (c->json) {
                token_json(c, token, ttl, uses, buf_cstr(&command));
                return CLI_OK;
        }
        print_help(local, buf_cstr(&command), notes.n ? buf_cstr(&notes) : "", ttl, uses);
        return CLI_OK;
}
