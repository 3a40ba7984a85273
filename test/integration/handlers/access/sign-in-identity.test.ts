import { expect, test } from 'vitest';
import { kv } from '../../../support/consul-fixture.ts';
import { company, startNode, useIdentityProvider } from './login-node.ts';

useIdentityProvider();

type Node = Awaited<ReturnType<typeof startNode>>;

/** Signs in with the account `sub`, which has these claims. Returns "NAME ROLE", or the error. */
async function signIn(node: Node, sub: string, name: string, groups: string[] = []): Promise<string> {
  company.claims.set(sub, { preferred_username: name, groups });
  const { reply, error } = await node.signIn(sub);
  if (error) return `${error.message} ${error.hint}`;
  await expect.poll(() => node.ask('WhoAmI', {}, reply.token)).toHaveProperty('reply');
  const caller = (await node.ask('WhoAmI', {}, reply.token)).reply;
  return `${caller.name} ${caller.role}`;
}

test('a blocked user is denied under another spelling, and after a rename at the provider', async () => {
  await kv.put('covey/users/anna.meier', '{"role": "viewer", "blocked": true}');
  const node = await startNode();
  expect(await signIn(node, 'a', 'Anna.Meier', ['admins'])).toContain('anna.meier is blocked.');
  expect(await signIn(node, 'a', 'anna.schmidt', ['admins'])).toContain('anna.meier is blocked.');
  expect(await kv.list('covey/tokens/')).toEqual([]);
});

test('a user keeps their role after a rename, and an account that reuses the name is denied', async () => {
  await kv.put('covey/users/bob', '{"role": "admin"}');
  const node = await startNode();
  expect(await signIn(node, 'first', 'bob')).toBe('bob admin');
  // An older peer rewrites the whole user record, with only the fields that it supports.
  await kv.put('covey/users/bob', '{"role": "admin", "blocked": false, "by": "alice"}');
  expect(await signIn(node, 'second', 'Bob', ['devs'])).toContain('is bound to another account');
  expect(await signIn(node, 'first', 'robert')).toBe('bob admin');
});

test('only one of two accounts gets a name that both claim at once on two nodes', async () => {
  const [one, other] = [await startNode(), await startNode()];
  const results = await Promise.all([signIn(one, 'x', 'kim', ['devs']), signIn(other, 'y', 'Kim', ['devs'])]);
  expect(results.filter((result) => /^kim viewer$/i.test(result))).toHaveLength(1);
  expect(results.filter((result) => result.includes('is bound to another account'))).toHaveLength(1);
});

test('the error for an account without a role lists the groups that the provider sent', async () => {
  const node = await startNode();
  expect(await signIn(node, 'd', 'dora', ['/admins'])).toContain('The provider sent these groups: "/admins"');
});
