import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { root } from '../../../docs/generate/root.ts';
import { STATUS_REASONS } from '../../../src/cluster/status-reasons.ts';

test('the problems reference lists exactly the status reasons, with their kind and severity', () => {
  const page = readFileSync(`${root}docs/reference/problems.md`, 'utf8');
  const section = page.split(/^## /m).find((part) => part.startsWith('Status problems and notices')) ?? '';
  const rows = [...section.matchAll(/^\| `([a-z]+)` \| `([a-z-]+)` \| (\w+) \| .+ \|$/gm)];
  expect(rows.map(([, kind, reason, severity]) => [reason, { kind, severity }])).toEqual(
    Object.entries(STATUS_REASONS),
  );
});
