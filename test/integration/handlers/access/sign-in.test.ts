import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readToken } from '../../../../src/access/token.ts';
import { kv } from '../../../support/consul-fixture.ts';
import { node1 } from '../../peer/server-clients.ts';
import { company, SITE, startNode, tempDir, useIdentityProvider } from './login-node.ts';
import { startIdentityProvider } from './login-provider.ts';

useIdentityProvider();

/**
 * Returns the WhoAmI reply for a token. It polls, because a new token takes a moment to reach the
 * nodes.
 */
const whoAmI = async ({ ask: callApi }: Awaited<ReturnType<typeof startNode>>, token: string) => {
  await expect.poll(() => callApi('WhoAmI', {}, token)).toHaveProperty('reply');
  return (await callApi('WhoAmI', {}, token)).reply;
};

test('a user starts a sign-in on one node, finishes it on another, and the token works on both', async () => {
  await kv.put('covey/users/anna', '{"role": "operator"}');
  const [one, other] = [await startNode(), await startNode()];
  expect(await one.ask('sign-in/ways')).toEqual({
    reply: { provider: new URL(company.issuer).host, sites: [SITE] },
  });
  const { url, kept: attempt } = await one.begin();
  const callbackUrl = await company.signIn(url, 'anna');
  expect(`${callbackUrl.origin}${callbackUrl.pathname}`).toBe(`${SITE}/signed-in`);
  const { reply } = await other.finish(callbackUrl, attempt);
  // The role stored in the cluster takes precedence over the user's groups.
  for (const node of [one, other])
    expect(await whoAmI(node, reply.token)).toMatchObject({ name: 'anna', role: 'operator' });

  // Signing out revokes the token on all nodes.
  expect(await one.ask('sign-out', {}, reply.token)).toEqual({ reply: {} });
  await expect
    .poll(() => other.ask('WhoAmI', {}, reply.token))
    .toMatchObject({ error: { message: expect.stringContaining('is not valid') } });
});

test("automatic deploys follow the groups of a person's last sign-in, and the current mapping", async () => {
  const node = await startNode({ COVEY_LOGIN_ROLES: '{"admins": "operator"}' });
  const roleOf = (roles = node.settings.roles) => {
    const zoe = { name: 'zoe', role: 'operator', from_groups: true };
    return node.access.authenticateDelegator(zoe, { ...node.settings, roles }).role;
  };
  const { token } = (await node.signIn('zoe')).reply;
  await whoAmI(node, token);
  expect(node.access.recognise({ token })).toMatchObject({ role: 'operator', fromGroups: true });
  await expect.poll(() => roleOf()).toBe('operator');
  expect(roleOf({ devs: 'viewer', others: 'operator' })).toBe('viewer');

  company.claims.set('zoe', { groups: ['interns'] });
  onTestFinished(() => void company.claims.delete('zoe'));
  expect(await node.signIn('zoe')).toHaveProperty('error');
  await vi.waitFor(() => expect(roleOf).toThrow('their groups granted none at their last sign-in'));
});

test('an authorization code works only once, and only for the attempt that requested it', async () => {
  await kv.put('covey/users/anna', '{"role": "operator"}');
  const { begin, finish } = await startNode();
  const { url, kept: attempt } = await begin();
  const callbackUrl = await company.signIn(url, 'anna');
  const finishWithError = async (overrides: object, callback = callbackUrl) =>
    (await finish(callback, { ...attempt, ...overrides })).error;
  expect(await finishWithError({ state: 'x' })).toMatchObject({
    code: 'denied',
    message: expect.stringMatching(/^Sign-in with \S+ failed: .*state/),
  });
  const iss = new URL(callbackUrl);
  iss.searchParams.set('iss', 'https://evil.example');
  expect(await finishWithError({}, iss)).toMatchObject({ message: expect.stringContaining('"iss"') });
  const [second, third] = [await begin(), await begin()];
  const late = await company.signIn(second.url, 'anna');
  expect((await finish(late, { ...second.kept, nonce: 'x' })).error.message).toContain('"nonce"');
  const stolen = await company.signIn(third.url, 'anna');
  expect((await finish(stolen, { ...third.kept, verifier: attempt.verifier })).error.message).toContain(
    'invalid_grant',
  );
  expect(await finish(callbackUrl, attempt)).toHaveProperty('reply.token');
  expect((await finish(callbackUrl, attempt)).error).toMatchObject({
    message: expect.stringContaining('failed: invalid_grant'),
    hint: 'Sign in again. Each attempt can be used only once and expires after a few minutes.',
  });
  expect((await kv.list('covey/tokens/')).length).toBe(1);
});

test('an account that is not a user gets the highest role of its groups, or an error if there is none', async () => {
  const node = await startNode();
  const { reply } = await node.signIn('zoe');
  expect(await whoAmI(node, reply.token)).toMatchObject({ name: 'zoe', role: 'admin' });
  expect(await node.signIn('ben')).toMatchObject({
    error: {
      code: 'denied',
      message: 'You signed in as ben, but this cluster has no such user.',
      hint: expect.stringContaining('`covey user add ben --role ROLE`.'),
    },
  });
  // A blocked user loses their session and cannot sign in again.
  await kv.put('covey/users/zoe', '{"role": "viewer", "blocked": true}');
  await expect
    .poll(() => node.ask('WhoAmI', {}, reply.token))
    .toMatchObject({ error: { message: 'zoe is blocked.' } });
  expect(await node.signIn('zoe')).toMatchObject({ error: { message: 'zoe is blocked.' } });
});

