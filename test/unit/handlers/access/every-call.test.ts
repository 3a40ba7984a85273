import { describe, expect, test } from 'vitest';
import { readPeople } from '../../../../src/access/recognise.ts';
import { RULES } from '../../../../src/access/rules.ts';
import { makeToken } from '../../../../src/access/token.ts';
import { guard } from '../../../../src/handlers/access/guard.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import { clusterService, requestAbout } from '../../../support/messages.ts';
import { authority } from '../../../support/people.ts';
import { callBy, foreign, guarded, own, records } from '../../../support/tenants.ts';

const calls = clusterService.methodsArray.map(({ name }) => name);

const appOf = (name: keyof typeof records) => {
  const { repo_url: repo, branch } = records[name];
  return { name, repo, branch };
};
const requestOf = (call: string, app: keyof typeof records) => {
  const { resolvedRequestType } = clusterService.methods[call] ?? {};
  if (!resolvedRequestType) throw new Error(`${call} takes nothing`);
  return requestAbout(resolvedRequestType, appOf(app));
};

/** What each role may call. A new method is refused to all but admins until it stands here. */
const reads = [
  ...['Apps', 'App', 'Nodes', 'Status', 'Watch', 'Logs', 'Volumes', 'Snapshots', 'Releases', 'History'],
  ...['Events', 'Records', 'Doctor', 'RootCertificate', 'WhoAmI', 'Loads', 'Traffic', 'Steps'],
  ...['Backups', 'BackupStore', 'Outdated'],
];
const decides = [
  'Users',
  'SetUser',
  'RemoveUser',
  'BindUser',
  'Tokens',
  'MakeToken',
  'RemoveToken',
  'RestoreCluster',
];
const may: Record<string, readonly string[]> = {
  monitor: ['Status', 'WhoAmI'],
  viewer: reads,
  operator: calls.filter((call) => !decides.includes(call)),
};
/** What a tenant may call that is about no app. */
const general = ['Apps', 'Nodes', 'Status', 'Events', 'RootCertificate', 'WhoAmI'];
/** What it may call about its own. */
const about = [
  ...['Deploy', 'Destroy', 'Rollback', 'Maintenance', 'Snapshot', 'Restore', 'Clone', 'Migrate', 'Plan'],
  ...['Follow', 'Push'],
  ...['Traffic', 'Steps', 'Outdated'],
  ...['Exec', 'Files', 'Logs', 'App', 'Releases', 'Snapshots', 'Volumes', 'Watch', 'History', 'Render'],
  ...['Secrets', 'SetSecret', 'RemoveSecret'],
];

test('each call of the proto file has a rule, and one without stops the peer', () => {
  expect(Object.keys(RULES).toSorted()).toEqual(calls.toSorted());
  const methods = { ...clusterMethods, Invented: { requestStream: false, responseStream: false } };
  const { cluster } = guarded();
  expect(() => guard(cluster, { methods } as unknown as Parameters<typeof guard>[1])).toThrow(
    'No access rule is defined for the call Invented.',
  );
});

describe.each(calls)('%s', (call) => {
  const request = requestOf(call, foreign[0]);

  test.each(Object.keys(may))('by the role %s', async (role) => {
    const peer = guarded();
    const asked = callBy(role, peer, call, request);
    if (may[role]?.includes(call)) {
      await asked;
      expect(peer.called).toHaveLength(1);
    } else {
      await expect(asked).rejects.toMatchObject({
        code: 'denied',
        message: expect.stringMatching(
          new RegExp(`^${role} has the role ${role} and may not .+ This requires the role `),
        ),
        hint: expect.stringContaining(`covey user set ${role} --role`),
      });
      expect(peer.called).toEqual([]);
    }
  });

  test('by a tenant, about an app of somebody else', async () => {
    const peer = guarded();
    const asked = callBy('agency', peer, call, request);
    if (general.includes(call)) {
      await asked;
      return;
    }
    const code = about.includes(call) ? (/Deploy|Plan|Push/.test(call) ? /conflict/ : /not-found/) : /denied/;
    await expect(asked).rejects.toMatchObject({ code: expect.stringMatching(code) });
    expect(peer.called).toEqual([]);
  });

  test('by a tenant, about its own app', async () => {
    const peer = guarded();
    const asked = callBy('agency', peer, call, requestOf(call, own));
    if (!general.includes(call) && !about.includes(call)) {
      await expect(asked).rejects.toMatchObject({ code: 'denied' });
      return;
    }
    await asked;
    expect(peer.called).toHaveLength(1);
  });

  test('with rights that have ended', async () => {
    const { id, text, hash } = token;
    const past = '2020-01-01T00:00:00.000Z';
    const known = readPeople({
      users: { blocked: '{"role": "admin", "blocked": true}', admin: '{"role": "admin"}' },
      tokens: { [id]: JSON.stringify({ user: 'admin', hash, until: past }) },
    });
    const peer = guarded();
    for (const shown of ['blocked', { token: text }])
      await expect(callBy(shown, peer, call, request, known)).rejects.toMatchObject({ code: 'denied' });
    expect(peer.called).toEqual([]);
  });

  test('by an admin and by a node', async () => {
    const peer = guarded();
    await callBy('somebody', peer, call, request);
    await callBy({ certificate: { name: 'n1', role: 'peer' } }, peer, call, request);
    expect(peer.called).toHaveLength(2);
  });
});

const token = makeToken(await authority());
