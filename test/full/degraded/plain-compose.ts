// Runs the project of a real app with plain Compose on a node, as the baseline for covey.
import { dump, load, YAML11_SCHEMA } from 'js-yaml';
import { z } from 'zod';
import { eventually, must, requestVia } from '../../e2e/support.ts';
import { type Browser, browser } from '../../real-apps/browser.ts';
import type { Deployment } from '../../real-apps/deployment.ts';

/** The data is on the volume store, so that a stalled disk hits both copies of an app. */
const directoryOf = (project: string) => `/var/lib/buttervolume/${project}`;

const composeSchema = z.looseObject({
  services: z.record(z.string(), z.looseObject({ ports: z.array(z.string()).default([]) })),
  volumes: z.record(z.string(), z.unknown()),
});

const START = `mkdir "$1"; cd "$1"
printf %s "$2" > compose.yaml
printf %s "$3" > .env
shift 3
mkdir "$@"
docker compose up --detach`;

const REMOVE = `[ -e "$1" ] || exit 0
docker compose --project-directory "$1" down --volumes --timeout 0
rm -r "$1"`;

export const plainProjectOf = ({ app }: Deployment): string => `plain${app}`;

export async function removePlainCopy(deployment: Deployment, node: string): Promise<void> {
  await must(node, 'sh', '-ec', REMOVE, 'sh', directoryOf(plainProjectOf(deployment)));
}

/** Starts the app with `port` in place of port 80, and returns a browser that connects to that port. */
export async function startPlainCopy(
  deployment: Deployment,
  { node, host, port }: { node: string; host: string; port: number },
): Promise<Browser> {
  const directory = directoryOf(plainProjectOf(deployment));
  const text = await deployment.readProjectFile('compose.yaml');
  const compose = composeSchema.parse(load(text, { schema: YAML11_SCHEMA }));
  for (const service of Object.values(compose.services))
    service.ports = service.ports.map((mapping) => mapping.replace(/^80:/, `${port}:`));
  const volumes = Object.keys(compose.volumes);
  for (const volume of volumes)
    compose.volumes[volume] = { driver_opts: { type: 'none', o: 'bind', device: `${directory}/${volume}` } };
  const variables = await deployment.readProjectFile('.env');
  await removePlainCopy(deployment, node);
  await must(node, 'sh', '-ec', START, 'sh', directory, dump(compose), variables, ...volumes);

  const send: typeof requestVia = (_gateway, { ca: _ca, headers, ...request }) =>
    requestVia(node, { ...request, port, headers: { ...headers, 'x-forwarded-proto': 'https' } });
  await eventually(
    () => send(node, { host }),
    ({ status }) => status < 400,
    120_000,
    1_000,
  );
  return browser(host, send);
}
