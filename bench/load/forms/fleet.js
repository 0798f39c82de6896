// SPDX-License-Identifier: Apache-2.0
// fleet.js GATEWAYS LOCKS CLIENTS TTL_S PREFIX: the generator of bench/http-fleet for Node.js.
'use strict';
const {subscribe} = require('node:diagnostics_channel');
const fs = require('node:fs');
const readline = require('node:readline');
const {Client} = require(process.env.LOCKD_BENCH_NODE_PACKAGE || '../../../sdk/node');

let hasFailed = false;

/** The leases of one client. */
class Holder {
  #client;
  #leases = [];
  #failed = 0;

  constructor(client) {
    this.#client = client;
  }

  async acquire(name, ttlMs) {
    try {
      this.#leases.push(await this.#client.acquire(name, {ttlMs}));
    } catch (error) {
      if (!hasFailed) console.error(error);
      hasFailed = true;
      this.#failed++;
    }
  }

  countLost() {
    return this.#failed + this.#leases.filter((lease) => !lease.isValid()).length;
  }
}

async function main(gateways, locks, clients, ttlS, prefix) {
  const options = {gateways, tls: {ca: fs.readFileSync(process.env.SSL_CERT_FILE)},
    bearerToken: process.env.LOCKD_BEARER_TOKEN, onError() {}};
  const holders = Array.from({length: clients}, () => new Holder(new Client(options)));
  const unstarted = holders.entries();
  let pending = clients;
  let handshakes = 0;
  subscribe('net.client.socket', ({socket}) => socket.once('secureConnect', () => handshakes++));

  async function startClients() {
    for (const [i, holder] of unstarted) {
      await Promise.all(Array.from({length: locks}, (_, j) => holder.acquire(`${prefix}/${i}/${j}`, 1000 * ttlS)));
      pending--;
    }
  }

  console.log(JSON.stringify({ready: true}));
  const input = readline.createInterface({input: process.stdin})[Symbol.asyncIterator]();
  const startingMax = Math.min(clients, Number((await input.next()).value));
  for (let i = 0; i < startingMax; i++) startClients();
  for await (const line of input) {
    const counts = line === 'pending' ? [] : holders.map((holder) => holder.countLost());
    const lost = counts.reduce((sum, count) => sum + count, 0);
    console.log(JSON.stringify({pending, lost, intact: counts.filter((count) => count === 0).length, handshakes}));
  }
  process.exit();
}

main(process.argv[2].split(','), ...process.argv.slice(3, 6).map(Number), process.argv[6]);
