/* etl/caller.h (inside etl): the program that calls the function of a shared library (orlop_etl.h), and how it is spoken
 * with: by pipes, its standard input and output. It says 'r' when the library is loaded. Then, again and again, it takes a
 * struct etl_question with what that announces, and answers by a struct etl_answer with its bytes.
 *
 * The worker of a Python class (class_worker.py) speaks the same protocol, without trays. It may say 'h' and a port of two
 * bytes instead of 'r'. It then takes objects by HTTP, and says 'd' before it responds about one that it drops.
 *
 * Small objects come on a tray, several at a time: memory that both share. An empty question says that it is full, an empty
 * answer that all on it is done. */
#ifndef ORLOP_ETL_CALLER_H
#define ORLOP_ETL_CALLER_H

#include <stddef.h>
#include <stdint.h>

struct etl_question {
        uint64_t size;       /* of the object, which follows */
        uint32_t name, args; /* bytes of the two texts behind it, each with its NUL */
};
struct etl_answer {
        uint64_t size;
        uint32_t failed; /* 1: the bytes say why */
        uint32_t type;   /* bytes of a content type, which are written together with this head and precede the result */
};

#define ETL_TRAY_OBJECTS 32u
#define ETL_TRAY_EACH ((size_t)32 << 10) /* bytes of an object, and of a result */
#define ETL_TRAY_HALF (ETL_TRAY_OBJECTS * (ETL_TRAY_EACH + 2048)) /* for objects with names; as much for results */
enum etl_tray_done { ETL_TRAY_FAILED, ETL_TRAY_DONE, ETL_TRAY_LARGE };
struct etl_tray {
        int32_t cpu; /* where it shall run; -1: anywhere */
        uint32_t n;
        struct etl_tray_object {
                uint32_t at, size, name, args; /* as in a question, from `at` on */
                uint32_t result, result_size;  /* in the half for results */
                uint32_t done;                 /* enum etl_tray_done: if it has failed, or is too large, it must be asked about alone */
        } objects[ETL_TRAY_OBJECTS];
        _Alignas(4096) char in[ETL_TRAY_HALF];
        char out[ETL_TRAY_HALF];
};

struct orlop_etl;
/* Inside that program: loads libvips for "@image" with these words. Null, or the reason of a failure. */
const char *etl__image_load(const char *const *words);
/* The orlop_transform() of "@image". */
const char *etl__image_transform(struct orlop_etl *e);

struct err;
/* The program, to be run by fexecve(3). */
struct err *etl__caller_open(int *ret_fd);

#endif
