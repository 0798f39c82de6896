// SPDX-License-Identifier: Apache-2.0
'use strict';
const {LockdError, because} = require('./error');

const MIN_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 1000;

/** @param {LockdError} error */
const isClientError = ({httpStatus = 500}) => httpStatus < 500 && httpStatus !== 408 && httpStatus !== 429;

/**
 * Whether the gateway itself has refused the request, because it is read-only or does not know the user yet.
 * @param {LockdError} error
 */
const isGatewayRefusal = ({httpStatus, status}) => (httpStatus === 401 || httpStatus === 403) && status === 'MISUSE';

/** @param {any} error has no specific code if TLS has failed during a write */
const isCertificateError = error => /alert .*(certificate|unknown ca)/.test(error.message) ||
  /CERT|UNABLE_TO_VERIFY|UNKNOWN_CA|INVALID_CA|INVALID_PURPOSE|CRL/.test(error.code);

/**
 * Whether the error shows a wrong URL, certificate or agent, as opposed to an outage or a signing key that may still
 * reach the gateway.
 * @param {any} error
 */
const isMisconfiguration = error => error instanceof LockdError ? isClientError(error) && error.field !== 'kid' :
  isCertificateError(error) || error.code === 'ERR_INVALID_PROTOCOL' || /wrong version number/.test(error.message);

/**
 * Whether other credentials could avoid the error. A proxy refuses a long token with 400 or 431.
 * @param {unknown} error
 */
const isRejection = error => error instanceof LockdError ?
  error.httpStatus === 401 || isGatewayRefusal(error) || [400, 403, 431].includes(proxyStatus(error) ?? 0) :
  isMisconfiguration(error);

/**
 * The HTTP status of a response that does not come from lockd-web.
 * @param {unknown} error
 */
const proxyStatus = error => error instanceof LockdError && error.status === undefined ? error.httpStatus : undefined;

/**
 * Recognizes a proxy that rejects a request itself or presents its default certificate. An ingress does that for a
 * moment when it restarts. An alert, in contrast, is about the client's certificate.
 * @param {any} error
 */
const isUnrouted = (error, status = proxyStatus(error) ?? 0) => status >= 300 && status < 500 && status !== 408 ||
  /CERT|UNABLE_TO_VERIFY|INVALID_PURPOSE/.test(error.code) && !/ALERT/.test(error.code);

/** @param {unknown} error */
const isThrottled = error => proxyStatus(error) === 429;

/**
 * Recognizes a proxy that may forward single renewals, although it has rejected a list.
 * @param {unknown} error
 */
const refusesList = (error, status = proxyStatus(error) ?? 0) =>
  status >= 400 && status <= 500 && ![401, 404, 408, 429].includes(status);

/**
 * Recognizes a quota, and a limit of the gateway or the cluster.
 * @param {unknown} error
 */
const isAtLimit = error => error instanceof LockdError && (error.status === 'LIMIT' || error.status === 'BUSY');

/**
 * How specific the cause of a failed attempt is.
 * @param {LockdError} failure
 * @returns {number}
 */
function rankOf(failure) {
  if (failure.status === undefined) return isCertificateError(failure.cause) ? 3 : 1;
  return (failure.httpStatus ?? 500) < 500 || isAtLimit(failure) ? 3 : 2;
}

/**
 * Returns the last failure of the highest rank.
 * @param {Iterable<LockdError>} failures
 */
const mostSpecific = (failures, rank = rankOf) => [...failures].sort((a, b) => rank(a) - rank(b)).pop();

/** The consecutive failed attempts of one request. */
class Failures {
  /**
   * @param {import('./cluster').Cluster} cluster
   * @param {import('./gateway').Request} request
   */
  constructor(cluster, request) {
    this.cluster = cluster;
    this.request = request;
    this.count = 0;
    /** @type {Set<import('./gateway').Gateway>} */
    this.misconfigured = new Set();
    this.credentials = cluster.reloader.current; // to which `misconfigured` applies
    /** @type {Map<string, LockdError>} the latest failure of each target, in the order of their times */
    this.latest = new Map();
  }

  /** The error for a call whose time has run out. */
  unavailable() {
    const cause = mostSpecific(this.latest.values());
    return because('UNAVAILABLE', 'no gateway served the request', cause, String(this.request.fields.name));
  }

  /**
   * Returns the call's error if further attempts are futile. Unless the error is the cluster's answer, it reports the
   * failure and directs other requests away from the target.
   * @param {import('./targets').Target} target
   * @param {unknown} error
   * @param {boolean} [avoids] false leaves the other requests at the target
   */
  add(target, error, avoids = true) {
    const {cluster, request, misconfigured} = this;
    const {reloader, targets} = cluster;
    const {gateway, address} = target;
    const isFinal = error instanceof LockdError && error.status !== undefined && !isGatewayRefusal(error) &&
      (request.isFinal ?? isClientError)(error);
    const name = String(request.fields.name);
    const route = `${gateway.url}${address ? ` (${address})` : ''}`;
    const isMisconfigured = isMisconfiguration(error) && !(isUnrouted(error) && gateway.hasAnswered) &&
      !reloader.mayResolve(error, request.isLongRunning);
    const failure = because(isFinal || isMisconfigured ? 'REFUSED' : 'UNAVAILABLE',
      `${request.path} of ${JSON.stringify(name)} through ${route}`, error, name);
    if (isFinal) {
      targets.noteAnswer(target, true);
      return failure;
    }
    this.count++;
    gateway.resolver?.noteFailure(request.fields.token !== undefined);
    if (avoids) targets.avoid(target);
    cluster.report(failure);
    request.onFailure?.(failure, route);
    this.latest.delete(route);
    this.latest.set(route, failure);
    if (this.credentials !== reloader.current) misconfigured.clear();
    this.credentials = reloader.current;
    // Only the URL decides, because a name such as localhost can have an address at which nothing ever listens.
    if (!address && failure.code === 'REFUSED') misconfigured.add(gateway);
    else if (!address) misconfigured.delete(gateway);
    if (request.persistent || misconfigured.size < targets.gateways.length || this.count < targets.all().length)
      return undefined;
    return mostSpecific([...this.latest.values()].filter(other => other.code === 'REFUSED'));
  }

  /** The pause before the next attempt. There is one only after each round through the targets. */
  backoffMs() {
    const rounds = this.count / this.cluster.targets.all().length;
    if (!Number.isInteger(rounds)) return 0;
    const pauseMs = Math.min(MIN_BACKOFF_MS * 2 ** (rounds - 1), this.request.maxBackoffMs ?? MAX_BACKOFF_MS);
    return pauseMs * (1 + Math.random()) / 2;
  }
}

exports.Failures = Failures;
exports.MIN_BACKOFF_MS = MIN_BACKOFF_MS;
exports.isAtLimit = isAtLimit;
exports.isClientError = isClientError;
exports.isRejection = isRejection;
exports.isThrottled = isThrottled;
exports.isUnrouted = isUnrouted;
exports.mostSpecific = mostSpecific;
exports.rankOf = rankOf;
exports.refusesList = refusesList;
