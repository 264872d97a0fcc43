/* flow/sim/test_steps.h: the failures and operator's actions of a schedule, for replica_test.c. */
#ifndef ORLOP_FLOW_SIM_TEST_STEPS_H
#define ORLOP_FLOW_SIM_TEST_STEPS_H

#include "flow/sim/test_disks.h"

static unsigned count_members(void)
{
        unsigned n = 0;
        for (const struct cluster *c = w.t; c < w.t + TARGETS; c++)
                n += c->member;
        return n;
}

static unsigned count_up(void)
{
        unsigned n = 0;
        for (const struct cluster *c = w.t; c < w.t + TARGETS; c++)
                n += c->member && c->up && !c->drained;
        return n;
}

static bool has_room_for_epoch(void)
{
        return w.epochs.earlier_count + 3 * TARGETS < CLUSTER_EARLIER_MAX;
}

/* A target that is declared down may still be running. Where data is destroyed, two targets stay up. */
static void declare_down(struct cluster *c)
{
        if (!c->member || !c->up || count_up() <= (sim.may_lose ? 2 : 1) || !has_room_for_epoch())
                return;
        SAY("%s is declared down", c->id);
        c->up = false;
        world_place();
}

/* Its slices stay on it while no other target can take them. */
static void drain(struct cluster *c)
{
        if (!c->member || !c->up || c->drained || count_up() <= 2 || !has_room_for_epoch())
                return;
        SAY("%s is drained", c->id);
        sim.drains++;
        c->drained = true;
        world_place();
}

static void return_to_service(struct cluster *c)
{
        if (!c->drained || w.epochs.earlier_count + 1 >= EPOCHS_EARLIER_HARD)
                return;
        SAY("%s returns to service", c->id);
        c->drained = false;
        world_place();
}

/* Names move between targets that all stay in service. */
static void change_weights(void)
{
        if (!has_room_for_epoch())
                return;
        SAY("the weights change");
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                c->weight = 1u << rnd(5);
        world_place();
}

/* As cluster/member/crash.c does. */
static void record_crash(struct cluster *c)
{
        if (c->up && cluster__epochs_renew(&w.epochs) != NULL)
                require(false, "no epoch is left for a crash");
        cluster__epochs_crashed(&w.epochs, c->id);
        c->since = w.epochs.current.epoch;
        c->crashed = false;
        if (image.of == c) /* a disk from before the last start is refused */
                image_forget();
}

static void bring_up(struct cluster *c)
{
        if ((!c->running && c->busy > 0) ||
            (!c->up && w.epochs.earlier_count + 1 >= EPOCHS_EARLIER_HARD))
                return;
        SAY("%s is up", c->id);
        if (!c->running)
                flow_backlog_fini(&c->backlog);
        if (sim.baselines && !c->running) {
                require(c->crashed || flow_baseline_save(&c->node) == NULL,
                        "a target does not stop");
                c->node.work->baseline = (struct flow_baseline){ .epoch = 0 };
                flow_baseline_load(&c->node);
        }
        if (c->crashed)
                record_crash(c);
        if (!c->running) {
                flow__staged_expire(&c->node, INT64_MAX);
                flow__write_ids_expire(&c->node, INT64_MAX);
        }
        c->running = true;
        if (c->up)
                return;
        c->member = c->up = true;
        world_place();
        c->since = w.epochs.current.epoch;
}

static bool is_removed(const struct cluster *c)
{
        return !c->member && c->since > 0;
}

static void remove_member(struct cluster *c)
{
        SAY("%s is removed", c->id);
        c->member = c->up = c->running = c->drained = false;
        c->since = 1;
        cluster__epochs_depart(&w.epochs, c->id);
        world_give_up_removed();
}

/* One loss at a time: the next comes only when this one is repaired. */
static bool begin_loss(const struct cluster *c)
{
        bool unprotected =
                w.bucket.coding.id == 0 && w.epochs.earlier_count > 0 &&
                bucket_copies_at(&w.bucket, w.epochs.earlier[w.epochs.earlier_count - 1].epoch) ==
                        1;
        if (!sim.may_lose || sim.loss_pending || unprotected || !c->member || c->busy > 0 ||
            w.stores_used == STORES || count_members() < sim.widest ||
            (c == disks.target && disks.away != NULL))
                return false;
        sim.loss_pending = true;
        sim.losses++;
        return true;
}

