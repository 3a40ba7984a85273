import { beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { eventually, must, record, requestVia, rootCertificate } from '../../e2e/support.ts';
import { fetchPage, suggestionIn } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { ON_NODES, useProject } from './use-project.ts';

const APP = 'labelled';
const USERS = 'traefik.http.middlewares.staff.basicauth.users';
const { covey, attempt, paste, write } = useProject(APP);

/** The mail server only reports the address of its client. */
const compose = ({ apiMiddlewares = 'cut', mailPort = '2525:25' } = {}) => `services:
  admin:
    build: .
    labels:
      traefik.http.routers.admin.rule: Host(\`admin.labels.lab\`)
      traefik.http.routers.admin.middlewares: staff
      ${USERS}: "clerk:{SHA}AAAAAAAAAAAAAAAAAAAAAAAAAAA="
      traefik.http.services.admin.loadbalancer.server.port: "8000"
  api:
    build: .
    environment:
      CADDYFILE: |
        www.labels.lab {
          redir https://api.labels.lab{uri} permanent
        }
    labels:
      traefik.http.routers.api.rule: Host(\`api.labels.lab\`) && PathPrefix(\`/api\`)
      traefik.http.routers.api.middlewares: ${apiMiddlewares}
      traefik.http.routers.office.rule: Host(\`office.labels.lab\`)
      traefik.http.routers.office.middlewares: office
      traefik.http.middlewares.cut.stripprefix.prefixes: /api
      traefik.http.middlewares.office.ipallowlist.sourcerange: 192.0.2.0/24
      traefik.http.services.api.loadbalancer.server.port: "8000"
  mail:
    build: .
    init: true
    command:
      - perl
      - -MIO::Socket::INET
      - -e
      - $$s = IO::Socket::INET->new(LocalPort => 25, Listen => 9); while ($$c = $$s->accept) { print $$c $$c->peerhost; close $$c }
    ports: ["${mailPort}"]
`;

async function expectStatus(host: string, path: string, expected: number): Promise<void> {
  const ca = await rootCertificate('node1');
  await eventually(
    () => requestVia('node2', { host, path, ca }),
    ({ status }) => status === expected,
    30_000,
  );
}

beforeAll(() => write({ 'compose.yaml': compose(), release: 'private\n' }, NOTES_TEMPLATE));

it('rejects a requested domain that would drop a password', async () => {
  const { exitCode, all } = await attempt('up', '--yes', '--domain', 'admin.labels.lab');
  expect(all).toContain(`--ignore-label ${USERS}`);
  expect(exitCode).not.toBe(0);
  expect(await record(APP)).toBeUndefined();
});

it('applies the labels that it can, and serves the other host only after the suggested command', async () => {
  const output = await covey('up', ...ON_NODES);
  expect(output).toContain('open relay');
  expect((await record(APP))?.domains).not.toContain('admin.labels.lab');
  expect(await fetchPage('node1', 'api.labels.lab', '/api/release')).toBe('private\n');
  await expectStatus('office.labels.lab', '/release', 403);
  await expectStatus('www.labels.lab', '/', 301);
  await paste(suggestionIn(output, '--protect'));
  await expectStatus('admin.labels.lab', '/release', 401);
});

it('rejects a later release that adds a middleware that it cannot apply', async () => {
  await write({ 'compose.yaml': compose({ apiMiddlewares: 'sso@file,cut' }) });
  const { exitCode, all } = await attempt('up', '--yes');
  expect(all).toContain('sso@file');
  expect(exitCode).not.toBe(0);
});

it("lets the mail server see its clients after the warning's steps", async () => {
  const address = await lab.address('node1');
  await write({ 'compose.yaml': compose() });
  await covey('up', '--unpublish', '2525');
  await write({ 'compose.yaml': compose({ mailPort: `${address}:2525:25` }) });
  await covey('up', '--publish', '2525');
  const seen = await must('node2', 'bash', '-c', `cat </dev/tcp/${address}/2525`);
  expect(seen).toBe(await lab.address('node2'));
});

it('reports a site that has lost its protection, until the suggested command declares it public', async () => {
  const exposure = async () => (await attempt('status')).all.match(/.*to everyone.*\n?.*/)?.[0] ?? '';
  await covey('domain', 'unprotect', APP);
  const problem = await eventually(exposure, (text) => text.includes(USERS), 90_000, 1_000);
  await paste(suggestionIn(problem, '--ignore-label'));
  await eventually(exposure, (text) => text === '', 15_000, 1_000);
  expect(await fetchPage('node1', 'admin.labels.lab', '/release')).toBe('private\n');
});
