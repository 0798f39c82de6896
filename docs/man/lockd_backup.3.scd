lockd_backup(3)

# NAME

lockd_backup, lockd_backup_check - create and verify an online backup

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

*lockd_backup*() takes an online snapshot of the fencing tokens, locks, sessions and request results at one log index.
It includes every operation that completed before the call. *lockd restore* creates a new cluster from it.

_node_ selects the node that makes the snapshot; 0 selects the leader. The library passes the backup file to _write_ in
consecutive chunks, on the caller's thread and with no mutex held. _write_ returns 0 to continue, or any other value to
end the call with *CANCELLED*.

If the node or connection fails, the backup restarts with a chunk at offset 0, and _write_ must discard the earlier
chunks. The file is complete and verified only when the call returns *OK*, so write it under a temporary name.

Several Raft groups are copied one after another, each at its own log index, from its leader or from _node_. In this
case the library buffers the whole file in memory before it calls _write_. The backup restarts if a slot moves or a
group is added.

*lockd_backup_check*() reads a backup from _fd_ to the end and verifies its integrity. It needs no cluster.

# RETURN VALUE

On *OK*, both functions fill in _ret_:

[[ *Member*
:< *Meaning*
|  _index_
:  last log index included (of group 1)
|  _revision_
:  upper bound on the revisions in the backup
|  _rows_, _bytes_
:  number of records and size of the file
|  _made_ms_
:  Unix time of creation, by the requesting client's clock
|  _epoch_
:  cluster epoch, the upper bits of its fencing tokens
|  _machine_version_
:  state machine version
|  _node_
:  source node; 0 from *lockd_backup_check*()
|  _incarnation_
:  cluster ID, in hexadecimal
|  _digest_
:  checksum of the file, in hexadecimal
|  _groups_
:  number of Raft groups

# ERRORS

CONVENTIONS in *lockd*(3) has the common errors.

*NOT_READY*
	A group has lost its quorum or is being recovered. See *lockd_recover_group*(3).

*DISK_FULL*
	The node has no space for a checkpoint and a copy of it. The library does not retry.

*DAMAGED*
	For *lockd_backup*(), the received data failed verification; *lockd_last_error*(3) has details. For
	*lockd_backup_check*(), the file is truncated, corrupt or not a backup; _ret_fault_ receives the reason as a
	static string.

*LIMIT*
	The state of a group exceeds 1 GiB, and the node is a 32-bit build.

*DEADLINE*
	*lockd_last_error*(3) reports whether slot moves kept restarting the backup.

# SEE ALSO

*lockd*(3), *lockctl-cluster*(1), *lockd*(8)
