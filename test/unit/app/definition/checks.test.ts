import { describe, expect, it } from 'vitest';
import { appChecksOf, parseCheckUrls } from '../../../../src/app/definition/checks.ts';
import { parseRecord } from '../../../../src/app/record.ts';

describe('CONSUL_CHECK_URLS', () => {
  it.each<[string, string, string[]]>([
    [
      'JSON',
      '["http://a.example.com/ping", "https://b.example.com"]',
      ['http://a.example.com/ping', 'https://b.example.com'],
    ],
    [
      'YAML',
      '- http://a.example.com/ping\n- https://b.example.com:8443/x?y=1\n',
      ['http://a.example.com/ping', 'https://b.example.com:8443/x?y=1'],
    ],
    ['a single URL', 'http://a.example.com', ['http://a.example.com']],
    ['an empty list', '[]', []],
    ['only whitespace', ' \n', []],
    ['only a comment', '# none yet', []],
  ])('accepts %s', (_, text, urls) => {
    expect(parseCheckUrls(text)).toEqual(urls);
  });

  it.each([
    ['[', 'not valid YAML or JSON'],
    ['{"a": 1}', 'CONSUL_CHECK_URLS {"a":1}: it is not a valid URL'],
    ['[1]', 'CONSUL_CHECK_URLS 1: it is not a valid URL'],
    ['[a.example.com/ping]', 'it is not a valid URL'],
    ['["ftp://a.example.com"]', 'only http and https'],
    ['["http://a.example.com/ b"]', 'it contains whitespace'],
    ['["http://$CONTAINER:80/"]', 'cannot resolve container names'],
    ['[[http://a.example.com]]', 'it is not a valid URL'],
    ['["http://127.0.0.1:8500/v1/agent/self"]', 'port 8500 is reserved on the node for Consul'],
    ['["http://a.example.com:7702/metrics"]', 'port 7702 is reserved on the node'],
    ['["http://a.example.com\\\\@127.0.0.1:8500/"]', 'the address must be http'],
  ])('rejects %s with "%s"', (text, message) => {
    expect(() => parseCheckUrls(text)).toThrow(message);
  });

  it('reports all invalid URLs at once', () => {
    expect(() => parseCheckUrls('[a, "ftp://b", "http://good"]')).toThrow(/"a": .*; .*"ftp:\/\/b": /);
  });
});

describe('the checks of a record', () => {
  const record = (more: object) =>
    parseRecord(
      'foo',
      JSON.stringify({ repo_url: 'https://git.example.com/foo', branch: 'm', master: 'n1', ...more }),
    );

  it.each<[string, object, string[], string]>([
    ['are empty if it has no URLs', {}, [], ''],
    [
      "include site addresses in the original handler's format",
      { urls: 'http://a, https://a' },
      ['http://a', 'https://a'],
      '',
    ],
    [
      'include additional URLs without duplicates',
      { urls: 'http://a', check_urls: ['http://b/', 'http://a'] },
      ['http://a', 'http://b/'],
      '',
    ],
    ['include the service definition', { urls: 'http://a', service_json: '{}' }, ['http://a'], '{}'],
    [
      'omit site addresses with a port that the node reserves',
      { urls: 'http://a:8500, https://a:8443' },
      ['https://a:8443'],
      '',
    ],
    ['are empty if the fields are null', { check_urls: null, service_json: null }, [], ''],
  ])('%s', (_, more, urls, definition) => {
    expect(appChecksOf(record(more))).toEqual({ urls, definition });
  });
});
