import { describe, expect, it } from 'vitest';
import type { CliSession } from '../../../../src/cli/session.ts';
import { candidateApps, findUpTarget, placementRequestOf } from '../../../../src/cli/up/target.ts';

const pushed = (repo: string, branch: string) => ({
  name: `${repo}_${branch}.ddb14`,
  repo: `covey:${repo}`,
  branch,
  trial: null,
});
const named = { name: 'blog', repo: 'covey://apps/blog', branch: 'covey-up', trial: null };
const apps = [
  named,
  pushed('blog', 'main'),
  pushed('my_wiki', 'main'),
  pushed('shop', 'main'),
  pushed('shop', 'dev'),
];

it.each([
  ['blog', {}, ['blog']],
  ['my-wiki', {}, ['my_wiki_main.ddb14']],
  ['renamed', { repo: 'covey:my_wiki' }, ['my_wiki_main.ddb14']],
  ['shop', { branch: 'dev' }, ['shop_dev.ddb14']],
  ['shop', {}, ['shop_main.ddb14', 'shop_dev.ddb14']],
  ['shop-staging', {}, []],
  ['my', {}, []],
])('the name %s with the history %j may refer to %j', (name, history, expected) => {
  expect(candidateApps(name, history, apps).map((app) => app.name)).toEqual(expected);
});

it.each([
  [{}, { master: 'n1', slave: 'n2', noSlave: false }],
  [{ master: 'n2' }, { master: 'n2', slave: '', noSlave: false }],
  [{ slave: false as const }, { master: 'n1', slave: '', noSlave: true }],
])('the flags %j take precedence over the nodes in x-covey', (flags, expected) => {
  expect(placementRequestOf(flags, { master: 'n1', slave: 'n2' })).toEqual({
    ...expected,
    failover: '',
    durable: '',
  });
});

describe('after a rename', () => {
  const store = { ...named, name: 'store', formerNames: ['shop_main.ddb14', 'market'] };
  function findTarget(name: string, isExplicit: boolean, listed = [store]) {
    const connection = { call: async () => ({ apps: listed, hasSettings: true }) };
    return findUpTarget({ connection, json: true } as unknown as CliSession, { name, isExplicit }, {});
  }

  it.each(['market', 'shop'])('the former name %s creates no app without --name', async (name) => {
    await expect(findTarget(name, false)).rejects.toMatchObject({
      code: 'conflict',
      hint: expect.stringContaining('--name store'),
    });
  });

  it('--name creates a separate app with the former name', async () => {
    expect(await findTarget('market', true)).toEqual({ name: 'market' });
  });

  it('an app that has the former name now is deployed without --name', async () => {
    const market = { ...named, name: 'market', formerNames: [] };
    expect((await findTarget('market', false, [store, market])).existing?.app).toBe(market);
  });
});
