#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""random_commands.py BUILD WORK SEED [PID...]: runs random `lockctl setup` and `lockctl cert` commands, and compares
the result of each with model.py. Each PID is the systemd of a host at 10.0.0.I; without any, nothing is installed.
"""
import json
import os
import random
import shutil
import subprocess
import sys
from pathlib import Path

import model
from checks import DAY_S, Observer

HOSTS, SPARE_HOSTS = ["n1", "n2", "n3"], ["n4", "n5"]  # The spare hosts exist only in the files.
USERS = ["user:admin", "user:app", "user:app2", "user:ci"]
NAMES = ["locks.example", "lb.example", "old.example"]
FEATURES = ["metrics", "root-access"]
DAYS = [31, 91, 365, 500]  # No third is a whole number of days.


class Sequence:
    """The commands on the administrator's machine. Each method in `WEIGHTS` is a step, and returns False if it does
    not apply in the present state."""

    WEIGHTS = {"add_user": 6, "revoke_user": 3, "replace_user": 2, "reinstate_user": 3, "renew_due": 2,
               "renew_named": 3, "renew_ca": 2, "change_hosts": 5, "add_host": 2, "retire_host": 2,
               "replace_host_keys": 1, "replace_ca": 4, "lose_ca_key": 1, "copy_directory": 3, "use_other_copy": 8,
               "change_user_in_both_copies": 3, "merge": 3, "merge_backup": 1, "let_time_pass": 2}

    def __init__(self, build, work, seed, now=0):
        self.build, self.work, self.random = build, work, random.Random(seed)
        (work / "archive").mkdir()
        self.observer = Observer(work / "archive")
        self.log = []
        self.now = now
        self.name, self.other = "certs", None  # the copy in use, and a colleague's
        self.copies = {self.name: model.Directory(now)}  # also has the backups, which no command changes

    @property
    def directory(self):
        self.copies[self.name].now = self.now
        return self.copies[self.name]

    def run(self):
        self.setup_hosts(HOSTS, also=self.maybe(NAMES), feature=self.maybe(FEATURES), enable=self.chance(0.5))
        self.take_steps(40, self.WEIGHTS)

    def take_steps(self, count, weights):
        while count:
            step, = self.random.choices(list(weights), weights.values())
            count -= getattr(self, step)() is not False

    def chance(self, probability):
        return self.random.random() < probability

    def maybe(self, values):
        return self.random.choice(values) if self.chance(0.35) else None

    def execute(self, command, statuses, **options):
        result = subprocess.run(command, cwd=self.work, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                **options)
        assert result.returncode in statuses, \
            f"the exit status is {result.returncode}, but the model has {statuses}:\n{result.stdout}{result.stderr}"
        return result

    def lockctl(self, arguments, statuses=(0,)):
        clock = {"LD_PRELOAD": str(self.build / "tests/integration/libshifted_clock.so"),
                 "CLOCK_SHIFT_S": str(round(self.now * DAY_S))}
        return self.execute([self.build / "cli/lockctl", *arguments, "--dir", self.name], statuses,
                            env=os.environ | clock)

    def command(self, status, *arguments, **options):
        """Runs a command for which the model has returned `status`, and checks the directory."""
        arguments += tuple(f"--{name.rstrip('_')}={value}" for name, value in options.items() if value)
        self.log.append(f"lockctl {' '.join(arguments)} --dir {self.name}")
        self.lockctl(arguments, [status])
        self.check()

    def check(self):
        listing = json.loads(self.lockctl(["cert", "ls", "--json"]).stdout)
        self.observer.check_directory(self.work / self.name, self.directory, listing)

    def setup_hosts(self, hosts, feature=None, enable=True, **options):
        status = self.directory.setup_hosts(hosts, feature=feature, enable=enable, **options)
        self.command(status, "setup", "hosts", *hosts, **options, **{"with_" if enable else "without": feature})

    def revoke(self, *holders):
        self.command(self.directory.revoke(*holders), "cert", "revoke", *holders)

    def pick_user(self, is_active):
        """Prefers a user for which the command has an effect."""
        users = [user for user in USERS if user in self.directory.latest]
        fitting = [user for user in users if self.directory.is_active(user) == is_active]
        return self.random.choice(users) if self.chance(0.1) else fitting and self.random.choice(fitting)

    # ---- Users

    def add_user(self, user=None):
        if not self.directory.can_issue():
            return False
        user, days, token = user or self.random.choice(USERS), self.maybe(DAYS), self.maybe([True, False])
        self.command(self.directory.setup_user(user, days, token), "setup", "user", user[5:], days=days,
                     with_=token and "token", without=token is False and "token")

    def revoke_user(self, user=None):
        if not self.directory.can_issue() or not (user := user or self.pick_user(is_active=True)):
            return False
        self.revoke(user)
        return user

    def replace_user(self):
        return (user := self.revoke_user()) and self.add_user(user)

    def reinstate_user(self):
        if not self.directory.can_issue() or not (user := self.pick_user(is_active=False)):
            return False
        self.command(self.directory.reinstate(user), "cert", "reinstate", user)

    # ---- Renewals

    def renew_due(self):
        if not self.directory.can_issue():
            return False
        self.command(self.directory.renew(self.directory.due()), "cert", "renew")

    def renew_named(self):
        if not self.directory.can_issue():
            return False
        holders, days = self.random.sample(self.directory.active(), self.random.randint(1, 3)), self.maybe(DAYS)
        self.command(self.directory.renew(holders, days), "cert", "renew", *holders, days=days)

    def renew_ca(self):
        if not self.directory.can_issue():
            return False
        days = self.random.choice([None, 60, 200, 3650, 3650])
        self.command(self.directory.renew_ca(days), "cert", "renew", "authority", days=days)

    def let_time_pass(self):
        # The fraction keeps the time away from every expiry and from the start of every renewal period.
        days = self.random.choice([25, 70, 250]) + 0.07
        if any(each.ca_expires[ca] < self.now + days + 1 for each in self.copies.values() for ca in each.trusted()):
            return False
        self.now += days
        self.log.append(f"# {days} days pass")
        self.check()

    # ---- Hosts

    def change_hosts(self):
        if not self.directory.can_issue():
            return False
        option, values = self.random.choice([("also", NAMES), ("drop", NAMES), ("days", DAYS), ("feature", FEATURES)])
        host, value = self.maybe(self.directory.active_hosts()), self.random.choice(values)
        self.setup_hosts([host] if host else [], enable=self.chance(0.5), **{option: value})

    def add_host(self):
        hosts = [host for host in SPARE_HOSTS if host not in self.directory.active_hosts()]
        if not self.directory.can_issue() or not hosts:
            return False
        self.setup_hosts(hosts[:1], also=self.maybe(NAMES), days=self.maybe(DAYS))

    def retire_host(self):
        hosts = [host for host in SPARE_HOSTS if host in self.directory.active_hosts()]
        if not self.directory.can_issue() or not hosts:
            return False
        self.revoke(*model.holders_of(self.random.choice(hosts))[:2])

    def replace_host_keys(self):
        if not self.directory.can_issue():
            return False
        host = self.random.choice(HOSTS)
        self.revoke(*model.holders_of(host)[:2])
        self.setup_hosts([host])

    # ---- The CA

    def replace_ca(self):
        if self.other:
            return False
        step = self.random.choice({None: ["begin"], "begin": ["begin", "cancel", "switch", "switch", "switch"],
                                   "switch": ["switch", "finish", "finish"]}[self.directory.step()])
        self.command(self.directory.replace_ca(step), "cert", "replace-ca", step)

    def lose_ca_key(self):
        if self.other or self.directory.step() or not self.directory.can_issue():
            return False
        self.log.append(f"rm {self.name}/ca.key")
        (self.work / self.name / "ca.key").unlink()
        self.directory.lost_keys.add(self.directory.ca)

    # ---- Several copies

    def copy_directory(self):
        if self.other or not self.directory.can_issue():
            return False
        self.other = f"certs{len(self.copies)}"
        self.log.append(f"cp -a {self.name} {self.other}")
        shutil.copytree(self.work / self.name, self.work / self.other)
        self.copies[self.other] = self.directory.copy()

    def use_other_copy(self):
        if not self.other:
            return False
        self.name, self.other = self.other, self.name

    def change_user_in_both_copies(self):
        """The other copy renews a user that this copy renews or revokes."""
        if not self.other:
            return False
        users = [user for user in USERS if self.copies[self.other].is_active(user)]
        if not users:
            return False
        user, days = self.random.choice(users), self.maybe(DAYS)
        self.use_other_copy()
        self.command(self.directory.renew([user], days), "cert", "renew", user, days=days)
        self.use_other_copy()
        if self.directory.is_active(user) and not (self.chance(0.6) and self.revoke_user(user)):
            self.command(self.directory.renew([user]), "cert", "renew", user)

    def merge(self):
        if not self.other:
            return False
        theirs = self.copies[self.other]
        conflicts = self.directory.conflicts(theirs)
        if conflicts:
            self.command(self.directory.merge(theirs), "setup", "merge", self.other)
            self.revoke(*conflicts)
        self.command(self.directory.merge(theirs), "setup", "merge", self.other)
        self.other = None

    def backups(self):
        return [name for name in self.copies if name not in (self.name, self.other)]

    def merge_backup(self):
        """A backup has nothing that the directory lacks, so merging it changes nothing."""
        if not self.backups() or not self.directory.can_issue():
            return False
        backup = self.random.choice(self.backups())
        self.log.append(f"lockctl setup merge {backup} --dir {self.name}")
        self.lockctl(["setup", "merge", backup], [0 if self.copies[backup].ca == self.directory.ca else 64])
        self.check()


class InstalledSequence(Sequence):
    """Also installs the files. The nodes have the real time, so the commands begin in the past and catch up."""

    WEIGHTS = Sequence.WEIGHTS | {"let_time_pass": 0, "install_all": 6, "miss_host": 4, "install_backup": 2,
                                  "install_older_copy": 2, "merge_exports": 3}

    def __init__(self, build, work, seed, pids):
        super().__init__(build, work, seed, now=-250.07)
        self.pids = dict(zip(HOSTS, pids))
        self.hosts = {name: model.Host() for name in HOSTS}

    def run(self):
        self.setup_hosts(HOSTS, also=self.maybe(NAMES))
        self.take_steps(4, {"add_user": 3, "replace_user": 1})
        self.now = 0
        self.log.append("# 250.07 days pass")
        self.install_all()
        self.take_steps(30, self.WEIGHTS)
        self.install_all()

    def on(self, host, *command, statuses=(0,)):
        self.log.append(f"ssh {host} {' '.join(command)}")
        return self.execute(["nsenter", "--target", self.pids[host], "--mount", "--uts", "--ipc", "--net", "--pid",
                             "--cgroup", "--", "env", "-C", "/shared", "-i", "PATH=/usr/sbin:/usr/bin", *command],
                            statuses).returncode

    def install(self, name, copy, force=False):
        """Returns whether the host has accepted the files."""
        host, directory = self.hosts[name], self.copies[copy]
        self.log.append(f"scp -r {copy}/hosts/{name} {name}:")
        shutil.copytree(self.work / copy / "hosts" / name, self.work / name, dirs_exist_ok=True)
        status = self.on(name, "lockctl", "setup", "install", name, *["--force"] * force,
                         statuses={0} if force else host.statuses(name, directory))
        if status == 0:
            host.install(directory)
        return status == 0

    def check_hosts(self):
        model.share_revocations(self.hosts, self.now)
        revoked = set().union(*(host.revoked for host in self.hosts.values()))
        for name, host in self.hosts.items():
            place = Path(f"/proc/{self.pids[name]}/root/etc/lockd")
            self.observer.check_host(place, place, host.files, name)
            self.observer.check_admission(name, f"10.0.0.{name[1:]}", host, self.now, revoked)

    def install_on(self, names):
        """Does what a refusal asks for: merges the other copy, or forces a host that has missed a step of the CA."""
        for name in names:
            if not self.install(name, self.name) and self.other:
                self.check_hosts()
                self.merge()
                return self.install_on(names)
            if self.hosts[name].skips_step(name, self.directory):
                self.install(name, self.name, force=True)
            assert self.hosts[name].files.changes == self.directory.changes, f"{name} refuses the merged files"

    def install_all(self):
        self.install_on(HOSTS)
        self.check_hosts()

    def miss_host(self):
        missed, is_down = self.random.choice(HOSTS), self.chance(0.5)
        if any(64 in host.statuses(name, self.directory) for name, host in self.hosts.items()):
            is_down = False  # A refusal checks all nodes.
        if is_down:
            self.on(missed, "systemctl", "stop", "lockd")
        self.install_on([name for name in HOSTS if name != missed])
        if is_down:
            self.on(missed, "systemctl", "start", "lockd")
        self.check_hosts()

    def replace_ca(self):
        """Mostly follows the manual, which installs the files after each step."""
        if super().replace_ca() is False:
            return False
        if self.chance(0.7):
            self.take_steps(1, {"install_all": 2, "miss_host": 1})

    def install_older_copy(self):
        if self.copy_directory() is False:
            return False
        self.take_steps(1, {"revoke_user": 2, "add_user": 1, "change_hosts": 1})
        self.install_all()
        self.use_other_copy()
        self.add_user()
        self.take_steps(1, {"install_all": 1, "merge_exports": 1})

    def install_backup(self):
        name = self.random.choice(HOSTS)
        backups = [each for each in self.backups() if self.hosts[name].statuses(name, self.copies[each]) == {64}]
        if not backups:
            return False
        self.install(name, self.random.choice(backups))
        self.check_hosts()

    def merge_exports(self):
        """The other copy is installed and then lost. An export lacks the keys of the users without a token and of
        other hosts, so this step applies only if that copy has not changed them."""
        if not self.other:
            return False
        theirs = self.copies[self.other]
        exported = theirs.gateway_users() + [holder for host in HOSTS for holder in model.holders_of(host)]
        if (self.directory.conflicts(theirs) or theirs.changes <= self.directory.changes
                or any(host.statuses(name, theirs) != {0} for name, host in self.hosts.items())
                or any(each.holder not in exported or not theirs.is_active(each.holder)
                       for each in theirs.issued - self.directory.issued)):
            return False
        exports = [f"{name}.export" for name in HOSTS]
        for name, export in zip(HOSTS, exports):
            self.install(name, self.other)
            self.on(name, "lockctl", "setup", "export", export)
        self.command(self.directory.merge(theirs), "setup", "merge", *exports)
        for export in exports:
            shutil.rmtree(self.work / export)
        self.other = None
        self.install_all()


def main(build, work, seed, *pids):
    arguments = Path(build), Path(work), int(seed)
    sequence = InstalledSequence(*arguments, pids) if pids else Sequence(*arguments)
    try:
        sequence.run()
    except BaseException:
        print(f"FAILED: seed {seed}, after these commands:", *sequence.log, sep="\n  ", file=sys.stderr)
        raise
    print(f"seed {seed}: {len(sequence.log)} commands, {len(sequence.observer.clients)} certificates")


if __name__ == "__main__":
    main(*sys.argv[1:])
