// SPDX-License-Identifier: Apache-2.0
// Must compile: the source implements the declarations, and has no other public members.
import {Agent} from 'node:https';
import * as declared from '../../../sdk/node';
import {Client} from '../../../sdk/node/lib/client';
import {LockdError} from '../../../sdk/node/lib/error';
import {Lease} from '../../../sdk/node/lib/lease';
import {LeaseGroup} from '../../../sdk/node/lib/lease_group';

export const classes: typeof declared = {Client, LockdError};
export const options: declared.ClientOptions = {agent: new Agent()};
export const asLease = (lease: Lease | LeaseGroup): declared.DisposableLease => lease;
export const asClientMember = (key: keyof Client): keyof declared.Client => key;
export const asLeaseMember = (key: keyof Lease | keyof LeaseGroup): keyof declared.DisposableLease => key;
