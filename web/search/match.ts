import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { displayUrlOf } from '../format.ts';

/** Splits a search text into words in lower case. */
export const wordsOf = (query: string): string[] => query.toLowerCase().split(/\s+/).filter(Boolean);

export function containsWords(text: string, words: readonly string[]): boolean {
  const lower = text.toLowerCase();
  return words.every((word) => lower.includes(word));
}

/** Returns the text that a search matches an app against. */
export const searchTextOf = ({ name, urls, master, slave, owner, repo, source }: App): string =>
  [name, ...urls.map(displayUrlOf), master, slave, owner, source || repo].join(' ');
