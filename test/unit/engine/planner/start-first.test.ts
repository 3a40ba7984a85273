import { describe, expect, it } from 'vitest';
import type { AppRecord } from '../../../../src/app/record.ts';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import { warningTexts, withReason } from '../../../support/warnings.ts';
import { type App, actionOf, type Case, full, identity, ids, input, plan, record, running } from './cases.ts';

const SITE = 'foo.example.com {\n reverse_proxy foo-web-1:8080\n}';
const app: App = { master: 'n1', caddyfile: SITE };
const web = running('web');
const swap = { services: ['web'], kept: [], changed: [], asked: false };
const startFirst: Case = { before: app, after: app, containers: [web], swap };

describe('a release without data', () => {
  it('starts next to the previous release, which is retired after the commit', () => {
    const planned = plan(startFirst);
    expect(ids(planned)).toEqual([
      ...['build@n1', 'check@n1', 'beside@n1', 'health@n1', 'register@n1', 'stand-in@n1'],
      ...['commit@n4', 'acknowledge@n4', 'retire@n1', 'clear@n1'],
    ]);
    const { project, name } = identity;
    const old = ['old-web'];
    expect(actionOf(planned, 'beside@n1')).toMatchObject({ project, old });
    expect(actionOf(planned, 'health@n1')).toMatchObject({ except: old });
    const { ct } = record(app, 'new');
    expect(actionOf(planned, 'stand-in@n1')).toEqual({ kind: 'stand-in', name, project, old, ct, index: 5 });
    expect(actionOf(planned, 'retire@n1')).toEqual({ kind: 'retire', name, project, old, ct, index: 5 });
    expect(planned.steps.find(({ id }) => id === 'retire@n1')?.afterCommit).toBe(true);
  });

  it.each([
    ['a second container of a running service', { web: 'foo-web-1' }, { web: 2 }],
    ['one container of a renamed service', { site: 'foo-site-1' }, { site: 1 }],
  ])('starts %s', (_, containers, scale) => {
    const from = input(startFirst);
    const services = Object.keys(containers);
    const planned = planDeploy({ ...from, release: { ...from.release, swap: { ...swap, services } } });
    expect(actionOf(planned, 'beside@n1')).toMatchObject({ scale });
  });

  it.each<[string, Case]>([
    ['it is the first release', { after: app, swap }],
    ['the app moves', { ...startFirst, after: { ...app, master: 'n2' } }],
    ['its services must not run twice', { ...startFirst, swap: null }],
    ['the previous release has data', { ...startFirst, before: { ...app, volumes: ['d'] } }],
    ['it adds a volume', { ...startFirst, after: { ...app, volumes: ['d'] } }],
    ['the app is in maintenance', { ...startFirst, inMaintenance: true }],
    ['update.sh runs', { ...startFirst, update: true }],
    ['an old container is stopped or has data', { ...startFirst, containers: [{ ...web, spare: false }] }],
    ['there is no old container', { ...startFirst, containers: [] }],
    ['a service has several old containers', { ...startFirst, containers: [web, { ...web, id: 'more' }] }],
    ['an old container has another name', { ...startFirst, containers: [{ ...web, name: 'foo-web-7' }] }],
    [
      'a site reaches its container over TLS',
      { ...startFirst, after: { ...app, caddyfile: SITE.replace('foo-web-1', 'https://foo-web-1') } },
    ],
  ])('does not use start-first if %s', (_, each) => {
    expect(ids(plan(each))).not.toContain('beside@n1');
    expect(ids(plan(each)).some((id) => id.startsWith('start@'))).toBe(true);
  });
});

