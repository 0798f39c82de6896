// SPDX-License-Identifier: Apache-2.0
// The sampling loop of the generators for Node.js (bench/README.md).
'use strict';
const {performance} = require('node:perf_hooks');
const readline = require('node:readline');

async function measure(pair, callers, durationMs, locks, workMs) {
  const began = performance.now();
  const cpuBegan = process.cpuUsage();
  let done = 0;
  await Promise.all(Array.from({length: callers}, async (_, caller) => {
    do {
      await pair(`bench/node/${caller % locks}`, workMs);
      done++;
    } while (performance.now() < began + durationMs);
  }));
  const {user, system} = process.cpuUsage(cpuBegan);
  return {'done': done, 'seconds': (performance.now() - began) / 1e3, 'cpu_ms': (user + system) / 1e3};
}

/** Takes a sample for each line on stdin. `pair(name, workMs)` holds a lock for that time. */
async function serve(pair) {
  for await (const line of readline.createInterface({input: process.stdin}))
    console.log(JSON.stringify(await measure(pair, ...line.split(' ').map(Number))));
}

module.exports = {serve};
