/* api/console/serve.c: see serve.h. */
#include "api/console/serve.h"

#include <inttypes.h>

#include "api/console/files.h"
#include "api/request/browser.h"
#include "api/request/reply.h"
#include "api/request/tokens.h"
#include "api/state.h"
#include "api/users/external.h"
#include "base/hash.h"
#include "orlop_version.h"

/* Stored objects have the console's origin, so 'self' includes them. Trusted Types without any policy close that gap:
 * no script can turn a string into markup or into the address of another script. */
#define POLICY                                                                                                         \
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' blob: data:; media-src 'self' blob:; " \
        "worker-src 'none'; form-action 'none'; base-uri 'none'; frame-ancestors 'none'; "                             \
        "require-trusted-types-for 'script'; trusted-types 'none'; connect-src 'self'"
/* Only this page talks to other sites. It shows no stored data. */
#define OIDC_PAGE "oidc.html"

static bool has_bucket_ui(const struct snapshot *s)
{
        for (size_t i = 0; i < s->bucket_count; i++)
                if (strcmp(snapshot_bucket_at(s, i)->bck.name, "ui") == 0)
                        return true;
        return false;
}

bool console_wants(const struct api *a, const struct snapshot *s, const struct http_req *rq, bool s3)
{
        if (rq->method != HTTP_GET && rq->method != HTTP_HEAD)
                return false;
        if (str_eq(rq->path, STR("/ui")) || str_starts(rq->path, STR("/ui/")))
                return !s3 || (!a->no_ui && !has_bucket_ui(s));
        return !s3 && !a->no_ui && s->proxy != NULL && str_eq(rq->path, STR("/")) &&
               str_starts(http_req_header(rq, STR("Accept")), STR("text/html"));
}

static const char *type_of(struct str path)
{
        static const char *const types[][2] = {
                { ".html", "text/html; charset=utf-8" },
                { ".js", "text/javascript; charset=utf-8" },
                { ".css", "text/css; charset=utf-8" },
                { ".svg", "image/svg+xml" },
        };
        for (size_t i = 0; i < ARRAY_LEN(types); i++)
                if (str_ends(path, str_of(types[i][0])))
                        return types[i][1];
        return "text/plain; charset=utf-8";
}

/* What the sign-in page has to know before there are credentials. */
static struct err *reply_settings(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        AUTO_JSON json_t *urls = json_array(), *clients = json_object();
        struct json_w w;
        TRY(external_issuers(r->node->cluster, &issuers));
        for (const struct issuer *one = issuers.items; one < issuers.items + issuers.n; one++) {
                if (one->client.p == NULL || one->client.n > 0)
                        json_array_append_new(urls, json_string(one->url.p));
                if (one->client.p != NULL)
                        json_object_set_new(clients, one->url.p, json_string(one->client.p));
        }
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "version", ORLOP_VERSION);
        jw_json(&w, "issuers", urls);
        jw_json(&w, "clients", clients);
        jw_str(&w, "client", r->api->ui_client);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

static struct err *reply_file(struct api_req *r, struct str path)
{
        struct str data = console__file(path);
        if (data.p == NULL)
                return err_new(ERR_NOT_FOUND, "the console has no file \"" STR_FMT "\"; its address is /ui/", STR_ARG(path));
        struct str etag = str_printf(r->arena, "\"%016" PRIx64 "\"", hash_xxh64(data.p, data.n, 0));
        if (etag.p == NULL)
                return err_static(ERR_NO_MEMORY);
        http_resp_header(r->rs, "ETag", etag);
        http_resp_header(r->rs, "Content-Security-Policy", str_eq(path, STR(OIDC_PAGE)) ? STR(POLICY " https:") : STR(POLICY));
        if (str_eq(http_req_header(r->rq, STR("If-None-Match")), etag)) {
                api_reply_empty(r, 304);
                return NULL;
        }
        http_resp_status(r->rs, 200);
        http_resp_header(r->rs, "Content-Type", str_of(type_of(path)));
        http_resp_mem(r->rs, data, NULL, NULL);
        return NULL;
}

struct err *console_serve(struct api_req *r)
{
        if (!api__tokens_asked(r->api->tokens, r->snap))
                TRY(browser_check_host(r));
        if (r->api->no_ui)
                return err_new(ERR_NOT_FOUND, "the web console is disabled on this node by --no-ui");
        if (r->snap->proxy == NULL)
                return err_new(ERR_NOT_FOUND, "this node is only a target: open the web console on a proxy");
        http_resp_head_raw(r->rs, STR("Cache-Control: no-cache\r\nX-Content-Type-Options: nosniff\r\nReferrer-Policy: same-origin\r\n"));
        if (!str_starts(r->rq->path, STR("/ui/"))) {
                http_resp_header(r->rs, "Location", STR("/ui/"));
                api_reply_empty(r, 302);
                return NULL;
        }
        struct str path = str_skip(r->rq->path, sizeof("/ui/") - 1);
        if (str_eq(path, STR("settings.json")))
                return reply_settings(r);
        return reply_file(r, path.n > 0 ? path : STR("index.html"));
}
