// SPDX-License-Identifier: Apache-2.0
// Compares the CPU time of withLock() with that of plain node:http requests for the same acquire and release.
//
//   node pairs.js [GATEWAY]
/* eslint-env node */
'use strict';
const {randomUUID} = require('node:crypto');
const http = require('node:http');
const {Client} = require('../../../sdk/node');

const SAMPLES = 15;
const WARM_UP_SAMPLES = 5;
const CASES = [{callers: 1, pairs: 100}, {callers: 16, pairs: 640}]; // pairs per sample
const TARGET_RATIO = 2;

const gateway = new URL(process.argv[2] ?? 'http://127.0.0.1:7680');
const agent = new http.Agent({keepAlive: true});
const client = new Client({gateways: [gateway.href]});

function post(path, fields) {
  const {hostname, port} = gateway;
  const headers = {'Content-Type': 'application/json'};
  return new Promise((resolve, reject) => {
    http.request({agent, hostname, port, path, headers, method: 'POST'}, response => {
      let text = '';
      response.setEncoding('utf8').on('data', chunk => text += chunk)
        .on('end', () => response.statusCode === 200 ? resolve(JSON.parse(text)) : reject(new Error(text)));
    }).on('error', reject).end(JSON.stringify(fields));
  });
}

const contenders = {
  async plain(name) {
    const {token} = await post('/v1/lease/acquire', {name, request_id: randomUUID()});
    await post('/v1/lease/release', {name, token});
  },
  lockd: name => client.withLock(name, ({signal}) => signal.throwIfAborted()),
};

/** Returns the CPU time of this process per pair, in microseconds. */
async function sample(pair, {callers, pairs}) {
  const before = process.cpuUsage();
  await Promise.all(Array.from({length: callers}, async (_, caller) => {
    for (let i = 0; i < pairs / callers; i++) await pair(`bench/node/${caller}`);
  }));
  const {user, system} = process.cpuUsage(before);
  return (user + system) / pairs;
}

const quantile = (values, q) => [...values].sort((a, b) => a - b)[Math.round(q * (values.length - 1))];

async function main() {
  for (const {callers, pairs} of CASES) {
    const samples = [];
    for (let i = -WARM_UP_SAMPLES; i < SAMPLES; i++) {
      const times = {};
      // Reversing the order cancels a steady drift of the machine's speed.
      for (const name of i % 2 ? ['plain', 'lockd'] : ['lockd', 'plain'])
        times[name] = await sample(contenders[name], {callers, pairs});
      if (i >= 0) samples.push(times);
    }
    const median = name => quantile(samples.map(times => times[name]), 0.5).toFixed(0);
    const [low, ratio, high] = [0.25, 0.5, 0.75].map(q => quantile(samples.map(({lockd, plain}) => lockd / plain), q));
    console.log(`${callers} at a time: node:http ${median('plain')} µs/pair, lockd ${median('lockd')} µs/pair, ` +
      `ratio ${ratio.toFixed(2)} (quartiles ${low.toFixed(2)} to ${high.toFixed(2)})`);
    if (ratio > TARGET_RATIO) process.exitCode = 1;
  }
}

main();
