lockd_backup(3)

# NAME

lockd_backup, lockd_backup_check - copy all that a cluster knows into a file, while it serves

# SYNOPSIS

*#include <lockd/admin.h>*

```
struct lockd_backup_part {
	uint64_t offset, total;
	const void *bytes;
	size_t n;
};
typedef int lockd_backup_fn(void *user, const struct lockd_backup_part *part);

enum lockd_status lockd_backup(struct lockd_client *client, uint32_t node,
                               lockd_backup_fn *write, void *user, int timeout_ms,
                               struct lockd_backup_info *ret);
enum lockd_status lockd_backup_check(int fd, struct lockd_backup_info *ret,
                                     const char **ret_fault);
```

# DESCRIPTION

*lockd_backup*() has _node_ make a backup, or the leader if it is 0, and hands it to _write_ piece by piece, in
order. All that was answered to anybody before the call is in it: tokens, locks, sessions and results, as they were
after one log entry. The pieces are a file; *lockd restore* makes a new cluster of it. What arrives is checked, and the
file is good once the call has returned *OK*: write it under another name until then.

Where node or connection are lost on the way the backup begins again, with a piece at offset 0: what came before it is
void. A _write_ that does not return 0 ends the call.

Several Raft groups are copied one after the other, each by its leader or all by _node_, and each as it was after an entry of
its own. The library gathers the whole file in memory before _write_ gets the first piece. If a slot moves or a group is added
meanwhile, it begins again.

*lockd_backup_check*() reads such a file to its end and needs no cluster. *OK* says that every byte is what it was.

_struct lockd_backup_info_ says what the backup holds: the index of its last log entry, a revision that no effect in it
exceeds, records, bytes of the file, when it was made by the clock of whoever asked for it, epoch, version of the state machine,
the node that made it, cluster and digest in hexadecimal, and the number of groups. Of several groups the index is that of the first.

# RETURN VALUE

The status; _\*ret_ is filled in when it is *OK*.

# ERRORS

*DISK_FULL*
	The node has no room for a checkpoint and a copy of it. Nothing is tried again.

*DAMAGED*
	What the node sends is not what it announced, and *lockd_last_error*(3) says more; or the file is not a backup, not
	whole, or changed, and _\*ret_fault_ says which.

*CANCELLED*
	_write_ said stop.

*LIMIT*
	The state of a group is larger than what a node takes back, 1 GiB.

*INVALID*
	The node is of a version that makes no backups.

*DEADLINE*, *UNREACHABLE*
	No whole backup in _timeout_ms_; no node was reached. *lockd_last_error*(3) says so if slots kept moving.

*MISUSE*
	An argument is missing, or the call was made from a callback.

*NO_MEMORY*, *CLOSED*, *FORKED*
	See *lockd*(3).

# OWNERSHIP

The bytes of a piece are borrowed during the call of _write_. _\*ret_fault_ is static.

# THREADS

_write_ runs on the thread that called *lockd_backup*(), without any lock of the library.

# SEE ALSO

*lockd*(3), *lockctl*(1), *lockd*(8)
