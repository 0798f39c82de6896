// SPDX-License-Identifier: Apache-2.0

/** How a {@link Client} reaches the cluster. */
export interface ClientOptions {
  /**
   * Base URLs of `lockd-web` instances or load balancers. Each address of a DNS name counts as a gateway. Default:
   * `http://127.0.0.1:7680`.
   */
  gateways?: readonly string[] | undefined;
  /** Tries `gateways` in a random order, which is chosen once, so that clients spread over them. */
  shuffleGateways?: boolean | undefined;
  /** Authenticates a user of `lockd-web`. */
  bearerToken?: string | undefined;
  /**
   * Takes the place of `bearerToken`. While the client is in use, it reads this file and the following ones again every
   * second, and after status 401 or a TLS failure. If a file becomes unusable, its previous contents stay in use, and
   * `onError` is told once. If a new token is refused, leases and waits in progress keep using the previous one.
   */
  bearerTokenFile?: string | undefined;
  /**
   * Permits a bearer token with http gateways outside loopback, for example in a service mesh that encrypts the
   * traffic. Without it or `LOCKD_ALLOW_PLAINTEXT=1` in the environment, the constructor throws for such a gateway.
   */
  allowPlaintext?: boolean | undefined;
  /** The CAs to trust, in PEM format. It takes the place of `tls.ca`, and excludes `agent`. */
  caFile?: string | undefined;
  /** A client certificate with its chain, in PEM format. It takes the place of `tls.cert`, and excludes `agent`. */
  certFile?: string | undefined;
  /** The private key of `certFile`, in PEM format. */
  keyFile?: string | undefined;
  /** Applies to https gateways. */
  tls?: TlsOptions | undefined;
  /**
   * An `http.Agent` or `https.Agent` that makes all connections, for example through a proxy. It excludes `tls`, and
   * resolves DNS names itself. Enable `keepAlive` and do not limit its sockets, or renewals wait for other requests.
   * The client never closes its idle connections.
   */
  agent?: {destroy(): void} | undefined;
  /**
   * Receives the failures that the client handles itself, such as an unreachable gateway, and with the code `LOST` each
   * loss from which a call recovers. An exception or a rejection is logged. The default writes each such loss, and at
   * most one failed attempt in 10 s, to `console.error`.
   */
  onError?: ((error: Error) => void) | undefined;
}

/** The options of `tls.connect()` that select certificates. Files are given by their contents. */
export interface TlsOptions {
  /** The CAs to trust instead of the default ones, in PEM format. */
  ca?: string | Uint8Array | Array<string | Uint8Array> | undefined;
  /** Certificate revocation lists in PEM format. */
  crl?: string | Uint8Array | Array<string | Uint8Array> | undefined;
  /** The client certificate with its chain, in PEM format. */
  cert?: string | Uint8Array | undefined;
  /** The private key of the client certificate, in PEM format. */
  key?: string | Uint8Array | undefined;
  /** The client certificate and its key in PKCS #12 format. */
  pfx?: Uint8Array | undefined;
  /** Decrypts `key`, `keyFile` or `pfx`. */
  passphrase?: string | undefined;
  /** The DNS name to expect in the gateways' certificates; not an IP address. Default: the host of each URL. */
  servername?: string | undefined;
}

/** The options of every call that can be cancelled. */
export interface CallOptions {
  /** Cancels the call, which then rejects with the signal's reason. */
  signal?: AbortSignal | undefined;
}

/** The options of a lease. Times are in milliseconds. */
export interface LeaseOptions extends CallOptions {
  /**
   * How long the lease lasts without a renewal, from 3 s to 24 h. The holder learns of a recall or revocation within a
   * fifth of the TTL. Default: 10 s, or the cluster's minimum if that is higher.
   */
  ttlMs?: number | undefined;
  /** Published with the lock, for example the address of a leader. */
  value?: string | undefined;
  /** Shown with the holder. The default names the program, process and host, by which `lockctl why` finds deadlocks. */
  label?: string | undefined;
  /**
   * The time that the holder has to stop: the lock counts as lost when less than this remains of the lease. Default: a
   * tenth of the TTL. Maximum: half of it.
   */
  marginMs?: number | undefined;
  /** Keeps the lock unavailable for this time if the lease expires. */
  lockDelayMs?: number | undefined;
  /** Recalls the lock after it has been held for this time. */
  maxHoldMs?: number | undefined;
  /** Holds the lock together with other shared holders. They have the same fencing token. */
  shared?: boolean | undefined;
  /** Acquires this many of the permits of a semaphore. It requires `of`. */
  permits?: number | undefined;
  /** The number of permits that the semaphore has. All of its holders must use the same number. */
  of?: number | undefined;
  /**
   * Further locks to hold with the same options, all or none. They are acquired in the same order by every caller, and
   * `waitMs` applies to all of them together. The lease is recalled or lost when any of the locks is.
   */
  moreNames?: readonly string[] | undefined;
}

