/* flow/sim/test_write_page.h: the request that writes or deletes a page, for replica_test.c. */
#ifndef ORLOP_FLOW_SIM_TEST_WRITE_PAGE_H
#define ORLOP_FLOW_SIM_TEST_WRITE_PAGE_H

/* Writes or deletes all names that the target owns. It succeeds if all of them do. */
static struct err *write_page(struct node *n, const struct bucket *b, bool deletes)
{
        struct flow_deletion deletions[NAMES];
        struct flow_page_result results[NAMES] = { { .done = false } };
        struct history *of[NAMES];
        int told_before[NAMES], made[NAMES] = { 0 };
        unsigned count = 0, acknowledged = 0;
        for (struct history *h = histories; h < histories + NAMES; h++)
                if (snapshot_owns(&n->cluster->view->pub, snapshot_digest(b, h->name))) {
                        told_before[count] = h->told;
                        deletions[count] = (struct flow_deletion){ .name = h->name };
                        of[count++] = h;
                }
        SAY("a page of %u %s", count, deletes ? "deletes" : "puts");
        sim.paged = made;
        struct flow_page *page =
                deletes ? NULL
                        : flow_page_begin(n, b->bid,
                                          &(struct flow_put_options){ .custom_replace = true });
        for (unsigned i = 0; page != NULL && i < count; i++) {
                char data[SLICED_SIZE];
                bool is_file = (sim.pages_have_files || rnd(2) == 0) &&
                               flow__page_takes(page, STR_NONE, UINT64_C(2) * SMALL_MAX);
                const struct flow_source source = flow__memory_source(
                        (struct str){ data, fill(data, is_file ? PUT_FILE : PUT_SMALL) });
                require(flow__page_add(page, of[i]->name, STR_NONE, &source, &results[i]),
                        "a page refuses data that it takes");
                sim.paged_files += is_file;
        }
        if (page != NULL)
                flow_page_end(page);
        if (deletes)
                flow_delete_page(n, b, deletions, count);
        sim.paged = NULL;
        for (unsigned i = 0; i < count; i++) {
                AUTO_ERR struct err *e = deletes ? deletions[i].err : results[i].err;
                bool done = deletes ? deletions[i].done : results[i].done;
                int state = made[of[i] - histories];
                require(state == 0 || (done && (e == NULL || e->code == ERR_UNAVAILABLE)),
                        "a change that a page has refused was committed");
                sim.unknown_in_pages += state != 0 && e != NULL;
                if (!done || e != NULL)
                        continue;
                require(state != 0, "a page has acknowledged a change without a commit");
                tell(of[i], state, told_before[i]);
                acknowledged++;
        }
        sim.acknowledged += acknowledged;
        sim.unsettled_pages +=
                acknowledged > 0 && !snapshot_bucket_is_settled(&n->cluster->view->pub, b->bid);
        return acknowledged == count ? NULL : err_static(ERR_UNAVAILABLE);
}

#endif
