/* meta/job_notes.h: texts that a job puts at the start of its message (ctlmsg), and that clients
 * recognize. */
#ifndef ORLOP_META_JOB_NOTES_H
#define ORLOP_META_JOB_NOTES_H

/* The job's count of objects is only a minimum. */
#define JOB_NOTE_MINIMUM "resumed, so the count may lack what a failed target has done; "

#endif
