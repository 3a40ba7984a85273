import { describe, expect, test } from 'vitest';
import { authenticateCaller, nextTokenExpiry, parseAccessData } from '../../../src/access/authenticate.ts';
import { hashTokenSecret, makeToken, readToken } from '../../../src/access/token.ts';
import { createCaCertificate } from '../../support/ca-certificate.ts';

const now = Date.parse('2026-03-01T10:00:00Z');
const pem = await createCaCertificate();
const issued = makeToken(pem);
const hash = issued.hash;
const other = makeToken(pem);

const accessData = parseAccessData({
  users: {
    '': '',
    anna: '{"role": "viewer"}',
    bert: '{"role": "operator", "blocked": true}',
    gone: '{"role": "viewer", "blocked": true, "removed": true}',
    agency: '{"role": "tenant", "limits": {"repositories": ["git.example.com/agency/*"]}}',
    bare: '{"role": "tenant"}',
    broken: '{"role": "king"}',
  },
  tokens: {
    [issued.id]: JSON.stringify({ user: 'agency', hash, until: '2026-03-01T10:00:01.000Z' }),
    aaaaaaaaaaaa: '{}',
  },
});

const operator = (name: string) =>
  authenticateCaller(accessData, { certificate: { name, role: 'operator' } }, now);

describe('certificate authentication', () => {
  test('grants an operator certificate the admin role, unless a user has its name', () => {
    expect(operator('carl')).toMatchObject({ name: 'carl', role: 'admin' });
    expect(operator('anna')).toMatchObject({ name: 'anna', role: 'viewer' });
    expect(operator('agency')).toMatchObject({
      role: 'tenant',
      tenant: { name: 'agency', limits: { repositories: ['git.example.com/agency/*'], domains: [] } },
    });
    expect(operator('bare').tenant?.limits).toEqual({ repositories: [], domains: [], nodes: [] });
  });

  test('denies a user who is blocked, removed or unreadable', () => {
    expect(() => operator('bert')).toThrow('bert is blocked.');
    expect(() => operator('gone')).toThrow('gone is no longer a user of this cluster');
    expect(() => operator('broken')).toThrow('Access is denied for broken');
  });

  test('always accepts a node certificate, even before the users are loaded', () => {
    const credentials = { certificate: { name: 'bert', role: 'peer' } };
    expect(authenticateCaller(accessData, credentials, now)).toMatchObject({ name: 'bert', role: 'peer' });
    expect(authenticateCaller(undefined, credentials, now)).toMatchObject({ role: 'peer' });
    expect(() =>
      authenticateCaller(undefined, { certificate: { name: 'carl', role: 'operator' } }, now),
    ).toThrow('has not read the users from Consul yet');
  });
});

describe('token authentication', () => {
  const authenticate = (text: string, at = now) => authenticateCaller(accessData, { token: text }, at);

  test("authenticates the token's user, adds the token ID to the name, and reports its expiry", () => {
    expect(authenticate(issued.text)).toMatchObject({
      name: `agency (token ${issued.id})`,
      user: 'agency',
      tokenId: issued.id,
      role: 'tenant',
      tenant: { name: 'agency' },
    });
    expect(nextTokenExpiry(accessData, now)).toBe(now + 1_000);
    expect(nextTokenExpiry(accessData, now + 1_000)).toBeUndefined();
  });

  test('rejects a token that has expired, was revoked or has the wrong secret', () => {
    expect(() => authenticate(issued.text, now + 1_000)).toThrow(
      `The token ${issued.id} expired on 2026-03-01T10:00:01.000Z.`,
    );
    expect(() => authenticate(other.text)).toThrow(`The token ${other.id} is not valid`);
    const { secret } = readToken(other.text);
    const wrong = parseAccessData({
      users: { agency: '{"role": "admin"}' },
      tokens: { [issued.id]: JSON.stringify({ user: 'agency', hash: hashTokenSecret(secret) }) },
    });
    expect(() => authenticateCaller(wrong, { token: issued.text }, now)).toThrow('is not valid');
  });

  test.each([
    ['blocked', '{"role": "tenant", "blocked": true}', 'agency is blocked'],
    ['removed', '{"role": "tenant", "removed": true}', 'agency is no longer a user'],
    ['unknown', undefined, 'agency is no longer a user'],
  ])('rejects the token of a user who is %s', (_, agency, message) => {
    const tokens = { [issued.id]: JSON.stringify({ user: 'agency', hash }) };
    const data = parseAccessData({ users: agency === undefined ? {} : { agency }, tokens });
    expect(() => authenticateCaller(data, { token: issued.text }, now)).toThrow(message);
  });
});

describe('a name that differs from a user only in case', () => {
  const withSession = (user: string, users: Record<string, string>) => {
    const token = JSON.stringify({ user, hash, session: { role: 'admin' } });
    return authenticateCaller(
      parseAccessData({ users, tokens: { [issued.id]: token } }),
      { token: issued.text },
      now,
    );
  };
  const blocked = '{"role": "viewer", "blocked": true}';

  test('gets the role and the limits of that user in a session', () => {
    expect(withSession('Agency', { agency: '{"role": "tenant"}' })).toMatchObject({
      user: 'agency',
      role: 'tenant',
      tenant: { name: 'agency' },
    });
  });

  test.each([
    ['is blocked', { anna: blocked }, 'anna is blocked.'],
    ['is blocked, even if the exact name is a user', { anna: blocked, Anna: '{"role": "admin"}' }, 'blocked'],
    ['was removed', { anna: '{"role": "viewer", "removed": true}' }, 'is no longer a user of this cluster'],
    ['is unreadable', { anna: '{' }, 'Access is denied for anna'],
    [
      'is ambiguous',
      { anna: '{"role": "viewer"}', ANNA: '{"role": "admin"}' },
      'The name Anna matches several users: anna, ANNA.',
    ],
  ])('is denied in a session if that user %s', (_, users, message) => {
    expect(() => withSession('Anna', users)).toThrow(message);
  });

  test('is not affected by a removed user if the exact name is a user', () => {
    const users = {
      Anna: '{"role": "operator"}',
      anna: '{"role": "viewer", "blocked": true, "removed": true}',
    };
    expect(withSession('Anna', users).role).toBe('operator');
  });

  test('is denied in a certificate if that user is blocked or removed', () => {
    expect(() => operator('Bert')).toThrow('bert is blocked.');
    expect(() => operator('GONE')).toThrow('gone is no longer a user of this cluster.');
  });
});
