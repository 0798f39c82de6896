// SPDX-License-Identifier: Apache-2.0
// node.sh runs this test with the README's wrapper in locks.mjs.
'use strict';
const assert = require('node:assert/strict');
const {execFileSync} = require('node:child_process');
const {test} = require('node:test');
const {metrics} = require('@opentelemetry/api');
const {MeterProvider, MetricReader} = require('@opentelemetry/sdk-metrics');
const {DAY_MS, connect} = require('./harness');
const {MALFORMED, startGateway} = require('./mock_gateway');

test('outcomes', async t => {
  const reader = new MetricReader();
  metrics.setGlobalMeterProvider(new MeterProvider({readers: [reader]}));
  const {withLock} = await import('./locks.mjs');
  const [up, down] = [connect(), connect({gateways: [await startGateway(t, () => MALFORMED)]})];
  const run = (client, kind, waitMs, work) => withLock(client, kind, 'measured', {ttlMs: DAY_MS, waitMs}, work);

  const timeout = {code: 'TIMEOUT', lockName: 'measured'};
  await run(up, 'a', Infinity, () => assert.rejects(run(up, 'b', 1), timeout));
  await assert.rejects(run(down, 'c', 1), timeout);
  await assert.rejects(run(up, 'd', Infinity, () => {
    execFileSync(process.env.TEST_LOCKCTL, ['revoke', '--now', 'measured']);
    throw new Error('planted');
  }), /planted/);

  const recorded = (await reader.collect()).resourceMetrics.scopeMetrics[0].metrics.map(({dataPoints}) =>
    dataPoints.map(({attributes: {kind, outcome}, value}) => `${kind} ${outcome} ${value.sum > 0 && value.count}`));
  assert.deepEqual(recorded,
    [['a acquired 1', 'b taken 1', 'c unavailable 1', 'd acquired 1'], ['a released 1', 'd lost 1']]);
});
