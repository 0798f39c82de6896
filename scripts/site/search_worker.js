// SPDX-License-Identifier: Apache-2.0
// Is appended to the theme's search worker.
/* global lunr */

lunr.QueryLexer.termSeparator = /\s/; // A query is not split at hyphens.

// The theme searches for the last word as a prefix, so "lock" would match the name of every C function. A complete word
// instead matches only itself and its plural. The index omits short words such as "up".
lunr.Index.prototype.search = (search => function (query) {
  return search.call(this, query.replace(/([\w-]+)\*/g, (prefix, word) =>
    word.length < 3 || word.toLowerCase() in this.invertedIndex ? `${word} ${word}s` : prefix));
})(lunr.Index.prototype.search);