/** The options of a lease, and of the wait for it. */
export interface LockOptions extends LeaseOptions {
  /** Limits the wait, which then fails with `TIMEOUT`. 0 fails with `HELD` instead of waiting. Default: no limit. */
  waitMs?: number | undefined;
  /** Fails with `HELD` instead of waiting for the end of a cooldown or lock-delay. */
  failInCooldown?: boolean | undefined;
  /**
   * Grants the lock at most once in this period, which must be under 31 days. The call fails with `SKIPPED` if the lock
   * is held or in a cooldown, so `failInCooldown` does not apply, and `waitMs` only gives the gateways more than 5 s to
   * answer. The release starts a cooldown for the rest of the period, which is measured from the grant. The cooldown
   * applies to `moreNames` too. This option excludes `shared` and `permits`.
   */
  oncePerMs?: number | undefined;
}

/** The options of {@link Lease.release}. */
export interface ReleaseOptions {
  /**
   * Keeps the lock unavailable for this time, which must be under 31 days. Default: the rest of the period of
   * `oncePerMs`, or 0.
   */
  cooldownMs?: number | undefined;
}

/**
 * A held lock. It is renewed, and keeps the process alive, until it is released; see also {@link Client.close}. A unit
 * test can substitute any object with these members.
 */
export interface Lease {
  /** The name of the lock. With `moreNames`, it is the name that the call was given as its first argument. */
  readonly name: string;
  /**
   * The fencing token, which is higher than that of every earlier holder. Pass it to the protected resource, which must
   * reject lower tokens: a paused process cannot stop its work in time. Shared holders have a common token, and fencing
   * does not work for semaphores.
   */
  readonly token: bigint;
  /** The fencing token of each lock by its name, including those of `moreNames`. Only a substitute may lack it. */
  readonly tokens?: ReadonlyMap<string, bigint>;
  /**
   * Aborted when the holder should stop. The reason is a {@link LockdError} with the code `RECALLED`, `REVOKED`,
   * `LOST`, `RELEASED` or `CLOSED`, or the reason of the signal that was passed to `withLock` or `lead`.
   */
  readonly signal: AbortSignal;
  /**
   * Aborted when the lock is lost, revoked or released. A holder that finishes its work after a recall or a
   * cancellation must stop at once when this happens.
   */
  readonly ended: AbortSignal;
  /**
   * Whether the lock may still be used. It reads the clock, so it is correct immediately after a pause, a blocked event
   * loop or a suspend. Once it has returned false, it never returns true.
   */
  isValid(): boolean;
  /**
   * Changes the value of an exclusive lock; the token stays the same. It retries until the call is cancelled or the
   * lease ends, and the change may have taken effect in those cases.
   */
  setValue(value: string, options?: CallOptions): Promise<void>;
  /**
   * Ends the lease. Rejects with `LOST` if the lock was lost or revoked before. If the cluster does not confirm the
   * release within 3 s, it rejects with `UNAVAILABLE` and continues in the background for the longest of a minute, the
   * TTL and the cooldown, unless the client is closed or the process has nothing else to do. Further calls have the
   * same result.
   */
  release(options?: ReleaseOptions): Promise<void>;
}

/**
 * A lease that `await using` releases at the end of its block, unless the block has called `release`. That throws
 * `LOST` if the lock was lost. An unconfirmed release goes to `onError`.
 */
export type DisposableLease = Lease & {
  [Key in keyof SymbolConstructor & 'asyncDispose' as SymbolConstructor[Key]]: () => Promise<void>
};

/** The holder of a lock. */
export interface Leader {
  /** The holder's fencing token. */
  readonly token: bigint;
  /** The value that the holder has published, or an empty string. */
  readonly value: string;
  /** The holder's user, as recorded by the cluster. */
  readonly owner: string;
  /** The holder's host, as recorded by the cluster. */
  readonly host: string;
}

/** The code that runs under a lock. */
export type Work<T> = (lease: Lease) => T | PromiseLike<T>;

/**
 * Sends requests to the gateways and fails over between them. A client stays usable after any outage. A unit test can
 * substitute any object with these methods.
 */
export class Client {
  /** Throws for invalid options or an unusable file, and does not contact the gateways. */
  constructor(options?: ClientOptions);

  /**
   * Acquires a lock, calls `work`, and releases the lock when its promise settles. The lease is renewed until then,
   * also after `lease.signal` is aborted.
   *
   * Settles like `work`. If the lock was lost before `work` finished, it rejects with `LOST`, unless `work` has thrown
   * an error of its own. A recall is no error, and neither is an unconfirmed release.
   *
   * With `oncePerMs`, it rejects with `SKIPPED` if `work` was not called because the lock was held or in a cooldown.
   * The cooldown starts even if `work` throws.
   */
  withLock<T>(name: string, options: LockOptions | undefined, work: Work<T>): Promise<T>;
  /** Runs `work` under the lock, with the default options. */
  withLock<T>(name: string, work: Work<T>): Promise<T>;

