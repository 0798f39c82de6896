// SPDX-License-Identifier: Apache-2.0
// holders.js GATEWAY LEASES TTL_MS: the service behind the gateway in bench/disturbances. It holds the leases until its
// standard input ends, and reports how many it lost. It also runs short jobs under other locks, so that the gateway has
// requests that wait for the disks beside the keep-alives. tests/integration/storage/shared_storage.sh also runs it.
'use strict';
const {once} = require('node:events');
const fs = require('node:fs');
const {setTimeout: sleep} = require('node:timers/promises');
const {Client} = require('../../../sdk/node');

const JOB_INTERVAL_MS = 500;

async function main(gateway, count, ttlMs) {
  const tls = gateway.startsWith('https:') ? {ca: fs.readFileSync(process.env.GATEWAY_CA_FILE)} : undefined;
  const client = new Client({gateways: [gateway], bearerToken: process.env.LOCKD_BEARER_TOKEN, tls});
  // Concurrent acquires would open dozens of TLS connections, which blocks a starved process for longer than the TTL.
  const leases = [];
  for (let i = 0; i < count; i++) {
    const pause = sleep(ttlMs / 5 / count); // spreads the keep-alives over their period
    leases.push(await client.acquire(`kept/${i}`, {ttlMs}));
    await pause;
  }
  let jobs = 0;
  setInterval(() => client.withLock(`job/${jobs++}`, {ttlMs}, () => {}).catch(console.error), JOB_INTERVAL_MS);
  console.log(JSON.stringify({ready: true}));
  await once(process.stdin.resume(), 'end');
  console.log(JSON.stringify({lost: leases.filter((lease) => lease.signal.aborted).length}));
  process.exit();
}

main(process.argv[2], ...process.argv.slice(3).map(Number));
