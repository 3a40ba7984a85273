import { expect, test } from 'vitest';
import { parseAccessData } from '../../../../src/access/authenticate.ts';
import { createTenantView, type TenantViewApp } from '../../../../src/access/tenant-view.ts';
import { redactForTenant } from '../../../../src/handlers/access/guard.ts';
import { callAs, foreignApps, guardedCluster, limits } from '../../../support/tenants.ts';

const OWN_REPO = 'https://git.example.com/agency/wiki';
const wiki = {
  repo_url: 'covey://apps/wiki',
  branch: 'covey-up',
  owner: 'agency',
  master: 'n1',
  settings: { source: { kind: 'git', repo: OWN_REPO, branch: 'main' } },
};
const keys = { 'app/wiki': JSON.stringify(wiki), 'covey/left/former': 'rival' };
const upload = { upload: 'a'.repeat(40), repo: '', branch: '' };
const nodes = { master: '', slave: '' };
const up = { ...nodes, app: 'news', source: { upload: '', repo: OWN_REPO, branch: 'main' }, adopt: false };
const deploy = { ...nodes, repo: wiki.repo_url, branch: wiki.branch, trial: null };
const mayPush = { repositories: ['covey:*'] };

function callAsTenant(call: string, request: object, changedLimits: object) {
  const user = { role: 'tenant', limits: { ...limits, apps: 3, ...changedLimits } };
  const access = parseAccessData({ users: { agency: JSON.stringify(user) }, tokens: {} });
  const peer = guardedCluster({}, { keys });
  return { peer, result: callAs('agency', peer, call, request, access) };
}

test.each([
  ['create an app from an allowed repository', 'Up', up, {}],
  ['upload if they may push', 'Up', { ...up, source: upload }, mayPush],
  ['send an upload if they may push', 'Push', { start: { ...deploy, repo: 'covey://apps/news' } }, mayPush],
  ['change their app at the app limit', 'Up', { ...up, app: 'wiki', source: null }, { apps: 2 }],
  ['move their app by its address', 'Deploy', { ...deploy, master: 'n2' }, {}],
  ['preview their app', 'Deploy', { ...deploy, branch: 'cart', trial: { of: 'wiki' } }, {}],
])('a tenant may %s', async (_, call, request, changedLimits) => {
  const { peer, result } = callAsTenant(call, request, changedLimits);
  await result;
  expect(peer.called).toHaveLength(1);
});

test.each([
  ['Up', { ...up, source: upload }, {}, 'may not upload a directory'],
  ['Plan', { up: { ...up, source: upload } }, {}, 'may not upload a directory'],
  ['Up', up, mayPush, `may not deploy from ${OWN_REPO}`],
  ['Up', { ...up, app: 'wiki', source: null }, mayPush, `may not deploy from ${OWN_REPO}`],
  ['Deploy', deploy, mayPush, `may not deploy from ${OWN_REPO}`],
  ['Up', { ...up, slave: 'n3' }, {}, 'may not use the node n3'],
  ['Up', up, { apps: 2 }, 'has reached the app limit'],
  ['Up', { ...up, app: foreignApps[0] }, {}, 'is already taken'],
  ['Up', { ...up, app: 'for-mer' }, {}, 'is already taken'],
  ['Up', { ...up, app: foreignApps[1], source: null, adopt: true }, {}, 'There is no app'],
])("a tenant's %s request is rejected (%#)", async (call, request, changedLimits, message) => {
  const { peer, result } = callAsTenant(call, request, changedLimits);
  await expect(result).rejects.toThrow(message);
  expect(peer.called).toEqual([]);
});

const appOf = (name: string, owner: string, service: string): TenantViewApp => ({
  name,
  owner,
  project: name,
  repo: `covey://apps/${name}`,
  source: `https://git.example.com/${owner}/${name}`,
  master: 'n1',
  slave: undefined,
  volumes: [`${name}_data`],
  containers: { [service]: `${name}-${service}-1` },
});
const foreign = ['live', 'db', 'bank'].map((name) => appOf(name, 'rival', 'web'));
const view = createTenantView('agency', { apps: [appOf('wiki', 'agency', 'db'), ...foreign], nodes: [] });

test.each([
  ['The domain belongs to bank.', 'The domain belongs to another app.'],
  ['bank: bank-web-1 uses bank_data', 'another app: another app uses another app'],
  ['from https://git.example.com/rival/bank', 'from another repository'],
  ['https://bank.agency.example and bank-news.agency.example'],
  ['Cannot write to ./bank or /srv/bank/files.'],
  ['db is unhealthy, see wiki-db-1'],
  ['The service bank has no port.'],
])("another owner's plain app name is hidden only if it refers to that app: %s", (text, shown = text) => {
  expect(view.redact(text)).toBe(shown);
});

test("another owner's plain app name does not change values or the summary", () => {
  const summary = { needs: ['the network bank'], services: [{ name: 'bank', image: 'bank' }] };
  const reply = { state: 'live', subject: 'bank', plan: { summary } };
  expect(redactForTenant(reply, view)).toEqual({ ...reply, subject: 'another app' });
});

test("a tenant's own settings are shown even if another owner's volume has the same name", () => {
  const own = { ...appOf('wiki', 'agency', 'db'), settings: { paths: [{ path: './media', use: 'data' }] } };
  const other = { ...appOf('bank', 'rival', 'web'), volumes: ['media'] };
  const reply = { paths: own.settings.paths };
  expect(redactForTenant(reply, createTenantView('agency', { apps: [own, other], nodes: [] }))).toEqual(
    reply,
  );
});
