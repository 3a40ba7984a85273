import {
  destroy,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  requestVia,
  rootCertificate,
} from './support.ts';

export const HOST = 'several.lab';

/** Returns a compose file with one stateless service on these nodes. `extra` adds lines to it. */
const compose = (nodes: string, extra = '') => `services:
  web:
    build: .
    restart: unless-stopped
    labels:
      covey.nodes: "${nodes}"
    environment:
      CADDYFILE: |
        http://${HOST}, https://${HOST} {
            reverse_proxy http://$CONTAINER:8000
        }
    networks: [cluster_default]
${extra}
networks:
  cluster_default:
    external: true
`;

/** Returns the service's release directory for each node on which it runs. */
export async function releaseDirsByNode(app: PublishedApp): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for (const node of NODES) {
    const format = '{{.Names}} {{.Label "com.docker.compose.project.working_dir"}}';
    const listed = await must(node, 'docker', 'ps', '--format', format);
    const line = listed.split('\n').find((each) => each.startsWith(`${app.project}-web-1 `));
    if (line !== undefined) found[node] = line.split(' ')[1] ?? '';
  }
  return found;
}

/** Waits until exactly these nodes run the release in the app's record. */
export async function expectOn(app: PublishedApp, nodes: readonly string[]): Promise<void> {
  const directory = `/deploy/${app.name}-${(await record(app.name))?.deploy_id}`;
  const expected = Object.fromEntries(nodes.map((node) => [node, directory]));
  await eventually(
    () => releaseDirsByNode(app),
    (found) => JSON.stringify(found) === JSON.stringify(expected),
    120_000,
  );
}

/** Sends several requests through each node and returns the distinct responses. */
export async function servedReleases(ca?: string): Promise<string[]> {
  const found = new Set<string>();
  for (const node of NODES) {
    for (let count = 0; count < 6; count += 1) {
      const { status, body } = await requestVia(node, { host: HOST, path: '/release', ...(ca && { ca }) });
      found.add(`${status} ${body.trim()}`);
    }
  }
  return [...found];
}

/**
 * Publishes a commit with `nodes` as its `covey.nodes` label. `extra` adds lines to the service.
 */
export const publishOn = (nodes: string, release: string, extra?: string): Promise<PublishedApp> =>
  publish('several', { compose: compose(nodes, extra), release });

/** Publishes the app without deploying it. */
export async function publishMultiNodeApp(): Promise<PublishedApp> {
  // Wait for the shared root CA. Until then, a new machine issues certificates under its own root.
  await eventually(
    () => Promise.all(NODES.map(rootCertificate)),
    (roots) => new Set(roots).size === 1,
  );
  const app = await publishOn('all', 'one');
  await destroy(app.http);
  return app;
}
