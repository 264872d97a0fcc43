/* cluster/state/identity.c: who this process is: chosen once, and compared with what each later start asks for. */
#include "cluster/state/files.h"
#include "cluster/state/state.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/random.h"

#include <stdio.h>

static struct err *id_choose(const char *wish, const char *suffix, const char *base, char *ret, size_t size)
{
        if (wish && (strlen(wish) < 8 || !id_check(str_of(wish))))
                return err_new(
                        ERR_INVALID,
                        "identifier \"%s\" must have 8 to 32 letters, digits, '-' and '_', and begin and end with a letter or digit",
                        wish);
        snprintf(ret, size, "%s%s", wish ? wish : base, wish ? "" : suffix);
        return NULL;
}

struct err *cluster__identity_new(const struct cluster_opts *o, const char *uuid_wish, struct identity *ret)
{
        struct identity id;
        memset(&id, 0, sizeof(id));
        id.created_ns = date_now_ns();
        id.voter_id = random_u64() >> 1 | 1;
        char node[9], uuid[10];
        random_id(node, 8);
        random_id(uuid, 9);
        TRY(id_choose(uuid_wish, "", uuid, id.uuid, sizeof(id.uuid)));
        /* Both roles of one process share the random part, so that people see who belongs together. */
        if (o->role != CLUSTER_ROLE_TARGET)
                TRY(id_choose(o->proxy_id, "p", node, id.proxy, sizeof(id.proxy)));
        if (o->role != CLUSTER_ROLE_PROXY)
                TRY(id_choose(o->target_id, "t", node, id.target, sizeof(id.target)));
        snprintf(id.member, sizeof(id.member), "%sm", node);
        if (strcmp(id.proxy, id.target) == 0)
                return err_new(ERR_INVALID, "proxy and target cannot both be named %s", id.proxy);
        *ret = id;
        return NULL;
}

static struct err *identity_agrees(const char *what, const char *wish, const char *have)
{
        if (wish && strcmp(wish, have) != 0)
                return err_new(ERR_FOREIGN, "the state belongs to %s %s, not %s", what, have, wish);
        return NULL;
}

static struct err *role_agrees(const struct identity *id, enum cluster_role role)
{
        bool proxy = role != CLUSTER_ROLE_TARGET, target = role != CLUSTER_ROLE_PROXY;
        if (proxy != (id->proxy[0] != '\0') || target != (id->target[0] != '\0'))
                return err_new(ERR_FOREIGN, "this node was created with another role: start it with --role %s",
                               !id->proxy[0] ? "target" : !id->target[0] ? "proxy" : "both");
        return NULL;
}

struct err *cluster__identity_agrees(const struct cluster_opts *o, const struct identity *id)
{
        TRY(identity_agrees("cluster", o->cluster_uuid, id->uuid));
        TRY(identity_agrees("proxy", o->proxy_id, id->proxy));
        TRY(identity_agrees("target", o->target_id, id->target));
        return role_agrees(id, o->role);
}
