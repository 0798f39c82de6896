// SPDX-License-Identifier: Apache-2.0
// forms.js GATEWAY [LOCKS]: the generator of the workloads `forms` and `held` for Node.js (bench/README.md).
'use strict';
const {once} = require('node:events');
const fs = require('node:fs');
const {setTimeout: sleep} = require('node:timers/promises');
const {Client} = require(process.env.LOCKD_BENCH_NODE_PACKAGE || '../../../sdk/node');
const {serve} = require('./sampling');

async function hold(client, locks) {
  const acquire = (_, i) => client.acquire(`bench/node/${i}`).catch(console.error);
  const leases = (await Promise.all(Array.from({length: locks}, acquire))).filter(Boolean);
  console.log(JSON.stringify({acquired: leases.length}));
  await once(process.stdin.resume(), 'end');
  console.log(JSON.stringify({lost: leases.filter((lease) => lease.signal.aborted).length}));
}

async function main(gateway, locks) {
  const tls = gateway.startsWith('https:') ? {ca: fs.readFileSync(process.env.SSL_CERT_FILE)} : undefined;
  const client = new Client({gateways: [gateway], tls, bearerToken: process.env.LOCKD_BEARER_TOKEN});
  if (locks)
    await hold(client, Number(locks));
  else
    await serve((name, workMs) => client.withLock(name, ({signal}) => workMs ? sleep(workMs) : signal.throwIfAborted()));
  await client.close();
}

main(...process.argv.slice(2));
