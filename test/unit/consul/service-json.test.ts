import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  describeServiceChecks,
  parseServiceJson,
  scopeServiceToApp,
} from '../../../src/consul/registration.ts';
import { assertServiceJson } from '../../../src/consul/service-rules.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

describe('a service.json', () => {
  it.each([
    ['plain', '{"name": "foo"}'],
    ['wrapped', '{"service": {"name": "foo"}}'],
    ['API', '{"Name": "foo", "ID": "foo"}'],
  ])('is parsed in the %s form', (_, text) => {
    expect(parseServiceJson(text)).toEqual({ id: 'foo', name: 'foo', body: { id: 'foo', name: 'foo' } });
  });

  it('retains unrecognized Consul fields, with normalized keys and unchanged values', () => {
    const text = JSON.stringify({
      service: {
        name: 'foo',
        id: 'foo-1',
        enable_tag_override: true,
        tagged_addresses: { lan_ipv4: { address: '10.0.0.1' } },
        meta: { my_key: 'My_Value' },
        checks: [
          {
            id: 'c_1',
            TLSSkipVerify: true,
            http: 'https://a_b/',
            interval: '10s',
            header: { X_Y: ['1'] },
            deregister_critical_service_after: '1h',
          },
        ],
      },
    });
    expect(parseServiceJson(text)).toEqual({
      id: 'foo-1',
      name: 'foo',
      body: {
        id: 'foo-1',
        name: 'foo',
        enabletagoverride: true,
        taggedaddresses: { lan_ipv4: { address: '10.0.0.1' } },
        meta: { my_key: 'My_Value' },
        checks: [
          {
            checkid: 'c_1',
            tlsskipverify: true,
            http: 'https://a_b/',
            interval: '10s',
            header: { X_Y: ['1'] },
            deregistercriticalserviceafter: '1h',
          },
        ],
      },
    });
  });

  it.each([
    ['{', 'invalid JSON'],
    ['[]', 'top level'],
    ['"foo"', 'top level'],
    ['null', 'top level'],
    ['{}', 'name'],
    ['{"service": {"name": ""}}', 'name'],
    ['{"name": "foo", "checks": {}}', 'checks'],
    ['{"name": "foo", "checks": ["a"]}', 'checks.0'],
    ['{"services": [{"name": "foo"}]}', '"services" is not supported'],
    [
      '{"name": "foo", "check": {"http": "http://a", "interval": "soon"}}',
      'check.interval: must be a duration',
    ],
    ['{"name": "foo", "checks": [{"tcp": "a:1"}]}', 'checks.0.interval: is required'],
    ['{"name": "foo", "check": {"ttl": "30s", "timeout": "5"}}', 'check.timeout: must be a duration'],
    [
      '{"name": "foo", "check": {"http": "http://a", "interval": "0s"}}',
      'check.interval: must be greater than 0',
    ],
    ['{"name": "foo", "checks": [{"ttl": "1m"}, {"name": "x"}]}', 'checks.1: a check needs http, tcp'],
    ['{"name": "foo", "port": "80", "tags": "a"}', 'tags: Invalid input: expected array'],
    ['{"name": "foo", "prot": 80}', 'Unrecognized key: "prot"'],
  ])('with the content %s is rejected with the message %s', (text, message) => {
    expect(() => assertServiceJson(text)).toThrow(CoveyError);
    expect(() => assertServiceJson(text)).toThrow(message);
  });

  it.each<[string, object, string]>([
    [
      'Consul',
      { http: 'http://127.0.0.1:8500/v1/event/fire/deploy' },
      'http: port 8500 is reserved on the node for Consul',
    ],
    ['Consul by host name', { http: 'http://a.example.com:8500/' }, 'http: port 8500'],
    ['Consul by a decimal address', { http: 'http://2130706433:8500/' }, 'http: port 8500'],
    ['Consul by an octal address', { HTTP: 'http://0177.1:08500' }, 'http: port 8500'],
    ['Consul by an IPv6 address', { http: 'https://[::ffff:127.0.0.1]:8501/v1/kv/x' }, 'http: port 8501'],
    ['Consul behind a user name and password', { http: 'http://a:80@127.0.0.1:8500' }, 'http: port 8500'],
    [
      'a URL that Go may parse differently',
      { http: 'http://a.example.com\\@127.0.0.1:8500/' },
      'http: the address must be http',
    ],
    ['a Unix socket', { http: 'unix:///run/covey/caddy-admin.sock' }, 'http: the address must be http'],
    ['a port of the peer', { tcp: '[::1]:7755' }, 'tcp: port 7755'],
    ['a port by its service name', { tcp: '127.0.0.1:fmtp' }, 'tcp: the address must be http'],
    ["Consul's server port", { grpc: '192.0.2.1:8300/x' }, 'grpc: port 8300'],
    ['a gRPC resolver', { grpc: 'dns:127.0.0.1:8502' }, 'grpc: the address must be http'],
    ['the container DNS port', { udp: '127.0.0.1:7753' }, 'udp: port 7753'],
    ['Consul by HTTP/2 ping', { h2ping: '127.0.0.1:8503' }, 'h2ping: port 8503'],
    [
      'a URL with PUT while following redirects',
      { http: 'http://a/', method: 'PUT' },
      'method: PUT requires "disable_redirects"',
    ],
    [
      'a URL with a Consul header',
      { http: 'http://a/', header: { 'x-Consul-Token': ['a'] } },
      'header.x-Consul-Token',
    ],
    [
      'the node with a script',
      { args: ['true'] },
      'args: is not allowed because it would run on the node (use a container healthcheck',
    ],
    [
      'a container with a script',
      { docker_container_id: 'x', ScriptArgs: ['true'] },
      'dockercontainerid: is not allowed',
    ],
    [
      'a URL through a proxy',
      { http: 'http://a/', ProxyHTTP: 'http://127.0.0.1:8500/' },
      'proxyhttp: is not allowed',
    ],
  ])('of a new release may not have a check that targets %s', (_, check, message) => {
    const text = JSON.stringify({ name: 'foo', checks: [{ ...check, interval: '60s' }] });
    expect(() => assertServiceJson(text)).toThrow(`checks.0.${message}`);
    assertServiceJson(text, { isOld: true });
  });

  it('may not have checks in a sidecar service', () => {
    const hidden = { Sidecar_Service: { Checks: [{ http: 'http://127.0.0.1:8500/', interval: '60s' }] } };
    const text = (connect: object) => JSON.stringify({ name: 'foo', connect });
    expect(() => assertServiceJson(text(hidden))).toThrow(
      'service.json has settings that are not allowed: connect.Sidecar_Service.Checks: is not allowed in a sidecar service.',
    );
    expect(() => assertServiceJson(text({ ...hidden, sidecar_service: { port: 1 } }))).toThrow(
      'Service.Checks',
    );
    const folded = { sidecar_service: { 'check\u017f': hidden.Sidecar_Service.Checks } };
    expect(() => assertServiceJson(text(folded))).toThrow('connect.sidecar_service');
    expect(() => assertServiceJson(text({ sidecars: {} }))).toThrow('connect.sidecars: is not a known field');
    assertServiceJson(text({ sidecar_service: { port: 20000, proxy: { upstreams: [] } }, native: false }));
  });

  it.each([
    { http: 'http://127.0.0.1:3000/health' },
    { http: 'https://ops:secret@a.example.com:8443/x?y=1', method: 'HEAD', header: { Host: ['a'] } },
    { http: 'http://a.example.com/graphql', method: 'POST', body: '{}', disable_redirects: true },
    { tcp: 'localhost:5432' },
    { tcp: '[2001:db8::1]:22' },
    { grpc: '127.0.0.1:50051/shop', grpc_use_tls: true },
    { alias_service: 'other' },
  ])('may have the check %j', (check) => {
    assertServiceJson(JSON.stringify({ name: 'foo', check: { ...check, interval: '60s' } }));
  });

  it.each(['60s', '1h30m', '1.5s', '100ms', 10_000_000_000])('may have an interval of %s', (interval) => {
    const text = JSON.stringify({ name: 'foo', check: { http: 'http://a', interval } });
    assertServiceJson(text);
    expect(parseServiceJson(text).body).toMatchObject({ check: { interval } });
  });

  it('has one description for each check', () => {
    const checks = [
      { name: 'site', http: 'http://a/', interval: '30s' },
      { ScriptArgs: ['/bin/true'], Name: 'by script', interval: '1m' },
      { args: ['curl', 'a'], interval: '1m' },
      {},
    ];
    const definition = parseServiceJson(JSON.stringify({ name: 'foo', check: { ttl: '1m' }, checks }));
    expect(describeServiceChecks(definition)).toEqual([
      'ttl 1m',
      'http http://a/',
      'by script',
      'args curl a',
      'a check',
    ]);
    expect(describeServiceChecks(parseServiceJson('{"name": "foo"}'))).toEqual([]);
  });

  it('is registered with IDs scoped to the app, so that two branches can use the same file', () => {
    const text = JSON.stringify({
      service: {
        id: 'x',
        name: 'foo',
        tags: ['a'],
        check: { id: 'one', ttl: '1m' },
        checks: [{ id: 'two', ttl: '1m' }, { ttl: '2m' }],
      },
    });
    expect(scopeServiceToApp(parseServiceJson(text), 'foo_master.12345')).toEqual({
      id: 'foo_master.12345',
      name: 'foo',
      body: {
        id: 'foo_master.12345',
        name: 'foo',
        tags: ['a'],
        check: { checkid: 'foo_master.12345:one', ttl: '1m' },
        checks: [{ checkid: 'foo_master.12345:two', ttl: '1m' }, { ttl: '2m' }],
      },
    });
  });

  it('with arbitrary JSON gives either a definition with a name or an invalid error', async () => {
    await fc.assert(
      fc.property(fc.json(), (text) => {
        try {
          expect(parseServiceJson(text).name).not.toBe('');
        } catch (error) {
          expect(error).toMatchObject({ code: 'invalid' });
        }
      }),
    );
  });
});
