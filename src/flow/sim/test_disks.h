/* flow/sim/test_disks.h: disks that fail and return, for replica_test.c, which includes this before its steps.
 *
 * In some seeds one target has a store with two real mountpaths. One of them fails, may be given up, and
 * returns with what it had then. The store is made for that seed alone, because it remembers absent disks. */
#ifndef ORLOP_FLOW_SIM_TEST_DISKS_H
#define ORLOP_FLOW_SIM_TEST_DISKS_H

#include "flow/object/chunks.h"
#include "store/chunks.h"
#include "store/disks/background.h"
#include "store/disks/homes.h"

#ifdef ORLOP_STORE_MEM /* a disk would return empty, without any sign of that */
#define DISKS_KEEP_RECORDS false
#else
#define DISKS_KEEP_RECORDS true
#endif

static struct {
        struct cluster *target; /* null: none has two disks */
        struct store *store;
        char dir[160], paths[2][170];
        const char *away; /* one of the paths, or null */
        bool given_up;    /* of that one */
} disks;

static void replace_store(struct cluster *c, struct store *store)
{
        flow_stop(&c->node);
        c->node.store = store;
        require(flow_start(&c->node) == NULL, "a target does not start");
}

static void disks_open(struct cluster *c)
{
        const char *paths[] = { disks.paths[0], disks.paths[1] };
        unsigned number = (unsigned)(c - w.t);
        SAY("%s has two disks", c->id);
        snprintf(disks.dir, sizeof(disks.dir), "%s/two", w.root);
        for (unsigned i = 0; i < ARRAY_LEN(paths); i++)
                snprintf(disks.paths[i], sizeof(disks.paths[i]), "%s/%u", disks.dir, i);
        disks.store = open_store_on(number, paths, ARRAY_LEN(paths));
        store_note_homes(disks.store);
        disks.target = c;
        replace_store(c, disks.store);
}

/* From now on, each file or slice has chunks on both disks. */
static void disks_spread(void)
{
        SAY("data is spread");
        flow__chunks_connect(&disks.target->node);
        w.bucket.props.chunks.objsize_limit = SMALL_MAX + 1;
        w.bucket.props.chunks.chunk_size = 3 * SMALL_MAX / 2;
}

static void disks_close(void)
{
        if (disks.target == NULL)
                return;
        flow_stop(&disks.target->node);
        store_close(disks.store);
        assert_ok(file_remove_tree(AT_FDCWD, disks.dir));
        disks.target = NULL;
}

/* The one that has the first name, if any has. In even seeds, a spread version loses its other disk instead. */
static void disk_fails(void)
{
        AUTO_ARENA struct arena a;
        struct obj_meta head;
        bool changed;
        arena_init(&a, 4096, 0);
        AUTO_ERR struct err *e = store_record_head(disks.store, &(struct obj_key){ w.bucket.bid, histories->name }, &a, &head);
        disks.away = disks.paths[e == NULL ? head.mountpath ^ (w.bucket.props.chunks.objsize_limit > 0 && sim.seed % 2 == 0) : rnd(2)];
        SAY("disk %s of %s fails", strrchr(disks.away, '/') + 1, disks.target->id);
        flow__staged_expire(&disks.target->node, INT64_MAX);
        require(store_mountpath_fail(disks.store, disks.away, &changed) == NULL && changed, "a disk cannot fail");
}

static void disk_is_given_up(void)
{
        bool changed;
        SAY("the disk of %s is given up", disks.target->id);
        require(store_mountpath_disable(disks.store, disks.away, true, &changed) == NULL, "a disk cannot be given up");
        disks.given_up = true;
}

static void disk_is_replaced(void)
{
        bool changed;
        SAY("it is outdated, and is replaced");
        assert_ok(store_mountpath_detach(disks.store, disks.away, true, &changed));
        assert_ok(file_remove_tree(AT_FDCWD, disks.away));
        assert_ok(file_mkdir_all(disks.away, 0700));
        assert_ok(store_mountpath_attach(disks.store, disks.away, ""));
}

static void disk_returns(void)
{
        SAY("the disk of %s returns", disks.target->id);
        for (bool changed = false; !changed;) { /* the store's own threads may still use it */
                store__mountpaths_close_idle(disks.store);
                AUTO_ERR struct err *e = store_mountpath_enable(disks.store, disks.away, &changed);
                if (disks.given_up && err_code(e) == ERR_CONFLICT) {
                        disk_is_replaced();
                        break;
                }
                require(e == NULL || e->code == ERR_BUSY, "a disk cannot return");
        }
        disks.given_up = false;
        disks.away = NULL;
        sim.returns++;
}

static void resilver(void)
{
        SAY("%s resilvers", disks.target->id);
        require(store_resilver(disks.store, NULL, NULL) == NULL, "a resilver fails");
}

#endif
