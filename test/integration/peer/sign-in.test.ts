import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readToken } from '../../../src/access/token.ts';
import { kv } from '../../support/one-consul.ts';
import { company, folder, SITE, startNode, useCompany } from './login-node.ts';
import { startCompany } from './login-provider.ts';
import { node1 } from './server-clients.ts';

useCompany();

/** Nodes hear of a token a moment after it was made. */
const who = async ({ ask }: Awaited<ReturnType<typeof startNode>>, token: string) => {
  await expect.poll(() => ask('WhoAmI', {}, token)).toHaveProperty('reply');
  return (await ask('WhoAmI', {}, token)).reply;
};

test('who is a user comes in, begins at one node and ends at another, and is known to all', async () => {
  await kv.put('covey/users/anna', '{"role": "operator"}');
  const [one, other] = [await startNode(), await startNode()];
  expect(await one.ask('sign-in/ways')).toEqual({
    reply: { provider: new URL(company.issuer).host, sites: [SITE] },
  });
  const { url, kept } = await one.begin();
  const answer = await company.signIn(url, 'anna');
  expect(`${answer.origin}${answer.pathname}`).toBe(`${SITE}/signed-in`);
  const { reply } = await other.finish(answer, kept);
  // Her role is that of the cluster, whatever her groups are.
  for (const node of [one, other])
    expect(await who(node, reply.token)).toMatchObject({ name: 'anna', role: 'operator' });

  // What has signed out is gone everywhere, at once.
  expect(await one.ask('sign-out', {}, reply.token)).toEqual({ reply: {} });
  await expect
    .poll(() => other.ask('WhoAmI', {}, reply.token))
    .toMatchObject({ error: { message: expect.stringContaining('is not valid') } });
});

test('a code counts once, and for who has begun alone', async () => {
  await kv.put('covey/users/anna', '{"role": "operator"}');
  const { begin, finish } = await startNode();
  const { url, kept } = await begin();
  const answer = await company.signIn(url, 'anna');
  const refused = async (wrong: object, at = answer) => (await finish(at, { ...kept, ...wrong })).error;
  expect(await refused({ state: 'x' })).toMatchObject({
    code: 'denied',
    message: expect.stringMatching(/^Sign-in with \S+ failed: .*state/),
  });
  const iss = new URL(answer);
  iss.searchParams.set('iss', 'https://evil.example');
  expect(await refused({}, iss)).toMatchObject({ message: expect.stringContaining('"iss"') });
  const [second, third] = [await begin(), await begin()];
  const late = await company.signIn(second.url, 'anna');
  expect((await finish(late, { ...second.kept, nonce: 'x' })).error.message).toContain('"nonce"');
  const stolen = await company.signIn(third.url, 'anna');
  expect((await finish(stolen, { ...third.kept, verifier: kept.verifier })).error.message).toContain(
    'invalid_grant',
  );
  expect(await finish(answer, kept)).toHaveProperty('reply.token');
  expect((await finish(answer, kept)).error).toMatchObject({
    message: expect.stringContaining('failed: invalid_grant'),
    hint: 'Sign in again. Each attempt can be used only once and expires after a few minutes.',
  });
  expect((await kv.list('covey/tokens/')).length).toBe(1);
});

test('who is no user has the highest role of his groups, and else gets a sentence', async () => {
  const node = await startNode();
  const { reply } = await node.signIn('zoe');
  expect(await who(node, reply.token)).toMatchObject({ name: 'zoe', role: 'admin' });
  expect(await node.signIn('ben')).toMatchObject({
    error: {
      code: 'denied',
      message: 'You signed in as ben, but this cluster has no such user.',
      hint: expect.stringContaining('`covey user add ben --role ROLE`.'),
    },
  });
  // Who is blocked has no session any more, nor gets one.
  await kv.put('covey/users/zoe', '{"role": "viewer", "blocked": true}');
  await expect
    .poll(() => node.ask('WhoAmI', {}, reply.token))
    .toMatchObject({ error: { message: 'zoe is blocked.' } });
  expect(await node.signIn('zoe')).toMatchObject({ error: { message: 'zoe is blocked.' } });
});

test('a session ends, and goes from Consul with the next one', async () => {
  const node = await startNode({ COVEY_LOGIN_SESSION: '1500ms' });
  const { reply } = await node.signIn('zoe');
  expect(await who(node, reply.token)).toMatchObject({ name: 'zoe' });
  await expect
    .poll(() => node.ask('WhoAmI', {}, reply.token), { timeout: 5_000 })
    .toMatchObject({ error: { message: expect.stringContaining('expired on') } });
  await kv.put('covey/tokens/aaaaaaaaaaaa', '{"user": "anna", "hash": "x", "until": "2020-01-01T00:00:00Z"}');
  const next = await node.signIn('zoe');
  expect((await kv.list('covey/tokens/')).map(({ key }) => key).sort()).toEqual(
    ['aaaaaaaaaaaa', readToken(next.reply.token).id].map((id) => `covey/tokens/${id}`).sort(),
  );
});

test('nobody is led to a site that is not of the cluster', async () => {
  const { ask, begin } = await startNode();
  const site = 'https://evil.example';
  const refusal = {
    error: {
      code: 'refused',
      message: expect.stringContaining(`is not enabled for ${site}.`),
      hint: `Open ${SITE}. The setting \`login.sites\` lists the allowed addresses.`,
    },
  };
  expect(await ask('sign-in/begin', { site })).toMatchObject(refusal);
  const { kept } = await begin();
  expect(await ask('sign-in/finish', { site, query: 'code=x', kept })).toMatchObject(refusal);
  expect(await ask('sign-in/finish', { site: SITE, query: 'code=x' })).toHaveProperty('error');
});

test('what is wrong with the provider, or with the settings, is told', async () => {
  const messageOf = async (settings: Record<string, string>, name?: string) => {
    const node = await startNode(settings);
    const { error } = name ? await node.signIn(name) : await node.ask('sign-in/begin', { site: SITE });
    return error.message;
  };
  const gone = await startCompany(node1, { redirects: [SITE] });
  gone.close();
  expect(await messageOf({ COVEY_LOGIN_ISSUER: gone.issuer })).toContain(
    'Cannot reach the identity provider ',
  );
  const { port } = new URL(company.issuer);
  expect(await messageOf({ COVEY_LOGIN_ISSUER: `https://127.0.0.1:${port}` })).toContain(
    'is not a valid OpenID Connect provider',
  );
  expect(await messageOf({ COVEY_LOGIN_SECRET_FILE: '/nowhere' })).toContain(
    'Cannot read a file of the `login` settings',
  );
  await writeFile(join(folder, 'wrong'), 'wrong');
  expect(await messageOf({ COVEY_LOGIN_SECRET_FILE: join(folder, 'wrong') }, 'zoe')).toContain(
    'rejected the credentials of client covey.',
  );
});
