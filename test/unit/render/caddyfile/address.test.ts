import { describe, expect, it } from 'vitest';
import {
  domainsOfSiteAddresses,
  formatSiteAddress,
  parseSiteAddress,
  siteAddresses,
  urlsOfSiteAddresses,
} from '../../../../src/render/caddyfile/address.ts';
import { word } from '../../../../src/render/caddyfile/ast.ts';
import { parseCaddyfile } from '../../../../src/render/caddyfile/parser.ts';

describe('site addresses', () => {
  it.each([
    ['http://Host.example.com', 'http://host.example.com'],
    ['https://host.example.com', 'https://host.example.com'],
    ['host.example.com', 'https://host.example.com'],
    ['host.example.com:80', 'http://host.example.com'],
    ['host.example.com:443', 'https://host.example.com'],
    ['host.example.com:8443', 'https://host.example.com:8443'],
    ['http://host:8080/path', 'http://host:8080/path'],
    ['https://host/', 'https://host'],
    ['HTTP://foo_bar.example.com', 'http://foo_bar.example.com'],
    ['https://büro.example.com', 'https://xn--bro-hoa.example.com'],
    ['http://[::1]:8080', 'http://[::1]:8080'],
    ['127.0.0.1', 'https://127.0.0.1'],
  ])('normalizes %s to %s', (text, expected) => {
    expect(formatSiteAddress(parseSiteAddress(word(text)))).toBe(expected);
  });

  it.each([
    [':80', 'matches every host'],
    ['*', 'matches every host'],
    ['https://', 'matches every host'],
    ['*.*.example.com', 'contains a wildcard'],
    ['a*.example.com', 'contains a wildcard'],
    ['a.*.example.com', 'contains a wildcard'],
    ['*.com', 'contains a wildcard'],
    ['*.0.0.1', 'contains a wildcard'],
    ['*.check.covey', 'covey reserves'],
    ['a.relay.covey', 'covey reserves'],
    ['{$HOST}', 'contains a placeholder'],
    ['ftp://a', 'has a scheme other than http:// or https://'],
    ['a:0', 'has the invalid port'],
    ['a:99999', 'has the invalid port'],
    ['a:8000-8010', 'has the invalid port'],
    ['https://a:80', 'cannot use https on port 80'],
    ['http://a:443', 'cannot use http on port 443'],
    ['a b', 'has the invalid hostname'],
    ['a..b', 'has the invalid hostname'],
    ['-a.example.com', 'has the invalid hostname'],
    ['a\nb', 'has the invalid hostname'],
    [`${'a'.repeat(64)}.example.com`, 'has the invalid hostname'],
  ])('rejects %s with its position', (text, message) => {
    expect(() => parseSiteAddress(word(text, { line: 3, column: 2 }))).toThrow(
      /^CADDYFILE line 3, column 2: the site address/,
    );
    expect(() => parseSiteAddress(word(text))).toThrow(message);
  });

  it('derives the urls and domains of a record', () => {
    const file = parseCaddyfile(
      'http://a.com, a.com, a.com:8443 {\n}\nhttp://b.com:8080/x {\n}\nHTTPS://A.com {\n}',
    );
    const addresses = siteAddresses(file);
    expect(urlsOfSiteAddresses(addresses)).toEqual([
      'http://a.com',
      'https://a.com',
      'https://a.com:8443',
      'http://b.com:8080/x',
    ]);
    expect(domainsOfSiteAddresses(addresses)).toEqual(['a.com', 'a.com:8443', 'b.com:8080']);
  });
});
