import { describe, expect, test } from 'vitest';
import type { MigrateRequest__Output as MigrateRequest } from '../../../src/generated/covey/v1/MigrateRequest.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { covey, peerArgs, plan, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

describe('covey migrate', () => {
  async function startMigratePeer() {
    const requests: MigrateRequest[] = [];
    const served = await startFakePeer({
      async *Migrate(request) {
        requests.push(request);
        yield {
          plan: {
            ...plan,
            operation: 'migrate',
            warningDetails: [{ message: 'q_db gets what p_db holds.' }],
          },
        };
        if (!request.planOnly)
          yield { outcome: { app: 'q', generation: 7, snapshots: ['q_db@x@+before-migrate'] } };
      },
    });
    return { served, requests };
  }
  const named = (name: string) => ({ name, repo: '', branch: '' });
  const baseRequest = {
    source: named('p'),
    target: named('q'),
    noUpdate: false,
    wait: false,
    planOnly: false,
  };

  test('sends all options, and prints the safety snapshot', async () => {
    const { served, requests } = await startMigratePeer();
    const options = ['--no-update', '--wait', '--yes', '--request-id', 'r1'];
    const { stdout, exitCode } = await covey(['app', 'migrate', 'p', 'q', ...options, ...peerArgs(served)]);
    expect([exitCode, stdout.split('\n').at(-1)]).toEqual([0, 'saved snapshot q_db@x@+before-migrate']);
    expect(requests).toEqual([{ ...baseRequest, noUpdate: true, wait: true, requestId: 'r1' }]);
  });

  test('accepts REPO#BRANCH for both apps, and prints the plan with --plan', async () => {
    const { served, requests } = await startMigratePeer();
    const apps = ['https://h/shop.git#p', 'https://h/shop.git#feature/q#1'];
    const { stdout } = await covey(['app', 'migrate', ...apps, '--plan', ...peerArgs(served)]);
    expect(stdout).toContain('warning: q_db gets what p_db holds.');
    const refOf = (branch: string) => ({ name: '', repo: 'https://h/shop.git', branch });
    const source = refOf('p');
    const target = refOf('feature/q#1');
    expect(requests).toEqual([{ ...baseRequest, source, target, planOnly: true, requestId: '' }]);
  });

  test('fails without a terminal unless --yes is passed', async () => {
    const { served, requests } = await startMigratePeer();
    expect(await covey(['app', 'migrate', 'p', 'q', ...peerArgs(served)])).toMatchObject({
      exitCode: 65,
      stderr: expect.stringMatching(/Cannot ask for confirmation/),
    });
    expect(requests).toEqual([]);
  });
});

test('if copying the data fails, a preview still follows its branch and the hint shows how to copy it', async () => {
  const calls: string[] = [];
  const served = await startFakePeer({
    Apps: async () => ({
      apps: [{ name: 'shop', repo: 'r', branch: 'b', master: 'n', volumes: ['shop_db'] }],
    }),
    async *Deploy() {
      calls.push('Deploy');
      yield { outcome: { app: 'shop_cart.11111' } };
    },
    Follow: async ({ app }) => {
      calls.push(`Follow ${app}`);
      return {};
    },
    async *Migrate() {
      calls.push('Migrate');
      yield {};
      throw new CoveyError('locked', 'shop is being deployed');
    },
  });
  const { exitCode, stderr } = await covey(['app', 'preview', 'shop', 'cart', ...peerArgs(served)]);
  expect(calls).toEqual(['Deploy', 'Follow shop_cart.11111', 'Migrate']);
  expect(stderr).toContain(
    'Preview shop_cart.11111 is running, but copying the data of shop failed: shop is being deployed',
  );
  expect(stderr).toContain('Run `covey app migrate shop shop_cart.11111` to copy the data.');
  expect(exitCode).toBe(75);
});
