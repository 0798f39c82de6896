// SPDX-License-Identifier: Apache-2.0
'use strict';

class LockdError extends Error {
  /**
   * @param {import('../index').ErrorCode} code
   * @param {string} message
   * @param {{cause?: unknown, httpStatus?: number, status?: string, field?: string, lockName?: string,
   *   unavailable?: boolean}} [details]
   */
  constructor(code, message, details = {}) {
    super(message, details.cause === undefined ? {} : {cause: details.cause});
    this.name = 'LockdError';
    this.code = code;
    this.httpStatus = details.httpStatus;
    this.status = details.status;
    this.field = details.field;
    this.lockName = details.lockName;
    this.unavailable = code === 'UNAVAILABLE' || Boolean(details.unavailable);
  }
}

/** @param {unknown} text may come from a peer, so its length is limited and its controls are escaped */
const printable = text => String(text).slice(0, 2000).replace(/[\p{Cc}\u2028\u2029\p{Bidi_Control}]/gu,
  control => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`);

class NoResponse extends Error {}
const noResponse = () => new NoResponse('no response in time from the gateway or from the cluster behind it');

/** @param {unknown} error */
const codeOf = error => error instanceof LockdError ? error.code : undefined;

/** @param {unknown} error */
const statusOf = error => error instanceof LockdError ? error.status : undefined;

const UNKNOWN_CA = /UNABLE_TO_VERIFY|UNABLE_TO_GET_ISSUER|SELF_SIGNED/;

/**
 * Returns an error that adds its own code and message to those of its cause.
 * @param {import('../index').ErrorCode} code
 * @param {string} message
 * @param {unknown} cause
 * @param {string} [lockName]
 */
function because(code, message, cause, lockName = cause instanceof LockdError ? cause.lockName : undefined) {
  if (!(cause instanceof Error)) return new LockdError(code, message, {lockName});
  const {httpStatus, status, field, unavailable} = /** @type {Partial<LockdError>} */ (cause);
  // The error for a host with several addresses has no message. Others can quote a certificate.
  const {code: causeCode = ''} = /** @type {NodeJS.ErrnoException} */ (cause);
  let text = cause instanceof LockdError ? cause.message : printable(cause.message.trim() || causeCode);
  if (UNKNOWN_CA.test(causeCode)) text = `${text.split(';')[0]}; set caFile to the CA of the gateway's certificate`;
  return new LockdError(code, `${message}: ${text}`, {cause, httpStatus, status, field, lockName, unavailable});
}

exports.LockdError = LockdError;
exports.NoResponse = NoResponse;
exports.because = because;
exports.codeOf = codeOf;
exports.noResponse = noResponse;
exports.printable = printable;
exports.statusOf = statusOf;
