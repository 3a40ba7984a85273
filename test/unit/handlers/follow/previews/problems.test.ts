import { expect, test } from 'vitest';
import { recordSchema } from '../../../../../src/app/record.ts';
import { unconfinedPreviewProblems } from '../../../../../src/handlers/follow/problems.ts';

const source = { repo_url: 'https://git.example.com/shop', branch: 'main', master: 'n1' };
const previewSettings = { of: 'shop', label: 'cart', hosts: {}, until: 0 };

function problemsOf(original: object, preview: object) {
  const records = { shop: original, cart: { branch: 'fix(cart)', trial: previewSettings, ...preview } };
  return unconfinedPreviewProblems(
    Object.entries(records).map(([name, fields]) => ({
      name,
      index: 1,
      record: recordSchema.parse({ ...source, ...fields }),
    })),
  );
}

test("reports a preview without an owner whose original is a tenant's app", () => {
  expect(problemsOf({ owner: 'agency' }, {})).toMatchObject([
    { reason: 'preview-unconfined', app: 'cart', fix: expect.stringContaining("preview shop 'fix(cart)'`") },
  ]);
});

test("does not report a tenant's preview, or a preview of an operator's app", () => {
  expect(problemsOf({ owner: 'agency' }, { owner: 'agency' })).toEqual([]);
  expect(problemsOf({}, {})).toEqual([]);
});
