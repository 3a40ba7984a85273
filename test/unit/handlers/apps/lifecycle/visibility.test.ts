import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../../src/app/record.ts';
import { stopForRelease } from '../../../../../src/app/stopped.ts';
import { appStateText } from '../../../../../src/cli/status/apps.ts';
import { localServiceStates, withExitReason } from '../../../../../src/cluster/services.ts';
import type { App__Output as App } from '../../../../../src/generated/covey/v1/App.ts';
import { unfinishedImportNotices } from '../../../../../src/handlers/apps/lifecycle/problems.ts';
import { appHealthState } from '../../../../../src/handlers/status/outages.ts';
import { runtimeProblems } from '../../../../../src/handlers/status/status.ts';
import { createAppPartsBuilder } from '../../../../../src/proxy/app-parts.ts';
import { renderCaddyPart } from '../../../../../src/render/caddy.ts';
import {
  APP,
  container,
  eventsBetween,
  member,
  node,
  record,
  viewOf,
} from '../../events/detect/observations.ts';

const ct = { web: 'shop-web-1', api: 'shop-api-1' };
const whole = { by: 'alice', at: 1 };
const apiOnly = { ...whole, services: ['api'] };
const appWith = (fields: object) => ({
  name: APP,
  index: 1,
  record: parseRecord(APP, record({ ct, ...fields })),
});
const killed = { state: 'exited', health: 'unhealthy', down: true };

describe('the status of an app', () => {
  it.each([
    ['is stopped if the whole app is', { stopped: whole }, killed, 'stopped', [], []],
    ['is live if the other services run', { stopped: apiOnly }, {}, 'live', [], ['web']],
    [
      'is degraded if another service is down',
      { stopped: apiOnly },
      { state: 'exited', down: true },
      'degraded',
      ['service-down'],
      ['web'],
    ],
    [
      'ignores the quorum of a stopped service',
      {
        stopped: whole,
        balanced: { nodes: ['node1', 'node2'], services: ['api'], quorum: ['api'], hosts: [] },
      },
      killed,
      'stopped',
      [],
      [],
    ],
  ])('%s', (_, fields, web, state, reasons, measured) => {
    const app = appWith(fields);
    const containers = [container(web), container({ ...killed, service: 'api', name: 'shop-api-1' })].map(
      (each) => withExitReason(each, app.record),
    );
    const nodes = [node('node1', { containers }), node('node2')];
    const health = {
      nodes,
      members: [member('node1'), member('node2')],
      isConsulReachable: true,
      hasLeader: true,
    };
    expect(appHealthState(app, health)).toBe(state);
    expect(runtimeProblems({ readable: [app], unreadable: [] }, nodes).map(({ reason }) => reason)).toEqual(
      reasons,
    );
    expect(localServiceStates('node1', [app], containers).map(({ service }) => service)).toEqual(measured);
  });

  it('has a notice during an import, and none after a stop', () => {
    const importing = appWith({ stopped: whole, importing: { source: 'root@old:/srv/shop' } });
    expect(unfinishedImportNotices([importing, appWith({ stopped: whole })])).toMatchObject([
      { reason: 'import-unfinished', severity: 'notice', app: APP },
    ]);
  });

  it.each([
    [{ state: 'stopped', stopped: { services: [] } }, 'stopped'],
    [{ state: 'stopped', maintenance: true }, 'stopped, maintenance'],
    [{ state: 'stopped', importing: 'root@old:/srv/shop' }, 'importing'],
    [{ state: 'live', stopped: { services: ['api'] } }, 'live, api stopped'],
  ])('%j is shown as "%s"', (app, text) => {
    expect(appStateText(app as unknown as App)).toBe(text);
  });
});

it('a stop and a start are events, and the stopped container has not died', () => {
  const running = {
    view: viewOf({ [APP]: [record({ ct }), 1] }),
    nodes: [node('node1', { containers: [container()] })],
  };
  const stopped = {
    view: viewOf({ [APP]: [record({ ct, stopped: whole }), 2] }),
    nodes: [node('node1', { containers: [container({ state: 'exited', stopped: true })] })],
  };
  expect(eventsBetween(running, stopped)).toEqual([`app.stopped ${APP} node1`]);
  expect(eventsBetween(stopped, running)).toEqual([
    `app.started ${APP} node1`,
    `container.started ${APP} node1`,
  ]);
});

it.each([
  ['nothing is stopped', undefined, ['shop-web-1', 'shop-api-1']],
  ['one service is stopped', apiOnly, ['shop-web-1']],
  ['the app is stopped', whole, []],
])('if %s, only the sites of running services have an upstream', (_, stopped, upstreams) => {
  const caddyfile = Object.entries(ct)
    .map(([service, name]) => `https://${service}.example.com {\n\treverse_proxy ${name}:80\n}\n`)
    .join('');
  const settings = { internalCa: true };
  const partsOf = createAppPartsBuilder({
    node: 'node1',
    settings,
    caddyText: () => '',
    haproxyText: () => '',
  });
  const view = { apps: [appWith({ caddyfile, stopped })], maintenance: new Set<string>(), members: [] };
  const part = partsOf(view, { caddy: new Map(), haproxy: new Map() }).caddy.get(APP);
  const text = part && 'value' in part ? renderCaddyPart(part.value, settings) : '';
  expect([...new Set(text.match(/shop-\w+-1/g))]).toEqual(upstreams);
  expect(text.match(/status 503/g)?.length ?? 0).toBe(2 - upstreams.length);
});

it.each([
  ['the whole app stays stopped with any services', whole, { blog: 'b' }, whole],
  ['a service stays stopped', apiOnly, ct, apiOnly],
  ['the stop of a removed service is forgotten', apiOnly, { web: 'w' }, null],
])('after a deploy, %s', (_, stopped, services, expected) => {
  expect(stopForRelease({ stopped, ct: services })).toEqual(expected);
});
