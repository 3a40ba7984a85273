import { describe, expect, it } from 'vitest';
import type { CaddyConfig } from '../../../../src/proxy/caddy/config-schema.ts';
import {
  internalIssuerMatcher,
  withInterimAndManaged,
  withInterimCertificates,
} from '../../../../src/proxy/certificates/interim.ts';

const internal = { module: 'internal' };
const acme = { module: 'acme', ca: 'https://acme.example.com/directory' };
const config = (tls: object): CaddyConfig => ({ apps: { http: { servers: {} }, tls } });

describe('detecting the internal issuer of a name', () => {
  it.each([
    [
      'matches an internal policy that lists the name',
      [{ subjects: ['x.org', 'a.org'], issuers: [internal] }],
      true,
    ],
    ['matches an internal policy for all names', [{ issuers: [internal] }], true],
    [
      'uses the first policy that covers the name',
      [{ subjects: ['a.org'], issuers: [acme] }, { issuers: [internal] }],
      false,
    ],
    ['matches a wildcard', [{ subjects: ['*.org'], issuers: [internal] }], true],
    [
      'does not match policies for subdomains',
      [{ subjects: ['*.a.org', 'b.a.org'], issuers: [internal] }],
      false,
    ],
    ['ignores case', [{ subjects: ['A.org'], issuers: [internal] }], true],
    ['does not match an ACME policy', [{ subjects: ['a.org'], issuers: [acme] }], false],
    [
      'does not match a policy with both issuers',
      [{ subjects: ['a.org'], issuers: [acme, internal] }],
      false,
    ],
    [
      'does not match another internal CA',
      [{ subjects: ['a.org'], issuers: [{ module: 'internal', ca: 'mine' }] }],
      false,
    ],
    ['does not match a policy with the default issuers', [{ subjects: ['a.org'] }], false],
    ['does not match if there are no policies', [], false],
  ])('%s', (_, policies, expected) => {
    expect(internalIssuerMatcher(config({ automation: { policies } }))('a.org')).toBe(expected);
  });

  it('compares internationalized names in their ASCII form', () => {
    const policies = [{ subjects: ['bücher.example', '*.bücher.example'], issuers: [internal] }];
    expect(internalIssuerMatcher(config({ automation: { policies } }))('xn--bcher-kva.example')).toBe(true);
    expect(internalIssuerMatcher(config({ automation: { policies } }))('*.xn--bcher-kva.example')).toBe(true);
  });

  it('does not match if the configuration has no TLS automation', () => {
    expect(internalIssuerMatcher({})('a.org')).toBe(false);
    expect(internalIssuerMatcher(config({}))('a.org')).toBe(false);
  });
});

describe('an interim certificate', () => {
  const interim = [{ name: 'a.org', certificate: 'chain\n', key: 'key' }];
  const original = config({
    certificates: { automate: ['a.org', 'b.org'], load_pem: ['other'], load_files: ['file'] },
    automation: { policies: [{ issuers: [internal] }] },
    session_tickets: { disabled: true },
  });
  const tls = ({ apps }: CaddyConfig) => apps?.tls as { certificates: object };
  const certificates = (of: CaddyConfig) => tls(of).certificates;

  it('is loaded with an extra certificate in its chain, and its name is no longer managed', () => {
    const changed = withInterimCertificates(original, interim, 'root');
    expect(certificates(changed)).toEqual({
      automate: ['b.org'],
      load_pem: ['other', { certificate: 'chain\nroot', key: 'key' }],
      load_files: ['file'],
    });
    expect(tls(changed)).toMatchObject({ session_tickets: { disabled: true } });
    expect(changed.apps?.http).toEqual({ servers: {} });
  });

  it('can stay loaded while Caddy obtains a managed certificate', () => {
    expect(certificates(withInterimAndManaged(original, interim, 'root'))).toEqual({
      automate: ['b.org', 'a.org'],
      load_pem: ['other', { certificate: 'chain\nroot', key: 'key' }],
      load_files: ['file'],
    });
    expect(certificates(withInterimAndManaged({}, interim, 'root'))).toMatchObject({ automate: ['a.org'] });
  });
});
