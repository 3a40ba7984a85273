import { describe, expect, it } from 'vitest';
import {
  certificateDirectoryOf,
  isSafeDirectoryName,
  MAX_CERTIFICATE_FILE_LENGTH,
  managedNameOf,
  validateReceivedCertificate,
} from '../../../../src/proxy/certificates/names.ts';

describe('certificateDirectoryOf', () => {
  it.each([
    ['shop.example.com', 'shop.example.com'],
    ['Shop.Example.COM', 'shop.example.com'],
    ['192.0.2.1', '192.0.2.1'],
    ['[2001:db8::1]', '2001-db8--1'],
    ['under_score.example.com', 'under_score.example.com'],
    ['../../etc', 'etc'],
  ])('maps %s to %s', (host, directory) => {
    expect(certificateDirectoryOf(host)).toBe(directory);
  });
});

describe('isSafeDirectoryName', () => {
  it.each([
    ['local', true],
    ['acme-v02.api.letsencrypt.org-directory', true],
    ['ca@example.com', true],
    ['', false],
    ['.', false],
    ['..', false],
    ['.hidden', false],
    ['a..b', false],
    ['a/b', false],
    ['a\\b', false],
    ['a\0b', false],
    ['a\nb', false],
    ['x'.repeat(254), false],
  ])('for %j returns %s', (name, expected) => {
    expect(isSafeDirectoryName(name)).toBe(expected);
  });
});

describe('validateReceivedCertificate', () => {
  const received = {
    issuer: 'local',
    host: 'a.example.com',
    certificate: 'c',
    key: 'secret',
    metadata: '{}',
  };
  const hosts = ['A.example.com', 'b.example.com'];

  it('accepts a certificate for a requested host', () => {
    expect(validateReceivedCertificate(received, hosts)).toBe(received);
  });

  it.each([
    ['for a host that was not requested', { host: 'c.example.com' }],
    ['with path traversal in the host', { host: '../a.example.com' }],
    ['with path traversal in the issuer', { issuer: '../../pki' }],
    ['with a slash in the issuer', { issuer: 'local/x' }],
    ['without a key', { key: '' }],
    ['with a file that is too long', { metadata: 'x'.repeat(MAX_CERTIFICATE_FILE_LENGTH + 1) }],
  ])('rejects a certificate %s, without revealing its content', (_, more) => {
    const wrong = { ...received, ...more };
    const where = JSON.stringify(`${wrong.issuer}/${wrong.host}`);
    const message = `Another node sent the certificate ${where}, which is invalid or was not requested.`;
    expect(() => validateReceivedCertificate(wrong, hosts)).toThrow(
      expect.objectContaining({ code: 'invalid', message }),
    );
    expect(message).not.toContain('secret');
  });
});

describe('managedNameOf', () => {
  it.each([
    ['{"sans":["a.example.com"],"issuer_data":null}', 'a.example.com'],
    ['{"sans":["*.example.com"]}', '*.example.com'],
    ['{"sans":["a.example.com","b.example.com"]}', undefined],
    ['{"sans":[]}', undefined],
    ['{}', undefined],
    ['half', undefined],
  ])('returns a name only if the metadata has exactly one: %s', (metadata, name) => {
    expect(managedNameOf({ metadata })).toBe(name);
  });
});
