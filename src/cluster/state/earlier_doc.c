/* cluster/state/earlier_doc.c: see earlier_doc.h. */
#include "cluster/state/earlier_doc.h"

#include "meta/placement.h"

static const char digits[] = "0123456789abcdef";

/* Predicts the domains of a placement's targets, in their order: a target is in the domain of the last one before it with
 * which it shares a domain in the newer placement. */
struct prediction {
        const struct epoch_set *newer;
        unsigned at;                       /* in newer */
        unsigned last[EPOCHS_TARGETS_MAX]; /* by the domain in newer: 1 + the index of that last target; 0: none */
};

static unsigned predict(struct prediction *p, const struct epoch_target *targets, unsigned i)
{
        int order = -1;
        ASSERT(p->newer->n == 0 || p->newer->targets != NULL);
        while (p->at < p->newer->n && (order = strcmp(p->newer->targets[p->at].id, targets[i].id)) < 0)
                p->at++;
        if (order != 0)
                return i;
        unsigned *last = &p->last[p->newer->targets[p->at].domain], domain = *last ? targets[*last - 1].domain : i;
        *last = i + 1;
        return domain;
}

static bool has_departed(const struct epoch_target *t)
{
        return t->departed;
}

static bool has_crashed(const struct epoch_target *t)
{
        return t->crashed;
}

static void write_indexes(struct json_w *w, const char *key, const struct epoch_set *s, bool (*wanted)(const struct epoch_target *))
{
        unsigned i = 0;
        while (i < s->n && !wanted(&s->targets[i]))
                i++;
        if (i == s->n)
                return;
        jw_array(w, key);
        for (; i < s->n; i++)
                if (wanted(&s->targets[i]))
                        jw_uint(w, NULL, i);
        jw_array_end(w);
}

/* The weight that a target has in `newer`, which may be null, or 0. Targets must be asked for in their order. */
static uint32_t weight_in(const struct epoch_set *newer, unsigned *at, const char *id)
{
        for (; newer != NULL && newer->targets != NULL && *at < newer->n; ++*at) {
                int order = strcmp(newer->targets[*at].id, id);
                if (order >= 0)
                        return order == 0 ? newer->targets[*at].weight : 0;
        }
        return 0;
}

void cluster__encode_weights(struct json_w *w, const struct epoch_set *s, const struct epoch_set *newer)
{
        if (s->n == 0 || s->targets[0].weight == 0)
                return;
        jw_array(w, "weights");
        for (unsigned i = 0, at = 0; i < s->n; i++)
                if (weight_in(newer, &at, s->targets[i].id) != s->targets[i].weight) {
                        jw_uint(w, NULL, i);
                        jw_uint(w, NULL, s->targets[i].weight);
                }
        jw_array_end(w);
}

void cluster__encode_earlier(struct json_w *w, const struct epoch_set *s, const struct epoch_set *newer)
{
        struct prediction p = { .newer = newer };
        char pending[EPOCHS_TARGETS_MAX / 4];
        jw_object(w, NULL);
        jw_u64s(w, "epoch", s->epoch);
        if (s->first_bid)
                jw_u64s(w, "first_bid", s->first_bid);
        if (s->renewals)
                jw_u64s(w, "renewals", s->renewals);
        jw_array(w, "differs");
        for (unsigned i = 0, k = 0; i < s->n || k < newer->n;) {
                int order = i == s->n ? 1 : k == newer->n ? -1 : strcmp(s->targets[i].id, newer->targets[k].id);
                if (order != 0)
                        jw_cstr(w, NULL, order < 0 ? s->targets[i].id : newer->targets[k].id);
                i += order <= 0;
                k += order >= 0;
        }
        jw_array_end(w);
        jw_array(w, "domains");
        for (unsigned i = 0; i < s->n; i++)
                if (predict(&p, s->targets, i) != s->targets[i].domain) {
                        jw_uint(w, NULL, i);
                        jw_uint(w, NULL, s->targets[i].domain);
                }
        jw_array_end(w);
        for (unsigned i = 0; i < s->n; i += 4) {
                unsigned bits = 0;
                for (unsigned k = i; k < MIN(i + 4, s->n); k++)
                        bits |= (unsigned)s->targets[k].pending << (k - i);
                pending[i / 4] = digits[bits];
        }
        jw_str(w, "pending", (struct str){ pending, (s->n + 3) / 4 });
        write_indexes(w, "departed", s, has_departed);
        write_indexes(w, "crashed", s, has_crashed);
        cluster__encode_weights(w, s, newer);
        jw_object_end(w);
}

bool cluster__earlier_is_difference(const json_t *j)
{
        return json_object_get(j, "differs") != NULL;
}

static bool read_targets(const json_t *differs, const struct epoch_set *newer, struct epoch_set *s)
{
        size_t n = json_array_size(differs);
        for (size_t i = 0, k = 0; i < n || k < newer->n;) {
                struct str id = json_str(json_array_get(differs, i));
                if (i < n && (!id_check(id) || id.n > NODE_ID_MAX || (i > 0 && str_cmp(json_str(json_array_get(differs, i - 1)), id) >= 0)))
                        return false;
                int order = i == n ? 1 : k == newer->n ? -1 : str_cmp(id, str_of(newer->targets[k].id));
                if (order != 0)
                        str_copy(s->targets[s->n++].id, sizeof(s->targets->id), order < 0 ? id : str_of(newer->targets[k].id));
                i += order <= 0;
                k += order >= 0;
        }
        return s->n <= EPOCHS_TARGETS_MAX;
}