  /**
   * Campaigns for the lock through any outage, and calls `work` like {@link withLock} whenever it is elected.
   *
   * After a recall, revocation or loss, it campaigns again if `work` returns, or throws an `AbortError` or the reason
   * of one of the lease's signals. It settles with any other result of `work`, and rejects if a request cannot succeed,
   * such as one with an invalid name or bearer token. When `options.signal` is aborted, it waits for `work` to finish,
   * releases the lock and rejects with the signal's reason.
   */
  lead<T>(name: string, options: LeaseOptions | undefined, work: Work<T>): Promise<T>;
  /** Leads whenever elected, with the default options. */
  lead<T>(name: string, work: Work<T>): Promise<T>;

  /**
   * Waits for a lock, also through an outage. The caller must release the lease; `options.signal` applies only
   * to the wait. A wait that ends without a grant leaves nothing in the queue.
   */
  acquire<L extends DisposableLease = DisposableLease>(name: string, options?: LockOptions): Promise<L>;
  /** The same call. A substitute in a unit test needs to return only a {@link Lease}. */
  acquire(name: string, options?: LockOptions): Promise<Lease>;

  /**
   * Acquires the lock if it is free, and otherwise resolves to null. Rejects with `UNAVAILABLE` if no gateway serves
   * the request within 5 s.
   */
  tryAcquire<L extends DisposableLease = DisposableLease>(
    name: string, options?: LeaseOptions & Pick<LockOptions, 'oncePerMs'>): Promise<L | null>;
  /** The same call. A substitute in a unit test needs to return only a {@link Lease}. */
  tryAcquire(name: string, options?: LeaseOptions & Pick<LockOptions, 'oncePerMs'>): Promise<Lease | null>;

  /**
   * Resolves to the current holder of the lock, or to null if there is none. Rejects with `UNAVAILABLE` if no gateway
   * serves the request within 10 s.
   */
  leader(name: string, options?: CallOptions): Promise<Leader | null>;

  /**
   * Yields the current holder of the lock, and then each change of the holder or its value; null means that there is no
   * holder. After an outage, it resumes through any gateway; if the cluster no longer has the missed changes, it
   * continues with the current state. It throws if it is cancelled or the request cannot succeed.
   */
  observe(name: string, options?: CallOptions): AsyncGenerator<Leader | null, void, undefined>;

  /**
   * Cancels all calls and aborts the signals of all leases with `CLOSED`. It waits for up to 2 s until the holders have
   * released their locks and the cluster has confirmed releases and withdrawals. It never releases a lock itself.
   *
   * Afterwards, work that runs under {@link withLock} or {@link lead} keeps its lock until it finishes. A lease from
   * {@link acquire} or {@link tryAcquire} is no longer renewed, and expires unless it is released. An idle client does
   * not keep the process alive.
   */
  close(): Promise<void>;
}

/**
 * - `HELD`: a request that does not wait found the lock held, awaited or in a cooldown.
 * - `SKIPPED`: the same for a request with `oncePerMs`.
 * - `TIMEOUT`: `waitMs` has passed without a grant.
 * - `UNAVAILABLE`: no gateway served the request in time.
 * - `REFUSED`: the request cannot succeed, for example because of its name, the credentials or a certificate.
 * - `RECALLED`: an operator or `maxHoldMs` asks the holder to release the lock, which is still valid.
 * - `REVOKED`: an operator or an access rule has revoked the lease.
 * - `LOST`: the lease has ended or is about to end.
 * - `RELEASED`: the holder has released the lease.
 * - `CLOSED`: the client was closed.
 */
export type ErrorCode =
  'HELD' | 'SKIPPED' | 'TIMEOUT' | 'UNAVAILABLE' | 'REFUSED' | 'RECALLED' | 'REVOKED' | 'LOST' | 'RELEASED' | 'CLOSED';

/** A failed call, or the reason of a lease's signal. An argument of the wrong type is a `TypeError` instead. */
export class LockdError extends Error {
  /** Creates an error, for example for a test double. */
  constructor(code: ErrorCode, message: string, options?: {cause?: unknown, lockName?: string, unavailable?: boolean});
  /** The kind of the error. */
  readonly code: ErrorCode;
  /** The lock that the error is about; with `moreNames`, the one that has failed. `CLOSED` and `RELEASED` have none. */
  readonly lockName?: string | undefined;
  /** Whether the cause is an outage or a limit, and not another holder. `TIMEOUT` and `LOST` can have either cause. */
  readonly unavailable?: boolean;
  /** The status code of the HTTP response, if there was one. */
  readonly httpStatus: number | undefined;
  /** The status from lockd(3), such as `DENIED`, if the response came from `lockd-web`. */
  readonly status: string | undefined;
  /** The field of the HTTP request that caused the error, if any. */
  readonly field: string | undefined;
}
