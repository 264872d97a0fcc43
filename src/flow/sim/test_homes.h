/* flow/sim/test_homes.h: overlapping losses of disks on three targets, for replica_test.c.
 *
 * Each of these targets has two or three real disks. No disk is declared lost, and all return in the end. So no
 * acknowledged write may be missed, however many disks are away. */
#ifndef ORLOP_FLOW_SIM_TEST_HOMES_H
#define ORLOP_FLOW_SIM_TEST_HOMES_H

#include "store/disks/homes.h"

enum { HOSTS = 3, HOST_DISKS_MAX = 3 };

static struct host {
        struct cluster *target;
        unsigned disks;
        char paths[HOST_DISKS_MAX][170];
        bool away[HOST_DISKS_MAX];
} hosts[HOSTS];
static unsigned spared_reads; /* of names whose holders had all lost a disk */

static void hosts_open(struct cluster *const targets[static HOSTS], unsigned count)
{
        for (unsigned i = 0; i < HOSTS; i++) {
                struct host *h = &hosts[i];
                const char *paths[HOST_DISKS_MAX];
                *h = (struct host){ .target = targets[i], .disks = count };
                for (unsigned k = 0; k < count; k++) {
                        snprintf(h->paths[k], sizeof(h->paths[k]), "%s/hosts/%u.%u", w.root, i, k);
                        paths[k] = h->paths[k];
                }
                replace_store(h->target, open_store_on((unsigned)(h->target - w.t), paths, count));
                store_note_homes(h->target->node.store);
                world_inform(h->target);
        }
}

static void host_disk_fails(struct host *h, unsigned disk)
{
        unsigned left = 0;
        bool changed;
        for (unsigned k = 0; k < h->disks; k++)
                left += !h->away[k];
        if (h->away[disk] || left == 1)
                return;
        SAY("disk %u of %s fails", disk, h->target->id);
        flow__staged_expire(&h->target->node, INT64_MAX);
        assert_ok(store_mountpath_fail(h->target->node.store, h->paths[disk], &changed));
        h->away[disk] = sim.loss_pending = true;
        sim.losses++;
        sim.disks_away++;
}

static void host_disk_returns(struct host *h, unsigned disk)
{
        struct store *store = h->target->node.store;
        if (!h->away[disk])
                return;
        SAY("disk %u of %s returns", disk, h->target->id);
        for (bool changed = false; !changed;) { /* the store's own threads may still use it */
                store__mountpaths_close_idle(store);
                AUTO_ERR struct err *e = store_mountpath_enable(store, h->paths[disk], &changed);
                require(e == NULL || e->code == ERR_BUSY, "a disk cannot return");
        }
        h->away[disk] = false;
        sim.returns++;
        sim.disks_away--;
}

static void host_resilvers(struct host *h)
{
        SAY("%s resilvers", h->target->id);
        require(store_resilver(h->target->node.store, NULL, NULL) == NULL, "a resilver fails");
}

/* A rebalance job, which records the repairs that it completes. */
static void hosts_repair(void)
{
        uint64_t losses[HOSTS], epoch = w.epochs.current.epoch;
        bool done = true;
        world_inform_all();
        for (unsigned i = 0; i < HOSTS; i++)
                losses[i] =
                        hosts[i].target->up ? store_lacks(hosts[i].target->node.store).losses : 0;
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (c->member && c->up)
                        done = request(REBALANCE, c, histories) && done;
        for (unsigned i = 0; i < HOSTS && done && epoch == w.epochs.current.epoch; i++)
                if (losses[i] != 0 && store_losses(hosts[i].target->node.store) == 0)
                        assert_ok(store_losses_mended(hosts[i].target->node.store, losses[i]));
}

static void all_disks_return(void)
{
        for (struct host *h = hosts; h < hosts + HOSTS; h++) {
                for (unsigned k = 0; k < h->disks; k++)
                        host_disk_returns(h, k);
                host_resilvers(h);
        }
}

static void hosts_finish(void)
{
        char dir[170];
        all_disks_return();
        finish();
        for (struct host *h = hosts; h < hosts + HOSTS; h++) {
                flow_stop(&h->target->node);
                store_close(h->target->node.store);
        }
        snprintf(dir, sizeof(dir), "%s/hosts", w.root);
        assert_ok(file_remove_tree(AT_FDCWD, dir));
}

/* The disk on which the target has the first name. */
static unsigned disk_with_name(const struct host *h)
{
        AUTO_ARENA struct arena a;
        struct obj_meta head;
        arena_init(&a, 4096, 0);
        assert_ok(store_record_head(h->target->node.store,
                                    &(struct obj_key){ w.bucket.bid, histories->name }, &a, &head));
        return head.mountpath;
}

/* The holders of the first name get so many disks. Returns the disk on which A has that name. */
static unsigned start_with_hosts(unsigned count)
{
        start(4, 3, 0, true);
        hosts_open((struct cluster *[]){ A, B, C }, count);
        must_write(PUT_FILE);
        return disk_with_name(hosts);
}

