import { describe, it } from 'vitest';
import { beside, expectRefused, type Files, type Row, useCheckout, web } from './one-checkout.ts';

useCheckout();

describe('nobody takes the place of others', () => {
  const image = (name: string): Files => ({ 'compose.yaml': `services:\n  web:\n    image: ${name} # <-\n` });
  it.each<Row>([
    ['the name of a container', web('container_name: caddy # <-'), /container_name/],
    [
      'the name of a host',
      web('hostname: covey-consul # <-'),
      /hostname: covey-consul is reserved for the cluster/,
    ],
    [
      "another site's host",
      beside(
        web('networks: [cluster_default]', 'hostname: api.example.com # <-'),
        'networks: {cluster_default: {external: true}}',
      ),
      /api.example.com could shadow an external host/,
    ],
    [
      "another app's container, by an alias",
      beside(web('networks:', '  default:', '    aliases: [shopmasterddb14-web-1] # <-'), ''),
      /aliases: shopmasterddb14-web-1 could be the name of another app's container/,
    ],
    [
      "another app's container, by a service",
      { 'compose.yaml': 'services:\n  shopmasterddb14-web-1: # <-\n    image: nginx:1\n' },
      /could be the name of another app's container/,
    ],
    ['an address on a network', web('networks: {default: {ipv4_address: 10.1.1.1}} # <-'), /ipv4_address/],
    ['a hardware address', web('mac_address: "02:42:ac:11:00:02" # <-'), /mac_address/],
    [
      "another app's network",
      beside(web('networks: [shop]'), 'networks:', '  shop: {external: true, name: shop_default} # <-'),
      /shop_default does not belong to this app.*cluster_default/,
    ],
    [
      'a network by its name',
      beside(web('networks: [shop]'), 'networks:', '  shop: {name: shop_default} # <-'),
      /the name shop_default/,
    ],
    [
      'addresses of the node',
      beside(web('networks: [wide]'), 'networks:', '  wide: {ipam: {config: [{subnet: 10.0.0.0/8}]}} # <-'),
      /ipam/,
    ],
    [
      'a network card of the node',
      beside(web('networks: [lan]'), 'networks:', '  lan: {driver: macvlan} # <-'),
      /driver: macvlan/,
    ],
    ['links to others', web('external_links: ["shop-web-1:shop"] # <-'), /external_links/],
    [
      'the node by a name',
      web('extra_hosts: ["node:host-gateway"] # <-'),
      /extra_hosts: .*points to the node/,
    ],
    ['the cloud by a name', web('extra_hosts: ["meta:169.254.169.254"] # <-'), /169.254/],
    ['another resolver', web('dns: 127.0.0.1 # <-'), /dns/],
    ["an image of the cluster's", image('covey/peer:latest'), /an image name reserved for covey/],
    ['the same by its full name', image('docker.io/covey/peer:latest'), /an image name reserved for covey/],
    [
      "another app's release by its full name",
      image('index.docker.io/covey-kept/shopmasterddb14:0123'),
      /an image name reserved for covey/,
    ],
    [
      "another app's image by its full name",
      image('docker.io/library/shopmasterddb14-web'),
      /another app has built/,
    ],
    ["another app's image", image('shopmasterddb14-web'), /another app has built/],
    ["another app's release", image('covey-kept/shopmasterddb14:0123'), /an image name reserved for covey/],
    ['an image by its id', image('"4bcff63911fc"'), /could be an image ID/],
    ['an image that is here', web('pull_policy: never # <-'), /pull_policy: never/],
    ['a registry of the node', image('localhost:5000/shop'), /a registry on the node/],
    [
      'labels for Docker',
      web('labels: {com.docker.compose.project: shop} # <-'),
      /com.docker.compose.project/,
    ],
    ['labels for a proxy', web('labels: ["traefik.enable=true"] # <-'), /traefik.enable/],
    ['labels of covey', web('labels: ["covey.image=x"] # <-'), /covey.image/],
    [
      'logs for others',
      web('logging: {driver: syslog, options: {syslog-address: "tcp://10.0.0.1"}} # <-'),
      /driver: syslog/,
    ],
    ['logs without an end', web('logging: {driver: json-file} # <-'), /could fill the disk/],
    [
      "covey's own words",
      beside(web(), 'x-covey-source: {images: {}} # <-'),
      /this key is reserved for covey/,
    ],
  ])('%s', (_, files, what, options) => expectRefused(files, what, options));
});
