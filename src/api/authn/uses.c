/* api/authn/uses.c: collects the last uses of keys and people from all nodes. */
#include "api/authn/authn.h"
#include "api/request/ask.h"
#include "api/request/tokens.h"
#include "api/users/last_use.h"

struct err *authn_recent_uses(struct api_req *r)
{
        return authn_reply(r, last_use_recent(api__tokens_uses(r->api->tokens)));
}

struct err *authn_last_uses(struct api_req *r, json_t **ret)
{
        AUTO_JSON json_t *times = last_use_recent(api__tokens_uses(r->api->tokens));
        struct api_ask *nodes = NULL;
        unsigned n = 0;
        TRY(api__other_members(r, &nodes, &n));
        /* Keys must be listed during an outage too. Then the last ten minutes may be missing. */
        AUTO_ERR struct err *silent =
                n > 0 ? api__ask(r, "GET", STR("/v1/authn/recent-uses"), STR_NONE, nodes, n) : NULL;
        for (unsigned i = 0; silent == NULL && i < n; i++)
                TRY(last_use_add(times, nodes[i].answer));
        TRY(last_use_add_stored(r->node->cluster, times));
        *ret = json_incref(times);
        return NULL;
}
