/* jobs/download/web.h (inside jobs): reads the file of a link, across redirects, failures and rate
 * limits. The bytes of one web_open() all belong to one version of the file.
 *
 * Threads: one thread of a job; calls wait for the network, and end when the job is aborted. */
#ifndef ORLOP_JOBS_DOWNLOAD_WEB_H
#define ORLOP_JOBS_DOWNLOAD_WEB_H

#include "base/digest.h"
#include "net/http_client.h"

struct job;
struct web_link {
        struct job *job;
        struct http_client *client;
        struct arena *arena; /* for the texts of each version */
        struct str url;
        struct str headers; /* lines for the link's own server */
        int64_t stall_ns;   /* the longest time without new bytes */
        int64_t try_ns;     /* the longest time of one request; 0: no limit */
};
/* The server's description of the file. The text of a missing header is empty. */
struct web_version {
        int64_t length; /* -1: unknown */
        struct str tag, date, coding;
};
/* The caller sets `link`, and zeroes the rest. */
struct web_file {
        struct web_link link;
        struct web_version version; /* after web_open() */
        /* Private: */
        struct http_reply *reply;
        struct str validator;      /* for If-Range; empty: the transfer cannot be resumed */
        uint64_t path, reply_path; /* hashes of the paths that the version and `reply` came from */
        struct str md5;            /* the bytes of Content-MD5, or empty */
        struct digest sum;
        int64_t at, total; /* bytes; total is -1 until a response tells it */
        int64_t asked_ns, progress_ns, pause_ns;
        unsigned failures, timeouts, restarts;
        bool has_advanced, starts_over;
};

/* Requests the file from its first byte. */
MUST_CHECK struct err *web_open(struct web_file *w);
/* Reads 1 to n bytes, or 0 at the end of the file. A broken transfer is resumed.
 * BAD_CHECKSUM at the end: the file is not what its Content-MD5 says. */
MUST_CHECK struct err *web_read(struct web_file *w, char *p, size_t n, size_t *ret_n);
/* Whether web_read() has failed only because the transfer cannot be resumed. The caller then discards
 * its bytes, and calls web_open() again. */
bool web_starts_over(const struct web_file *w);
/* Closes the connection. */
void web_close(struct web_file *w);

/* Parses "bytes FIRST-LAST/TOTAL". False: it is malformed, or its numbers are impossible. Pure. */
bool web_content_range(struct str value, int64_t *ret_first, int64_t *ret_total);

#endif
