import { describe, expect, it } from 'vitest';
import {
  checkAsTenant,
  expectRejected,
  type Row,
  useCheckout,
  web,
  withTopLevel,
} from './checkout-fixture.ts';

useCheckout();

describe('the tenant policy for ports, domains, checks and quotas', () => {
  const allowed = {
    allowDomain: ['shop.example.com', '*.shop.example'],
    ports: [20_000, 20_009] as [number, number],
  };
  const onClusterNetwork = (...environment: string[]) =>
    withTopLevel(
      web('networks: [cluster_default]', 'environment:', ...environment.map((line) => `  ${line}`)),
      'networks: {cluster_default: {external: true}}',
    );
  it.each<Row>([
    [
      "a published port outside the tenant's range",
      web('ports: ["8080:80"] # <-'),
      /port 8080\. Use a port from 20000 to 20009/,
      allowed,
    ],
    [
      "a port range that extends beyond the tenant's range",
      web('ports:', '  - "20000:80"', '  - "20009-20010:81-82" # <-'),
      /port 20010/,
      allowed,
    ],
    ['a randomly published port', web('ports: ["80"] # <-'), /on a random node port/, allowed],
    [
      "a domain that is not the tenant's",
      onClusterNetwork(
        'CADDYFILE: |',
        '  http://shop.example.com, http://a.shop.example {',
        '    reverse_proxy $CONTAINER:80',
        '  }',
        '  http://bank.example { # <-',
        '    reverse_proxy $CONTAINER:80',
        '  }',
      ),
      /bank.example is not an allowed domain. Use one of your domains: shop.example.com/,
      allowed,
    ],
    [
      'a Caddy upstream in another app',
      onClusterNetwork(
        'CADDYFILE: |',
        '  http://shop.example.com {',
        '    reverse_proxy /a $CONTAINER:80',
        '    handle {',
        '      reverse_proxy http://web:80 http://bankmasterddb14-web-1:80 # <-',
        '    }',
        '  }',
      ),
      /bankmasterddb14-web-1:80 is not a container of this app.*\$CONTAINER/,
      allowed,
    ],
    [
      'a Caddy forward_auth to an arbitrary host',
      onClusterNetwork(
        'CADDYFILE: |',
        '  http://shop.example.com {',
        '    forward_auth own.example:8500 { # <-',
        '      uri /',
        '    }',
        '    respond ok',
        '  }',
      ),
      /own.example:8500 is not a container/,
      allowed,
    ],
    [
      'a Caddy upstream that names a service outside cluster_default',
      {
        'compose.yaml':
          'services:\n  web:\n    image: nginx:1\n    environment:\n      CADDYFILE: "http://shop.example.com { reverse_proxy web:80 }" # <-\n',
      },
      /web:80 is not a container of this app on the network cluster_default/,
      allowed,
    ],
    [
      'the parent of an allowed wildcard domain',
      onClusterNetwork('CADDYFILE: "http://shop.example { respond ok }" # <-'),
      /shop.example is not an allowed domain/,
      allowed,
    ],
    [
      "an HAProxy frontend on a port outside the tenant's range",
      onClusterNetwork(
        'HAPROXY: |',
        '  git:',
        '    frontend: {mode: tcp, bind: ["*:2222"]} # <-',
        '    backends: [{port: 22, peer_port: 20001}]',
      ),
      /not allowed to use node port 2222/,
      allowed,
    ],
    [
      'the shared frontend http-in',
      onClusterNetwork(
        'HAPROXY: |',
        '  http-in: # <-',
        '    backends: [{name: a, port: 80, peer_port: 20001, use_backend_option: "if { path /x }"}]',
      ),
      /http-in is the frontend that all sites share.*CADDYFILE/,
      allowed,
    ],
    ...[
      'log { output net other-db-1:514 }',
      'reverse_proxy $CONTAINER:80 { health_upstream other-db-1:5432 }',
      'reverse_proxy $CONTAINER:80 { transport http { forward_proxy_url http://other-db-1:3128 } }',
    ].map(
      (line): Row => [
        `access to another app through ${line}`,
        onClusterNetwork(
          'CADDYFILE: |',
          '  http://shop.example.com {',
          ...line
            .replaceAll(/ ([{}]) ?/g, ' $1\n')
            .split('\n')
            .filter(Boolean)
            .map((text) => `    ${text}${text.includes('other-db') ? ' # <-' : ''}`),
          '  }',
        ),
        /other-db-1:\d+ is not a container of this app/,
        allowed,
      ],
    ),
    [
      'a site root on the node',
      onClusterNetwork('CADDYFILE: "http://shop.example.com { root * /srv/other }" # <-'),
      /\/srv\/other is a path on the node.*container/,
      allowed,
    ],
    ...['server x other-db-1:5432', 'log other-db-1:514 local0', 'http-request set-dst str(10.0.0.1)'].map(
      (line): Row => [
        `access to another app through the HAProxy line ${line}`,
        onClusterNetwork(
          'HAPROXY: |',
          '  git:',
          '    frontend: {mode: tcp, bind: ["*:20001"]}',
          `    backends: [{port: 22, peer_port: 20001, options: ["${line}"]}] # <-`,
        ),
        /the line ".*" is not allowed for tenants/,
        allowed,
      ],
    ),
    [
      'a Consul check of an address on the node',
      onClusterNetwork('CONSUL_CHECK_URLS: "http://127.0.0.1:8500/v1/kv/" # <-'),
      /127.0.0.1 is not an allowed domain/,
      allowed,
    ],
  ])('rejects %s', (_, files, message, options) => expectRejected(files, message, options));

  it("checks the total CPU and memory of all replicas against the tenant's limits", async () => {
    const limits = { cpus: 2, memory: 1024 ** 3 };
    const { problems } = await checkAsTenant(web('deploy: {replicas: 3}'), limits);
    expect(problems).toEqual([
      expect.stringMatching(/3 CPUs \(limit: 2\) and 1\.5 GiB of memory \(limit: 1 GiB\).*`mem_limit`/),
    ]);
    expect((await checkAsTenant(web('cpus: 0.5', 'mem_limit: 300m', 'scale: 3'), limits)).problems).toEqual(
      [],
    );
  });
});
