import { beforeAll, expect, it } from 'vitest';
import { eventually, record, requestVia, rootCertificate } from '../../e2e/support.ts';
import { fetchPage, suggestionIn } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { ON_NODES, useProject } from './use-project.ts';

const APP = 'labelled';
const USERS = 'traefik.http.middlewares.staff.basicauth.users';
const { covey, attempt, paste, write } = useProject(APP);

const compose = ({ apiMiddlewares = 'cut' } = {}) => `services:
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
  await write({ 'compose.yaml': compose() });
});

it('reports a site that has lost its protection, until the suggested command declares it public', async () => {
  const exposure = async () => (await attempt('status')).all.match(/.*to everyone.*\n?.*/)?.[0] ?? '';
  await covey('domain', 'unprotect', APP);
  const problem = await eventually(exposure, (text) => text.includes(USERS), 90_000, 1_000);
  await paste(suggestionIn(problem, '--ignore-label'));
  await eventually(exposure, (text) => text === '', 15_000, 1_000);
  expect(await fetchPage('node1', 'admin.labels.lab', '/release')).toBe('private\n');
});
