import { expect, it } from 'vitest';
import { volumeOptionsDigest } from '../../../../src/app/definition/volume-options.ts';
import type { NodeSurvey } from '../../../../src/engine/actions/survey.ts';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import type { DeployInput } from '../../../../src/engine/planner/deploy-input.ts';
import { aWarning, warningTexts, withReason } from '../../../support/warnings.ts';
import { type App, actionOf, full, ids, input, running } from './cases.ts';

const [DATA = ''] = full(['data']);
const local = { [DATA]: { driver: 'local', isPlain: true } };
const onLocal: App = { master: 'n1', local: ['data'] };
const onBtrfs: App = { master: 'n1', volumes: ['data'] };

/** A deploy whose new master has `outsideStore`. */
function deploy(before: App | undefined, after: App, outsideStore: NodeSurvey['outsideStore']): DeployInput {
  const base = input({ ...(before && { before }), after, held: [DATA] });
  return { ...base, release: { ...base.release, driver: 'ours' }, survey: { ...base.survey, outsideStore } };
}

it.each([
  ['the driver changes to BTRFS', onLocal],
  ['an earlier deploy recorded the local volume as replicated', onBtrfs],
])('copies the data between the stop and the snapshot if %s', (_, before) => {
  const plan = planDeploy(deploy(before, onBtrfs, local));
  const order = ['import-check@n1', 'stop@n1', 'import@n1', 'snapshot@n1', 'start@n1'];
  expect(ids(plan).filter((id) => order.includes(id))).toEqual(order);
  expect(actionOf(plan, 'import@n1')?.volumes).toEqual([{ name: DATA, copyOnWrite: true }]);
  expect(plan.warnings).toContainEqual(aWarning('volume-imported', { volume: DATA }));
});

it('stops the app for the copy even if a start-first deploy would be possible', () => {
  const swap = { services: ['web'], kept: [], changed: [], asked: true };
  const base = input({ before: onBtrfs, after: onBtrfs, swap, containers: [running('web')] });
  expect(ids(planDeploy(base))).toContain('beside@n1');
  expect(ids(planDeploy({ ...base, survey: { ...base.survey, outsideStore: local } }))).toContain(
    'import@n1',
  );
});

it.each([{}, undefined])('copies nothing if the survey reports %j outside the store', (outsideStore) => {
  const plan = planDeploy(deploy(onBtrfs, onBtrfs, outsideStore));
  expect(ids(plan).filter((id) => id.startsWith('import'))).toEqual([]);
});

it('refuses to copy a volume that is a mount of other storage', () => {
  const nfs = { [DATA]: { driver: 'local', isPlain: false } };
  expect(() => planDeploy(deploy(onLocal, onBtrfs, nfs))).toThrow('cannot change to the BTRFS driver');
});

it('refuses a move until the data is on BTRFS', () => {
  const move = deploy(onLocal, { ...onBtrfs, master: 'n2' }, {});
  const oldSurvey = { ...move.survey, outsideStore: local };
  expect(() => planDeploy({ ...move, oldSurvey })).toThrow('its data on n1 is not on BTRFS yet');
});

it('refuses a move to a node where a local volume has the same name', () => {
  const move = deploy(onBtrfs, { ...onBtrfs, master: 'n2' }, local);
  expect(() => planDeploy(move)).toThrow(`n2 has another Docker volume named ${DATA}`);
});

/** A failover to n2, which has `outsideStore`. */
function takeover(outsideStore: NodeSurvey['outsideStore']): DeployInput {
  const base = input({
    before: onBtrfs,
    after: { ...onBtrfs, master: 'n2' },
    held: [DATA],
    replicas: ['data'],
  });
  return { ...base, survey: { ...base.survey, outsideStore } };
}

it('a failover saves and removes a local volume that would hide the replica', () => {
  const plan = planDeploy(takeover(local));
  const order = ['import@n2', 'adopt@n2', 'start@n2'];
  expect(ids(plan).filter((id) => order.includes(id) || id.startsWith('import'))).toEqual(order);
  expect(actionOf(plan, 'import@n2')).toMatchObject({ label: 'removed', snapshotOnly: true });
  expect(actionOf(plan, 'adopt@n2')?.present).toEqual([]);
  expect(plan.warnings).toContainEqual(aWarning('volume-hides-replica', { node: 'n2', volume: DATA }));
});

it('a failover is refused if the volume that would hide the replica is a mount of other storage', () => {
  const nfs = { [DATA]: { driver: 'local', isPlain: false } };
  expect(() => planDeploy(takeover(nfs))).toThrow(`n2 has another Docker volume named ${DATA}`);
});

it('warns that a BTRFS volume does not become local', () => {
  expect(warningTexts(planDeploy(deploy(onBtrfs, onLocal, {})).warnings)).toContainEqual(
    expect.stringContaining(`${DATA} on n1 keeps the driver ours instead of local`),
  );
});

it('warns of changed driver_opts, and refuses them for a preview', () => {
  const optionsDigest = volumeOptionsDigest({ type: 'none', o: 'bind', device: '/srv/uploads' });
  const changed = deploy(onLocal, onLocal, { [DATA]: { driver: 'local', isPlain: false, optionsDigest } });
  expect(warningTexts(planDeploy(changed).warnings)).toContainEqual(
    expect.stringContaining('keeps its old driver_opts'),
  );
  expect(
    withReason(planDeploy(deploy(onLocal, onLocal, local)).warnings, 'volume-storage-unchanged'),
  ).toEqual([]);
  const record = { ...changed.record, trial: { of: 'foo', label: 'x', hosts: {}, until: 0 } };
  expect(() => planDeploy({ ...changed, record })).toThrow('`driver_opts` that may point to live data');
});

it('replaces all containers of a preview, so that none stays on the shared network', () => {
  const swap = { services: ['web'], kept: [], changed: [], asked: true };
  const base = input({ before: onBtrfs, after: onBtrfs, swap, containers: [running('web')] });
  const record = { ...base.record, trial: { of: 'foo', label: 'x', hosts: {}, until: 0 } };
  expect(ids(planDeploy({ ...base, record }))).toContain('stop@n1');
});
