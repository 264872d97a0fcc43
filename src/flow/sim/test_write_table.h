/* flow/sim/test_write_table.h: every kind of write, at every kind of node, while its owner changes.
 * It follows test_streams.h. The cluster has four targets, and the bucket has three copies or 2+1.
 *
 * A cell has the outcome, and then one digit for each class of calls between nodes:
 *
 *     +  acknowledged                              1st  opens of a write ID
 *     >  not begun here: the API forwards it       2nd  transfers of a copy or a slice
 *     <  nothing stored: the caller repeats it     3rd  commits of a write ID
 *     ?  unavailable                               4th  updates of a holder's metadata record
 *                                                  5th  all others, in base 36
 *
 * A write that has no row is forwarded without any call. A row that differs is printed. */
#ifndef ORLOP_FLOW_SIM_TEST_WRITE_TABLE_H
#define ORLOP_FLOW_SIM_TEST_WRITE_TABLE_H

#include "flow/own/cause.h"

enum cell_kind { AN_OBJECT, A_PART, AN_APPEND, A_COPY, CELL_KINDS };
enum cell_data { INLINE, SHORT_FILE, COPIES, SLICES, CELL_DATAS };
enum cell_node { AT_OWNER, AT_HOLDER, AT_OTHER, AT_GATEWAY, CELL_NODES };
/* The columns: what happens to the owner. */
enum cell_event {
        STAYS,
        DRAINED_BEFORE, /* the writer hears of it after the begin */
        DRAINED_DURING,
        DRAINED_AFTER,
        DRAINED_AT_COMMIT, /* while that call is in transit */
        KILLED_DURING,
        DISK_FAILS, /* once, in the commit */
        RESPONSE_LOST,
        CELL_EVENTS
};

static const char *const write_table[] = {
        /*                     stays  before during after  commit killed disk   lost */
        "object inline owner   +00022 +11125 +11125 +11125 +00022 ?00000 +00022 +00022",
        "object short  owner   +00022 +13123 +13123 +13123 +00022 ?00000 +02022 +00022",
        "object copies owner   +02020 +15125 +15125 +15125 +02020 ?02000 +04022 +02020",
        "object copies holder  +12120 >10000 +14025 +14025 +14127 +13022 +24222 ?12120",
        "object copies other   +13120 >10000 +25126 +25126 +25228 +23122 +26223 ?13120",
        "object copies gateway +13120 >10000 +26126 +26126 +26228 +24122 +26223 ?13120",
        "object slices owner   +02010 +15118 +15118 +15118 +02010 ?02000 +04011 +02010",
        "object slices holder  +12110 >10000 +14017 +14017 +14117 +14015 +24211 ?12110",
        "object slices other   +13110 >10000 +25119 +25119 +25219 +25118 +26212 ?13110",
        "object slices gateway +13110 >10000 +2611a +2611a +2621a +26119 +26212 ?13110",
        "part   inline owner   +00020 +11128 +11128 +11128 +00020 ?00000 +00020 +00020",
        "part   short  owner   +00020 +13126 +13126 +13126 +00020 ?00000 +02020 +00020",
        "part   copies owner   +02020 +15128 +15128 +15128 +02020 ?02000 +04022 +02020",
        "part   copies holder  +12120 >10000 +14028 +14028 +1412a +13024 +24222 ?12120",
        "part   copies other   +13120 >10000 +25129 +25129 +2522b +23124 +26223 ?13120",
        "part   copies gateway +13120 >10000 +26129 +26129 +2622b +24124 +26223 ?13120",
        "part   slices owner   +02010 +1511a +1511a +1511a +02010 ?02000 +04011 +02010",
        "part   slices holder  +12110 >10000 +14019 +14019 +14119 +14016 +24211 ?12110",
        "part   slices other   +13110 >10000 +2511b +2511b +2521b +25119 +26212 ?13110",
        "part   slices gateway +13110 >10000 +2611c +2611c +2621c +2611a +26212 ?13110",
        "append inline owner   +00020 +11128 +11128 +11128 +00020 ?00000 +00020 +00020",
        "append short  owner   +00020 +13126 +13126 +13126 +00020 ?00000 +02020 +00020",
        "append copies owner   +02020 +13126 +13126 +13126 +02020 ?00000 +04022 +02020",
        "append slices owner   +02010 +13114 +13114 +13114 +02010 ?00000 +04010 +02010",
        "copy   inline owner   +00022 <00000 <00000 <00000 +00022 <00000 ?00002 +00022",
        "copy   short  owner   +00022 <00000 <00000 <00000 +00022 <00000 ?00002 +00022",
        "copy   copies owner   +02020 <00000 <00000 <00000 +02020 ?00000 ?02002 +02020",
        "copy   slices owner   +02010 <02000 <02000 <02000 +02010 <02000 <02000 +02010",
};

