import { setTimeout as sleep } from 'node:timers/promises';
import { requestSite } from '../../lab/http-client.ts';
import * as lab from '../../lab/lab.ts';
import { images } from '../../lab/settings.ts';
import { execOn } from '../cutover/commands.ts';

export interface OverloadApp {
  name: string;
  master: string;
  slave: string;
}

const REQUEST_INTERVAL_MS = 3_000;
const REQUEST_TIMEOUT_MS = 90_000;

/** A deploy replaces only `web`. `store` keeps changing its volume, so that replication has work. */
const COMPOSE_FILE = JSON.stringify({
  services: {
    web: { build: '.', restart: 'unless-stopped', ports: ['8000:8000'] },
    store: {
      image: images.trixie,
      restart: 'unless-stopped',
      init: true,
      command: ['sh', '-c', 'while sleep 5; do date >> /data/log; done'],
      volumes: ['data:/data'],
    },
  },
  volumes: { data: {} },
});

/** Each release has a new layer of 8 MiB, which its slave must copy. */
const dockerfile = () => `FROM ${images.caddy}
RUN mkdir /pages && echo ${Date.now()} > /pages/index.html && head -c 8388608 /dev/urandom > /pages/blob
ENTRYPOINT ["caddy", "file-server", "--root", "/pages", "--listen", ":8000"]
CMD []
`;

const UP = `mkdir "$1"; cd "$1"; trap 'rm -r "$PWD"' EXIT
printf %s "$2" > compose.yaml
printf %s "$3" > Dockerfile
shift 3
covey up "$@" >&2`;

const hostOf = ({ name }: OverloadApp) => `${name}.lab`;

/** Builds and deploys a new release with the defaults of `covey up`. Throws if that fails. */
export async function deployRelease(app: OverloadApp): Promise<void> {
  const { name, master, slave } = app;
  const flags = [
    '--name',
    name,
    '--domain',
    hostOf(app),
    '--master',
    master,
    '--replica',
    slave,
    '--yes',
    '--wait',
  ];
  await execOn(slave, ['sh', '-ec', UP, 'sh', `/tmp/${name}`, COMPOSE_FILE, dockerfile(), ...flags]);
}

/** Requests the app's page through its slave until `end` aborts. Returns the wait and the error of each request. */
export async function visitUntil(app: OverloadApp, end: AbortSignal) {
  const via = await lab.address(app.slave);
  const ca = await execOn(app.master, [
    ...['docker', 'exec', 'covey-caddy', 'cat', '/data/caddy/pki/authorities/local/root.crt'],
  ]);
  const visits: { waitMs: number; error: string | undefined }[] = [];
  while (!end.aborted) {
    const sentAt = performance.now();
    const error = await requestSite({ via, host: hostOf(app), ca, within: REQUEST_TIMEOUT_MS }).then(
      ({ status }) => (status === 200 ? undefined : `status ${status}`),
      String,
    );
    visits.push({ waitMs: performance.now() - sentAt, error });
    await sleep(REQUEST_INTERVAL_MS);
  }
  return visits;
}
