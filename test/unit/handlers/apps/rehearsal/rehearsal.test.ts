import { describe, expect, it } from 'vitest';
import { admitRehearsal } from '../../../../../src/handlers/apps/rehearsal/admit.ts';
import {
  recordPassedRehearsal,
  recordStartedRehearsal,
  withRehearsedRelease,
} from '../../../../../src/handlers/apps/rehearsal/rehearsed-release.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';

const { signal } = new AbortController();
const RECORD = { master: 'n1', slave: 'n2', deploy_id: 'd1', settings: {} };

describe('the node of a rehearsal', () => {
  function admit({ record = {}, spec = {}, live = ['n1', 'n2', 'n3'] }) {
    const warnings: string[] = [];
    const requested = {
      operation: { emit: ({ warningDetail }) => warnings.push(warningDetail.reason) },
      spec: { master: 'n1', slave: 'n2', data: { from: 'volumes' }, ...spec },
      settings: {},
      live,
    };
    const existing = { name: 'shop', record: { ...RECORD, ...record } };
    return { node: admitRehearsal(requested as never, existing as never), warnings };
  }

  it('is the slave', () => {
    expect(admit({})).toEqual({ node: 'n2', warnings: [] });
  });

  it('is the master, with a warning, if the app has no slave yet', () => {
    expect(admit({ record: { slave: null }, spec: { slave: 'n3' } })).toEqual({
      node: 'n1',
      warnings: ['rehearsal-on-master'],
    });
  });

  it.each([
    ['the request moves the app', { spec: { master: 'n3' } }, 'refused', 'moves the app'],
    ['the request changes the replica', { spec: { slave: 'n3' } }, 'refused', 'changes its replica'],
    ['update.sh would run', { spec: { update: true } }, 'refused', 'update.sh'],
    ['the app is a preview', { record: { trial: {} } }, 'refused', 'preview'],
    ['the replica is down', { live: ['n1', 'n3'], spec: { slave: 'n3' } }, 'unavailable', 'n2 is not alive'],
  ])('is not chosen if %s', (_, options, code, text) => {
    expect(() => admit(options)).toThrow(
      expect.objectContaining({ code, message: expect.stringContaining(text) }),
    );
  });
});

describe('a deploy with the ID of a rehearsal', () => {
  const images = { node: 'n1', ids: { web: 'sha256:1' }, services: { web: 'sha256:1' } };
  const release = { id: 'r1', by: 'alice', replaces: 'd1', commit: 'tested', images };

  async function resolveAfter(
    change: (kv: ReturnType<typeof fakeKv>) => Promise<unknown>,
    { record = {}, caller = {} } = {},
  ) {
    const kv = fakeKv();
    await recordStartedRehearsal(kv, 'shop', 'r1', signal);
    await change(kv);
    const request = { app: 'shop', by: 'bob', signal, ...caller };
    const requested = async () => ({ commit: '', images: null, master: 'n1' }) as never;
    const existing = { name: 'shop', record: { ...RECORD, ...record } };
    return withRehearsedRelease(kv, { rehearsalId: 'r1' }, request, requested)({ existing } as never);
  }
  const pass = (kv: ReturnType<typeof fakeKv>) => recordPassedRehearsal(kv, 'shop', release, signal);

  it('gets the tested commit and images', async () => {
    expect(await resolveAfter(pass)).toMatchObject({ commit: 'tested', images, hasTestedImages: true });
  });

  it('is refused if the rehearsal has not passed', async () => {
    await expect(resolveAfter(async () => undefined)).rejects.toMatchObject({ code: 'conflict' });
  });

  it('is refused if the app has been deployed since', async () => {
    const resolving = resolveAfter(pass, { record: { deploy_id: 'd2' } });
    await expect(resolving).rejects.toMatchObject({ code: 'conflict' });
  });

  it('is refused if another rehearsal started before it passed, and so removed its images', async () => {
    const resolving = resolveAfter(async (kv) => {
      await recordStartedRehearsal(kv, 'shop', 'r2', signal);
      await pass(kv);
    });
    await expect(resolving).rejects.toMatchObject({ code: 'conflict' });
  });

  it("is denied to a deploy token if it is another user's", async () => {
    const deployScope = { app: 'shop' };
    await expect(resolveAfter(pass, { caller: { deployScope } })).rejects.toMatchObject({ code: 'denied' });
    expect(await resolveAfter(pass, { caller: { deployScope, by: 'alice' } })).toMatchObject({ images });
  });
});