static json_int_t number_at(const json_t *list, size_t i)
{
        const json_t *j = json_array_get(list, i);
        return json_is_integer(j) ? json_integer_value(j) : -1;
}

static bool read_domains(const json_t *exceptions, const struct epoch_set *newer, struct epoch_set *s)
{
        struct prediction p = { .newer = newer };
        size_t at = 0;
        for (unsigned i = 0; i < s->n; i++) {
                json_int_t domain = predict(&p, s->targets, i);
                if (number_at(exceptions, at) == (json_int_t)i) {
                        domain = number_at(exceptions, at + 1);
                        at += 2;
                }
                if (domain < 0 || domain > (json_int_t)i || (domain < (json_int_t)i && s->targets[domain].domain != (unsigned)domain))
                        return false;
                s->targets[i].domain = (unsigned)domain;
        }
        return at == json_array_size(exceptions);
}

bool cluster__decode_weights(const json_t *pairs, const struct epoch_set *newer, struct epoch_set *s)
{
        size_t next = 0;
        for (unsigned i = 0, at = 0; pairs != NULL && i < s->n; i++) {
                json_int_t weight = weight_in(newer, &at, s->targets[i].id);
                if (number_at(pairs, next) == (json_int_t)i) {
                        weight = number_at(pairs, next + 1);
                        next += 2;
                }
                if (weight < 1 || weight > (json_int_t)PLACEMENT_WEIGHT_MAX)
                        return false;
                s->targets[i].weight = (uint32_t)weight;
        }
        return next == json_array_size(pairs);
}

static bool read_pending(struct str text, struct epoch_set *s)
{
        if (text.n != (s->n + 3) / 4)
                return false;
        for (unsigned i = 0; i < s->n; i++) {
                ptrdiff_t bits = str_find(str_of(digits), text.p[i / 4]);
                if (bits < 0)
                        return false;
                s->targets[i].pending = ((size_t)bits >> (i % 4) & 1) != 0;
        }
        return true;
}

static bool read_departed(const json_t *indexes, struct epoch_set *s)
{
        for (size_t k = 0; k < json_array_size(indexes); k++) {
                json_int_t i = number_at(indexes, k);
                if (i < 0 || i >= (json_int_t)s->n || s->targets[i].pending)
                        return false;
                s->targets[i].departed = true;
        }
        return true;
}

static bool read_crashed(const json_t *indexes, struct epoch_set *s)
{
        for (size_t k = 0; k < json_array_size(indexes); k++) {
                json_int_t i = number_at(indexes, k);
                if (i < 0 || i >= (json_int_t)s->n)
                        return false;
                s->targets[i].crashed = true;
        }
        return true;
}

struct earlier_doc {
        uint64_t epoch, first_bid, renewals;
        const json_t *differs, *domains, *departed, *crashed, *weights;
        struct str pending;
};

struct err *cluster__decode_earlier(const json_t *j, const struct epoch_set *newer, struct epoch_set *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct earlier_doc, "epoch", JSON_F_U64S, epoch),
                JSON_FIELD(struct earlier_doc, "first_bid", JSON_F_U64S, first_bid),
                JSON_FIELD(struct earlier_doc, "renewals", JSON_F_U64S, renewals),
                JSON_FIELD(struct earlier_doc, "differs", JSON_F_ARRAY, differs),
                JSON_FIELD(struct earlier_doc, "domains", JSON_F_ARRAY, domains),
                JSON_FIELD(struct earlier_doc, "pending", JSON_F_STR, pending),
                JSON_FIELD(struct earlier_doc, "departed", JSON_F_ARRAY, departed),
                JSON_FIELD(struct earlier_doc, "crashed", JSON_F_ARRAY, crashed),
                JSON_FIELD(struct earlier_doc, "weights", JSON_F_ARRAY, weights),
        };
        struct earlier_doc d = { .epoch = 0 };
        TRY(json_decode(j, fields, ARRAY_LEN(fields), true, "placement", &d));
        struct epoch_set s = { d.epoch, d.first_bid, 0, calloc(json_array_size(d.differs) + newer->n + 1, sizeof(*s.targets)), d.renewals };
        if (!s.targets)
                return err_static(ERR_NO_MEMORY);
        if (d.epoch <= d.renewals || !read_targets(d.differs, newer, &s) || !read_domains(d.domains, newer, &s) ||
            !read_pending(d.pending, &s) || !read_departed(d.departed, &s) || !read_crashed(d.crashed, &s) ||
            !cluster__decode_weights(d.weights, newer, &s)) {
                free(s.targets);
                return err_new(ERR_MALFORMED, "targets of placement %llu", (unsigned long long)d.epoch);
        }
        *ret = s;
        return NULL;
}
