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
    SERVICE_MAPS_KEY: '${SERVICE_MAPS_KEY:-}',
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
  expect(compose.services.album.environment).toMatchObject({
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
      setup: {
        image: 'album',
        restart: 'unless-stopped',
        environment: { SERVICE_PASSWORD_A: '${SERVICE_PASSWORD_A}' },
      },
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

it('applies the first default of a variable to all of its references', () => {
  const { compose } =
    convert(`  album: { image: album, environment: ["URL=db/\${NAME:-photos}", "DB=\${NAME:-album}"] }
  db: { image: db, environment: ["CREATE=\${NAME:-other}"] }`);
  expect(compose.services.album.environment).toMatchObject({
    URL: 'db/${NAME:-album}',
    DB: '${NAME:-album}',
  });
  expect(compose.services.db.environment.CREATE).toBe('${NAME:-album}');
});

it("gives every service the template's variables, but reports a login only for the service that sets it", () => {
  const { compose, login, fixedPasswords } =
    convert(`  album: { image: album, environment: [SERVICE_URL_ALBUM] }
  queue:
    image: queue
    environment: [ADMIN_PASSWORD=$SERVICE_PASSWORD_QUEUE, "ZONE=\${TZ:-UTC}", MODE=$MODE, FIXED=1, "A=\${HOME}"]`);
  expect(compose.services.album.environment).toEqual({
    SERVICE_URL_ALBUM: 'https://${COVEY_DOMAIN}',
    SERVICE_PASSWORD_QUEUE: '${SERVICE_PASSWORD_QUEUE}',
    ADMIN_PASSWORD: '${SERVICE_PASSWORD_QUEUE}',
    TZ: '${TZ:-UTC}',
    MODE: null,
  });
  expect([login, fixedPasswords]).toEqual([[], []]);
});

it('merges a list of variables or mounts into a mapping', () => {
  const { compose } =
    convert(`  album: { image: album, environment: &variables [A=1], volumes: &mounts ["photos:/photos"] }
  worker:
    <<: { image: other, user: worker }
    image: album
    environment: { <<: *variables, B: 2 }
    volumes: { <<: *mounts }`);
  expect(compose.services.worker).toEqual({
    image: 'album',
    user: 'worker',
    restart: 'unless-stopped',
    environment: { A: '1', B: '2' },
    volumes: ['photos:/photos'],
  });
});

it('adds the sites of an image that Coolify knows, if the template uses their variables', () => {
  const album = '  album: { image: album, environment: [SERVICE_URL_ALBUM_80, S3=$SERVICE_URL_MINIO] }\n';
  const store = (variables: string) =>
    convert(`${album}  store: { image: "quay.io/minio/minio:1", environment: [${variables}] }`).compose;
  const { services, 'x-covey': settings } = store('A=$MINIO_SERVER_URL, B=$MINIO_BROWSER_REDIRECT_URL');
  const api = '${SERVICE_FQDN_MINIO:-minio.${COVEY_DOMAIN}}';
  expect(settings.domains).toEqual([
    '${COVEY_DOMAIN}=album:80',
    `${api}=store:9000`,
    '${SERVICE_FQDN_MINIO_CONSOLE:-minio-console.${COVEY_DOMAIN}}=store:9001',
  ]);
  expect([services.album.environment.S3, services.store.environment.A]).toEqual([
    `https://${api}`,
    `\${MINIO_SERVER_URL:-https://${api}}`,
  ]);
  expect(store('')['x-covey'].domains).toEqual(['${COVEY_DOMAIN}=album:80']);
});

it('asks an agent on the host network for the address that it mentions', () => {
  const { needsDomain, inputs } = convert(
    '  agent: { image: agent, network_mode: host, environment: [HUB=$SERVICE_URL_HUB] }',
  );
  expect([needsDomain, inputs]).toEqual([
    false,
    [{ name: 'SERVICE_URL_HUB', description: 'the address of hub' }],
  ]);
});

it('resolves the names of services and the home directory, and connects all services', () => {
  const { compose } =
    convert(`  album: { image: album, environment: [DB=$SERVICE_NAME_MY_DB], volumes: ["~/photos:/photos"] }
  my-db: { image: db, networks: [back] }`);
  expect(compose.services).toMatchObject({
    album: { environment: { DB: 'my-db' }, volumes: ['./files/photos:/photos'] },
    'my-db': { networks: ['back', 'default'] },
  });
});

it('rejects a template whose variables would be too many for all of its services', () => {
  const services = Array.from({ length: 99 }, (_, index) => `  s${index}: { image: album }\n`).join('');
  const variables = Array.from({ length: 201 }, (_, index) => `A${index}=$B${index}`);
  expect(() => convert(`${services}  album: { image: album, environment: [${variables}] }`)).toThrow(
    /exceeds the limit/,
  );
});