static void lose(struct cluster *c)
{
        if (!begin_loss(c))
                return;
        image_forget();
        if (c == disks.target) {
                disk_fails();
                return;
        }
        replace_store(c, w.stores[w.stores_used++]);
        if (!c->up && count_up() >= 3 && rnd(2)) {
                remove_member(c);
                return;
        }
        SAY("%s loses its disk", c->id);
        c->doubtful = true;
        world_set_replicated(c);
}

/* A rebalance job: a lost disk counts as repaired when all targets that are up have finished their part. */
static bool rebalance_all(void)
{
        bool done = true, doubtful[TARGETS];
        uint64_t epoch = w.epochs.current.epoch;
        uint64_t disk_losses =
                disks.target != NULL && disks.target->up ? store_lacks(disks.store).losses : 0;
        unsigned losses = sim.losses, returns = sim.returns;
        world_inform_all();
        bool scrubbed = sim.damaged_at == NULL || request(SCRUB, sim.damaged_at, histories);
        for (unsigned i = 0; i < TARGETS; i++)
                doubtful[i] = w.t[i].doubtful && w.t[i].up;
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (c->member && c->up)
                        done = request(REBALANCE, c, &histories[0]) && done;
        done = done && epoch == w.epochs.current.epoch;
        bool undisturbed = losses == sim.losses && returns == sim.returns;
        if (done && undisturbed && disk_losses != 0 && store_losses(disks.store) == 0)
                require(store_losses_mended(disks.store, disk_losses) == NULL,
                        "a repair cannot be recorded");
        bool repaired = done && undisturbed && w.epochs.earlier_count == 0 && scrubbed;
        for (unsigned i = 0; i < TARGETS; i++) {
                w.t[i].doubtful &= !(done && doubtful[i]);
                repaired &=
                        !flow__is_doubtful(&w.t[i].node) && !(sim.loss_pending && w.t[i].drained);
        }
        sim.loss_pending &= !repaired;
        return repaired;
}

static void purge(struct cluster *c)
{
        uint64_t removed = 0;
        if (w.epochs.earlier_count > 0 || !c->running)
                return;
        for (const struct cluster *x = w.t; x < w.t + TARGETS; x++)
                if (x->member && x->crashed &&
                    sim.loss_pending) /* it is declared down long before tombstones expire */
                        return;
        SAY("%s purges", c->id);
        image_forget();
        atomic_fetch_add(&w.elapsed, 30 * NS_PER_SEC);
        require(store_purge_names(c->node.store, UINT64_MAX, &removed) == NULL, "a purge fails");
        sim.purges += removed > 0;
}

/* Data slices for this many copies of the records: none, or as many as the targets allow. */
static unsigned choose_slices(unsigned copies)
{
        unsigned data = rnd(3) == 0 ? 0 : MIN(2 + rnd(2), count_members() + 1 - copies);
        if (copies < 2 || data < 2)
                return 0;
        sim.widest = MAX(sim.widest, data + copies - 1);
        return data;
}

static void change_copies(unsigned copies)
{
        struct redundancy_change *changes = w.bucket.redundancy_before;
        if (!has_room_for_epoch() || changes[BUCKET_CHANGES_MAX - 1].epoch != 0)
                return;
        unsigned data = choose_slices(copies);
        if (copies == w.bucket.props.redundancy && data == w.bucket.props.data_slices)
                return;
        SAY("the bucket gets %u copies, %u data slices", copies, data);
        w.bucket.props.data_slices = data;
        require(cluster__epochs_renew(&w.epochs) == NULL, "out of memory");
        memmove(changes + 1, changes, (BUCKET_CHANGES_MAX - 1) * sizeof(*changes));
        changes[0] =
                (struct redundancy_change){ w.epochs.current.epoch, w.bucket.props.redundancy };
        w.bucket.props.redundancy = copies;
}

