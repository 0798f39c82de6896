// SPDX-License-Identifier: Apache-2.0
/* eslint-env node */
'use strict';
const {now} = require('./clock');

const IDLE_TIMEOUT_MS = 30000; // lockd-web closes idle connections after 45 s
// After a change of the TLS files, connections are replaced over this time. The handshakes of all waiters at once would
// delay the renewals.
const MIGRATION_MS = 20000;

/** Connections to one gateway. */
class Pool {
  /**
   * @param {typeof import('node:http') | typeof import('node:https')} protocol
   * @param {import('node:https').AgentOptions} options
   */
  constructor(protocol, options) {
    // Without a connection limit, no request waits for the connection of another.
    this.agent = new protocol.Agent({...options, keepAlive: true, maxFreeSockets: Infinity, timeout: IDLE_TIMEOUT_MS});
    /** @type {Map<import('node:net').Socket, number>} when to close each connection that has earlier TLS files */
    this.outdated = new Map();
    this.agent.on('free', socket => {
      const end = this.outdated.get(socket);
      if (end !== undefined && now() >= end) socket.destroy();
    });
    this.answered = -Infinity; // when the latest response arrived
    /** @type {Set<string | undefined>} the addresses of the targets whose latest event is the start of a connection */
    this.connecting = new Set();
  }

  /**
   * Applies to new connections.
   * @param {import('node:tls').SecureContext | undefined} secureContext
   */
  useTls(secureContext) {
    const {options, sockets, freeSockets} = /** @type {import('node:https').Agent} */ (this.agent);
    if (secureContext === options.secureContext) return;
    options.secureContext = secureContext;
    for (const socket of [...Object.values(sockets), ...Object.values(freeSockets)].flat()) {
      if (!socket || this.outdated.has(socket)) continue;
      this.outdated.set(socket, now() + Math.random() * MIGRATION_MS);
      socket.once('close', () => this.outdated.delete(socket));
    }
  }

  /** Closes each outdated connection as soon as it has no request. */
  endMigration() {
    for (const socket of this.outdated.keys()) this.outdated.set(socket, -Infinity);
    for (const socket of Object.values(this.agent.freeSockets).flat())
      if (socket && this.outdated.has(socket)) socket.destroy();
  }

  /**
   * @param {import('node:net').Socket} socket
   * @param {string | undefined} address
   */
  noteSocket(socket, address) {
    if (!socket.connecting) return;
    const end = () => this.connecting.delete(address);
    this.connecting.add(address);
    socket.once('encrypted' in socket ? 'secureConnect' : 'connect', end).once('close', end);
  }

  /** @param {string} host */
  hasIdle(host) {
    return Object.keys(this.agent.freeSockets).some(name => name.startsWith(`${host}:`));
  }

  closeIdle() {
    for (const socket of Object.values(this.agent.freeSockets).flat()) socket?.destroy();
  }

  /**
   * Closes the idle connections unless a response has arrived since the time. A network fault may have broken all of
   * them, but those of a gateway that is merely busy must stay, because new ones would add to its load.
   * @param {number} since
   */
  closeIfSilent(since) {
    if (this.answered < since) this.closeIdle();
  }
}

module.exports = {MIGRATION_MS, Pool};
