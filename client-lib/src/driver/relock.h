/* SPDX-License-Identifier: Apache-2.0 */
/* The queue of direct calls that are about to reacquire the interpreter lock. base/driver.h has its other functions. */
#ifndef CLIENT_LIB_DRIVER_RELOCK_H
#define CLIENT_LIB_DRIVER_RELOCK_H

/* Call in the child of a fork, which has none of the queued threads. */
void lockd__relock_forget_all(void);

#endif
