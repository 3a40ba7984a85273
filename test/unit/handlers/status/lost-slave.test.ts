import { expect, it } from 'vitest';
import { describeRelease } from '../../../../src/app/definition/describe.ts';
import { identify } from '../../../../src/app/identity.ts';
import { type AppRecord, formatRecord } from '../../../../src/app/record.ts';
import { nextRecord } from '../../../../src/handlers/apps/deploy/next-record.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { statusFrom } from '../../../support/status.ts';

const identity = identify('https://h/shop', 'main');
const { name, project } = identity;
const config = { services: { web: {} } };
const release = describeRelease({ config, project, commit: 'c', driver: 'ours', hasUpdateScript: false });

interface Deploy {
  master: string;
  slave?: string;
  losesSlave?: boolean;
  declinesSlave?: boolean;
}

/** Returns the problems of a healthy cluster after these deploys of one app. */
async function problemsAfter(...deploys: Deploy[]) {
  let record: AppRecord | undefined;
  for (const { master: node, slave = '', ...kind } of deploys) {
    const master = { name: node, address: '10.0.0.1', state: 'alive', server: true } as const;
    const existing = record && { name, record, index: 1 };
    record = nextRecord({ identity, release, master, slave, existing, deployId: 'd', members: [], ...kind });
  }
  const containers = [{ app: name, service: 'web', state: 'running' }];
  const nodes = ['n1', 'n2', 'n3'].map((node) => ({ name: node, reachable: true, containers }));
  const memory = fakeMemory({ nodes, records: { [name]: formatRecord(record as AppRecord) } });
  return (await statusFrom(memory)).problems;
}

const replicated = { master: 'n1', slave: 'n2' };
const takeover = { master: 'n2', losesSlave: true };

it('a failover that leaves an app without its slave is a problem, with both ways to clear it', async () => {
  const deploy = 'covey app deploy https://h/shop main --same-commit';
  expect(await problemsAfter(replicated, takeover)).toEqual([
    `${name} has had no replica since its failover. Add a replica with \`${deploy} --replica NODE\`. ` +
      `To continue without one, run \`${deploy} --master n2\`.`,
  ]);
});

it.each([
  ['a redeploy', { master: 'n2' }],
  ['a move', { master: 'n3' }],
])('the problem remains after %s', async (_, deploy) => {
  expect(await problemsAfter(replicated, takeover, deploy)).toHaveLength(1);
});

it.each<[string, Deploy[]]>([
  ['the app never had a replica', [{ master: 'n1' }, takeover]],
  ['the failover names a new replica', [replicated, { ...takeover, slave: 'n3' }]],
  ['a later deploy names a replica', [replicated, takeover, { master: 'n2', slave: 'n1' }]],
  ['the operator declines a replica', [replicated, takeover, { master: 'n2', declinesSlave: true }]],
  [
    'the new replica is dropped later',
    [replicated, takeover, { master: 'n2', slave: 'n1' }, { master: 'n2' }],
  ],
])('there is no problem if %s', async (_, deploys) => {
  expect(await problemsAfter(...deploys)).toEqual([]);
});

it('the fix for an app with a source in its settings names the app instead of its address', async () => {
  const settings = { source: { kind: 'upload', commit: 'c' } };
  const record = {
    repo_url: 'covey://apps/shop',
    branch: 'covey-up',
    master: 'n2',
    slave_lost: true,
    settings,
  };
  const containers = [{ app: 'shop', service: 'web', state: 'running' }];
  const nodes = [{ name: 'n2', reachable: true, containers }];
  const { problems } = await statusFrom(fakeMemory({ nodes, records: { shop: JSON.stringify(record) } }));
  expect(problems).toEqual([expect.stringContaining('`covey move shop --to n2 --replica NODE`')]);
});
