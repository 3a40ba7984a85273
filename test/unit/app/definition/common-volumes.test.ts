import { expect, it } from 'vitest';
import { commonVolumes } from '../../../../src/app/definition/common-volumes.ts';
import type { ReleaseVolume } from '../../../../src/app/release.ts';

const NONMIGRABLE = 'com.github.mlfmonde.cluster.nonmigrable';
const app = (project: string, volumes: Record<string, Partial<ReleaseVolume>>) => ({
  volumes: Object.entries(volumes).map(([short, more]) => ({
    short,
    full: `${project}_${short}`,
    driver: 'ours',
    replicated: true,
    labels: {},
    ...more,
  })),
});

it('pairs volumes by their compose names, regardless of their Docker names', () => {
  const source = app('prod', {
    db: {},
    files: { full: 'shared-files' },
    logs: {},
    cache: { replicated: false },
  });
  const target = app('qualif', { db: {}, files: {}, conf: {}, cache: {}, tmp: { replicated: false } });
  expect(commonVolumes(source, target)).toEqual({
    pairs: [
      { source: 'prod_db', target: 'qualif_db' },
      { source: 'shared-files', target: 'qualif_files' },
    ],
    nonmigrable: [],
    missing: ['qualif_conf', 'qualif_cache'],
    unwanted: ['prod_logs'],
  });
});

it.each([
  ['True', true],
  ['true', true],
  ['1', true],
  [' TRUE ', true],
  ['false', false],
  ['0', false],
  ['', false],
  ['yes', false],
])('the nonmigrable label "%s" on the target protects the volume: %s', (value, isProtected) => {
  const labels = { [NONMIGRABLE]: value };
  const { pairs, nonmigrable } = commonVolumes(app('s', { db: {} }), app('t', { db: { labels } }));
  expect([pairs.length, nonmigrable]).toEqual(isProtected ? [0, ['t_db']] : [1, []]);
  // The label on the source has no effect, because it only protects the source from being
  // overwritten.
  expect(commonVolumes(app('s', { db: { labels } }), app('t', { db: {} })).pairs).toHaveLength(1);
});
