// SPDX-License-Identifier: Apache-2.0
// Is appended to the theme's search worker.
/* global lunr */

lunr.QueryLexer.termSeparator = /\s/; // A query is not split at hyphens.

// The theme searches for the last word as a prefix, so "lock" would match the name of every C function. A complete word
// instead matches only itself and its plural.
lunr.Index.prototype.search = (search => function (query) {
  const results = search.call(this, query.replace(/([\w-]+)\*/g, (prefix, word) =>
    word.toLowerCase() in this.invertedIndex ? `${word} ${word}s` : prefix));
  // A section with most words of a pasted message must outrank one that has a single word in its title.
  const words = query.toLowerCase().match(/[\w-]+/g) ?? [];
  for (const result of results) {
    const found = result.matchData.metadata;
    result.score *= 30 ** words.filter(word => word in found || `${word}s` in found).length;
  }
  return results;
})(lunr.Index.prototype.search);
