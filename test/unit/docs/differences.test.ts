import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { COMPOSE_DIFFERENCES } from '../../../src/app/settings/differences.ts';

test('docs/reference/compose.md has one row for each difference from Compose', () => {
  const page = readFileSync(new URL('../../../docs/reference/compose.md', import.meta.url), 'utf8');
  const section = page.split('\n## ').find((each) => each.startsWith('Differences')) ?? '';
  const rows = [...section.matchAll(/^\| `([a-z-]+)` \| `([a-z-]+)` \| .+\. \| .+\. \|$/gm)];
  expect(rows.map(([, id, place]) => [id, place])).toEqual(Object.entries(COMPOSE_DIFFERENCES));
});
