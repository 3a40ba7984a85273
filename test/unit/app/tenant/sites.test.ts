import { describe, expect, it } from 'vitest';
import { limitsSchema } from '../../../../src/access/people.ts';
import { checkTenantPolicy } from '../../../../src/app/tenant/policy.ts';

const project = 'shopmaster11111';
const scope = {
  limits: limitsSchema.parse({ domains: ['shop.example.com'] }),
  project,
  releaseDir: '/deploy/shop',
  driver: 'ours',
  leaving: new Set<string>(),
  taken: [],
};

/**
 * Returns the violations in the lines of a tenant's site.
 * @param api additional settings of the service `api`
 */
function violations(lines: string, api: object = {}): string[] {
  const joined = { image: 'x:1', networks: { cluster_default: null } };
  const environment = { CADDYFILE: `http://shop.example.com {\n${lines}\n}` };
  const config = {
    services: { web: { ...joined, environment }, api: { ...joined, ...api } },
    networks: { cluster_default: { name: 'cluster_default', external: true } },
  };
  return checkTenantPolicy(config, scope, []).map(({ what }) => what);
}

// The node's Caddy is on the networks of all apps, and its directory has the files of all sites.
describe("a tenant's CADDYFILE", () => {
  it.each([
    'reverse_proxy $CONTAINER:80',
    'reverse_proxy api:80 http://API:81',
    `reverse_proxy ${project}-api-2:80`,
    'reverse_proxy {\n to api:80\n health_uri /\n}',
    'php_fastcgi api:9000 {\n root /var/www/html\n}',
    'forward_auth api:80 {\n uri /\n}',
  ])("may send requests to the app's own containers: %j", (lines) => {
    expect(violations(lines)).toEqual([]);
  });

  it.each([
    [`reverse_proxy ${project}-x.example.net:8500`, 'is not a container of this app'],
    [`reverse_proxy ${project}-other-1:80`, 'is not a container of this app'],
    ['reverse_proxy $CONTAINER.example.net:80', 'is not a container of this app'],
    // Caddy would resolve these names through Docker, which also returns other apps' containers.
    ['reverse_proxy tcp/api:80', 'is not a container of this app'],
    ['map {host} {to} {\n default api\n}\nreverse_proxy {to}:80', 'is not a container of this app'],
    ['reverse_proxy {\n dynamic a api 80\n}', 'is not a container of this app'],
    ['reverse_proxy api:80 {\n health_upstream api:81\n}', 'is not a container of this app'],
    ['log {\n output net api:514\n}', 'is not a container of this app'],
    ['tls {\n get_certificate http http://api/\n}', 'is not a container of this app'],
    [
      'reverse_proxy api:80 {\n transport http {\n  resolvers 192.0.2.1\n }\n}',
      'another DNS server resolve container names',
    ],
    [
      `reverse_proxy {\n dynamic a {\n  name ${project}-api-1\n  resolvers 192.0.2.1\n }\n}`,
      'another DNS server',
    ],
    ['file_server browse', 'reads files on the node'],
    ['handle_errors {\n file_server\n}', 'reads files on the node'],
    ['try_files {path} /index.php', 'reads files on the node'],
    ['@there file /other/x\nrespond @there yes', 'reads files on the node'],
    ["@there `file({'try_files': ['/other/x']})`\nrespond @there yes", 'reads files on the node'],
    ['metrics /metrics', 'exposes data about all apps'],
  ])('may not contain %j', (lines, reason) => {
    expect(violations(lines)).toEqual([expect.stringContaining(reason)]);
  });

  it.each([{ scale: 0 }, { deploy: { replicas: 0 } }, { profiles: ['later'] }])(
    'may not refer to a service that does not run, whose name another app could have: %j',
    (api) => {
      expect(violations('reverse_proxy api:80', api)).toEqual([
        expect.stringContaining('is not a container of this app'),
      ]);
    },
  );
});
