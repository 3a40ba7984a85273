import { expect, it } from 'vitest';
import type { ImageDetails } from '../../../../src/docker/images/images.ts';
import {
  chooseImage,
  type ImageSituation,
  refreshIntervalMs,
} from '../../../../src/docker/images/pull-policy.ts';
import { DAY_MS, HOUR_MS } from '../../../../src/lib/durations.ts';

const now = 100 * DAY_MS;
const image = (id: string, createdAt: number, more: Partial<ImageDetails> = {}): ImageDetails => ({
  id,
  createdAt,
  architecture: 'amd64',
  taggedAt: now - 2 * DAY_MS,
  isComposeBuild: false,
  isRetained: false,
  ...more,
});
const [older, current, newer] = [image('older', 1), image('current', 2), image('newer', 3)];
const runs = { hasRun: true, running: current, local: current };
const composeBuild = { ...newer, isComposeBuild: true };

it.each<[string | undefined, string, Partial<ImageSituation>, string]>([
  [undefined, 'there is no image', {}, 'pull'],
  [undefined, 'the node has the image', { local: current }, 'local'],
  [undefined, 'the app runs the image', runs, 'running'],
  ['missing', "the name is gone, but the app's image is not", { ...runs, local: undefined }, 'running'],
  ['missing', 'the node has an older image', { ...runs, local: older }, 'running'],
  ['missing', 'the operator has loaded a newer image', { ...runs, local: newer }, 'local'],
  [
    'missing',
    'another app has pulled a newer image',
    { ...runs, local: { ...newer, isRetained: true } },
    'running',
  ],
  ['missing', 'another app has built an image of that name', { ...runs, local: composeBuild }, 'running'],
  ['missing', "a new app finds another app's build", { local: composeBuild }, 'pull, else local'],
  ['missing', 'a new master has only some other version', { hasRun: true, local: older }, 'pull, else local'],
  ['always', 'the app runs the image', runs, 'pull'],
  ['always', 'only the settings change', { ...runs, local: newer, refresh: false }, 'running'],
  ['always', 'a variable selects another image', { refresh: false }, 'pull'],
  ['daily', 'the last pull was two days ago', runs, 'pull'],
  ['weekly', 'the last pull was two days ago', runs, 'running'],
  ['weekly', 'the node has never pulled the image', { ...runs, local: undefined }, 'pull'],
  ['never', 'there is no image', {}, ''],
  ['never', 'the operator has loaded an older image', { ...runs, local: older }, 'local'],
  ['never', 'another project has built the image', { local: composeBuild }, 'local'],
  ['never', 'the app has moved with its image', { ...runs, local: undefined }, 'running'],
  ['never', 'only the settings change', { ...runs, local: newer, refresh: false }, 'running'],
  ['missing', 'a tenant finds the image on the node', { local: current, isTenant: true }, 'pull'],
  ['weekly', 'a tenant finds the image on the node', { local: current, isTenant: true }, 'pull'],
  ['missing', 'a tenant runs an older image', { ...runs, local: newer, isTenant: true }, 'running'],
  ['build', 'the node has the image', { build: 'required', local: current }, 'build'],
  [undefined, 'a buildable image is missing', { build: 'possible' }, 'pull, else build'],
  ['missing', 'a buildable image is on the node', { build: 'possible', local: current }, 'local'],
  [undefined, 'a build was left on the node', { build: 'possible', local: composeBuild }, 'pull, else build'],
  [undefined, 'the running image was built', { ...runs, build: 'previous' }, 'build'],
  [undefined, 'a built app has moved', { ...runs, local: undefined, build: 'previous' }, 'build'],
  ['always', 'the running image was built', { ...runs, build: 'previous' }, 'pull, else build'],
  ['always', 'a buildable image was pulled', { ...runs, build: 'possible' }, 'pull, else running'],
  ['never', 'a buildable image is missing', { build: 'possible' }, 'build'],
  ['never', 'a buildable image is on the node', { build: 'possible', local: current }, 'local'],
])('pull_policy %s, if %s', (policy, _, facts, expected) => {
  const defaults = { build: undefined, hasRun: false, running: undefined, local: undefined, isTenant: false };
  const { pull, otherwise } = chooseImage({ ...defaults, policies: [policy], refresh: true, now, ...facts });
  expect([pull && 'pull', otherwise].filter(Boolean).join(', else ')).toBe(expected);
});

it.each<[string | undefined, number | undefined]>([
  ['daily', DAY_MS],
  ['weekly', 7 * DAY_MS],
  ['every_12h', 12 * HOUR_MS],
  ['every_1w2d30m15s', 9 * DAY_MS + 1_815_000],
  ['missing', undefined],
  [undefined, undefined],
])('the refresh interval of pull_policy %s is %s ms', (policy, expected) => {
  expect(refreshIntervalMs(policy)).toBe(expected);
});
