import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { root } from '../../../docs/generate/root.ts';
import { describeSettings, settingsPage } from '../../../docs/generate/settings-page.ts';

test('docs/reference/settings.md is up to date', () => {
  const hasPage = readFileSync(`${root}docs/reference/settings.md`, 'utf8') === settingsPage();
  expect(hasPage, 'docs/reference/settings.md is outdated: run `npm run docs`').toBe(true);
});

test('each setting has a comment', () => {
  expect(describeSettings().filter(({ meaning }) => !/\S.*\.$/.test(meaning))).toEqual([]);
});
