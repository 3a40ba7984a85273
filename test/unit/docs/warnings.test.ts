import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { WARNING_REASONS } from '../../../src/lib/warnings.ts';

const catalog = Object.entries(WARNING_REASONS).flatMap(([kind, reasons]) =>
  reasons.map((reason) => [kind, reason]),
);

test('docs/reference/problems.md has one row for each warning in the catalog', () => {
  const page = readFileSync(new URL('../../../docs/reference/problems.md', import.meta.url), 'utf8');
  const section = page.split(/^### /m).find((part) => part.startsWith('Warning reasons')) ?? '';
  const rows = [...section.matchAll(/^\| `([a-z]+)` \| `([a-z-]+)` \| .+\. \|$/gm)];
  expect(rows.map(([, kind, reason]) => [kind, reason])).toEqual(catalog);
});

test('each reason belongs to one kind', () => {
  expect(new Set(catalog.map(([, reason]) => reason)).size).toBe(catalog.length);
});
