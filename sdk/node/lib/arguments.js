// SPDX-License-Identifier: Apache-2.0
// Checks the types of arguments. The gateway checks their values.
'use strict';

/** @typedef {'string' | 'number' | 'boolean' | 'function' | 'object' | 'array' | 'AbortSignal'} Type */

/** @type {Record<string, Type>} */
const CALL_OPTIONS = {signal: 'AbortSignal'};
/** @type {Record<string, Type>} */
const LOCK_OPTIONS = {
  ...CALL_OPTIONS, ttlMs: 'number', value: 'string', label: 'string', marginMs: 'number', lockDelayMs: 'number',
  maxHoldMs: 'number', waitMs: 'number', failInCooldown: 'boolean', shared: 'boolean', permits: 'number', of: 'number',
  moreNames: 'array', oncePerMs: 'number',
};

/**
 * @param {string} name
 * @param {any} value
 * @param {Type} type
 */
function checkType(name, value, type) {
  if (type === 'array') {
    if (!Array.isArray(value)) throw new TypeError(`${name} must be an array; split a comma-separated list first`);
    return;
  }
  const matches = type === 'AbortSignal' ? typeof value?.aborted === 'boolean' : typeof value === type;
  if (!matches || value === null || Number.isNaN(value)) throw new TypeError(`${name} must be of type ${type}`);
  // JSON would turn infinity into null, which selects the default.
  if (type === 'number' && name !== 'waitMs' && !Number.isFinite(value)) throw new RangeError(`${name} must be finite`);
}

/**
 * Checks a name or a value.
 * @param {string} name
 * @param {string} text
 */
function checkText(name, text) {
  checkType(name, text, 'string');
  if (/\p{Surrogate}/u.test(text)) throw new TypeError(`${name} contains a lone surrogate; use well-formed Unicode`);
}

/**
 * Rejects unknown options, because a misspelled TTL or wait would otherwise select the default.
 * @param {object} options
 * @param {Record<string, Type>} types
 */
function checkOptions(options, types) {
  checkType('options', options, 'object');
  for (const [name, value] of Object.entries(options)) {
    if (!Object.keys(types).includes(name))
      throw new TypeError(`unknown option ${name}; the options are ${Object.keys(types).join(', ')}`);
    if (value !== undefined) checkType(name, value, types[name]);
  }
}

exports.CALL_OPTIONS = CALL_OPTIONS;
exports.LOCK_OPTIONS = LOCK_OPTIONS;
exports.checkOptions = checkOptions;
exports.checkText = checkText;
exports.checkType = checkType;
