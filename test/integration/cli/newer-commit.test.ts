import { describe, expect, test } from 'vitest';
import type { App } from '../../../src/generated/covey/v1/App.ts';
import type { DeployRequest__Output as DeployRequest } from '../../../src/generated/covey/v1/DeployRequest.ts';
import type { Plan } from '../../../src/generated/covey/v1/Plan.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createWarning, warningFields } from '../../../src/lib/warnings.ts';
import { nodeLoad } from '../../support/node-load.ts';
import {
  covey,
  coveyOnTerminal,
  deployProgress,
  peerArgs,
  startFakePeer,
  useCertificates,
} from './run-cli.ts';

useCertificates();

const RUNNING = '1a2b3c4d5e'.repeat(4);
const NEWER = { commit: '9f8e7d6c5b'.repeat(4), runningCommit: RUNNING };
const EQUAL = { commit: RUNNING, runningCommit: RUNNING };
const SHOP_IS_BEHIND = 'shop runs 1a2b3c4d5e, but the branch main is at 9f8e7d6c5b.';
const DECLINED = 'Nothing was moved. To move the running commit, add `--same-commit`.';

/** Starts a peer with one app on node1 for each plan. The dry run of an app without a plan fails. */
async function startPeer(plans: Record<string, Plan | undefined>, fields: Record<string, App> = {}) {
  const apps = Object.keys(plans).map((name) => ({
    name,
    repo: `covey:${name}`,
    branch: 'main',
    master: 'node1',
    ...fields[name],
  }));
  const nodes = ['node1', 'node2', 'node3'].map((name) => ({
    name,
    state: 'alive',
    version: '1',
    load: nodeLoad(),
  }));
  const planned: string[] = [];
  const moved: Record<string, DeployRequest> = {};
  const cordoned: string[] = [];
  const served = await startFakePeer({
    Apps: async () => ({ apps }),
    Nodes: async () => ({ nodes }),
    Plan: async () => ({}),
    WithdrawTraffic: async () => ({}),
    async Cordon({ node }) {
      cordoned.push(node);
      return {};
    },
    async *Deploy(request) {
      const name = request.repo.replace('covey:', '');
      if (!request.planOnly) {
        moved[name] = request;
        return yield* deployProgress;
      }
      planned.push(name);
      const plan = plans[name];
      if (plan === undefined) throw new CoveyError('unavailable', 'The git server is unreachable.');
      yield { plan };
    },
  });
  const peer = peerArgs(served);
  const answer = (input: string, ...args: string[]) => coveyOnTerminal([...args, ...peer], { input });
  return { planned, moved, cordoned, peer, answer };
}

describe('covey move', () => {
  const MOVE = ['move', 'shop', '--to', 'node2'];

  test('moves nothing if the user declines a newer commit', async () => {
    const { moved, answer } = await startPeer({ shop: NEWER });
    const { stdout, exitCode } = await answer('\n', ...MOVE);
    expect(stdout).toContain(`${SHOP_IS_BEHIND} Move shop and deploy that commit? [y/N]`);
    expect(stdout).toContain(DECLINED);
    expect({ exitCode, moved }).toEqual({ exitCode: 0, moved: {} });
  });

  test('deploys a confirmed commit, without taking the answer as consent to lose writes', async () => {
    const warnings = warningFields([createWarning('unprotected-writes', { message: 'Data is lost.' })]);
    const { moved, answer } = await startPeer({ shop: { ...NEWER, ...warnings } });
    expect(await answer('y\n', ...MOVE)).toMatchObject({ exitCode: 0 });
    expect(moved.shop).toMatchObject({ master: 'node2', sameCommit: false, discardWrites: false });
  });

  test('pins the running commit without a question if the branch has no other', async () => {
    const { moved, answer } = await startPeer({ shop: EQUAL });
    expect((await answer('', ...MOVE)).stdout).not.toContain('[y/N]');
    expect(moved.shop).toMatchObject({ sameCommit: true });
  });

  test("asks if the peer reports no commit, and names the branch of the app's source", async () => {
    const source = 'https://git.example.com/shop stable';
    const { moved, answer } = await startPeer({ shop: {} }, { shop: { source } });
    expect((await answer('n\n', ...MOVE)).stdout).toContain(
      'The branch stable of shop may have a newer commit.',
    );
    expect(moved).toEqual({});
  });

  test('fails with the error of the check', async () => {
    const { moved, answer } = await startPeer({ shop: undefined });
    expect(await answer('', ...MOVE)).toMatchObject({ exitCode: 69 });
    expect(moved).toEqual({});
  });

  test.each([
    ['--yes', [...MOVE, '--yes'], '', false],
    ['--json', [...MOVE, '--json'], '', false],
    ['--same-commit', [...MOVE, '--same-commit'], '', true],
    ['an uploaded app', MOVE, 'upload', false],
    ['a change of only the replica', ['move', 'shop', '--to', 'node1', '--no-replica'], '', true],
  ])('does not check with %s', async (_, args, source, sameCommit) => {
    const { planned, moved, answer } = await startPeer({ shop: NEWER }, { shop: { source } });
    await answer('', ...args);
    expect({ planned, moved }).toMatchObject({ planned: [], moved: { shop: { sameCommit } } });
  });

  test('deploys the newest commit without a terminal', async () => {
    const { planned, moved, peer } = await startPeer({ shop: NEWER });
    await covey([...MOVE, ...peer]);
    expect({ planned, moved }).toMatchObject({ planned: [], moved: { shop: { sameCommit: false } } });
  });
});

describe('covey node drain', () => {
  const DRAIN = ['node', 'drain', 'node1', '--replicas'];
  const startCluster = () =>
    startPeer(
      { shop: NEWER, blog: EQUAL, wiki: undefined, notes: NEWER, mail: NEWER },
      { notes: { source: 'upload' }, mail: { master: 'node2', slave: 'node1' } },
    );

  test('lists the newer commits, and changes nothing if the user declines', async () => {
    const { planned, moved, cordoned, answer } = await startCluster();
    const { stdout, exitCode } = await answer('n\n', ...DRAIN);
    expect(stdout.split(/\r?\n/).filter((line) => /branch|commit/.test(line))).toEqual([
      SHOP_IS_BEHIND,
      'The branch main of wiki may have a newer commit.',
      expect.stringContaining('Move these apps and deploy the newer commits? [y/N]'),
      DECLINED,
    ]);
    expect(planned).toEqual(['blog', 'shop', 'wiki']);
    expect({ exitCode, moved, cordoned }).toEqual({ exitCode: 0, moved: {}, cordoned: [] });
  });

  test('deploys the newest commit of only the listed apps', async () => {
    const { moved, answer } = await startCluster();
    expect(await answer('y\n', ...DRAIN)).toMatchObject({ exitCode: 0 });
    const pinned = Object.entries(moved).map(([name, { sameCommit }]) => [name, sameCommit]);
    expect(Object.fromEntries(pinned)).toEqual({
      shop: false,
      wiki: false,
      blog: true,
      notes: true,
      mail: true,
    });
  });

  test('deploys the newest commits without a check with --yes', async () => {
    const { planned, moved, answer } = await startCluster();
    await answer('', ...DRAIN, '--yes');
    expect({ planned, moved }).toMatchObject({ planned: [], moved: { blog: { sameCommit: false } } });
  });
});
