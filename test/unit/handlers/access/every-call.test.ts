import { describe, expect, test } from 'vitest';
import { parseAccessData } from '../../../../src/access/authenticate.ts';
import { makeToken } from '../../../../src/access/token.ts';
import { guardClusterHandlers } from '../../../../src/handlers/access/guard.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import { ACCESS_RULES } from '../../../support/access-rules.ts';
import { createCaCertificate } from '../../../support/ca-certificate.ts';
import { clusterService, requestForApp } from '../../../support/messages.ts';
import { callAs, foreignApps, guardedCluster, ownApp, records } from '../../../support/tenants.ts';

const calls = clusterService.methodsArray.map(({ name }) => name);

const appOf = (name: keyof typeof records) => {
  const { repo_url: repo, branch } = records[name];
  return { name, repo, branch };
};
const requestOf = (call: string, app: keyof typeof records) => {
  const { resolvedRequestType } = clusterService.methods[call] ?? {};
  if (!resolvedRequestType) throw new Error(`${call} takes nothing`);
  return requestForApp(resolvedRequestType, appOf(app));
};

/**
 * The calls that each role may make. A new call must be added here unless only operators and admins
 * may make it.
 */
const viewerCalls = [
  'Dns',
  'FloatingIp',
  'Failover',
  'Describe',
  ...['Apps', 'App', 'Nodes', 'Status', 'Watch', 'Logs', 'Volumes', 'Snapshots', 'Releases', 'History'],
  ...[
    'Events',
    'Records',
    'Doctor',
    'RootCertificate',
    'SiteCertificates',
    'CheckDomain',
    'WhoAmI',
    'Loads',
    'Usage',
    'Traffic',
    'Steps',
  ],
  ...['Backups', 'BackupStore', 'Outdated', 'Settings', 'BaseDomain', 'Config', 'OpenSite', 'PreviousLogs'],
  ...['SearchLogs', 'Requests'],
  ...['Catalog', 'Template', 'TemplateLogos'],
];
const adminCalls = [
  'SetConfig',
  'SetDns',
  'SetFloatingIp',
  'Users',
  'SetUser',
  'RemoveUser',
  'BindUser',
  'Tokens',
  'MakeToken',
  'RemoveToken',
  'RestoreCluster',
  'RecoverCluster',
  'PeerLog',
];
const allowedCalls: Record<string, readonly string[]> = {
  monitor: ['Status', 'WhoAmI'],
  viewer: viewerCalls,
  operator: calls.filter((call) => !adminCalls.includes(call)),
};
/** The calls that a tenant may make and that target no app. */
const tenantGeneralCalls = [
  ...['Apps', 'Nodes', 'Status', 'Events', 'RootCertificate', 'WhoAmI', 'BaseDomain', 'Usage'],
  ...['Catalog', 'TemplateLogos'],
  // The handler compares the owner, because the app may have no record.
  ...['PreviousLogs', 'DeleteSnapshots'],
  // The handler compares the owner of the host.
  'CheckDomain',
];
/** The calls that a tenant may make for their own apps. */
const tenantAppCalls = [
  ...['Deploy', 'Destroy', 'Rollback', 'Maintenance', 'Snapshot', 'Restore', 'Clone', 'Migrate', 'Plan'],
  ...['Stop', 'Start', 'Restart'],
  ...['Follow', 'Push', 'Up', 'Settings', 'Rename', 'Link', 'Block'],
  ...['Traffic', 'Steps', 'Outdated', 'ScheduleUpdates', 'SiteCertificates', 'Template'],
  ...['Protect', 'OpenSite', 'Failover', 'SetFailover', 'TestFailover', 'ScheduleFailoverTest'],
  ...['ChangeSource', 'RestoreInto', 'OpenMoment', 'ReleaseChanges'],
  ...['CopyIn', 'CopyOut'],
  ...['ImportImage', 'ImportData', 'ImportTools'],
  ...['Exec', 'Files', 'Logs', 'App', 'Releases', 'Snapshots', 'Volumes', 'Watch', 'History', 'Render'],
  ...['Run', 'PortForward', 'ForwardConnection', 'SearchLogs', 'Requests'],
  ...['Secrets', 'SetSecret', 'RemoveSecret'],
  ...['Describe', 'Reveal', 'ExportProject', 'ExportData'],
];

