# SPDX-License-Identifier: Apache-2.0
"""What lockctl-setup(1) and docs/SETUP.md say about a CA directory. Derive changes from the manual, not from cli/cert.

Keys, tokens, CAs and changes are numbers that increase with time. Times are in days, and 0 is the start of the test.
Each method that stands for a command returns its exit status.
"""
import copy
import itertools
from collections import namedtuple

DEFAULT_DAYS, CA_DAYS = 365, 3650
CLUSTER = "cluster"  # the scope of the choices that apply to all present and future hosts
fresh = itertools.count(1).__next__

Certificate = namedtuple("Certificate", "number holder key ca names expires")


def kind(holder):
    return holder.partition(":")[0]


def holders_of(host):
    """Host nI has the node ID I."""
    return f"node:{host[1:]}", f"gateway:{host}", f"host:{host}"


class Directory:
    def __init__(self, now):
        self.now = now
        self.ca = fresh()  # issues the certificates
        self.other_ca = None  # also trusted: the next CA after `begin`, the old one after `switch`
        self.ca_expires = {self.ca: now + CA_DAYS}
        self.ca_renewed = 0
        self.lost_keys = set()  # CAs
        self.hosts = set()  # including the retired ones
        self.latest = {}  # holder -> certificate
        self.issued, self.revoked = set(), set()
        self.revocations = set()  # (change, key)
        self.choices = {}  # (scope, subject) -> (change, value)
        self.changes = set()  # a host that has one of these refuses a copy without it
        self.repetitions = set()  # commands without an effect, which may or may not count as changes

    def copy(self):
        result = copy.copy(self)
        vars(result).update({name: copy.copy(value) for name, value in vars(self).items()})
        return result

    # ---- Queries

    def can_issue(self):
        return self.ca not in self.lost_keys

    def trusted(self):
        return {self.ca, self.other_ca} - {None}

    def step(self):
        """Returns the last step of a replacement of the CA that is in progress."""
        return self.other_ca and ("begin" if self.other_ca > self.ca else "switch")

    def is_active(self, holder):
        return holder in self.latest and self.latest[holder] not in self.revoked

    def active(self):
        return sorted(filter(self.is_active, self.latest))

    def active_hosts(self):
        return sorted(host for host in self.hosts if self.is_active(holders_of(host)[0]))

    def state(self, holder):
        if not self.is_active(holder):
            return "revoked"
        remaining = self.latest[holder].expires - self.now
        return "expired" if remaining < 0 else "ends soon" if remaining <= self.days(holder) / 3 else "valid"

    def choice(self, scope, subject, default=None):
        """The later of a host's own choice and the cluster's holds."""
        scopes = [scope, CLUSTER] if kind(str(scope)) in ("node", "gateway", "host") else [scope]
        return max([self.choices.get((each, subject), (0, default)) for each in scopes], key=lambda c: c[0])[1]

    def names(self, holder):
        if kind(holder) not in ("node", "gateway"):
            return frozenset()
        own = next(host for host in self.hosts if holder in holders_of(host))
        return frozenset([own, *(s[1] for _, s in self.choices if s[0] == "name" and self.choice(holder, s))])

    def days(self, holder):
        return self.choice(holder, "days", DEFAULT_DAYS)

    def token(self, holder):
        return self.choice(self.latest[holder].key, "token") if self.is_active(holder) else None

    def gateway_users(self):
        return [holder for holder in self.active() if self.token(holder)]

    # ---- Parts of commands

    def change(self, has_effect=True):
        number = fresh()
        (self.changes if has_effect else self.repetitions).add(number)
        return number

    def choose(self, scope, subject, value):
        is_current = kind(str(scope)) == "user" or self.is_active(scope)
        if subject == "days" and is_current and value == self.days(scope):
            return  # A merge does not take a repeated period for a later choice.
        self.choices[scope, subject] = (self.change(value != (self.choice(scope, subject) or False)), value)

    def issue(self, holder, key=None):
        expires = min(self.now + self.days(holder), self.ca_expires[self.ca])
        self.latest[holder] = Certificate(self.change(), holder, key or fresh(), self.ca, self.names(holder), expires)
        self.issued.add(self.latest[holder])

    def reissue(self, holder):
        self.issue(holder, self.latest[holder].key)

    def issue_new_key(self, holder):
        """A new CA leaves the bearer token unchanged."""
        token = self.choice(self.latest[holder].key, "token")
        self.issue(holder)
        self.choices[self.latest[holder].key, "token"] = (fresh(), token)

    def withdraw(self, holder):
        """A CA without a key cannot revoke, so its certificates stay valid until the step `finish`."""
        certificates = {each for each in self.issued - self.revoked
                        if each.holder == holder and each.ca not in self.lost_keys}
        self.revocations |= {(self.change(), each.key) for each in certificates}
        self.revoked |= certificates

    def update_hosts(self):
        for host in sorted(self.hosts):
            node, gateway, root = holders_of(host)
            wants_root = self.is_active(node) and self.choice(CLUSTER, "root-access")
            if wants_root and not self.is_active(root):
                self.issue(root)
            elif not wants_root and self.is_active(root):
                self.withdraw(root)
            for holder in filter(self.is_active, (node, gateway)):
                if self.latest[holder].names != self.names(holder):
                    self.reissue(holder)

    # ---- Commands

    def setup_hosts(self, hosts=(), also=None, drop=None, days=None, feature=None, enable=True):
        is_first = not self.hosts
        holders = [holder for host in hosts or self.hosts for holder in holders_of(host)]
        days_before = {holder: self.days(holder) for holder in holders}
        self.hosts |= set(hosts)
        for scope in holders if hosts and not is_first else [CLUSTER]:
            if also or drop:
                self.choose(scope, ("name", also or drop), bool(also))
            if days:
                self.choose(scope, "days", days)
        if is_first:
            self.choose(CLUSTER, "root-access", True)
            self.issue("user:admin")
        if feature:
            self.choose(CLUSTER, feature, enable)
        for holder in holders:
            if self.is_active(holder) and self.days(holder) != days_before[holder]:
                self.reissue(holder)
            elif hosts and not self.is_active(holder) and kind(holder) != "host":
                self.issue(holder)
        self.update_hosts()
        return 0

    def setup_user(self, holder, days=None, token=None):
        days_before, is_choice = self.days(holder), token is not None or not self.is_active(holder)
        if token is None:
            token = bool(self.choice(self.latest[holder].key, "token")) if holder in self.latest else True
        if days:
            self.choose(holder, "days", days)
        if not self.is_active(holder):
            self.issue(holder)
        elif self.days(holder) != days_before:
            self.reissue(holder)
        if is_choice:
            self.choose(self.latest[holder].key, "token", token and (self.token(holder) or fresh()))
        return 0

    def revoke(self, *holders):
        if not all(map(self.is_active, holders)):
            return 1
        for holder in holders:
            self.withdraw(holder)
        for host in self.hosts:
            node, _, root = holders_of(host)
            if node in holders and self.is_active(root):
                self.withdraw(root)
        return 0

    def reinstate(self, holder):
        if self.is_active(holder):
            return 1
        if self.latest[holder].ca == self.ca:
            self.reissue(holder)
        else:
            self.issue_new_key(holder)
        return 0

    def due(self):
        """A certificate that ends with the CA would gain nothing from a renewal."""
        return [holder for holder in self.active()
                if self.state(holder) != "valid" and self.latest[holder].expires < self.ca_expires[self.ca]]

    def renew(self, holders, days=None):
        for holder in holders:
            if days:
                self.choose(holder, "days", days)
            self.reissue(holder)
        return 0

    def renew_ca(self, days=None):
        if days:
            self.choose(self.ca, "days", days)
        self.ca_expires[self.ca] = self.now + self.choice(self.ca, "days", CA_DAYS)
        self.ca_renewed = self.change()
        return 0

    def replace_ca(self, step):
        if step == self.step():
            return 0
        self.change()
        if step == "begin":
            self.other_ca = fresh()
            self.ca_expires[self.other_ca] = self.now + CA_DAYS
        elif step == "switch":
            self.ca, self.other_ca = self.other_ca, self.ca
            for holder in self.active():
                self.issue_new_key(holder)
        else:
            self.other_ca = None
        return 0

    # ---- Several copies

    def joined(self, other):
        """Returns the union of two copies, without deciding on the latest certificates."""
        result = self.copy()
        for name in "hosts", "issued", "revoked", "revocations", "changes", "repetitions":
            setattr(result, name, getattr(self, name) | getattr(other, name))
        for one, two in (self, other), (other, self):
            keys = {key for _, key in one.revocations - two.revocations}
            result.revoked |= {each for each in two.issued - one.issued if each.key in keys}
        for subject, choice in other.choices.items():
            result.choices[subject] = max(choice, self.choices.get(subject, (0,)))
        if other.ca_renewed > self.ca_renewed:
            result.ca_expires, result.ca_renewed = dict(other.ca_expires), other.ca_renewed
        return result

    def conflicts(self, other):
        """Returns the holders that have another valid key in the other copy."""
        revoked = self.joined(other).revoked
        return [holder for holder, ours in sorted(self.latest.items()) if (theirs := other.latest.get(holder))
                and ours.key != theirs.key and not {ours, theirs} & revoked]

    def merge(self, other):
        if self.conflicts(other):
            return 64
        diverged = [holder for holder, ours in self.latest.items() if (theirs := other.latest.get(holder))
                    and ours not in other.issued and theirs not in self.issued and ours.names != theirs.names
                    and ours.key == theirs.key]
        vars(self).update(vars(self.joined(other)))
        for holder, theirs in other.latest.items():
            self.latest[holder] = max(theirs, self.latest.get(holder, theirs),
                                      key=lambda each: (each not in self.revoked, each.number))
        for holder in filter(self.is_active, diverged):
            self.reissue(holder)
        self.update_hosts()
        return 0


