import { describe, it } from 'vitest';
import { expectRejected, type Files, type Row, useCheckout, web, withTopLevel } from './checkout-fixture.ts';

useCheckout();

describe('the tenant policy for names, networks and images', () => {
  const image = (name: string): Files => ({ 'compose.yaml': `services:\n  web:\n    image: ${name} # <-\n` });
  it.each<Row>([
    ['container_name', web('container_name: caddy # <-'), /container_name/],
    [
      'a hostname that is reserved for the cluster',
      web('hostname: covey-consul # <-'),
      /hostname: covey-consul is reserved for the cluster/,
    ],
    [
      'a hostname that could shadow an external host',
      withTopLevel(
        web('networks: [cluster_default]', 'hostname: api.example.com # <-'),
        'networks: {cluster_default: {external: true}}',
      ),
      /api.example.com could shadow an external host/,
    ],
    [
      "an alias that resembles another app's container",
      withTopLevel(web('networks:', '  default:', '    aliases: [shopmasterddb14-web-1] # <-'), ''),
      /aliases: shopmasterddb14-web-1 could be the name of another app's container/,
    ],
    [
      "a service name that resembles another app's container",
      { 'compose.yaml': 'services:\n  shopmasterddb14-web-1: # <-\n    image: nginx:1\n' },
      /could be the name of another app's container/,
    ],
    ['a fixed IP address', web('networks: {default: {ipv4_address: 10.1.1.1}} # <-'), /ipv4_address/],
    ['a fixed MAC address', web('mac_address: "02:42:ac:11:00:02" # <-'), /mac_address/],
    [
      "another app's network, declared as external",
      withTopLevel(web('networks: [shop]'), 'networks:', '  shop: {external: true, name: shop_default} # <-'),
      /shop_default does not belong to this app.*cluster_default/,
    ],
    [
      "another app's network, selected by name",
      withTopLevel(web('networks: [shop]'), 'networks:', '  shop: {name: shop_default} # <-'),
      /the name shop_default/,
    ],
    [
      'a custom subnet',
      withTopLevel(
        web('networks: [wide]'),
        'networks:',
        '  wide: {ipam: {config: [{subnet: 10.0.0.0/8}]}} # <-',
      ),
      /ipam/,
    ],
    [
      'a macvlan network',
      withTopLevel(web('networks: [lan]'), 'networks:', '  lan: {driver: macvlan} # <-'),
      /driver: macvlan/,
    ],
    ['external links', web('external_links: ["shop-web-1:shop"] # <-'), /external_links/],
    [
      'an extra host that points to the node',
      web('extra_hosts: ["node:host-gateway"] # <-'),
      /extra_hosts: .*points to the node/,
    ],
    [
      'an extra host that points to the cloud metadata service',
      web('extra_hosts: ["meta:169.254.169.254"] # <-'),
      /169.254/,
    ],
    ['a custom DNS server', web('dns: 127.0.0.1 # <-'), /dns/],
    ["one of covey's own images", image('covey/peer:latest'), /an image name reserved for covey/],
    [
      "one of covey's own images by its fully qualified name",
      image('docker.io/covey/peer:latest'),
      /an image name reserved for covey/,
    ],
    [
      "another app's release image by its fully qualified name",
      image('index.docker.io/covey-kept/shopmasterddb14:0123'),
      /an image name reserved for covey/,
    ],
    [
      "another app's built image by its fully qualified name",
      image('docker.io/library/shopmasterddb14-web'),
      /another app has built/,
    ],
    ["another app's built image", image('shopmasterddb14-web'), /another app has built/],
    [
      "another app's release image",
      image('covey-kept/shopmasterddb14:0123'),
      /an image name reserved for covey/,
    ],
    ['an image ID', image('"4bcff63911fc"'), /could be an image ID/],
    ['a pull policy that uses a local image', web('pull_policy: never # <-'), /pull_policy: never/],
    ['a registry on the node', image('localhost:5000/shop'), /a registry on the node/],
    [
      'a label that is reserved for Docker',
      web('labels: {com.docker.compose.project: shop} # <-'),
      /com.docker.compose.project/,
    ],
    ['a label that configures another proxy', web('labels: ["traefik.enable=true"] # <-'), /traefik.enable/],
    ['a label that is reserved for covey', web('labels: ["covey.image=x"] # <-'), /covey.image/],
    [
      'a log driver that sends logs to another host',
      web('logging: {driver: syslog, options: {syslog-address: "tcp://10.0.0.1"}} # <-'),
      /driver: syslog/,
    ],
    ['a log without a size limit', web('logging: {driver: json-file} # <-'), /could fill the disk/],
    [
      'the reserved key x-covey-source',
      withTopLevel(web(), 'x-covey-source: {images: {}} # <-'),
      /this key is reserved for covey/,
    ],
  ])('rejects %s', (_, files, message, options) => expectRejected(files, message, options));
});