static void disk_step(void)
{
        unsigned what = rnd(4);
        if (what == 0)
                resilver();
        else if (disks.away == NULL)
                lose(disks.target);
        else if (what == 1)
                disk_is_given_up();
        else if (what == 2)
                disk_returns();
}

static void lose_in_part(struct cluster *c)
{
        unsigned what = rnd(4);
        if (what >= 2 && image.of == NULL && c->running && !sim.loss_pending && c != disks.target)
                image_take(c);
        else if (what >= 2 && image.of != NULL && has_room_for_epoch() && begin_loss(image.of))
                crash(image.of), image_restore();
        else if (what == 1 && c != disks.target && has_room_for_epoch() && begin_loss(c))
                fsck_removes_row(c, rnd(8));
        else if (what == 0 && begin_loss(c))
                damage_file(c);
}

static void fault_step(void)
{
        struct cluster *c =
                rnd(2) && an_owner(histories) != NULL ? an_owner(histories) : &w.t[rnd(TARGETS)];
        unsigned what = rnd(10);
        sim.storage_faults += what >= 2;
        if (what < 2) {
                heal_disks();
        } else if (what < 4) {
                SAY("%s is full", c->id);
                c->full = true;
        } else if (what < 5) {
                w.sick = c;
                w.sickness = rnd(SICKNESSES);
                SAY("the disk of %s has sickness %u", c->id, w.sickness);
        } else if (c->member && c->busy == 0) {
                lose_in_part(c);
        }
}

/* Whether the bucket has to be available. Full targets do not count. A crash counts only beside an absence, because
 * it cannot be told from a loss then. A disk that hangs or takes no writes is taken out, which lose() stands for. */
static bool has_one_fault_at_most(void)
{
        unsigned absent = disks.away != NULL, crashed = 0;
        for (const struct cluster *c = w.t; c < w.t + TARGETS; c++) {
                if (c->member && c->up && !c->running)
                        return false;
                absent += c->member && !c->up;
                crashed += c->member && c->up && flow__crashed_since(&c->view->pub, 0);
        }
        if (w.sick != NULL && w.sickness != READS_FAIL)
                return false;
        return sim.may_lose && count_members() >= sim.widest && (absent == 0 || crashed == 0) &&
               absent + (w.sick != NULL) + sim.loss_pending <= 1;
}

/* With a quiet network, a name can be read and deleted. An unfinished write may need space or its only copy. */
static void check_progress(struct history *h)
{
        unsigned loss_pct = w.loss_pct, interleave_pct = sim.interleave_pct, stalls = sim.stalls;
        w.loss_pct = sim.interleave_pct = sim.stalls = 0;
        world_waiting();
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (c->running && !c->up) /* or it might take itself for the owner */
                        world_inform(c);
        if (has_one_fault_at_most() && h->told == h->n - 1) {
                sim.progress++;
                require(request(READ, an_owner(h), h),
                        "an object is unavailable although the bucket tolerates its faults");
                sim.write_kind =
                        bucket_versions(&w.bucket.props) == VERSIONS_OFF ? DELETE : DROP_VERSION;
                require(rnd(3) > 0 || request(WRITE, an_owner(h), h),
                        "a delete fails although the bucket tolerates its faults");
                sim.write_kind = ANY_WRITE;
        }
        w.loss_pct = loss_pct;
        sim.interleave_pct = interleave_pct;
        sim.stalls = stalls;
}

/* A late commit is a request of its own, whose client has gone. */
static void deliver_any(void)
{
        int committed = sim.committed, copied = sim.copied;
        sim.depth++;
        deliver(&w.late[rnd(LATE_MAX)]);
        sim.depth--;
        sim.committed = committed;
        sim.copied = copied;
}

