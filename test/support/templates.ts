// Templates in the formats of the catalogs. All of them were written for these tests.
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { load } from 'js-yaml';
import { locateTemplates } from '../../src/app/catalog/formats/formats.ts';
import { reviewProject } from '../../src/app/catalog/review/review.ts';
import { textOfFile } from '../../src/app/catalog/template.ts';

export type CatalogFiles = Record<string, string>;

export const LOGO =
  '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 8 8"><circle cx="4" cy="4" r="4"/></svg>';
export const MIT_LICENSE = 'MIT License\n\nCopyright (c) the authors of the tests\n';

export function dokployTemplate(
  name: string,
  { compose, toml = '', meta = {} }: { compose: string; toml?: string; meta?: object },
): CatalogFiles {
  const description = { name, description: `The ${name} app.`, logo: 'logo.svg', tags: ['office'], ...meta };
  return {
    [`blueprints/${name}/docker-compose.yml`]: compose,
    [`blueprints/${name}/template.toml`]: toml,
    [`blueprints/${name}/meta.json`]: JSON.stringify(description),
    [`blueprints/${name}/logo.svg`]: LOGO,
  };
}

export const coolifyTemplate = (name: string, compose: string, header = ''): CatalogFiles => ({
  [`templates/compose/${name}.yaml`]: `# slogan: The ${name} app.\n# category: Media\n# tags: photo, video\n${header}\n${compose}`,
});

/** Miniflux with PostgreSQL, on the lab's images. Mounted files have its admin's password and its domain. */
export const readerTemplate = (pollingMinutes = 60): CatalogFiles =>
  dokployTemplate('reader', {
    meta: { name: 'Reader', description: 'Reads <b>feeds</b>.', tags: ['feeds'] },
    compose: `services:
  web:
    image: miniflux/miniflux:covey-lab
    env_file: .env
    ports: [8080]
    volumes: ["../files/login.txt:/etc/login.txt:ro", "../files/a.ini:/etc/a.ini", "../files/b.ini:/etc/b.ini"]
    depends_on:
      db: { condition: service_healthy }
  db:
    image: postgres:17-covey-lab
    environment:
      - POSTGRES_USER=reader
      - POSTGRES_PASSWORD
    ports: [5432]
    volumes: ["../files/database:/var/lib/postgresql/data"]
    healthcheck:
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, reader]
      interval: 1s
      retries: 60
`,
    toml: `[variables]
main_domain = "\${domain}"
db_password = "\${password:24}"
admin_password = "\${password}"

[config]
env = [
  "BASE_URL=https://\${main_domain}",
  "POSTGRES_PASSWORD=\${db_password}",
  "DATABASE_URL=postgres://reader:\${db_password}@db/reader?sslmode=disable",
  "RUN_MIGRATIONS=1",
  "CREATE_ADMIN=1",
  "ADMIN_USERNAME=operator",
  "ADMIN_PASSWORD=\${admin_password}",
  "POLLING_FREQUENCY=${pollingMinutes}",
]

[[config.domains]]
serviceName = "web"
port = 8080
host = "\${main_domain}"

[[config.mounts]]
filePath = "login.txt"
content = "operator:\${admin_password}"

[[config.mounts]]
filePath = "a.ini"
content = "host=\${main_domain}"

[[config.mounts]]
filePath = "b.ini"
content = "url=https://\${admin_password}@\${main_domain}"
`,
  });

export const SOCKET_COMPOSE = `services:
  web:
    image: debian:trixie-slim
    command: [sleep, infinity]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock"]
`;

export async function writeCatalog(directory: string, files: CatalogFiles): Promise<void> {
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(directory, path)), { recursive: true });
    await writeFile(join(directory, path), text);
  }
}

/** Converts and reviews the first template of a catalog, as a peer does. */
export function convertTemplate(catalog: CatalogFiles) {
  const { format, locations } = locateTemplates(Object.keys(catalog));
  const [location] = locations;
  if (location === undefined) throw new Error('The catalog has no template.');
  const files = location.paths.map((path) => ({
    path,
    content: Buffer.from(catalog[`${location.directory}/${path}`] ?? ''),
    isExecutable: false,
  }));
  const project = format.convert(location.name, files);
  return {
    ...project,
    ...reviewProject(project),
    description: format.describe(location, files),
    compose: Object(load(textOfFile(project.files, 'compose.yaml') ?? '')),
  };
}
