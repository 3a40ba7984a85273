// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are references of compose
import { expect, it } from 'vitest';
import { convertTemplate, coolifyTemplate } from '../../../support/templates.ts';

const convert = (services: string, header = '') =>
  convertTemplate(coolifyTemplate('album', `services:\n${services}`, header));
const withEnvironment = (...lines: string[]) =>
  convert(`  album: { image: album, environment: ${JSON.stringify(lines)} }`);

it('describes a template by its comments, and hides a withdrawn one', () => {
  const service = '  album: { image: album }';
  expect(convert(service, '# logo: svgs/album.svg').description).toMatchObject({
    title: 'Album',
    description: 'The album app.',
    logo: 'public/svgs/album.svg',
  });
  expect(convert(service, '# logo: svgs/../../.env').description?.logo).toBeUndefined();
  expect(convert(service, '# ignore: true').description).toBeUndefined();
});

it.each([
  ['SERVICE_PASSWORD_DB', { generator: 'alphanumeric', length: 32 }],
  ['SERVICE_PASSWORD_64_DB', { generator: 'alphanumeric', length: 64 }],
  ['SERVICE_BASE64_128_KEY', { generator: 'alphanumeric', length: 128 }],
  ['SERVICE_REALBASE64_KEY', { generator: 'base64', length: 32 }],
  ['SERVICE_HEX_64_KEY', { generator: 'hex', length: 64 }],
  ['SERVICE_USER_ADMIN', { generator: 'lowercase', length: 16 }],
])('generates %s once for all of its uses', (name, expected) => {
  const { generated, compose } = withEnvironment(`A=$${name}`, `B=\${${name}:-weak}`, name);
  expect(generated).toEqual([{ name, ...expected }]);
  expect(new Set(Object.values(compose.services.album.environment))).toEqual(new Set([`\${${name}}`]));
});

it('rejects an unknown generator, but not an optional variable with the same prefix', () => {
  expect(() => withEnvironment('A=$SERVICE_RSA_KEY')).toThrow(/unknown generator "SERVICE_RSA"/);
  expect(withEnvironment('A=$SERVICE_MAPS_KEY').compose.services.album.environment).toEqual({
    A: '${SERVICE_MAPS_KEY:-}',
  });
});

it('shares defaults between references, and requires only a variable without a value', () => {
  const { compose, inputs } = withEnvironment(
    'A=${NAME:-album}',
    'B=$NAME',
    'C=${PORT:?8080}',
    'D=${KEY:?}',
    'E=$C',
  );
  expect(compose.services.album.environment).toMatchObject({
    B: '${NAME:-album}',
    C: '${PORT:-8080}',
    E: '${C:-${PORT:-8080}}',
  });
  expect(inputs).toEqual([{ name: 'KEY', description: '' }]);
});

it("gives the app's domain to the template's own site, and a subdomain to another one", () => {
  const { compose } = convert(
    `  files: { image: files, environment: [SERVICE_FQDN_FILES_9000] }
  worker: { image: album, environment: [SERVICE_URL_ALBUM] }
  api: { image: api, environment: [SERVICE_URL_ALBUM_4000=/api] }
  album: { image: album, environment: [SERVICE_URL_ALBUM, "FILES=$SERVICE_URL_FILES"] }`,
    '# port: 3000',
  );
  const files = '${SERVICE_FQDN_FILES:-files.${COVEY_DOMAIN}}';
  expect(compose['x-covey'].domains).toEqual([
    '${COVEY_DOMAIN}=album:3000',
    '${COVEY_DOMAIN}/api=api:4000',
    `${files}=files:9000`,
  ]);
  expect(compose.services.album.environment).toEqual({
    SERVICE_URL_ALBUM: 'https://${COVEY_DOMAIN}',
    FILES: `https://${files}`,
  });
});

it("replaces Coolify's own keys, and declares the volumes", () => {
  const { compose, files } = convert(`  album:
    image: album
    volumes:
      - photos:/photos
      - { type: bind, source: ./start.sh, target: /start.sh, read_only: true, content: "echo $SERVICE_PASSWORD_A" }
      - { type: bind, source: ./data, target: /data, is_directory: true }
  setup: { image: album, exclude_from_hc: true, container_name: setup }`);
  expect(compose).toEqual({
    services: {
      album: {
        image: 'album',
        restart: 'unless-stopped',
        environment: { SERVICE_PASSWORD_A: '${SERVICE_PASSWORD_A}' },
        volumes: ['photos:/photos', './files/start.sh:/start.sh:ro', './files/data:/data'],
      },
      setup: { image: 'album', restart: 'no' },
    },
    volumes: { photos: {} },
  });
  expect(files[1]?.content.toString()).toBe('echo $SERVICE_PASSWORD_A');
});

it('rejects a file outside the directory of the template', () => {
  const mount = '{ type: bind, source: ./../../x, target: /x, content: x }';
  expect(() => convert(`  album: { image: album, volumes: [${mount}] }`)).toThrow(
    /leaves the template's directory/,
  );
});
