// SPDX-License-Identifier: Apache-2.0
/* eslint-env node */
'use strict';

const IDLE_TIMEOUT_MS = 30000; // lockd-web closes idle connections after 45 s

/** Connections to one gateway. */
class Pool {
  /**
   * @param {typeof import('node:http') | typeof import('node:https')} protocol
   * @param {import('node:https').AgentOptions} options
   */
  constructor(protocol, options) {
    // Without a connection limit, no request waits for the connection of another.
    this.options = {...options, keepAlive: true, maxFreeSockets: Infinity, timeout: IDLE_TIMEOUT_MS};
    this.protocol = protocol;
    this.agent = new protocol.Agent(this.options);
    this.answered = -Infinity; // when the latest response arrived
    /** @type {Set<string | undefined>} the addresses of the targets whose latest event is the start of a connection */
    this.connecting = new Set();
  }

  /**
   * After a change, further requests use new connections. The previous ones are closed when their requests have ended.
   * @param {import('node:tls').SecureContext | undefined} secureContext
   */
  useTls(secureContext) {
    if (secureContext === this.options.secureContext) return;
    this.closeIdle();
    this.agent.maxFreeSockets = 0;
    this.options.secureContext = secureContext;
    this.agent = new this.protocol.Agent(this.options); // the previous one would resume its TLS sessions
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

module.exports = {Pool};
