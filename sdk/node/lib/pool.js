// SPDX-License-Identifier: Apache-2.0
'use strict';
const {Scope} = require('./cancellation');
const {at, now} = require('./clock');
const {noResponse} = require('./error');
const {Window} = require('./window');

const IDLE_TIMEOUT_MS = 30000; // lockd-web closes idle connections after 45 s
// After a change of the TLS files, connections are replaced over this time. The handshakes of all waiters at once would
// delay the renewals.
const MIGRATION_MS = 20000;
// A target has one place for handshakes. The time in it is short if only a new connection can lead past a hung gateway.
const HANDSHAKE_MS = 1000;
const HANDSHAKE_WITH_ALTERNATIVE_MS = 4000;
const SLOW_HANDSHAKE_MS = 500; // a slower one keeps the place for twice its time again, within that limit

/** @typedef {import('node:net').Socket} Socket */

/**
 * An attempt that may have to wait for a connection.
 * @typedef {object} Turn
 * @property {Scope} scope aborted when the attempt is no longer needed
 * @property {boolean} [isWaiting]
 * @property {boolean} [isUrgent]
 * @property {number} progress is advanced by each answer of the target during the wait
 */

/**
 * @typedef {object} State
 * @property {Window} places
 * @property {Window} urgent the place of renewals at the end of their leases
 * @property {Set<Turn>} turns
 * @property {Set<Socket>} spares unused connections
 * @property {number} overdue when the latest overdue request was sent, until the next request begins
 */

/** Connections to one gateway. */
class Pool {
  /**
   * @param {typeof import('node:http') | typeof import('node:https')} protocol
   * @param {import('node:https').AgentOptions} options
   */
  constructor(protocol, options) {
    // Without a connection limit, no request waits for the connection of another.
    const agent = new protocol.Agent({...options, keepAlive: true, maxFreeSockets: Infinity, timeout: IDLE_TIMEOUT_MS});
    this.agent = /** @type {import('node:https').Agent & {protocol: string, createConnection: Function}} */ (agent);
    /** @type {Map<Socket, number>} when to close each connection that has earlier TLS files */
    this.outdated = new Map();
    this.agent.on('free', (socket, {host}) => this.noteIdle(socket, host));
    /** @type {Map<string, State>} by host */
    this.targets = new Map();
    /** @type {{scope: Scope, onSocket?: (socket: Socket) => void, handshake?: Promise<unknown>}} the latest request */
    this.latest = {scope: new Scope()};
    this.createConnection = this.agent.createConnection.bind(agent);
    if (this.agent.protocol === 'https:') this.agent.createConnection = /** @type {any} */ (this.connect.bind(this));
    this.answered = -Infinity; // when the latest response arrived
    /** @type {Set<string>} the hosts of the targets whose latest event is the start of a connection */
    this.connecting = new Set();
  }

  /** @param {string} host */
  stateOf(host) {
    const state = this.targets.get(host) ??
      {places: new Window(1), urgent: new Window(1), turns: new Set(), spares: new Set(), overdue: -Infinity};
    this.targets.set(host, state);
    return state;
  }

  /** @param {string} host */
  hasRoom(host, places = this.stateOf(host).places) {
    return places.hasRoom() || places.queue.size === 0 && this.hasIdle(host);
  }

  /**
   * Calls start(), which makes one request, when that can use an idle connection or begin a handshake.
   *
   * It first closes the idle connections if there has been no response since an overdue request, because a network
   * fault may have broken them all. A gateway that is merely busy has had time to answer, and keeps its connections.
   * @param {string} host
   * @param {import('./gateway').Message} message
   * @param {number} targetCount of the client
   * @param {Scope} scope
   * @param {() => Promise<import('node:http').IncomingMessage>} start
   * @returns {Promise<import('node:http').IncomingMessage>}
   */
  enter(host, {turn, urgentStayMs = 0, onSocket}, targetCount, scope, start) {
    const state = this.stateOf(host);
    if (state.overdue > this.answered) this.closeIdle();
    state.overdue = -Infinity;
    const [places, turns] = [urgentStayMs ? state.urgent : state.places, state.turns];
    places.stayMs = targetCount > 1 ? HANDSHAKE_WITH_ALTERNATIVE_MS : HANDSHAKE_MS;
    const wait = this.hasRoom(host, places) ? undefined : new Scope([scope, turn.scope]);
    return new Promise((resolve, reject) => {
      const send = () => {
        wait?.abort();
        this.latest = {scope, onSocket};
        resolve(start());
        return this.latest.handshake;
      };
      send.stayMs = urgentStayMs * targetCount;
      if (!wait) return places.admit(send);
      places.queue.add(send);
      turns.add(turn);
      [turn.isWaiting, turn.isUrgent] = [true, urgentStayMs > 0];
      return wait.onAbort(() => {
        turns.delete(turn);
        turn.isWaiting = false;
        if (places.queue.delete(send)) reject(noResponse());
      });
    });
  }