static void step(void)
{
        watch_holders();
        if (sim.baselines)
                flow__baseline_renew(&w.t[rnd(TARGETS)].node);
        if (sim.weights && rnd(16) == 0)
                change_weights();
        if (sim.faults && rnd(5) == 0)
                fault_step();
        if (sim.faults && sim.depth == 0 && rnd(8) == 0)
                check_progress(&histories[rnd(NAMES)]);
        if (disks.target != NULL && disks.target->busy == 0 && rnd(6) == 0)
                disk_step();
        struct cluster *c = &w.t[rnd(TARGETS)];
        struct history *h = &histories[rnd(4) ? 0 : rnd(NAMES)];
        unsigned what = rnd(100);
        atomic_fetch_add(&w.elapsed, NS_PER_MS);
        if (what >= 88 &&
            rnd(100) < sim.calm_pct) /* purges, sweeps and conversions need a settled cluster */
                what = 45 + rnd(13);
        if (rnd(2) && what >= 70 && an_owner(h) != NULL) /* the worst target */
                c = an_owner(h);
        if (what < 6 && c->member)
                (void)request(STREAM, c, h);
        else if (what < 31)
                (void)request(what < 20 ? WRITE : READ, an_owner(h), h);
        else if (what < 38 && c->member)
                (void)request(what < 34 ? ANYWHERE : what < 36 ? NEARBY : ALONE, c, h);
        else if (what < 45 && c->member)
                (void)request(what < 41 ? LIST : REBALANCE, c, h);
        else if (what < 49 && sim.depth == 0)
                (void)rebalance_all();
        else if (what < 58 && !is_removed(c))
                bring_up(c);
        else if (what < 62 && c->member && c->running)
                world_inform(c);
        else if (what < 68)
                world_inform_all();
        else if (what < 70)
                (c->drained ? return_to_service : drain)(c);
        else if (what < 74)
                deliver_any();
        else if (what < 75 && c->running && rnd(2))
                flow__write_ids_expire(&c->node, INT64_MAX);
        else if (what < 78 && c->member)
                (void)request(what < 76 ? SWEEP : RELEASE, c, h);
        else if (what < 82)
                purge(c);
        else if (what < 84)
                change_copies(2 + rnd(2));
        else if (what < 88)
                lose(c);
        else if (what < 97)
                declare_down(c);
        if (what >= 93 && c->running) {
                crash(c);
                c->crashed = has_room_for_epoch() && rnd(2); /* or it has stopped in order */
        }
}

/* Whole failovers and rebalances pass between two actions of one request. */
static void world_stall(void)
{
        unsigned interleave_pct = sim.interleave_pct;
        if (sim.stalls == 0 || sim.stalled || sim.depth == 0 ||
            rnd(sim.rebalances > 0 ? 200 : 25) > 0)
                return;
        SAY("the request stalls");
        sim.stalls--;
        sim.nested++;
        sim.stalled = true;
        sim.interleave_pct = 0;
        for (unsigned i = 0; i < STALL_STEPS; i++)
                step();
        if (sim.rebalances == 0 && rnd(2))
                (void)rebalance_all();
        sim.interleave_pct = interleave_pct;
        sim.stalled = false;
        SAY("the request goes on");
}

static void world_interleave(void)
{
        watch_holders();
        /* Each version adds calls, during which more versions are written. That must end. */
        for (const struct history *h = histories; h < histories + NAMES; h++)
                if (h->n > STATES_MAX / 4)
                        sim.interleave_pct = 0;
        world_stall();
        if (++sim.calls >
            CALLS_MAX) { /* a request that retries without a pause must reach its deadline */
                atomic_fetch_add(&w.elapsed, NS_PER_SEC);
                waited_ns += handling ? 3 * NS_PER_SEC : 0;
        }
        while (sim.depth <= DEPTH_MAX && rnd(100) < sim.interleave_pct) {
                sim.nested++;
                step();
        }
}

static void world_before_lock(struct cluster *c)
{
        void (*once)(void) = sim.before_lock;
        sim.before_lock = NULL;
        if (once != NULL)
                once();
        c->busy++;
        world_stall();
        c->busy--;
        if (sim.depth > DEPTH_MAX || rnd(100) >= sim.interleave_pct)
                return;
        sim.nested++;
        c->busy++;
        for (struct cluster *other = w.t; other < w.t + TARGETS; other++)
                if (other->member)
                        (void)request(SWEEP, other, histories);
        c->busy--;
}

/* Time passes: mostly the leader notices what has crashed, and the news spread. */
static void world_waiting(void)
{
        if (sim.interleave_pct > 0 && rnd(3) == 0)
                return;
        sim.nested++;
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (!c->running)
                        declare_down(c);
        world_inform_all();
}

#endif
