// SPDX-License-Identifier: Apache-2.0
'use strict';
const {AsyncLocalStorage} = require('node:async_hooks');
const {LockdError} = require('./error');

/** @typedef {import('../index').Lease} Lease */
/** @typedef {import('../index').LockOptions} LockOptions */

/**
 * Warns once if code under a shared lock or a semaphore waits for the same lock. Such a request succeeds until another
 * one queues between the two, so tests rarely reveal it.
 */
class NestingCheck {
  /** @param {import('./cluster').Cluster} cluster */
  constructor(cluster) {
    this.cluster = cluster;
    /** @type {AsyncLocalStorage<Lease[]>} */
    this.leases = new AsyncLocalStorage();
    this.running = 0;
    this.hasWarned = false;
  }

  /**
   * @template T
   * @param {Lease} lease
   * @param {LockOptions} options
   * @param {import('../index').Work<T>} work
   */
  async run(lease, options, work) {
    if (this.hasWarned || !options.shared && !options.of) return work(lease);
    this.running++;
    try {
      return await this.leases.run([...this.outerLeases(), lease], work, lease);
    } finally {
      this.running--;
    }
  }

  outerLeases() {
    return this.leases.getStore()?.filter(lease => lease.isValid()) ?? [];
  }

  /**
   * @param {string} name
   * @param {LockOptions} options
   */
  check(name, {moreNames = [], oncePerMs, waitMs = Infinity}) {
    if (this.running === 0 || this.hasWarned || oncePerMs || waitMs <= 0) return;
    const outer = this.outerLeases();
    const held = [name, ...moreNames].find(wanted => outer.some(lease => lease.tokens?.has(wanted)));
    if (held === undefined) return;
    this.hasWarned = true;
    this.cluster.report(new LockdError('HELD', `the caller already holds ${JSON.stringify(held)}, so this nested ` +
      'request can deadlock as soon as another request waits; pass the lease to the inner code instead',
    {lockName: held}), true);
  }
}

exports.NestingCheck = NestingCheck;