test('every call in the proto file has an access rule, and the guard rejects a call without one', () => {
  expect(Object.keys(ACCESS_RULES).toSorted()).toEqual(calls.toSorted());
  const methods = { ...clusterMethods, Invented: { requestStream: false, responseStream: false } };
  const { cluster } = guardedCluster();
  expect(() =>
    guardClusterHandlers(cluster, { rules: ACCESS_RULES, methods } as unknown as Parameters<
      typeof guardClusterHandlers
    >[1]),
  ).toThrow('No access rule is defined for the call Invented.');
});

describe.each(calls)('%s', (call) => {
  const request = requestOf(call, foreignApps[0]);

  test.each(Object.keys(allowedCalls))('is allowed or denied according to the role %s', async (role) => {
    const peer = guardedCluster();
    const result = callAs(role, peer, call, request);
    if (allowedCalls[role]?.includes(call)) {
      await result;
      expect(peer.called).toHaveLength(1);
    } else {
      await expect(result).rejects.toMatchObject({
        code: 'denied',
        message: expect.stringMatching(
          new RegExp(`^${role} has the role ${role} and may not .+ This requires the role `),
        ),
        hint: expect.stringContaining(`covey user set ${role} --role`),
      });
      expect(peer.called).toEqual([]);
    }
  });

  test("is rejected if a tenant targets another user's app", async () => {
    const peer = guardedCluster();
    const result = callAs('agency', peer, call, request);
    if (tenantGeneralCalls.includes(call)) {
      await result;
      return;
    }
    const code = tenantAppCalls.includes(call)
      ? /Deploy|Plan|Push|^Up$|^ImportImage$/.test(call)
        ? /conflict/
        : /not-found/
      : /denied/;
    await expect(result).rejects.toMatchObject({ code: expect.stringMatching(code) });
    expect(peer.called).toEqual([]);
  });

  test("is allowed for a tenant's own app only if it is a tenant call", async () => {
    const peer = guardedCluster();
    const result = callAs('agency', peer, call, requestOf(call, ownApp));
    if (!tenantGeneralCalls.includes(call) && !tenantAppCalls.includes(call)) {
      await expect(result).rejects.toMatchObject({ code: 'denied' });
      return;
    }
    await result;
    expect(peer.called).toHaveLength(1);
  });

  test('is allowed for a site user only if the sign-in needs it', async () => {
    const users = { ben: '{"role": "site-user", "sites": ["wiki.example.com"]}' };
    const peer = guardedCluster();
    const result = callAs('ben', peer, call, request, parseAccessData({ users, tokens: {} }));
    const isAllowed = ['WhoAmI', 'OpenSite'].includes(call);
    if (isAllowed) await result;
    else await expect(result).rejects.toMatchObject({ code: 'denied' });
    expect(peer.called).toHaveLength(isAllowed ? 1 : 0);
  });

  test('is denied for a blocked user and for an expired token', async () => {
    const { id, text, hash } = token;
    const past = '2020-01-01T00:00:00.000Z';
    const accessData = parseAccessData({
      users: { blocked: '{"role": "admin", "blocked": true}', admin: '{"role": "admin"}' },
      tokens: { [id]: JSON.stringify({ user: 'admin', hash, until: past }) },
    });
    const peer = guardedCluster();
    for (const credentials of ['blocked', { token: text }])
      await expect(callAs(credentials, peer, call, request, accessData)).rejects.toMatchObject({
        code: 'denied',
      });
    expect(peer.called).toEqual([]);
  });

  test('is allowed for an admin and for a node', async () => {
    const peer = guardedCluster();
    await callAs('somebody', peer, call, request);
    await callAs({ certificate: { name: 'n1', role: 'peer' } }, peer, call, request);
    expect(peer.called).toHaveLength(2);
  });
});

const token = makeToken(await createCaCertificate());