static void others_lose_the_name(void)
{
        host_disk_fails(&hosts[1], disk_with_name(&hosts[1]));
        host_disk_fails(&hosts[2], disk_with_name(&hosts[2]));
}

static void test_three_targets_lose_a_disk(void **state)
{
        (void)state;
        for (unsigned spared = 0; spared < 2 && DISKS_KEEP_RECORDS; spared++) {
                host_disk_fails(hosts, start_with_hosts(2) ^ spared);
                others_lose_the_name();
                require(request(READ, A, histories) == spared, "only lost objects are unavailable");
                require(try_write(PUT_FILE) == spared, "only lost objects cannot be written");
                require(!request(LIST, A, histories), "a list is wrong");
                hosts_finish();
        }
}

/* The name's home is new or has returned, and the name has not moved there yet. */
static void test_mixed_store_loses_a_disk(void **state)
{
        (void)state;
        if (!DISKS_KEEP_RECORDS)
                return;
        unsigned home = start_with_hosts(2);
        host_disk_fails(hosts, home);
        must_write(PUT_FILE);
        host_disk_returns(hosts, home);
        host_disk_fails(hosts, home ^ 1);
        others_lose_the_name();
        read_and_list();
        hosts_finish();
}

static void test_further_loss_ends_the_note(void **state)
{
        (void)state;
        for (unsigned by_fsck = 0; by_fsck < 2 && DISKS_KEEP_RECORDS; by_fsck++) {
                unsigned home = start_with_hosts(3);
                host_disk_fails(hosts, (home + 1) % 3);
                if (by_fsck) {
                        lose_row(A, 0);
                        assert_ok(__real_store_doubt(A->node.store));
                } else {
                        host_disk_fails(hosts, home);
                }
                others_lose_the_name();
                read_and_list();
                all_disks_return();
                hosts_repair();
                hosts_finish();
        }
}

/* C has lost a large name with its disk, while the name is written during a rebalance. */
static void test_disk_returns_with_a_large_name(void **state)
{
        (void)state;
        if (!DISKS_KEEP_RECORDS)
                return;
        (void)start_with_hosts(2);
        unsigned home = disk_with_name(&hosts[2]);
        down(D);
        up(D);
        require(rebalance_all(), "the rebalance does not end");
        down(D);
        sim.all_large = sim.watches_holders = true;
        host_disk_fails(&hosts[2], home);
        must_write(PUT_FILE);
        host_disk_returns(&hosts[2], home);
        watch_holders();
        sim.all_large = false;
        hosts_finish();
}

static bool all_hosts_are_doubtful(void)
{
        for (unsigned i = 0; i < HOSTS; i++)
                if (!flow__is_doubtful(&hosts[i].target->node))
                        return false;
        return true;
}

static void host_step(void)
{
        struct host *h = &hosts[rnd(HOSTS)];
        struct history *name = &histories[rnd(NAMES)];
        unsigned what = rnd(12), disk = rnd(h->disks);
        if (what < 4)
                host_disk_fails(h, disk);
        else if (what < 5)
                host_disk_returns(h, disk);
        else if (what < 7)
                host_resilvers(h);
        else if (what < 8)
                hosts_repair();
        else
                spared_reads += request(READ, an_owner(name), name) && all_hosts_are_doubtful();
}

/* Random steps of all kinds surround the losses. */
static void test_schedules_of_three_hosts(void **state)
{
        uint64_t first = env_or("ORLOP_TEST_SEED", 1),
                 seeds = DISKS_KEEP_RECORDS ? (env_or("ORLOP_TEST_SEEDS", 60) + 7) / 8 : 0;
        (void)state;
        spared_reads = 0;
        for (uint64_t seed = first; seed < first + seeds; seed++) {
                start(3, 3, 0, false);
                sim.seed = seed;
                w.random = hash_mix(seed << 1);
                world_reset(seed + (UINT64_C(3) << 30), 3 + rnd(2), rnd(5) == 0 ? 2 : 3, rnd(2));
                hosts_open((struct cluster *[]){ &w.t[0], &w.t[1], &w.t[2] },
                           2 + (unsigned)(seed % 4 == 0));
                for (struct history *h = histories; h < histories + NAMES; h++)
                        (void)request(WRITE, an_owner(h), h);
                w.loss_pct = rnd(2) * 6;
                sim.interleave_pct = rnd(2) * 4;
                sim.calm_pct = 60 + rnd(2) * 40;
                sim.watches_holders = rnd(2);
                for (unsigned i = 0; i < STEPS; i++)
                        (rnd(2) ? host_step : step)();
                hosts_finish();
        }
        printf("%llu seeds with three hosts: %u reads while each had lost a disk\n",
               (unsigned long long)seeds, spared_reads);
        assert_true(seeds < 5 || spared_reads > 0);
}

#endif
