/* etl/rules.h (inside etl): what the operator lets run, and how: the file of --etl (docs/train/etl.md). Immutable; each start of an ETL reads its own. */
#ifndef ORLOP_ETL_RULES_H
#define ORLOP_ETL_RULES_H

#include "base/arena.h"
#include "base/json.h"
#include "etl/launcher.h"

#define ETL_RULES_MAX ((size_t)1 << 20) /* bytes of the file */

struct etl_image {
        struct str name;        /* with or without a tag */
        struct str dir;
        const json_t *command;  /* words; null: none of its own */
        const json_t *env;      /* {NAME: VALUE}; null: none */
        const json_t *see;      /* further paths that it reads; null: none */
        const json_t *allow;    /* other commands that clients may give, as patterns; null: none */
        const json_t *devices;  /* patterns of device files that it may use; null: none */
        bool network;           /* it shares the node's network */
};
struct etl_rules {
        struct arena arena;
        json_t *doc;
        struct etl_image *images;
        unsigned nimages;
        struct etl_image classes; /* code that clients send; dir empty: refused */
        const json_t *commands;   /* programs that clients may name; null: none */
        const json_t *see;        /* paths that all may read; null: none */
        const json_t *devices;    /* devices that all may use; null: none */
        bool network;             /* commands and classes share the node's network */
        uint64_t memory, scratch, largest; /* largest: bytes of a result */
        unsigned processes, cpus;
        bool open;
        const char *pods;         /* pods of clients are given to Kubernetes: the folder of the service account; null: they are not */
};
/* MALFORMED, UNKNOWN_FIELD, INVALID. */
MUST_CHECK struct err *etl__rules_parse(struct str text, struct etl_rules **ret);
/* Null is fine. */
void etl__rules_free(struct etl_rules *r);
/* The image of this name, or null: "name:tag" is that of "name" if it has none of its own. */
const struct etl_image *etl__rules_image(const struct etl_rules *r, struct str name);
/* Whether clients may have this program run on objects. */
bool etl__rules_command(const struct etl_rules *r, struct str program);

#endif
