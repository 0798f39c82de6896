// SPDX-License-Identifier: Apache-2.0
// Must compile: leases work with `await using`, and a subclass need not support that.
import {Client, Lease} from '../../../sdk/node';

export async function use(client: Client): Promise<bigint> {
  await using first = await client.acquire('a');
  await using second = await client.tryAcquire('b');
  // @ts-expect-error: the result can be null
  second.token;
  return first.token;
}

export class Subclass extends Client {
  override async acquire(name: string): Promise<Lease> {
    return super.acquire(name);
  }
}
