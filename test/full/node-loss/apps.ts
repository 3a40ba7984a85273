// The compose projects of the five-node tests. Each is written over a copy of the notes app.
import { readFileSync } from 'node:fs';
import { z } from 'zod';
import type { SiteRequest } from '../../../lab/http-client.ts';
import { loggingCommand, WRITE_LOG_DIR } from '../../e2e/write-log.ts';
import { noteRequest } from './client.ts';

export interface LabApp {
  /** Only letters and digits, so that it is also the name of the compose project. */
  name: string;
  files: Record<string, string>;
  /** `SERVICE:PORT` of the site. */
  upstream: string;
  /** The images of `test/real-apps` that the nodes need. */
  images: ('postgres' | 'mariadb' | 'miniflux')[];
  /** The app's files in `WRITE_LOG_DIR`. */
  writeLogs: string[];
  crashingService?: string;
  api: {
    add(row: string): Partial<SiteRequest>;
    list: Partial<SiteRequest>;
    /** Converts the response to `list` to one row per line. */
    parse(body: string): string;
  };
  /** A script for a container of `image` that prints the rows in a copy of the volume `data` at /data. */
  dump?: { image: string; script: string };
}

/** The apps that strikes refer to. */
export const APP = {
  postgres: 'reader',
  mariadb: 'ledger',
  crashing: 'crashing',
  twoVolumes: 'twovolumes',
  built: 'built',
};

/** A directory on every node, without which `APP.built` cannot start. */
export const HOST_PATH = '/opt/built-conf';

const PASSWORD = 'lab-sesame-4711';
const POSTGRES_IMAGE = 'postgres:17-covey-lab';
const MARIADB_IMAGE = 'mariadb:11-covey-lab';
/** Without TLS, the server generates no key at each start. A small log makes replicas small. */
const MARIADB_OPTIONS = '--skip-ssl --innodb-log-file-size=8M';
const WRITES = `"${WRITE_LOG_DIR}:/writes"`;

interface NotesOptions {
  /** Builds an image. Otherwise, the app mounts its code, which deploys faster. */
  isBuilt?: boolean;
  /** Further mounts of the service `web`. */
  mounts?: string[];
  /** The YAML of further services. */
  services?: string;
  volumes?: string[];
}

function notesApp(name: string, options: NotesOptions = {}): LabApp {
  const { isBuilt = false, mounts = [], services = '', volumes = [] } = options;
  const code = isBuilt ? [] : ['./server.pl:/srv/server.pl:ro'];
  const compose = `services:
  web:
    ${isBuilt ? 'build: .' : 'image: debian:trixie-slim'}
    restart: unless-stopped
    ports: ["80:8000"]
${loggingCommand(name)}
    volumes: ${JSON.stringify(['data:/data', `${WRITE_LOG_DIR}:/writes`, ...code, ...mounts])}
${services}
volumes:
${['data', ...volumes].map((volume) => `  ${volume}:\n`).join('')}`;
  return {
    name,
    files: { 'compose.yaml': compose },
    upstream: 'web:8000',
    images: [],
    writeLogs: [name],
    api: { add: noteRequest, list: { path: '/notes' }, parse: (body) => body },
  };
}

/** Miniflux on PostgreSQL. A row is a category. Without feeds, Miniflux contacts no other host. */
function minifluxApp(name: string): LabApp {
  const compose = `services:
  web:
    image: miniflux/miniflux:covey-lab
    restart: unless-stopped
    ports: ["80:8080"]
    environment:
      DATABASE_URL: postgres://reader:\${PASSWORD}@db/reader?sslmode=disable
      RUN_MIGRATIONS: "1"
      CREATE_ADMIN: "1"
      ADMIN_USERNAME: operator
      ADMIN_PASSWORD: \${PASSWORD}
    depends_on:
      db: { condition: service_healthy }
  db:
    image: ${POSTGRES_IMAGE}
    restart: unless-stopped
${loggingCommand(name, 'docker-entrypoint.sh postgres')}
    environment:
      POSTGRES_USER: reader
      POSTGRES_PASSWORD: \${PASSWORD}
    volumes: ["data:/var/lib/postgresql/data", ${WRITES}]
    healthcheck:
      test: ["CMD", "pg_isready", "-h", "127.0.0.1", "-U", "reader"]
      interval: 3s
      retries: 40
volumes:
  data:
`;
  const path = '/v1/categories';
  const headers = {
    authorization: `Basic ${btoa(`operator:${PASSWORD}`)}`,
    'content-type': 'application/json',
  };
  const categoriesSchema = z.array(z.object({ title: z.string() }));
  return {
    name,
    files: { 'compose.yaml': compose, '.env': `PASSWORD=${PASSWORD}\n` },
    upstream: 'web:8080',
    images: ['postgres', 'miniflux'],
    writeLogs: [name],
    api: {
      add: (title) => ({ path, headers, body: Buffer.from(JSON.stringify({ title })) }),
      list: { path, headers },
      parse: (body) =>
        categoriesSchema
          .parse(JSON.parse(body))
          .map(({ title }) => title)
          .join('\n'),
    },
    dump: {
      image: POSTGRES_IMAGE,
      script: `rm -f /data/postmaster.pid
echo "COPY (SELECT title FROM categories) TO '/tmp/rows'" |
  setpriv --reuid postgres --regid postgres --init-groups postgres --single -F -D /data reader >&2
cat /tmp/rows`,
    },
  };
}

