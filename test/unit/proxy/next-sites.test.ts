import { expect, it } from 'vitest';
import { formatHold, type HoldState } from '../../../src/app/hold.ts';
import { recordedAppsIn, recordOf, viewOf } from '../../../src/cluster/view.ts';
import { withNextSites } from '../../../src/proxy/cutover/next-sites.ts';
import { withHoldsOfRenamedApps } from '../../../src/proxy/cutover/renamed-apps.ts';

const record = (master: string, domain: string, haproxy = {}) =>
  JSON.stringify({ repo_url: 'r', branch: 'b', master, domains: [domain], haproxy });
const PORTS = { ssh: { frontend: { mode: 'tcp', bind: ['*:2222'] }, backends: [] } };
const NEXT = record('n2', 'next.test', PORTS);

/** Returns the record that the proxies get for a hold at index 5 and a record at `recordIndex`. */
function routed(state: HoldState, recordIndex?: number, next = NEXT) {
  const hold = formatHold({ node: 'n2', from: 'n1', operation: 'o', state, next });
  const view = viewOf({
    apps: recordIndex ? [{ key: 'app/shop', value: record('n1', 'old.test'), modifyIndex: recordIndex }] : [],
    holds: [{ key: 'covey/hold/shop', value: hold, modifyIndex: 5 }],
    maintenance: [],
    members: [],
  });
  return recordOf(withNextSites(view), 'shop');
}

it.each(['held', 'open'] as const)(
  'routes the next sites, but no ports, until the record arrives (%s)',
  (state) => {
    expect(routed(state)).toMatchObject({ master: 'n2', domains: ['next.test'] });
    expect(routed(state)?.haproxy).toEqual({});
    expect(routed(state, 3)).toMatchObject({ master: 'n1', domains: ['next.test'] });
  },
);

it('routes the record after a commit or an undo, and if the next one is unreadable', () => {
  for (const found of [
    routed('open', 5),
    routed('returning', 3),
    routed('returned', 3),
    routed('held', 3, '{'),
  ])
    expect(found?.domains).toEqual(['old.test']);
  expect(routed('returned')).toBeUndefined();
});

it.each([
  ['before the destroyed marker and the end of the hold', 'held', ['shop', 'store'], 'o'],
  ['before the destroyed marker', 'open', ['shop', 'store'], 'o'],
  ['with the destroyed marker', 'open', ['store'], 'o'],
  ['and was deployed again', 'open', ['store'], 'later'],
] as const)('routes a site only once if the renamed record has arrived %s', (_, state, names, deployId) => {
  const shop = { ...JSON.parse(record('n1', 'shop.test')), deploy_id: 'first' };
  const formerNames = [{ name: 'shop', until: 1 }];
  const next = { ...shop, deploy_id: 'o', previous_deploy_id: 'first', former_names: formerNames };
  const records = { shop, store: { ...next, deploy_id: deployId } };
  const hold = formatHold({ node: 'n1', from: 'n1', operation: 'o', state, next: JSON.stringify(next) });
  const view = viewOf({
    apps: names.map((name) => ({ key: `app/${name}`, value: JSON.stringify(records[name]), modifyIndex: 3 })),
    holds: [{ key: 'covey/hold/shop', value: hold, modifyIndex: 5 }],
    maintenance: [],
    members: [],
  });
  const apps = recordedAppsIn(withHoldsOfRenamedApps(withNextSites(view)));
  expect(apps.filter((app) => app.record.domains.length > 0).map(({ name }) => name)).toEqual(['store']);
});
