// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are references of compose
import { describe, expect, it } from 'vitest';
import { convertTemplate, coolifyTemplate, dokployTemplate } from '../../../support/templates.ts';

const SITE = '[[config.domains]]\nserviceName = "web"\nport = 80\nhost = "${domain}"\n';

const fromDokploy = (service: string, toml = '') =>
  convertTemplate(dokployTemplate('app', { toml: SITE + toml, compose: `services:\n  web: { ${service} }` }));
const fromCoolify = (image: string, variable: string, otherServices = '') =>
  convertTemplate(
    coolifyTemplate(
      'app',
      `services:\n  web: { image: ${image}, environment: [SERVICE_URL_WEB_80, "${variable}"] }\n  ${otherServices}`,
    ),
  );

it('turns on HTTPS under the names of Zipline 3 and 4', () => {
  const { compose } = fromDokploy(
    'image: "ghcr.io/diced/zipline:v4", environment: [CORE_RETURN_HTTPS=false]',
  );
  expect(compose.services.web.environment).toEqual({
    CORE_RETURN_HTTPS: '${CORE_RETURN_HTTPS:-true}',
    CORE_RETURN_HTTPS_URLS: '${CORE_RETURN_HTTPS_URLS:-true}',
  });
});

it.each([
  ['start --tlsMode disabled --port 80', 'start --tlsMode external --port 80'],
  [['--tlsMode=disabled'], ['--tlsMode=external']],
  [
    ['--tlsMode', 'disabled', '--other', 'disabled'],
    ['--tlsMode', 'external', '--other', 'disabled'],
  ],
  ['start --tlsMode enabled', 'start --tlsMode enabled'],
  [undefined, undefined],
])("converts ZITADEL's command %j to %j", (written, expected) => {
  const command = written ? `command: ${JSON.stringify(written)}` : '';
  expect(fromDokploy(`image: ghcr.io/zitadel/zitadel, ${command}`).compose.services.web.command).toEqual(
    expected,
  );
});

describe("Bugsink's administrator", () => {
  it('gets an email address, and a generated password in place of a fixed one', () => {
    const { compose, generated, login } = fromDokploy(
      'image: bugsink/bugsink, env_file: .env',
      '[config.env]\nCREATE_SUPERUSER = "admin:admin"',
    );
    expect(compose.services.web.environment.CREATE_SUPERUSER).toBe(
      '${CREATE_SUPERUSER:-admin@${COVEY_DOMAIN}:${BUGSINK_PASSWORD}}',
    );
    expect(generated).toEqual([{ name: 'BUGSINK_PASSWORD', generator: 'alphanumeric', length: 32 }]);
    expect(login).toEqual([{ service: 'web', name: 'CREATE_SUPERUSER', file: '' }]);
  });

  it('retains a password that the template generates', () => {
    const { compose, generated } = fromCoolify(
      'bugsink/bugsink',
      'CREATE_SUPERUSER=admin:$SERVICE_PASSWORD_A',
    );
    expect(compose.services.web.environment.CREATE_SUPERUSER).toBe(
      '${CREATE_SUPERUSER:-admin@${COVEY_DOMAIN}:${SERVICE_PASSWORD_A}}',
    );
    expect(generated.map(({ name }) => name)).toEqual(['SERVICE_PASSWORD_A']);
  });

  it.each(['a@example.com:secret', '${LOGIN:?}', ''])('is unchanged if the template sets %j', (value) => {
    const { compose, generated } = fromDokploy(
      `image: bugsink/bugsink, environment: ["CREATE_SUPERUSER=${value}"]`,
    );
    expect([compose.services.web.environment.CREATE_SUPERUSER, generated]).toEqual([value, []]);
  });
});

describe("VueTorrent's backend", () => {
  const server = (more = '') => `torrent: { image: lscr.io/linuxserver/qbittorrent, ${more} }`;
  const baseOf = (url: string, otherServices: string) =>
    fromCoolify('ghcr.io/vuetorrent/vuetorrent-backend', `QBIT_BASE=${url}`, otherServices).compose.services
      .web.environment.QBIT_BASE;

  it("gets the address of the qBittorrent service in place of the app's URL", () => {
    expect(baseOf('$SERVICE_URL_WEB', server())).toBe('${QBIT_BASE:-http://torrent:8080}');
    expect(baseOf('$SERVICE_URL_WEB', server('environment: ["WEBUI_PORT=${WEBUI_PORT:-81}"]'))).toBe(
      '${QBIT_BASE:-http://torrent:${WEBUI_PORT:-81}}',
    );
  });

  it('retains its address if that is another host, or if the template has no qBittorrent', () => {
    expect(baseOf('http://vpn:8080', server())).toBe('http://vpn:8080');
    expect(baseOf('$SERVICE_URL_WEB', '')).toBe('https://${COVEY_DOMAIN}');
  });
});

describe('a directory that an image needs in a volume', () => {
  it.each([
    ['lissy93/dashy', '../files/conf.yml:/app/public/conf.yml', 'dashy-user-data', '/app/user-data'],
    ['deluan/navidrome', '../files/music:/music:ro', 'navidrome-music', '/music'],
  ])('replaces the empty mount of %s', (image, mount, volume, target) => {
    const { compose } = fromDokploy(`image: ${image}, volumes: ["${mount}"]`);
    expect([compose.services.web.volumes, compose.volumes]).toEqual([
      [`${volume}:${target}`],
      { [volume]: {} },
    ]);
  });

  it.each([
    ['lissy93/dashy', 'data:/app/user-data'],
    ['lissy93/dashy', './files/conf.yml:/app/user-data/conf.yml'],
    ['deluan/navidrome', './files/music:/music'],
    ['deluan/navidrome', '/srv/music:/music:ro'],
  ])('is not added to %s with the mount %s', (image, mount) => {
    expect(fromDokploy(`image: ${image}, volumes: ["${mount}"]`).compose.services.web.volumes).toEqual([
      mount,
    ]);
  });

  it("makes only Navidrome's volume for music writable", () => {
    const { compose } = fromDokploy('image: deluan/navidrome, volumes: ["songs:/music:ro", "art:/art:ro"]');
    expect(compose.services.web.volumes).toEqual(['songs:/music', 'art:/art:ro']);
  });

  it('does not replace a mount with content', () => {
    const { compose } = fromDokploy(
      'image: deluan/navidrome, volumes: ["../files/music:/music:ro"]',
      '[[config.mounts]]\nfilePath = "music/radio.m3u"\ncontent = "a.mp3"',
    );
    expect(compose.services.web.volumes).toEqual(['./files/music:/music:ro']);
  });
});
