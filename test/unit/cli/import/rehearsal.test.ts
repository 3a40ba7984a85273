import { expect, it } from 'vitest';
import type { SummaryPath } from '../../../../src/app/settings/summary.ts';
import type { HostContainer } from '../../../../src/cli/import/discover/containers.ts';
import {
  assertOnlyChosenStorage,
  volumesEmptiedInRehearsal,
} from '../../../../src/cli/import/plan/rehearsal.ts';

const media: SummaryPath = { path: 'media', mounts: ['web:/m'], protection: 'external', unprotected: false };

const webWith = (mount: object) => [
  { service: 'web', mounts: [{ target: '/m', ...mount }] } as HostContainer,
];
const SHARE = { isAttachedOnDemand: true, isWritable: true };

it.each([
  ['a writable share', webWith(SHARE), ['media'], [], ['media']],
  ["a plugin's volume without options", webWith(SHARE), [], [], ['media']],
  ['a share of a service without a container', [], ['media'], [], ['media']],
  ['a read-only share', webWith({ ...SHARE, isWritable: false }), [], [], []],
  ['an external volume on the disk', webWith({ ...SHARE, isAttachedOnDemand: false }), ['media'], [], []],
  ['a share with `--share`', webWith(SHARE), ['media'], ['media'], []],
])('for %s, a rehearsal empties the expected volumes', (_, containers, located, shared, expected) => {
  expect(volumesEmptiedInRehearsal([media], { containers, located, shared })).toEqual(expected);
});

it('a rehearsal writes to a host path only with `--share`', () => {
  const paths: SummaryPath[] = [
    { path: '/mnt/my nas', mounts: ['web:/n'], protection: 'host', unprotected: true },
    { path: '/etc/localtime', mounts: ['web:/etc/localtime'], protection: 'host', unprotected: false },
    { path: 'own', mounts: ['web:/o'], protection: 'host', unprotected: true, volume: 'copy_own' },
  ];
  expect(() => assertOnlyChosenStorage(paths, [])).toThrow(
    expect.objectContaining({ code: 'refused', hint: expect.stringContaining("`--share '/mnt/my nas'`") }),
  );
  expect(() => assertOnlyChosenStorage(paths, ['/mnt/my nas'])).not.toThrow();
});