enum call_class { OPENS, TRANSFERS, COMMITS, UPDATES, OTHER_CALLS, CALL_CLASSES };

static struct cell {
        enum cell_kind kind;
        enum cell_data data;
        enum cell_node node;
        enum cell_event event;
        struct cluster *writer;
        struct pending body;
        bool has_begun, disk_fails;
        unsigned calls[CALL_CLASSES];
} cell;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
WRAPPED(struct err *, store_put_commit,
        (struct put * p, const struct put_attrs *attrs, struct put_result *ret))
{
        bool is_slice = cell.data == SLICES && attrs->layout == 0;
        if (!cell.disk_fails || is_slice)
                return __real_store_put_commit(p, attrs, ret);
        cell.disk_fails = false;
        store_put_abort(p);
        return err_new(ERR_IO, "the disk fails a write");
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void drain_owner_if(enum cell_event event)
{
        if (cell.event != event)
                return;
        drain(A);
        world_inform_all();
}

static enum call_class class_of(const struct rpc_request *rq)
{
        if (str_starts(rq->target, STR("/data/stream/open")))
                return OPENS;
        if (is_commit(rq))
                return COMMITS;
        if (is_update(rq))
                return UPDATES;
        bool has_data = strcmp(rq->method, "POST") == 0;
        return has_data ? TRANSFERS : OTHER_CALLS;
}

static bool count_call(const struct transit *t)
{
        cell.calls[class_of(&t->rq)]++;
        if (is_commit(&t->rq))
                drain_owner_if(DRAINED_AT_COMMIT);
        if (cell.event == KILLED_DURING)
                w.cut_next = t->to == A && class_of(&t->rq) == TRANSFERS;
        return cell.event == RESPONSE_LOST && lose_response_to_commit(t);
}

static void send_cell_body(sink_fn *sink, void *arg)
{
        size_t half = cell.body.size / 2;
        cell.has_begun = true;
        w.behind = NULL;
        world_inform_all();
        assert_ok(sink(arg, cell.body.data, half));
        drain_owner_if(DRAINED_DURING);
        if (cell.event == KILLED_DURING)
                down(A);
        assert_ok(sink(arg, cell.body.data + half, cell.body.size - half));
        drain_owner_if(DRAINED_AFTER);
        cell.disk_fails = cell.event == DISK_FAILS;
}

static struct err *to_cell_put(void *put, const void *p, size_t n)
{
        return flow_put_write(put, p, n);
}

static struct err *to_cell_append(void *append, const void *p, size_t n)
{
        return flow_append_write(append, p, n);
}

static struct err *write_cell_object(struct node *n)
{
        AUTO_ARENA struct arena a;
        bool from_client = cell.kind == AN_OBJECT, same;
        const struct flow_put_options o = { .size = (int64_t)cell.body.size,
                                            .streams = from_client,
                                            .anywhere = from_client };
        struct flow_put *p;
        struct obj_meta meta;
        arena_init(&a, 512, 0);
        CAUSE_SCOPE(flow_cause_via(from_client ? VIA_PLAIN : VIA_COPY));
        TRY(flow_put_begin(n, &w.bucket, histories->name, &o, &p));
        send_cell_body(to_cell_put, p);
        TRY(flow_put_commit(p, &a, &meta, &same));
        check_bytes(&meta, cell.body.data);
        tell(histories, state_with(histories, meta.stamp), 0);
        return NULL;
}

static struct err *write_cell_part(struct node *n)
{
        struct flow_part part;
        TRY(flow_upload_part_begin_anywhere(n, &w.bucket, histories->name, str_of(cell.body.id), 1,
                                            (int64_t)cell.body.size,
                                            &(struct data_key){ .parts = false }, &part));
        send_cell_body(flow_part_write, &part);
        TRY(flow_part_commit(&part, CKSUM_NONE, STR_NONE));
        histories->pending = cell.body;
        return NULL;
}

static struct err *write_cell_append(struct node *n)
{
        struct flow_append piece;
        TRY(flow_append_begin(n, &w.bucket, histories->name, str_of(cell.body.id), &piece));
        send_cell_body(to_cell_append, &piece);
        TRY(flow_append_end(&piece));
        histories->pending = cell.body;
        return NULL;
}

static void prepare_cell(void)
{
        static const size_t sizes[] = { SMALL_MAX / 2, SMALL_MAX + 1, SLICED_SIZE, SLICED_SIZE };
        struct flow_append empty;
        start(4, cell.data == SLICES ? 2 : 3, cell.data == SLICES ? 2 : 0, true);
        w.level = FEATURE_LEVEL; /* The seed has chosen one, and the calls depend on it. */
        world_inform_all();
        world_add_uploads();
        cell.writer = (struct cluster *[]){ A, B, D, &w.t[4] }[cell.node];
        cell.body = (struct pending){ .append = cell.kind == AN_APPEND,
                                      .parts = 1,
                                      .size = sizes[cell.data] };
        (void)fill(cell.body.data, PUT_SLICED);
        if (cell.kind == A_PART)
                assert_ok(flow_upload_create(&A->node, &w.bucket, histories->name, STR_NONE,
                                             cell.body.id));
        if (cell.kind == AN_APPEND) {
                assert_ok(
                        flow_append_begin(&A->node, &w.bucket, histories->name, STR_NONE, &empty));
                assert_ok(flow_append_end(&empty));
                memcpy(cell.body.id, empty.handle, sizeof(cell.body.id));
        }
}

static char write_cell(void)
{
        static struct err *(*const write[])(struct node *) = { write_cell_object, write_cell_part,
                                                               write_cell_append,
                                                               write_cell_object };
        char text[256];
        if (cell.node == AT_GATEWAY)
                world_set_gateway(cell.writer, true);
        w.behind = cell.writer;
        drain_owner_if(DRAINED_BEFORE);
        w.intercept = count_call;
        virtual_time = true;
        AUTO_ERR struct err *e = write[cell.kind](&cell.writer->node);
        virtual_time = cell.disk_fails = false;
        w.intercept = NULL;
        w.behind = NULL;
        w.cut = NULL;
        w.cut_next = false;
        if (cell.node == AT_GATEWAY)
                world_set_gateway(cell.writer, false);
        world_inform_all();
        if (e == NULL)
                return '+';
        if (e->code == ERR_NOT_OWNER)
                return cell.has_begun ? '<' : '>';
        require(e->code == ERR_UNAVAILABLE, err_text(e, text, sizeof(text)));
        return '?';
}

static void play_cell(struct buf *row)
{
        prepare_cell();
        char outcome = write_cell();
        buf_printf(row, " %c", outcome);
        for (unsigned i = 0; i < CALL_CLASSES; i++) {
                char digits[16];
                buf_printf(row, "%s", str_base36(cell.calls[i], digits));
        }
        while (histories->pending.parts > 0) /* the completion compares the data */
                must_write(UPLOAD);
        int versions = histories->n - 1;
        require(outcome == '?' ? versions <= 1 : versions == (outcome == '+'),
                "a write has taken effect twice, or against its outcome");
        require(request(READ, an_owner(histories), histories), "an object cannot be read");
}

/* Returns false if the write is always forwarded. */
static bool play_row(struct cell first, struct buf *row)
{
        static const char *const kinds[] = { "object", "part", "append", "copy" };
        static const char *const datas[] = { "inline", "short", "copies", "slices" };
        static const char *const nodes[] = { "owner", "holder", "other", "gateway" };
        buf_printf(row, "%-6s %-6s %-7s", kinds[first.kind], datas[first.data], nodes[first.node]);
        for (; first.event < CELL_EVENTS; first.event++) {
                cell = first;
                play_cell(row);
                if (first.event == STAYS && str_ends(buf_str(row), STR(">00000")))
                        return false;
        }
        return true;
}

static void test_table_of_writes(void **state)
{
        size_t rows = 0, different = 0;
        (void)state;
        for (unsigned i = 0; i < (unsigned)CELL_KINDS * CELL_DATAS * CELL_NODES; i++) {
                AUTO_BUF struct buf row = BUF_INIT;
                const struct cell first = { .kind = i / CELL_NODES / CELL_DATAS,
                                            .data = i / CELL_NODES % CELL_DATAS,
                                            .node = i % CELL_NODES };
                if (!play_row(first, &row))
                        continue;
                if (rows >= ARRAY_LEN(write_table) ||
                    !str_eq(buf_str(&row), str_of(write_table[rows]))) {
                        printf("        \"" STR_FMT "\",\n", STR_ARG(buf_str(&row)));
                        different++;
                }
                rows++;
        }
        require(different == 0 && rows == ARRAY_LEN(write_table),
                "a write has another outcome or other calls than in the table");
}

#endif
