// SPDX-License-Identifier: Apache-2.0
// Leader election with the Node.js package, for Node.js 26 or later. See README.md.
//
//   node election.js NAME VALUE COMMAND [ARGUMENT...]
'use strict';
const {spawn} = require('node:child_process');
const {once} = require('node:events');
const {Client} = require('../../sdk/node'); // in your own program: require('lockd')

// The watchdog kills the command's process group when its input ends, so it works even if this program gets SIGKILL.
const WATCHDOG_SCRIPT = 'read -r group || exit; read -r _; kill -KILL "-$group" 2>/dev/null';

const [name, value, ...command] = process.argv.slice(2);
const log = text => console.error(`election: ${text}`);

// The leader's work: replace this function. It must pass the token to every resource that it changes, and return
// promptly after `signal` is aborted. Resolves to an exit status.
async function work({token, signal}) {
  const watchdog = spawn('/bin/sh', ['-c', WATCHDOG_SCRIPT], {detached: true, stdio: ['pipe', 'ignore', 'ignore']});
  await once(watchdog, 'spawn');
  try {
    signal.throwIfAborted();
    const env = {...process.env, LOCKD_LOCK: name, LOCKD_TOKEN: String(token)};
    const child = spawn(command[0], command.slice(1), {env, detached: true, stdio: 'inherit'});
    if (child.pid) watchdog.stdin.write(`${child.pid}\n`);
    signal.addEventListener('abort', () => child.kill('SIGKILL'));
    const [status] = await once(child, 'exit');
    try {
      process.kill(-child.pid, 'SIGKILL');
    } catch {
      // The command has left no descendants.
    }
    return status ?? 1;
  } finally {
    watchdog.kill('SIGKILL');
  }
}

function describe(reason) {
  if (reason?.code === 'RECALLED') return 'the lock was recalled';
  if (reason?.code === 'REVOKED' || reason?.status) return 'the lease has ended or was revoked';
  return reason?.code === 'LOST' ? 'the lease could not be renewed in time' : 'resigning';
}

async function main() {
  const ttlMs = Number(process.env.LOCKD_TTL_MS || 10000);
  if (command.length === 0 || !(Number.isInteger(ttlMs) && ttlMs > 0)) {
    console.error('usage: [LOCKD_GATEWAYS=URL,...] [LOCKD_TTL_MS=N] node election.js NAME VALUE COMMAND [ARGUMENT...]');
    return 64;
  }
  const client = new Client({
    gateways: (process.env.LOCKD_GATEWAYS || 'http://127.0.0.1:7680').split(','),
    bearerToken: process.env.LOCKD_BEARER_TOKEN,
    onError: error => log(error.message),
  });
  const shutdown = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT']) process.on(signal, () => shutdown.abort());
  process.on('SIGTSTP', () => {}); // Ctrl-Z would stop the renewals, but not the command
  try {
    return await client.lead(name, {ttlMs, value, signal: shutdown.signal}, async lease => {
      log(`leading with token ${lease.token}`);
      const status = await work(lease);
      log(`stopped leading: ${describe(lease.signal.reason)}`);
      return status;
    });
  } catch (error) {
    if (error === shutdown.signal.reason) return 0;
    throw error;
  } finally {
    await client.close();
  }
}

main().then(process.exit, error => {
  log(error.message);
  process.exit(1);
});
