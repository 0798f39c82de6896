// SPDX-License-Identifier: Apache-2.0
// The Node.js package in virtual time. See simulation.py.
'use strict';
const {EventEmitter} = require('node:events');
const {readSync, writeSync} = require('node:fs');
const http = require('node:http');
const https = require('node:https');
const {performance} = require('node:perf_hooks');
const {PassThrough} = require('node:stream');
const promises = require('node:timers/promises');

let time = 0;
const timers = new Map(); // lists by the time at which they are due

function schedule(callback, ms = 0) {
  const due = time + Math.max(Math.ceil(ms), 0);
  const timer = {callback, unref: () => timer};
  if (!timers.has(due)) timers.set(due, []);
  timers.get(due).push(timer);
  return timer;
}

const sleep = ms => new Promise(resolve => schedule(resolve, ms));

global.setTimeout = global.setImmediate = schedule;
global.clearTimeout = global.clearImmediate = timer => timer.callback = undefined;
promises.setTimeout = sleep;
performance.now = () => time;
Object.defineProperty(performance, 'nodeTiming', {get: () => ({idleTime: time})}); // nothing blocks the event loop
require('node:os').uptime = () => time / 1000;

const buffer = Buffer.alloc(1 << 16);

function ask(...event) {
  writeSync(1, `${time} ${event.join(' ')}\n`);
  let answer = '';
  while (!answer.endsWith('\n')) answer += buffer.toString('utf8', 0, readSync(0, buffer) || process.exit(1));
  return answer.slice(0, -1);
}

http.request = https.request = ({host, path}) => {
  const outgoing = Object.assign(new EventEmitter(), {socket: {}});
  const response = new PassThrough().on('error', () => {});
  outgoing.destroy = () => response.destroy(new Error('aborted'));
  outgoing.end = async (body = '') => {
    const [[at, status], ...lines] =
      ask('request', host + path.split('?')[0], body.replaceAll('\n', '\t'))
        .split('\t').map(step => step.split(/ (.*)/));
    await sleep(at - time);
    if (response.destroyed) return;
    const code = {reset: 'ECONNRESET', certificate: 'DEPTH_ZERO_SELF_SIGNED_CERT'}[status];
    if (code) outgoing.emit('error', Object.assign(new Error(status), {code}));
    else outgoing.emit('response', Object.assign(response, {statusCode: Number(status), headers: {}}));
    for (const [due, line] of lines) {
      if (due > time) await sleep(due - time);
      response.write(`${line}\n`);
    }
    response.end();
  };
  return outgoing;
};

async function main(end, ...jobs) {
  const {Client} = require('../../../sdk/node');
  const client = new Client({gateways: process.env.URLS?.split(','), onError() {}});
  jobs.forEach(async (times, i) => {
    const [start, finish, name = String(i)] = times.split(':');
    await sleep(start - time);
    try {
      if (name === 'observe') for await (const leader of client.observe(name)) void leader;
      const lease = await client.acquire(name);
      await sleep(finish - time);
      await lease.release();
      ask('done', i, 'ok');
    } catch (error) {
      ask('done', i, error.code === 'LOST' ? 'lost' : 'error');
    }
  });
  for (; time < end; timers.delete(time++)) {
    for (const {callback} of timers.get(time) ?? []) {
      if (!callback) continue;
      callback();
      await promises.setImmediate(); // the real one, which follows all promise callbacks
    }
  }
}

main(...process.argv.slice(2));