test('groups with sites make a site user, who can use nothing else of the web UI', async () => {
  const roles = { interns: ['wiki.example.com'], '*': ['news.example.com'], devs: 'viewer' };
  const node = await startNode({
    COVEY_LOGIN_ROLES: JSON.stringify(roles),
    COVEY_LOGIN_SCOPES: 'openid profile email groups',
  });
  const profile = { email: 'ben@example.com', email_verified: true, name: 'Ben\r\nMüller' };
  company.claims.set('ben', profile);
  onTestFinished(() => void company.claims.delete('ben'));
  const { token } = (await node.signIn('ben')).reply;
  const sites = ['news.example.com', 'wiki.example.com'];
  expect(await whoAmI(node, token)).toMatchObject({ role: 'site-user', sites, email: profile.email });
  expect(node.access.authenticateTokenId(readToken(token).id)).toMatchObject({
    sites,
    fullName: 'Ben Müller',
  });
  for (const path of ['Apps', 'live', 'InspectSource', 'upload-chunk', 'begin'])
    expect(await node.ask(path, {}, token)).toMatchObject({ error: { code: 'denied' } });
  expect(await whoAmI(node, (await node.signIn('anna')).reply.token)).toMatchObject({ role: 'viewer' });

  company.claims.set('ben', { ...profile, email_verified: false });
  expect(await whoAmI(node, (await node.signIn('ben')).reply.token)).toMatchObject({ email: '' });
  // A user's own sites and address replace those from the provider.
  const user = { role: 'site-user', sites: ['shop.example.com'], email: 'b@example.org' };
  await kv.put('covey/users/ben', JSON.stringify(user));
  await expect.poll(() => whoAmI(node, token)).toMatchObject(user);
});

test('a session expires and is deleted from Consul at the next sign-in', async () => {
  const node = await startNode({ COVEY_LOGIN_SESSION: '1500ms' });
  const { reply } = await node.signIn('zoe');
  expect(await whoAmI(node, reply.token)).toMatchObject({ name: 'zoe' });
  await expect
    .poll(() => node.ask('WhoAmI', {}, reply.token), { timeout: 5_000 })
    .toMatchObject({ error: { message: expect.stringContaining('expired on') } });
  await kv.put('covey/tokens/aaaaaaaaaaaa', '{"user": "anna", "hash": "x", "until": "2020-01-01T00:00:00Z"}');
  const next = await node.signIn('zoe');
  expect((await kv.list('covey/tokens/')).map(({ key }) => key).sort()).toEqual(
    ['aaaaaaaaaaaa', readToken(next.reply.token).id].map((id) => `covey/tokens/${id}`).sort(),
  );
});

test('rejects a sign-in for a site that is not listed in `login.sites`', async () => {
  const { ask: callApi, begin } = await startNode();
  const site = 'https://evil.example';
  const rejection = {
    error: {
      code: 'refused',
      message: expect.stringContaining(`is not enabled for ${site}.`),
      hint: `Open ${SITE}. The setting \`login.sites\` lists the allowed addresses.`,
    },
  };
  expect(await callApi('sign-in/begin', { site })).toMatchObject(rejection);
  const { kept: attempt } = await begin();
  expect(await callApi('sign-in/finish', { site, query: 'code=x', kept: attempt })).toMatchObject(rejection);
  expect(await callApi('sign-in/finish', { site: SITE, query: 'code=x' })).toHaveProperty('error');
});

test('reports an unreachable or invalid provider, an unreadable secret file and a wrong client secret', async () => {
  const messageOf = async (settings: Record<string, string>, name?: string) => {
    const node = await startNode(settings);
    const { error } = name ? await node.signIn(name) : await node.ask('sign-in/begin', { site: SITE });
    return error.message;
  };
  const stoppedProvider = await startIdentityProvider(node1, { redirects: [SITE] });
  stoppedProvider.close();
  expect(await messageOf({ COVEY_LOGIN_ISSUER: stoppedProvider.issuer })).toContain(
    'Cannot reach the identity provider ',
  );
  const { port } = new URL(company.issuer);
  expect(await messageOf({ COVEY_LOGIN_ISSUER: `https://127.0.0.1:${port}` })).toContain(
    'is not a valid OpenID Connect provider',
  );
  expect(await messageOf({ COVEY_LOGIN_SECRET_FILE: '/nowhere' })).toContain(
    'Cannot read a file of the `login` settings',
  );
  await writeFile(join(tempDir, 'wrong'), 'wrong');
  expect(await messageOf({ COVEY_LOGIN_SECRET_FILE: join(tempDir, 'wrong') }, 'zoe')).toContain(
    'rejected the credentials of client covey.',
  );
});
