/* cli/tls.c: the certificates that nodes show to clients, and the authority that nodes believe among themselves. */
#include <string.h>

#include "cli/hosts.h"
#include "cli/priv.h"
#include "os/clock.h"

/* ---- for clients ---- */

/* One process has one certificate, also where it is proxy and target. */
static int show_one(struct cli *c, const char *node)
{
        AUTO_JSON json_t *cert = NULL;
        int code = cli__find_json(c, "/v1/reverse/daemon", "what=tls_certificate", node, NULL, &cert);
        if (code == CLI_NOT_FOUND) {
                cli__error("%s serves plain HTTP: it has no certificate", node);
                return CLI_NOT_FOUND;
        }
        if (code)
                return code;
        const char *error = cli__field(cert, "error"), *warning = cli__field(cert, "warning");
        if (c->json) {
                json_object_set_new(cert, "node", json_string(node));
                cli__json_line(cert);
        } else {
                printf("%-16s %s, by %s%s%s%s\n", node, cli__field(cert, "valid"), cli__field(cert, "issued-by"), warning[0] ? ": " : "", warning,
                       cli_hosts_in(c, node));
        }
        if (error[0])
                cli__error("%s: %s", node, error);
        return error[0] ? CLI_FAILED : CLI_OK;
}

int cli__run_tls_show(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *state = NULL;
        const json_t *m;
        size_t i;
        int worst = CLI_OK;
        if (cli_opt(a, "node") != NULL)
                return show_one(c, cli_opt(a, "node"));
        int code = cli__get_json(c, "/v1/orlop/cluster", NULL, NULL, NULL, &state);
        json_array_foreach(json_object_get(state, "members"), i, m) {
                const char *proxy = cli__field(m, "proxy");
                if (!json_is_true(json_object_get(m, "up")))
                        continue;
                int one = show_one(c, proxy[0] ? proxy : cli__field(m, "target"));
                worst = worst ? worst : one;
        }
        return code ? code : worst;
}

int cli__run_tls_load(struct cli *c, const struct cli_args *a)
{
        char path[128];
        struct orlop_reply *r;
        struct orlop_error e;
        const char *node = cli_opt(a, "node");
        (void)snprintf(path, sizeof(path), "/v1/cluster/load-x509%s%.64s", node ? "/" : "", node ? node : "");
        const struct orlop_call call = { .method = "PUT", .path = path };
        if (orlop_call(c->h, &call, &r, &e))
                return cli__fail(&e, "%s", node ? node : "certificates");
        orlop_reply_free(r);
        cli__done_as(c, node ? node : "all nodes", "certificate loaded", "certificate loaded");
        return CLI_OK;
}

/* ---- between nodes ---- */

#define POLL_NS (500 * NS_PER_MS)
#define TELL_AFTER_NS (5 * NS_PER_SEC)

/* How far the change is; *ret_waits: "a, b". */
static int ask_authority(struct cli *c, bool begin, bool *ret_changing, struct buf *ret_waits)
{
        AUTO_FREE char *text = NULL;
        AUTO_JSON json_t *answer = NULL;
        const json_t *id;
        size_t i;
        int code = cli__act(c, "POST", "/v1/orlop", NULL, NULL, "change-authority", NULL, begin ? "true" : "false", &text);
        if (code)
                return code;
        struct err *e = json_parse(str_of(text), SIZE_MAX, &answer);
        if (e != NULL)
                return cli__fail_err(e);
        *ret_changing = json_is_true(json_object_get(answer, "changing"));
        buf_clear(ret_waits);
        json_array_foreach(json_object_get(answer, "waits_for"), i, id)
                buf_printf(ret_waits, "%s%s", i ? ", " : "", json_string_value(id));
        return CLI_OK;
}

int cli__run_rotate_ca(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf waits = BUF_INIT, told = BUF_INIT;
        int64_t since = clock_mono_ns();
        bool changing;
        int code = ask_authority(c, true, &changing, &waits);
        if (cli_has(a, "no-wait")) {
                if (!code)
                        cli__done_as(c, c->json ? "authority" : "CA", "changing", "rotation started");
                return code;
        }
        while (!code && changing && !cli__interrupted()) {
                bool news = waits.n > 0 && !str_eq(buf_str(&waits), buf_str(&told));
                if (news && clock_mono_ns() - since > TELL_AFTER_NS) {
                        fprintf(stderr, "waiting for %s; the rotation continues if you interrupt this command%s\n", buf_cstr(&waits),
                                cli_hosts_in(c, buf_cstr(&waits)));
                        buf_clear(&told);
                        buf_adds(&told, buf_str(&waits));
                }
                clock_sleep_ns(POLL_NS);
                code = ask_authority(c, false, &changing, &waits);
        }
        if (!code && changing)
                return CLI_INTERRUPTED;
        if (!code)
                cli__done_as(c, c->json ? "authority" : "CA", "changed", "rotation complete");
        return code;
}
