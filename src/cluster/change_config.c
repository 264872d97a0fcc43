/* cluster/change_config.c: commands on the configuration, and on what this process has. */
#include "cluster/disk_losses.h"
#include "cluster/member/member.h"
#include "cluster/state/change_frame.h"
#include "cluster/state/instance.h"
#include "cluster/state/redundancy.h"
#include "cluster/state/state.h"
#include "meta/config_auth.h"
#include "meta/hub.h"
#include "meta/unused.h"
#include "os/clock.h"
#include "os/date.h"

/* An edited and checked copy of `from`. */
static struct err *config_edited(const struct state *s, const struct shared_config *from,
                                 struct err *(*fn)(void *arg, struct config *config), void *arg,
                                 struct shared_config **ret)
{
        struct config *config = config_clone(from->c);
        if (!config)
                return err_static(ERR_NO_MEMORY);
        struct err *e = fn(arg, config);
        if (!e)
                e = config_check(config);
        if (!e)
                e = unused_refuse(from->c, config);
        if (!e)
                e = cluster__redundancy_check_config(s, from->c, config);
        if (e) {
                config_free(config);
                return e;
        }
        struct shared_config *sc = cluster__state_config_new(config);
        if (!sc)
                return err_static(ERR_NO_MEMORY);
        *ret = sc;
        return NULL;
}

struct edit {
        struct err *(*fn)(void *arg, struct config *config);
        void *arg;
};

static struct err *edit_in_force(void *arg, struct state *s)
{
        const struct edit *edit = arg;
        struct shared_config *edited;
        TRY(config_edited(s, s->in_force, edit->fn, edit->arg, &edited));
        cluster__state_config_unref(s->in_force);
        s->in_force = edited;
        return NULL;
}

/* The persistent configuration becomes this one, with a new version. Takes the reference. */
static struct err *config_replace(struct change *ch, struct shared_config *next)
{
        struct state *s = &ch->next;
        TRY(cluster__state_config_take(s, next));
        s->config_version++;
        TRY(cluster__state_config_stamp(s, date_now_ns()));
        return cluster__change_commit(ch);
}

struct err *cluster_config_edit(struct cluster *c, struct err *(*fn)(void *arg, struct config *config), void *arg,
                                bool transient)
{
        struct edit edit = { fn, arg };
        if (transient)
                return cluster__change_local(c, false, edit_in_force, &edit);
        AUTO_CHANGE struct change ch = { .c = NULL };
        struct shared_config *edited;
        TRY(cluster__change_begin(c, &ch));
        TRY(config_edited(&ch.next, ch.next.config, fn, arg, &edited));
        return config_replace(&ch, edited);
}

struct err *cluster_config_drop_transient(struct cluster *c)
{
        return cluster__change_local(c, false, cluster__drop_transient, NULL);
}

struct err *cluster_config_reset(struct cluster *c)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        struct config *config;
        TRY(cluster__change_begin(c, &ch));
        TRY(cluster__config_base(c, &config));
        struct err *e = config_take_auth(config, ch.next.config->c);
        if (e) {
                config_free(config);
                return e;
        }
        struct shared_config *sc = cluster__state_config_new(config);
        if (!sc)
                return err_static(ERR_NO_MEMORY);
        TRY(config_replace(&ch, sc));
        return cluster_config_drop_transient(c);
}

struct mountpath_list {
        const struct cluster_mountpath *mps;
        size_t n;
};

static struct err *replace_mountpaths(void *arg, struct state *s)
{
        const struct mountpath_list *l = arg;
        return cluster__state_mountpaths_set(s, l->mps, l->n);
}

struct err *cluster_mountpaths_set(struct cluster *c, const struct cluster_mountpath *mps, size_t n)
{
        struct mountpath_list l = { mps, n };
        cluster__places_follow(&c->places, mps, n);
        return cluster__change_local(c, true, replace_mountpaths, &l);
}

void cluster_release_disk(struct cluster *c, const char *path)
{
        cluster__places_release(&c->places, path);
}

void cluster_reopen_disks(struct cluster *c)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        cluster__places_follow(&c->places, s->mountpaths, s->mountpath_count);
}

void cluster_watch_disks(struct cluster *c, struct disk_watch disks)
{
        cluster__places_watch(&c->places, disks);
}
