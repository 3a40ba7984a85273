import { describe, expect, it } from 'vitest';
import { conversionsField } from '../../../src/app/databases/conversions.ts';
import { findReleaseForReplicas } from '../../../src/handlers/apps/deploy/replica-release.ts';

const VOLUME = 'shop_db';
const hour = (value: number) => Date.UTC(2026, 0, 1, value);
const convertedBy = (id: string) => [{ volume: VOLUME, deploy_id: id }];

function release(id: string, endedHour: number | null, conversions?: ReturnType<typeof convertedBy>) {
  const snapshots = { [VOLUME]: `${VOLUME}@2026-01-01T${endedHour}:00:00.000000` };
  return { record: { deploy_id: id, conversions }, ended: endedHour && { at: hour(endedHour), snapshots } };
}

describe('the release for the replicas', () => {
  const releases = [
    release('first', 10),
    release('old', 12),
    release('upgrade', 14, convertedBy('upgrade')),
    release('later', null, convertedBy('upgrade')),
  ];
  const find = (all: typeof releases, replicaHour: number) =>
    findReleaseForReplicas(all.at(-1).record, all, { [VOLUME]: { at: hour(replicaHour) } })?.record.deploy_id;

  it.each([
    [9, 'first'],
    [11, 'old'],
    [12, 'old'],
    [13, undefined],
    [15, undefined],
  ])('is, for a replica of %i:00 and a conversion at 12:00, %s', (replicaHour, expected) => {
    expect(find(releases, replicaHour)).toBe(expected);
  });

  it('is the converted release if the slave has missed its rollback', () => {
    const rolledBack = [...releases.slice(0, 3), release('rollback', null, [])];
    expect([11, 13, 15].map((each) => find(rolledBack, each))).toEqual([undefined, 'upgrade', undefined]);
  });
});

describe("a record's conversions", () => {
  const record = { deploy_id: 'next', conversions: convertedBy('upgrade') };

  it('stay absent until a database is converted', () => {
    expect(conversionsField({ deploy_id: 'next' }, { volumes: [], target: undefined })).toEqual({});
  });

  it('name the last deploy that converted the volume', () => {
    const afterDeploy = (volumes: string[]) =>
      conversionsField(record, { volumes, target: undefined }).conversions;
    expect([afterDeploy([]), afterDeploy([VOLUME])]).toEqual([convertedBy('upgrade'), convertedBy('next')]);
  });

  it('are those of the target after a rollback', () => {
    expect(conversionsField(record, { volumes: [], target: {} })).toEqual({ conversions: [] });
  });
});
