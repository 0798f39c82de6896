// SPDX-License-Identifier: Apache-2.0
// Must compile: the declarations accept correct calls and reject wrong ones.
import {Client, Lease, LockdError, LockOptions, Work} from '../../../sdk/node';

export async function use(signal: AbortSignal, bearerToken: string | undefined): Promise<void> {
  const client = new Client({gateways: ['https://127.0.0.1'], bearerToken, tls: {ca: new Uint8Array()}});
  const token: bigint = await client.withLock('a', lease => lease.token);
  const text: string = await client.lead('a', {ttlMs: 5000, signal}, async lease => lease.name);
  const lease: Lease | null = await client.tryAcquire(text, {value: String(token)});
  await lease?.release({cooldownMs: 1}).catch(error => error instanceof LockdError && error.code === 'LOST');
  for await (const leader of client.observe('a', {signal})) leader?.value.trim();
  await client.withLock('a', {moreNames: ['b'], permits: 1, of: 2}, ({tokens}) => tokens?.get('b') === token);
  await client.tryAcquire('a', {oncePerMs: 1, shared: false});

  // @ts-expect-error: a campaign has no period
  await client.lead('a', {oncePerMs: 1}, () => {});
  // @ts-expect-error: the result can be null
  (await client.leader('a')).token;
  // @ts-expect-error: a token is not a number
  await client.withLock('a', lease => lease.token + 1);
  // @ts-expect-error: a campaign has no maximum wait
  await client.lead('a', {waitMs: 1}, () => {});
}

// A unit test can substitute plain objects.
const {signal} = new AbortController();
const lease: Lease =
  {name: 'a', token: 7n, signal, ended: signal, isValid: () => true, async setValue() {}, async release() {}};
const withLock = async <T>(_: string, second: LockOptions | Work<T> | undefined, third?: Work<T>) =>
  (third ?? second as Work<T>)(lease);
export const substitute: Client = {
  withLock, lead: withLock, acquire: async () => lease, tryAcquire: async () => null, leader: async () => null,
  async* observe() {}, async close() {},
};
