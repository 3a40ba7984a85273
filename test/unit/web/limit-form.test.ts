import { Command } from 'commander';
import { expect, test } from 'vitest';
import { addLimitOptions, applyLimitOptions } from '../../../src/cli/access/limits.ts';
import {
  findLimitErrors,
  limitFormOf,
  limitOptionsOf,
  parseLimitForm,
} from '../../../web/access/limit-form.ts';

const EMPTY = limitFormOf(null);
const FULL = {
  repo: 'a.test/* covey:*',
  domain: 'a.test, *.b.test',
  node: 'node1',
  apps: '5',
  cpus: '0.25',
  memory: '1.5G',
  disk: '1025M',
  images: '1.333T',
  ports: '2000',
  runtime: 'runsc',
};

test.each([
  ['sets', EMPTY, FULL],
  ['clears', FULL, EMPTY],
])('the displayed command %s the same limits as the form', (_, before, form) => {
  const command = addLimitOptions(new Command().exitOverride()).parse(limitOptionsOf(form, before), {
    from: 'user',
  });
  expect(applyLimitOptions(command.opts(), parseLimitForm(before))).toEqual(parseLimitForm(form));
  expect(findLimitErrors(form)).toEqual({});
});

test.each([1, 512 * 1024 ** 2, 1e9, 4 * 1024 ** 3 + 1])(
  'an untouched limit of %d bytes is not rounded',
  (memoryBytes) => {
    const limits = { ...parseLimitForm(FULL), memoryBytes };
    expect(parseLimitForm(limitFormOf(limits))).toEqual(limits);
  },
);

test.each([
  ['apps', '0'],
  ['apps', '1.5'],
  ['cpus', '-1'],
  ['memory', '4 Go'],
  ['ports', '9-8'],
  ['ports', '70000'],
])('%s "%s" is an error, and does not remove the limit', (key, text) => {
  expect(Object.keys(findLimitErrors({ ...EMPTY, [key]: text }))).toEqual([key]);
});
