// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are references of compose
import { describe, expect, it } from 'vitest';
import { limitsSchema } from '../../../../src/access/people.ts';
import { licenseOf, logoUrlOf, sanitizeDescription } from '../../../../src/app/catalog/listing.ts';
import { fitsTenant } from '../../../../src/app/catalog/review/tenant-rules.ts';
import { convertTemplate, LOGO } from '../../../support/templates.ts';

/** Reviews an ordinary project with one service, further top-level keys and further files. */
const review = (service: string, top = '', files: Record<string, string> = {}) =>
  convertTemplate({
    'shop/compose.yaml': `services:\n  web: { ${/\b(image|build):/.test(service) ? '' : 'image: web,'} ${service} }\n${top}`,
    ...Object.fromEntries(Object.entries(files).map(([path, text]) => [`shop/${path}`, text])),
  });

describe('access to the node', () => {
  it.each<[string, RegExp, string?, Record<string, string>?]>([
    ['volumes: ["/run/docker.sock:/s:ro"]', /Docker socket/],
    ['volumes: ["/etc:/host:ro"]', /can read \/etc on/],
    ['volumes: [{ type: bind, source: /, target: /host }]', /can read and write \/ on/],
    ['volumes: ["~/.ssh:/keys"]', /~\/\.ssh/],
    ['volumes: ["${ROOT:-/}:/host"]', /can read and write \/ on/],
    ['volumes: ["${HOME:-./data}:/host"]', /may be a path/],
    ['volumes: ["${COVEY_DOMAIN:+/:}/host"]', /may be a path/],
    ['volumes: ["${DATA:-./data}:/host"]', /may be a path/, '', { '.env': 'export DATA: /' }],
    ['volumes: ["/srv:/srv"]', /\/srv on/, 'x-covey: { data: [/srv], host-paths: [/srv/] }'],
    ['volumes: [".:/app"]', /change the files/],
    ['volumes: ["./.git:/git"]', /change the files/],
    ['volumes: ["./conf:/conf", "./conf/link:/host"]', /with a link/],
    ['volumes: ["disk:/d"]', /driver options/, 'volumes: { disk: { driver_opts: { o: bind, device: / } } }'],
    ['volumes: ["disk:/d"]', /node's volume other_db/, 'volumes: { disk: { name: other_db } }'],
    ['networks: [lan]', /node's network host/, 'networks: { lan: { name: host, external: true } }'],
    ['secrets: [key]', /\/etc\/covey\/tls\/node.key/, 'secrets: { key: { file: /etc/covey/tls/node.key } }'],
    ['env_file: /root/.env', /\/root\/\.env/],
    ['build: { context: ., dockerfile: /etc/shadow }', /\/etc\/shadow on/],
    ['volumes: ["${ROOT:-./data}:/host"], command: "${ROOT:?Type a slash}"', /may be a path/],
    ['build: { context: ., network: host }', /built with `network`/],
    ['privileged: true', /privileged/],
    ['privileged: "${P:-true}"', /privileged/],
    ['<<: { privileged: true }', /privileged/],
    ['post_start: [{ command: id, privileged: true }]', /post_start/],
    ['network_mode: host', /node's network/],
    ['network_mode: "container:covey-peer"', /network_mode/],
    ['pid: host', /pid: host/],
    ['cap_add: [CHOWN, SYS_ADMIN]', /`cap_add: SYS_ADMIN`/],
    ['devices: [/dev/sda]', /\/dev\/sda/],
    ['security_opt: ["seccomp:unconfined"]', /seccomp/],
    ['volumes_from: ["container:covey-peer"]', /volumes_from/],
    ['volumes_from: ["container:covey-peer"]', /volumes_from/, '  container: { image: web }'],
    ['volumes: [{ type: image, source: blog-web, target: /b }]', /node's image blog-web/],
    ['volumes: ["./.git/covey-volumes/a/b:/b:ro"]', /covey may replace/],
    ['build: "ssh://git.lab/app.git"', /does not review/],
    ['use_api_socket: true', /use_api_socket/],
    ['key_of_a_later_compose: true', /key_of_a_later_compose/],
    ['environment: { CADDYFILE: "a.lab { reverse_proxy consul:8500 }" }', /proxies/],
    ['env_file: web.env', /proxies/, '', { 'web.env': 'HAPROXY=x' }],
    ['extends: { file: base.yaml, service: web }', /another file/],
    ['', /`include`/, 'include: [other.yaml]'],
    ['', /compose\.override\.yaml/, '', { 'compose.override.yaml': '' }],
    ['', /COMPOSE_FILE/, '', { '.env': 'COMPOSE_FILE=other.yaml' }],
    ['', /service\.json/, '', { 'service.json': '{}' }],
    ['build: ., image: "debian:13"', /replaces that image for all apps/],
    ['image: covey-kept/blog:built-web', /may be another app's/],
    ['image: "${IMAGE}"', /may be another app's/, '', { '.env': 'IMAGE=blog-web' }],
    ['image: blog-web, pull_policy: never', /may be another app's/],
    ['build: "https://git.lab/app.git"', /does not review/],
    ['build: { args: [BUILDKIT_CACHE_MOUNT_NS=blog] }', /argument BUILDKIT_CACHE_MOUNT_NS/],
    ['build: web', /frontend other\/frontend/, '', { 'web/Dockerfile': '# syntax=other/frontend\nFROM a' }],
    ['build: { dockerfile_inline: "FROM covey-kept/blog:built-web" }', /another app's image/],
    ['container_name: blog-web-1', /name blog-web-1/],
    ['networks: { default: { aliases: [api.bank.lab] } }', /name api\.bank\.lab/],
    ['labels: [com.docker.compose.project=blog]', /reserved label com\.docker/],
    ['labels: { covey.temporary: "true" }', /reserved label covey\.temporary/],
    ['logging: { driver: splunk }', /driver splunk/],
    ['oom_score_adj: -1000', /other apps first/],
    ['', /asks for blog\.lab,/, 'x-covey: { domains: [blog.lab/login] }'],
    ['', /not below its own domain/, 'x-covey: { domains: ["my${COVEY_DOMAIN}"] }'],
  ])('is reported for `%s`: %s', (service, expected, top, files) => {
    const { hostAccess, tenantNeeds } = review(service, top, files);
    expect([hostAccess, tenantNeeds]).toEqual([[expect.stringMatching(expected)], undefined]);
  });

  it.each([
    'volumes: ["./data:/data", "cache:/cache", "/tmp", "/etc/localtime:/etc/localtime:ro", ".:/src:ro"]',
    'cap_drop: [ALL], cap_add: [CHOWN], security_opt: ["no-new-privileges:true"], privileged: false',
    'build: ./web, network_mode: bridge, container_name: web, ulimits: { nofile: 4096 }',
    'image: "web:${TAG:-1}", labels: { covey.beside: "false" }, logging: { driver: journald }',
  ])('is not reported for `%s`', (service) => {
    expect(review(service).hostAccess).toEqual([]);
  });

  it.each([
    ['volumes: ["./a/../../b:/b"]', '', /outside the template's directory/],
    ['build: { context: ., dockerfile: ../Dockerfile }', '', /outside the template's directory/],
    ['', 'configs: { a: { file: ../a } }', /outside the template's directory/],
    ['', '# \u2028include: [a.yaml]', /line separator/],
    ['', '---\ninclude: [a.yaml]', /not valid YAML/],
    [
      '',
      'x-0: &0 [a, a]\n'.concat(
        ...Array.from({ length: 25 }, (_, at) => `x-${at + 1}: &${at + 1} [*${at}, *${at}]\n`),
      ),
      /exceeds the limit/,
    ],
  ])('cannot be hidden in project %#', (service, top, error) => {
    expect(() => review(service, top)).toThrow(error);
  });
});

it('describes two long values differently, so that a comparison finds the change', () => {
  const [one, other] = ['a', 'b'].map((end) => review(`cgroup_parent: ${'x'.repeat(200)}${end}`).hostAccess);
  expect(one).not.toEqual(other);
});

it('does not report the host name of a service that no site leads to', () => {
  const top =
    '  chat: { image: chat, hostname: chat.internal.lab }\nx-covey: { domains: ["api.${COVEY_DOMAIN}=web:80"] }';
  expect(review('', top).hostAccess).toEqual([]);
});

it("generates an ordinary project's own passwords, and asks for its other variables", () => {
  const environment =
    'environment: ["A=${DB_PASSWORD}", "B=${SMTP_PASSWORD}", "C=${SITE}", "D=${MODE:-fast}"]';
  const { generated, inputs, description } = review(environment, '', {
    '.env': 'SITE=shop.lab',
    'README.md': '# The shop\n\nSells [things](things.md).\n\nMore.',
  });
  expect([generated, inputs].map((all) => all.map(({ name }) => name))).toEqual([
    ['DB_PASSWORD'],
    ['SMTP_PASSWORD'],
  ]);
  expect(description).toMatchObject({ title: 'The shop', description: 'Sells things.' });
});

it('lists the fixed passwords with the variables that replace them', () => {
  const environment =
    'environment: { ADMIN_PASSWORD: "${PASS:-admin}", API_KEY: "123456", SHOW_PASSWORD: "true", SMTP_PASS: "" }';
  expect(review(environment, '', { '.env': 'DB_PASSWORD=postgres' }).fixedPasswords).toEqual([
    { service: 'web', name: 'ADMIN_PASSWORD', variable: 'PASS' },
    { service: 'web', name: 'API_KEY', variable: '' },
    { service: '', name: 'DB_PASSWORD', variable: 'DB_PASSWORD' },
  ]);
});

it.each([
  ['ports: ["80:80"]', {}, true],
  ['ports: ["2222:22"]', {}, false],
  ['ports: ["2222:22"]', { ports: [2000, 2999] }, true],
  ['mem_limit: 2g', { memory: 1024 ** 3 }, false],
  ['', { domains: [] }, false],
  ['extra_hosts: ["host:host-gateway"]', {}, false],
])('offers `%s` to a tenant with the limits %j: %s', (service, limits, expected) => {
  const { tenantNeeds } = review(service, 'x-covey: { domains: ["${COVEY_DOMAIN}=web:80"] }');
  const tenant = { name: 'agency', limits: limitsSchema.parse({ domains: ['*.agency.lab'], ...limits }) };
  expect(fitsTenant(tenantNeeds, tenant)).toBe(expected);
});

it('reduces a description to one line of text, and accepts only a web address', () => {
  const written = {
    title: 'A\u001b[2J\u202eB',
    description: 'x\n'.repeat(500),
    tags: [' CMS', 'cms', ''],
    website: 'javascript:alert(1)',
    logo: undefined,
  };
  expect(sanitizeDescription(written)).toMatchObject({
    title: 'A [2J B',
    description: 'x '.repeat(150),
    tags: ['cms'],
    website: '',
  });
});

it('passes on only plain images as logos', () => {
  expect(logoUrlOf('a.svg', Buffer.from(LOGO))).toBe(`data:image/svg+xml;base64,${btoa(LOGO)}`);
  for (const svg of [
    '<svg><script>a()</script></svg>',
    '<svg onload="a()"/>',
    '<svg><a href="javascript:a()"/></svg>',
  ])
    expect(logoUrlOf('a.svg', Buffer.from(svg))).toBeUndefined();
  expect(logoUrlOf('a.html', Buffer.from('<p>'))).toBeUndefined();
});

it('recognizes a license by its first lines', () => {
  expect(
    ['MIT License', '  Apache License\n  Version 2.0, January 2004', 'All rights reserved.'].map(licenseOf),
  ).toEqual(['MIT', 'Apache-2.0', 'other']);
});