class Host:
    """A host with a running node. `files` is the directory as it was at the last installation."""

    def __init__(self):
        self.files = None
        self.revoked = set()  # what the node enforces

    def skips_step(self, name, directory):
        installed = self.files.latest[holders_of(name)[0]]
        return directory.ca not in self.files.trusted() or installed.ca not in directory.trusted()

    def statuses(self, name, directory):
        """Returns the exit statuses that the manual allows for `setup install` without --force."""
        if not self.files:
            return {0}
        if self.skips_step(name, directory) or self.files.changes - directory.changes:
            return {64}
        return {0, 64} if self.files.repetitions - directory.repetitions else {0}

    def install(self, directory):
        self.files = directory.copy()
        self.revoked |= directory.revoked

    def admits(self, certificate, now):
        return certificate.ca in self.files.trusted() and certificate not in self.revoked and certificate.expires > now


def share_revocations(hosts, now):
    """Nodes that admit each other exchange the CRLs of the CAs that they trust. `hosts` maps names to hosts."""
    certificates = {host: host.files.latest[holders_of(name)[0]] for name, host in hosts.items()}
    revoked = set().union(*(host.revoked for host in certificates))
    connected = [host for host, certificate in certificates.items() if certificate not in revoked]
    for one, two in list(itertools.permutations(connected, 2)) * 2:
        if one.admits(certificates[two], now) and two.admits(certificates[one], now):
            one.revoked |= {each for each in two.revoked if each.ca in one.files.trusted() & two.files.trusted()}