describe('a service without data in a release with data', () => {
  const data: App = { ...app, volumes: ['d'] };
  const db = running('db', { spare: false, imageId: 'sha256:db' });
  const partial: Case = {
    before: data,
    after: data,
    containers: [{ ...web, imageId: 'sha256:old' }, db],
    swap: { ...swap, kept: ['db'], asked: true },
  };

  it.each([
    ['sha256:db', true],
    ['sha256:pulled', false],
  ])('if the service with data gets the image %s, start-first is %s', (image, isStartFirst) => {
    const prepared = { ids: { web: 'sha256:new', db: image }, origins: {} };
    const planned = planDeploy({ ...input(partial), prepared });
    expect(ids(planned).includes('beside@n1')).toBe(isStartFirst);
    expect(actionOf(planned, 'build@n1')).toMatchObject({ ids: { db: image } });
  });

  it('does not use start-first in an update, which gives the other services newer images', () => {
    const planned = planDeploy({ ...input(partial), newest: true });
    expect(ids(planned)).not.toContain('beside@n1');
    expect(actionOf(planned, 'build@n1')).toMatchObject({ newest: true });
    expect(warningTexts(planned.warnings).join()).toContain(
      'for web, because the other services get newer images',
    );
    expect(ids(planDeploy({ ...input(startFirst), newest: true }))).toContain('beside@n1');
  });

  it('starts next to its old container after a snapshot if the other services are unchanged', () => {
    const planned = plan(partial);
    expect(ids(planned)).toEqual([
      ...['build@n1', 'check@n1', 'keep@n1', 'beside@n1', 'health@n1', 'register@n1'],
      ...['stand-in@n1', 'commit@n4', 'acknowledge@n4', 'retire@n1', 'clear@n1'],
    ]);
    // The release keeps the image of the running db, and only builds web.
    expect(actionOf(planned, 'build@n1')).toMatchObject({ services: ['web'], ids: { db: 'sha256:db' } });
    expect(planned.sources?.images).toBe('build@n1');
    expect(actionOf(planned, 'keep@n1')).toMatchObject({ volumes: full(['d']) });
    // Even if the deploy fails, the existing containers stay.
    expect(actionOf(planned, 'beside@n1')).toMatchObject({ old: ['old-web', 'old-db'], scale: { web: 2 } });
    expect(actionOf(planned, 'health@n1')).toMatchObject({ except: ['old-web', 'old-db'] });
    expect(actionOf(planned, 'retire@n1')).toMatchObject({ old: ['old-web'], ct: { web: 'foo-web-1' } });
    expect(planned.sources?.data).toEqual({ from: 'keep@n1', snapshots: {} });
  });

  it('also retires the container of a removed service', () => {
    const planned = plan({ ...partial, containers: [web, db, running('old')] });
    expect(actionOf(planned, 'retire@n1')).toMatchObject({ old: ['old-web', 'old-old'] });
  });

  const requestedSwap = { ...swap, kept: ['db'], asked: true };
  const withTwoVolumes = { ...data, volumes: ['d', 'e'] };
  const tls = { ...data, caddyfile: SITE.replace('foo-web-1', 'https://foo-web-1') };
  it.each<[string, Case]>([
    ['db may change too', { ...partial, swap: { ...requestedSwap, changed: ['db'] } }],
    ['db is not running or must be recreated', { ...partial, containers: [web] }],
    [
      'db is not running or must be recreated',
      { ...partial, containers: [web, running('db', { lasting: false })] },
    ],
    ['the running containers cannot be replaced side by side', { ...partial, containers: [db] }],
    [
      'the running containers cannot be replaced side by side',
      { ...partial, containers: [web, db, running('old', { spare: false })] },
    ],
    ["the app's volumes change", { ...partial, after: withTwoVolumes }],
    ["the app's volumes change", { ...partial, after: app }],
    ["the app's volumes change", { ...partial, held: [] }],
    ['a site does not use plain HTTP to reach its container', { ...partial, after: tls }],
    ['update.sh runs', { ...partial, update: true }],
  ])('stops the app, with a warning only if start-first was requested, because %s', (reason, each) => {
    const planned = plan(each);
    expect(ids(planned)).not.toContain('beside@n1');
    const warning = `The app is stopped for this deploy. Start-first is not possible for web, because ${reason}.`;
    expect(warningTexts(planned.warnings)).toContain(warning);
    const { warnings } = plan({ ...each, swap: { ...(each.swap ?? requestedSwap), asked: false } });
    expect(withReason(warnings, 'start-first-unavailable')).toEqual([]);
  });

  it.each<[string, Case]>([
    ['moves', { ...partial, after: { ...data, master: 'n2' } }],
    ['is in maintenance', { ...partial, inMaintenance: true }],
    ['is new', { after: data, swap: requestedSwap, update: true }],
  ])('neither uses start-first nor warns if the app %s', (_, each) => {
    const planned = plan(each);
    expect(ids(planned)).not.toContain('beside@n1');
    expect(withReason(planned.warnings, 'start-first-unavailable')).toEqual([]);
  });

  it.each<[string, Partial<AppRecord>]>([
    ['the app uses HAPROXY', { haproxy: { git: {} } }],
    ['the app runs on several nodes', { balanced: { nodes: ['n1', 'n2'], services: ['web'], hosts: [] } }],
  ])('warns that start-first is unavailable because %s', (reason, more) => {
    const from = input(partial);
    const planned = planDeploy({ ...from, record: { ...from.record, ...more } });
    expect(warningTexts(planned.warnings).join('\n')).toContain(`because ${reason}.`);
  });
});