/** The notes app on MariaDB. Its server uses the client in the database's image. */
function mariadbApp(name: string): LabApp {
  const compose = `services:
  web:
    image: ${MARIADB_IMAGE}
    restart: unless-stopped
    ports: ["80:8000"]
    command: ["perl", "/srv/server.pl"]
    environment:
      MYSQL_PWD: \${PASSWORD}
    volumes: ["./server.pl:/srv/server.pl:ro"]
    depends_on: [db]
  db:
    image: ${MARIADB_IMAGE}
    restart: unless-stopped
${loggingCommand(name, `sh /usr/local/bin/entrypoint.sh mariadbd ${MARIADB_OPTIONS}`)}
    environment:
      MARIADB_DATABASE: notes
      MARIADB_USER: notes
      MARIADB_PASSWORD: \${PASSWORD}
    volumes: ["data:/var/lib/mysql", ${WRITES}]
volumes:
  data:
`;
  const server = readFileSync(new URL('mariadb-notes.pl', import.meta.url), 'utf8');
  return {
    ...notesApp(name),
    files: { 'compose.yaml': compose, '.env': `PASSWORD=${PASSWORD}\n`, 'server.pl': server },
    images: ['mariadb'],
    dump: {
      image: MARIADB_IMAGE,
      script: `echo "SELECT text FROM notes.notes INTO OUTFILE '/tmp/rows';" |
  mariadbd --user=mysql --datadir=/data --bootstrap ${MARIADB_OPTIONS} >&2
cat /tmp/rows`,
    },
  };
}

/** The worker survives the deploy, and exits at every start once the app has a row. */
function crashingApp(name: string): LabApp {
  const services = `  worker:
    image: debian:trixie-slim
    restart: unless-stopped
    init: true
    command: ["sh", "-c", "until [ -s /data/notes ]; do sleep 1; done; exit 1"]
    volumes: ["data:/data"]`;
  return { ...notesApp(name, { services }), crashingService: 'worker' };
}

/** Each replication freezes this app. Docker can start its `ticker` without covey's volume driver. */
function twoVolumesApp(name: string): LabApp {
  const tickerLog = `${name}.ticker`;
  const services = `  ticker:
    image: debian:trixie-slim
    restart: unless-stopped
    init: true
${loggingCommand(tickerLog, 'sleep infinity')}
    volumes: [${WRITES}]`;
  const app = notesApp(name, { services, mounts: ['uploads:/uploads'], volumes: ['uploads'] });
  return { ...app, writeLogs: [name, tickerLog] };
}

export const builtNotesApps = (count: number): LabApp[] =>
  Array.from({ length: count }, (_, index) => notesApp(`app${index + 1}`, { isBuilt: true }));

/** Returns the apps in `APP`, and plain notes apps up to `count`. */
export function mixedApps(count: number): LabApp[] {
  const named = [
    minifluxApp(APP.postgres),
    mariadbApp(APP.mariadb),
    crashingApp(APP.crashing),
    twoVolumesApp(APP.twoVolumes),
    notesApp(APP.built, { isBuilt: true, mounts: [`${HOST_PATH}:/conf:ro`] }),
  ];
  if (count < named.length) throw new Error(`--apps: expected at least ${named.length}, got ${count}`);
  const plain = Array.from({ length: count - named.length }, (_, index) => notesApp(`app${index + 1}`));
  return [...named, ...plain];
}
