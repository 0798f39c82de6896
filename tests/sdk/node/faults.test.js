// SPDX-License-Identifier: Apache-2.0
// After a fault in its own process, a holder has a renewed lease or the signal, or the process has ended.
'use strict';
const assert = require('node:assert/strict');
const {spawn} = require('node:child_process');
const {once} = require('node:events');
const {text} = require('node:stream/consumers');
const {test} = require('node:test');
const {GRANTED, MALFORMED, RECALLED, RENEW_SOON, startGateway} = require('./mock_gateway');

/** For the outcome RECALLED, the third renewal that arrives succeeds and carries a recall. For LOST, none succeeds. */
async function runHolder(t, fault, outcome) {
  let renewals = 0;
  const url = await startGateway(t, (action, name) => {
    if (name === 'b') return GRANTED;
    if (action === 'acquire') return outcome === 'LOST' ? {...GRANTED, ttl_ms: 500, lease_ms: 500} : RENEW_SOON;
    if (++renewals === 1) return new Promise(() => {}); // the client reports this failure from a timer
    return outcome === 'RECALLED' && renewals > 2 ? RECALLED : MALFORMED;
  });
  const child = spawn('prlimit', ['--core=0', '--nofile=64', process.execPath, '--max-old-space-size=32',
    require.resolve('./holder'), url, outcome, ...fault.split(' ')], {timeout: 60000});
  const [[status, signal], output, errors] =
    await Promise.all([once(child, 'exit'), text(child.stdout), fault === 'stderr' ? '' : text(child.stderr)]);
  return {result: [signal ?? status, output], errors};
}

for (const fault of ['hook throws', 'hook handled', 'hook rejects', 'hook hangs', 'hook blocks', 'logger throws',
  'logger handled', 'logger rejects', 'logger blocks', 'agent throws', 'agent hangs', 'agent blocks',
  'listener handled', 'listener blocks', 'stderr', 'descriptors']) {
  test(`a renewal or the signal: ${fault}`, t => Promise.all(['RECALLED', 'LOST'].map(async outcome => {
    const {result, errors} = await runHolder(t, fault, outcome);
    assert.deepEqual(result, [0, outcome], `${result}: ${errors}`);
  })));
}

for (const [fault, end] of [['listener throws', 1], ['agent memory', 'SIGABRT'], ['agent threads', 'SIGABRT']]) {
  test(`the process ends: ${fault}`, async t => {
    const {result, errors} = await runHolder(t, fault, 'RECALLED');
    assert.deepEqual(result, [end, ''], `${result}: ${errors}`);
  });
}
