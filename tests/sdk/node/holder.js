// SPDX-License-Identifier: Apache-2.0
// holder.js URL OUTCOME PLACE [FAULT]: holds a lock with a fault in its own process, takes another lock after the
// signal, and prints the signal's code. See faults.test.js.
'use strict';
const {execFileSync} = require('node:child_process');
const {once} = require('node:events');
const fs = require('node:fs');
const http = require('node:http');
const os = require('node:os');
const {Client} = require('lockd');

const [url, outcome, place, fault] = process.argv.slice(2);
const {request} = http;
const kept = [];

const faults = {
  throws() {
    throw new Error('planted');
  },
  handled() {
    process.on('uncaughtException', () => {});
    faults.throws();
  },
  rejects: async () => faults.throws(),
  hangs: () => new Promise(() => {}),
  blocks: () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600),
  memory() {
    for (;;) kept.push(Array(100000).fill(0));
  },
  threads() {
    if (process.getuid() === 0) process.setuid(65534); // the limit does not apply to root
    fs.stat('.', () => {}); // starts the thread pool
  },
};
const fail = faults[fault];

/** Runs before each connection, because the previous one has freed a descriptor. */
function exhaustDescriptors() {
  try {
    for (;;) kept.push(fs.openSync(os.devNull));
  } catch {
    os.uptime(); // the clock of leases must still work
  }
}

function freeDescriptors() {
  http.request = request;
  for (const descriptor of kept.splice(0)) fs.closeSync(descriptor);
}

/** Has the fault in its first two renewals. */
class Agent extends http.Agent {
  renewals = 0;

  addRequest(request, options) {
    if (request.path.endsWith('/renew') && ++this.renewals <= 2) fail();
    else super.addRequest(request, options);
  }
}

async function main() {
  const options = {gateways: [url]};
  if (fault === 'threads') execFileSync('prlimit', [`--pid=${process.pid}`, '--nproc=0']);
  if (place === 'hook') options.onError = fail;
  if (place === 'logger') console.error = fail;
  if (place === 'agent') options.agent = new Agent();
  if (place === 'stderr') process.stderr.write(Buffer.alloc(4 << 20));
  if (place === 'descriptors' && outcome === 'RECALLED')
    options.onError = error => error.cause.code === 'EMFILE' && freeDescriptors();
  const client = new Client(options);
  if (place === 'listener') (await client.acquire('other')).signal.addEventListener('abort', fail);
  const lease = await client.acquire('a');
  if (place === 'listener') for (const signal of [lease.ended, lease.signal]) signal.addEventListener('abort', fail);
  if (place === 'descriptors') {
    http.request = settings => {
      exhaustDescriptors();
      return request(settings);
    };
  }
  if (!lease.signal.aborted) await once(lease.signal, 'abort');
  freeDescriptors();
  await client.acquire('b');
  fs.writeSync(1, lease.signal.reason.code);
  process.exit();
}

main();