  /**
   * Gives a TLS connection to the agent only once it is established, so that its handshake can outlast the request.
   * @param {{host: string, secureContext?: unknown}} options
   * @param {(error: Error | null, socket?: Socket) => void} callback
   */
  connect(options, callback) {
    const [{host}, {scope, onSocket}] = [options, this.latest];
    const {spares} = this.stateOf(host);
    for (const spare of spares) if (spares.delete(spare) && spare.writable) return spare.ref();
    const socket = this.createConnection(options);
    this.noteSocket(socket, host);
    onSocket?.(socket);
    // A socket that is connecting keeps the process alive in spite of unref(). It has cost the gateway nothing yet.
    const forget = scope.onAbort(() => socket.connecting ? socket.destroy() : socket.unref());
    const began = now();
    let isEstablished = false;
    this.latest.handshake = new Promise(end => socket.once('secureConnect', end).once('close', end)).then(async () => {
      forget();
      if (isEstablished && now() > began + SLOW_HANDSHAKE_MS)
        await new Promise(end => at(now() + 2 * (now() - began), () => end(undefined), {ref: false}));
    });
    socket.on('timeout', () => (!isEstablished || spares.has(socket)) && socket.destroy());
    socket.on('error', callback).once('close', () => spares.delete(socket)).once('secureConnect', () => {
      isEstablished = true;
      if (options.secureContext !== this.agent.options.secureContext) this.outdate(socket, -Infinity);
      if (!scope.aborted) return callback(null, socket);
      spares.add(socket);
      this.answered = now();
      return this.noteIdle(socket, host);
    });
    return undefined;
  }

  /**
   * @param {Socket} socket
   * @param {string} host
   */
  noteIdle(socket, host) {
    if (now() >= (this.outdated.get(socket) ?? Infinity)) socket.destroy();
    const {urgent, places} = this.stateOf(host);
    for (const window of [urgent, places]) window.admitQueued(() => this.hasIdle(host));
  }

  /** @param {string} host */
  noteAnswer(host) {
    this.answered = now();
    this.connecting.delete(host);
    for (const turn of this.stateOf(host).turns) turn.progress = this.answered;
  }

  /**
   * Applies to new connections.
   * @param {import('node:tls').SecureContext | undefined} secureContext
   */
  useTls(secureContext) {
    const {options, sockets} = this.agent;
    if (secureContext === options.secureContext) return;
    options.secureContext = secureContext;
    for (const socket of [...Object.values(sockets).flat(), ...this.idle()])
      if (socket) this.outdate(socket, now() + Math.random() * MIGRATION_MS);
  }

  /**
   * @param {Socket} socket
   * @param {number} end
   */
  outdate(socket, end) {
    if (!this.outdated.has(socket)) this.outdated.set(socket.once('close', () => this.outdated.delete(socket)), end);
  }

  /** Closes each outdated connection as soon as it has no request. */
  endMigration() {
    for (const socket of this.outdated.keys()) this.outdated.set(socket, -Infinity);
    for (const socket of this.idle()) if (socket && this.outdated.has(socket)) socket.destroy();
  }

  /**
   * @param {Socket} socket
   * @param {string} host
   */
  noteSocket(socket, host) {
    if (!socket.connecting) return;
    const end = () => this.connecting.delete(host);
    this.connecting.add(host);
    socket.once('encrypted' in socket ? 'secureConnect' : 'connect', end).once('close', end);
  }

  /** @param {string} host */
  hasIdle(host) {
    return this.stateOf(host).spares.size > 0 || Object.entries(this.agent.freeSockets)
      .some(([name, sockets]) => name.startsWith(`${host}:`) && sockets?.some(socket => !socket.destroyed));
  }

  idle() {
    return Object.values(this.agent.freeSockets).flat().concat([...this.targets.values()].flatMap(t => [...t.spares]));
  }

  closeIdle() {
    for (const socket of this.idle()) socket?.destroy();
  }
}

exports.MIGRATION_MS = MIGRATION_MS;
exports.Pool = Pool;
