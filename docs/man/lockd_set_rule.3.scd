lockd_set_rule(3)

# NAME

lockd_set_rule, lockd_remove_rule, lockd_get_rules, lockd_rules_free, lockd_get_decision, lockd_decision_free - manage access rules (ACLs)

# SYNOPSIS

*#include <lockd/admin.h>*

```
struct lockd_rule {
	size_t size;
	const char *prefix, *principal;
	unsigned rights;
	uint32_t sessions, locks, waiters;
	uint32_t hold_ms;
};

enum lockd_status lockd_set_rule(struct lockd_client *client, const struct lockd_rule *rule, int timeout_ms);
enum lockd_status lockd_remove_rule(struct lockd_client *client, const char *prefix, const char *principal,
                                    int timeout_ms);

enum lockd_status lockd_get_rules(struct lockd_client *client, int timeout_ms, struct lockd_rules **ret);
void lockd_rules_free(struct lockd_rules *rules);

enum lockd_status lockd_get_decision(struct lockd_client *client, const char *principal, const char *name,
                                   int timeout_ms, struct lockd_decision **ret);
void lockd_decision_free(struct lockd_decision *access);
```

# DESCRIPTION

An access rule grants permissions to a principal for all locks whose names start with a prefix. _ACCESS.md_ in
_share/doc/lockd_ explains how rules combine.

*lockd_set_rule*() adds a rule, or replaces the one with the same prefix and principal.

_prefix_
	The name prefix. NULL or "" matches all names.

_principal_
	An authenticated identity, such as _user:app_. A trailing _\*_ matches any suffix. _anybody_ matches every
	client, including anonymous ones.

_rights_
	The permissions, as a bitwise OR of *LOCKD_MAY_SEE* (read and watch), *LOCKD_MAY_LOCK* (acquire),
	*LOCKD_MAY_REVOKE* (recall, revoke and end cooldowns) and *LOCKD_MAY_ADMINISTER* (change rules). On the empty
	prefix, *LOCKD_MAY_ADMINISTER* also covers membership, backups and other clients' sessions.

	Add *LOCKD_RULE_RECURSIVE* to make the rule apply also where a longer prefix has rules, and *LOCKD_RULE_LOG* to
	have all grants under the prefix logged.

_sessions_, _locks_, _waiters_
	The maximum that each matching principal may have at one time; 0 sets no limit. These require an empty prefix.
	Limits on locks and waiters apply per Raft group.

_hold_ms_
	The maximum hold time, after which a lock is revoked; 0 sets no limit.

*lockd_remove_rule*() removes a rule. The last rule cannot be removed.

Both calls return *OK* only when every Raft group has the change, so it applies to every later request.

*lockd_get_rules*() returns the rules that apply to the caller and the rules that the caller may change.

*lockd_get_decision*() returns the effective permissions of _principal_ for the lock _name_, and the rules that
determine them. A NULL _principal_ means the caller. Free the results with *lockd_rules_free*() and
*lockd_decision_free*().

# ERRORS

CONVENTIONS in *lockd*(3) has the common errors.

*DENIED*
	The caller lacks the admin permission on this prefix or a shorter one. *lockd_last_error*(3) names the caller's
	principal.

*LOCKED_OUT*
	The caller could not undo the change, or no principal would be able to change all rules. The first rule must
	grant the admin permission on the empty prefix.

*NOT_FOUND*
	No rule has this prefix and principal.

*INCOMPLETE*
	The change is recorded, but some Raft groups have not confirmed it. *lockd_last_error*(3) names them. They keep
	their previous rules until they have caught up. Repeat the call to confirm the change; *NOT_FOUND* confirms a
	removal.

*LIMIT*
	The cluster already has the maximum of 1024 rules.

*TOO_OLD*
	The rule has a flag, and some node runs release 0.9.0. Upgrade all nodes.

# SEE ALSO

*lockd*(3), *lockd_give_order*(3), *lockctl-cluster*(1)
