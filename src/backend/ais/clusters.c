/* backend/ais/clusters.c: other clusters that are attached to this one.
 *
 * The configuration names them by an alias and their address; who they are they say themselves, once. What is asked for by either name is the same. */
#include "backend/ais/ais.h"

#include "os/clock.h"
#include "os/file.h"
#include "os/secret.h"

#define ASK_NS (3 * NS_PER_SEC)
#define TOKEN_MAX ((size_t)64 * 1024)
#define ANSWER_MAX ((size_t)8 << 20) /* the map of a large cluster */

/* It is replaced now and then. Either the token alone, or what `ais auth login` writes. */
struct err *ais_token_line(const struct backends *be, struct str alias, struct arena *a, struct str *ret)
{
        AUTO_BUF struct buf text = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        struct str token, path = str_printf(a, STR_FMT "/" STR_FMT, STR_ARG(be->o.tokens), STR_ARG(alias));
        *ret = STR("");
        if (be->o.tokens.n == 0 || alias.n == 0 || alias.p[0] == '.' || str_find(alias, '/') >= 0)
                return NULL;
        struct err *e = path.p != NULL ? secret_read(path.p, TOKEN_MAX, &text) : err_static(ERR_NO_MEMORY);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        token = str_trim(buf_str(&text));
        if (token.n > 0 && token.p[0] == '{') {
                TRY_WRAP(json_parse(token, TOKEN_MAX, &doc), "%s", path.p);
                token = json_str(json_object_get(doc, "token"));
        }
        if (token.n == 0)
                return err_new(ERR_INVALID, "%s holds no token", path.p);
        *ret = str_printf(a, "Authorization: Bearer " STR_FMT "\r\n", STR_ARG(token));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *backend_cluster_ask(struct backends *be, struct str alias, struct str url, char ret_uuid[static NS_UUID_MAX + 1], struct buf *ret_map)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf text = BUF_INIT;
        AUTO_JSON json_t *map = NULL;
        AUTO_ARENA struct arena a;
        struct http_endpoint at;
        arena_init(&a, 1024, 0);
        TRY(http_endpoint_parse(url, &at));
        struct str line, target = str_printf(&a, STR_FMT "/v1/daemon?what=smap", STR_ARG(at.base));
        if (target.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(ais_token_line(be, alias, &a, &line));
        struct http_client_request rq = { .method = "GET", .endpoint = at, .target = target, .head = line, .total_timeout_ns = ASK_NS };
        struct err *e = http_client_send(be->near, &rq, &r);
        if (e == NULL)
                e = http_reply_read_all(r, ANSWER_MAX, &text);
        if (e != NULL)
                return err_recode(e, ERR_UNAVAILABLE, "no cluster responds at " STR_FMT, STR_ARG(url));
        TRY_WRAP(json_parse(buf_str(&text), ANSWER_MAX, &map), "the server at " STR_FMT " is not an AIStore or Orlop cluster", STR_ARG(url));
        struct str uuid = json_str(json_object_get(map, "uuid"));
        if (http_reply_status(r) != 200 || uuid.n == 0 || uuid.n > NS_UUID_MAX)
                return err_new(ERR_MALFORMED, "the server at " STR_FMT " is not an AIStore or Orlop cluster", STR_ARG(url));
        str_copy(ret_uuid, NS_UUID_MAX + 1, uuid);
        if (ret_map != NULL)
                buf_adds(ret_map, buf_str(&text));
        return ret_map != NULL ? buf_err(ret_map) : NULL;
}

static bool is_same(const struct backend_cluster *a, const struct backend_cluster *b)
{
        return strcmp(a->alias, b->alias) == 0 && strcmp(a->url, b->url) == 0;
}

/* A provider's key in the configuration can be any of its names. */
static void follow_disabled(struct backends *be, json_t *config)
{
        bool disabled[PROVIDER_COUNT] = { false };
        const char *key;
        json_t *settings;
        json_object_foreach(config, key, settings) {
                enum provider p = PROVIDER_AIS;
                err_free(provider_parse(str_of(key), &p));
                disabled[p] |= p != PROVIDER_AIS && json_is_true(json_object_get(settings, "disabled"));
        }
        for (unsigned p = 0; p < PROVIDER_COUNT; p++)
                atomic_store(&be->disabled[p], disabled[p]);
}

/* Keeps what is known of those that stay. */
void backends_follow(struct backends *be, const char *config)
{
        AUTO_JSON json_t *doc = NULL;
        struct backend_cluster list[BACKEND_CLUSTERS_MAX];
        const char *alias;
        json_t *urls;
        unsigned n = 0;
        if (be == NULL)
                return;
        err_free(json_parse(str_of(config), SIZE_MAX, &doc)); /* it was checked when it was set */
        follow_disabled(be, doc);
        json_object_foreach(json_object_get(doc, "ais"), alias, urls) {
                struct str url = json_str(json_is_array(urls) ? json_array_get(urls, 0) : urls);
                if (n == BACKEND_CLUSTERS_MAX || url.n == 0 || url.n >= sizeof(list[n].url) || strlen(alias) > NS_UUID_MAX)
                        continue;
                list[n] = (struct backend_cluster){ .uuid = "" };
                str_copy(list[n].alias, sizeof(list[n].alias), str_of(alias));
                str_copy(list[n++].url, sizeof(list[0].url), url);
        }
        struct clusters *cs = be->clusters;
        LOCK_SCOPE(&cs->lock);
        for (unsigned i = 0; i < n; i++)
                for (unsigned k = 0; k < cs->n; k++)
                        if (is_same(&list[i], &cs->list[k]))
                                list[i] = cs->list[k];
        memcpy(cs->list, list, n * sizeof(list[0]));
        cs->n = n;
}

static void learn(struct clusters *cs, const struct backend_cluster *c)
{
        LOCK_SCOPE(&cs->lock);
        for (unsigned i = 0; i < cs->n; i++)
                if (is_same(&cs->list[i], c))
                        cs->list[i] = *c;
}

void backend_clusters(struct backends *be, struct backend_cluster ret[static BACKEND_CLUSTERS_MAX], unsigned *ret_n)
{
        mutex_lock(&be->clusters->lock);
        unsigned n = be->clusters->n;
        memcpy(ret, be->clusters->list, n * sizeof(*ret));
        mutex_unlock(&be->clusters->lock);
        for (unsigned i = 0; i < n; i++) {
                if (ret[i].uuid[0] != '\0')
                        continue;
                struct err *e = backend_cluster_ask(be, str_of(ret[i].alias), str_of(ret[i].url), ret[i].uuid, NULL);
                if (e == NULL)
                        learn(be->clusters, &ret[i]);
                err_free(e); /* it is asked again next time */
        }
        *ret_n = n;
}

bool ais_cluster(struct backends *be, const struct bck *b, struct backend_cluster *ret)
{
        if (b->ns_uuid[0] == '\0') /* as for nearly every request: before the list is zeroed */
                return false;
        struct backend_cluster list[BACKEND_CLUSTERS_MAX];
        unsigned n = 0;
        backend_clusters(be, list, &n);
        for (unsigned i = 0; i < n; i++)
                if (strcmp(list[i].uuid, b->ns_uuid) == 0 || strcmp(list[i].alias, b->ns_uuid) == 0) {
                        *ret = list[i];
                        return true;
                }
        return false;
}

void backend_cluster_name(struct backends *be, struct bck *b)
{
        struct backend_cluster at;
        if (be != NULL && b->provider == PROVIDER_AIS && ais_cluster(be, b, &at) && at.uuid[0] != '\0')
                str_copy(b->ns_uuid, sizeof(b->ns_uuid), str_of(at.uuid));
}

struct err *clusters_new(struct clusters **ret)
{
        struct clusters *cs = calloc(1, sizeof(*cs));
        if (cs == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&cs->lock, "clusters", RANK_LEAF);
        *ret = cs;
        return NULL;
}

void clusters_free(struct clusters *cs)
{
        if (cs == NULL)
                return;
        mutex_fini(&cs->lock);
        free(cs);
}
