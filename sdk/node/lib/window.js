// SPDX-License-Identifier: Apache-2.0
'use strict';
const {onTimeout} = require('./clock');
const {WINDOW_SIZE} = require('./descriptors');

/** @typedef {{(): Promise<unknown> | undefined, stayMs?: number}} Send sends a request, unless batched or unneeded */

/**
 * Limits the unanswered requests of one kind, so that a burst reuses a few connections instead of opening one for each
 * request. A request also leaves after a time, so that a stalled gateway or Raft group delays others only briefly.
 */
class Window {
  constructor(size = WINDOW_SIZE) {
    this.size = size;
    this.stayMs = 250;
    this.free = size;
    this.overdue = 0; // requests that have left, but are still unanswered
    /** @type {Set<Send>} in the order of arrival */
    this.queue = new Set();
  }

  hasRoom() {
    return this.free > 0 && this.queue.size === 0;
  }

  /** @param {Send} send is called when the window has room */
  enter(send) {
    if (this.hasRoom()) this.admit(send);
    else this.queue.add(send);
  }

  /** @param {Send} send */
  admit(send) {
    const answer = send();
    if (!answer) return;
    let isOverdue = false;
    const leave = () => {
      this.free++;
      // Runs after all promise callbacks, so that a waiter's next poll gets the connection that has become idle.
      if (this.queue.size > 0) process.nextTick(() => this.admitQueued());
    };
    // If requests are overdue because this host is overloaded, further handshakes would only add to the load.
    const cancelTimer = onTimeout(send.stayMs || this.stayMs * 2 ** Math.floor(this.overdue / this.size), () => {
      isOverdue = true;
      this.overdue++;
      leave();
    }, {ref: false});
    const end = () => {
      cancelTimer();
      if (isOverdue) this.overdue--;
      else leave();
    };
    this.free--;
    answer.then(end, end);
  }

  /** @param {() => boolean} [needsNoRoom] whether the next request can be sent although the window is full */
  admitQueued(needsNoRoom) {
    for (const send of this.queue) {
      if (this.free <= 0 && !needsNoRoom?.()) return;
      this.queue.delete(send);
      this.admit(send);
    }
  }
}

exports.Window = Window;
