/* os/sem.h: waiting for a POSIX semaphore. Any thread that may block. */
#ifndef ORLOP_OS_SEM_H
#define ORLOP_OS_SEM_H

#include <semaphore.h>
#include <stdbool.h>
#include <stdint.h>

/* sem_wait(), also across signals. False: `patience_ns` has passed. A patience of 0 has no end. */
bool sem_wait_for(sem_t *s, int64_t patience_ns);

#endif
