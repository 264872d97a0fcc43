/* meta/rebalance.h: how rebalances are numbered. Clients see the number in a job's ID, "g<number>". */
#ifndef ORLOP_META_REBALANCE_H
#define ORLOP_META_REBALANCE_H

#define JOB_REBALANCES_PER_EPOCH 100 /* the number of a rebalance is its epoch times this, plus its run */

#endif
