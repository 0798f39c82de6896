// SPDX-License-Identifier: Apache-2.0
// forms.js GATEWAY: the generator of the workload `forms` for Node.js (bench/README.md).
/* eslint-env node */
'use strict';
const {performance} = require('node:perf_hooks');
const readline = require('node:readline');
const {Client} = require('../../../sdk/node');

const client = new Client({gateways: [process.argv[2]]});

async function measure(callers, durationMs) {
  const began = performance.now();
  const cpuBegan = process.cpuUsage();
  let done = 0;
  await Promise.all(Array.from({length: callers}, async (_, caller) => {
    do {
      await client.withLock(`bench/node/${caller}`, ({signal}) => signal.throwIfAborted());
      done++;
    } while (performance.now() < began + durationMs);
  }));
  const {user, system} = process.cpuUsage(cpuBegan);
  return {'done': done, 'seconds': (performance.now() - began) / 1e3, 'cpu_ms': (user + system) / 1e3};
}

async function main() {
  for await (const line of readline.createInterface({input: process.stdin}))
    console.log(JSON.stringify(await measure(...line.split(' ').map(Number))));
  await client.close();
}

main();
