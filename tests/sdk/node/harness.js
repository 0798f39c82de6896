// SPDX-License-Identifier: Apache-2.0
// Connects the tests to the real gateways that node.sh starts.
'use strict';
const assert = require('node:assert/strict');
const {once} = require('node:events');
const net = require('node:net');
const {setTimeout: sleep} = require('node:timers/promises');
const {Client} = require('lockd');

const PATIENCE_MS = 60000;
const DAY_MS = 86400000;
const gateways = process.env.LOCKD_GATEWAYS.split(',');
const {port} = new URL(gateways[0]);

const connect = options =>
  new Client({gateways, bearerToken: process.env.LOCKD_BEARER_TOKEN, onError() {}, ...options});

async function eventually(condition) {
  for (const end = Date.now() + PATIENCE_MS; !await condition(); await sleep(10))
    assert(Date.now() < end, `waited in vain for ${condition}`);
}

/** Returns the URL of a relay to the first gateway. It passes on the requests that `admits` accepts. */
async function startRelay(t, {admits = () => true, afterResponse = () => {}}) {
  const server = net.createServer({noDelay: true}, client => {
    const gateway = net.connect(port, '127.0.0.1');
    client.on('data', data => admits(String(data)) && gateway.write(data));
    gateway.on('data', data => {
      client.write(data);
      afterResponse();
    });
    for (const [one, other] of [[client, gateway], [gateway, client]])
      one.unref().on('error', () => {}).on('close', () => other.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => void server.close());
  return `http://127.0.0.1:${server.address().port}`;
}

module.exports = {DAY_MS, PATIENCE_MS, connect, eventually, port, startRelay};
