import { randomBytes } from 'node:crypto';
import { containerStatus, ensureNetwork } from './containers.ts';
import { docker, inspect } from './docker.ts';
import { ensureImages } from './host/images.ts';
import { capture, until } from './run.ts';
import { images, label, names } from './settings.ts';

/** A Knot server that is authoritative for one zone and accepts updates with a TSIG key. */
export interface DnsServer {
  zone: string;
  address: string;
  port: number;
  /** `ADDRESS:PORT`, for `--server` and for `Resolver.setServers`. */
  server: string;
  credentials: { TSIG_KEY: string; TSIG_SECRET: string };
  /** The credentials as the standard input of `covey cluster dns set`. */
  credentialsText: string;
  /** Returns the sorted values, without the quotes of TXT records. Throws if the server is down. */
  query(name: string, type?: string): Promise<string[]>;
  /** Sends nsupdate commands, such as `update add www.covey.test. 60 A 127.0.0.9`. */
  update(...commands: string[]): Promise<void>;
  /** Stops the server. It retains its records. */
  stop(): Promise<void>;
  start(): Promise<void>;
  /** Freezes the server. It processes the requests that arrive meanwhile after `unpause`. */
  pause(): Promise<void>;
  unpause(): Promise<void>;
  remove(): Promise<void>;
}

/**
 * Starts a server with an empty zone on the lab's network, replacing any previous one. With
 * `loopbackPort`, it listens on the host's loopback address instead and needs no lab. With
 * `hostAddress` too, it listens on that address of the host, such as a Docker network's gateway.
 * With `reuse`, a previous server is resumed instead, with its records and its key.
 */
export async function startDnsServer({
  zone = 'covey.test',
  loopbackPort,
  hostAddress = '127.0.0.1',
  reuse = false,
}: {
  zone?: string;
  loopbackPort?: number;
  hostAddress?: string;
  reuse?: boolean;
} = {}): Promise<DnsServer> {
  await ensureImages(() => undefined, undefined, images.dns);
  const container = loopbackPort ? `covey-test-dns-${loopbackPort}` : names.dns;
  const address = loopbackPort ? hostAddress : `${await ensureNetwork()}.4`;
  const port = loopbackPort ?? 53;
  const previousEnv = reuse ? await inspect('container', container, '{{.Config.Env}}') : undefined;
  const previousSecret = previousEnv?.match(/secret: (\S+)/)?.[1];
  const secret = previousSecret ?? randomBytes(32).toString('base64');
  const network = loopbackPort
    ? ['--network', 'host']
    : ['--network', names.network, '--ip', address, '--label', `${label}=dns`];
  const records = `@ 60 SOA ns admin 1 60 60 600 1\n@ 60 NS ns\nns 60 A ${address}`;
  const files = [
    '--env',
    `CONFIG=${knotConfig(zone, `${address}@${port}`, secret)}`,
    '--env',
    `ZONE=${records}`,
  ];
  const dig = ['exec', container, 'kdig', `@${address}`, '-p', `${port}`, '+tcp', '+short', '+noidn'];
  const control =
    (...args: string[]) =>
    async (): Promise<void> => {
      await docker([...args, container]);
    };
  const start = async (): Promise<void> => {
    await docker(['start', container]);
    await until(
      async () => (await capture(['docker', ...dig, zone, 'SOA'])).stdout.includes('admin') || undefined,
      {
        timeout: 30_000,
        describe: () =>
          `The DNS server is not responding. Run \`docker logs ${container}\` to find the cause.`,
      },
    );
  };
  const remove = control('rm', '--force');
  if (previousSecret === undefined) {
    await remove();
    await docker(['create', '--name', container, ...network, ...files, images.dns]);
  } else if ((await containerStatus(container)) === 'paused') await docker(['unpause', container]);
  await start();
  return {
    zone,
    address,
    port,
    server: `${address}:${port}`,
    credentials: { TSIG_KEY: 'lab-key', TSIG_SECRET: secret },
    credentialsText: `TSIG_KEY=lab-key\nTSIG_SECRET=${secret}\n`,
    query: async (name, type = 'A') =>
      (await docker([...dig, '-q', name, '-t', type])).replaceAll('"', '').split('\n').filter(Boolean).sort(),
    update: async (...commands) => {
      const header = [`server ${address} ${port}`, `zone ${zone}.`, `key hmac-sha256:lab-key ${secret}`];
      await docker(['exec', '-i', container, 'knsupdate', '-v'], {
        input: [...header, ...commands, 'send', ''].join('\n'),
      });
    },
    stop: control('stop'),
    start,
    pause: control('pause'),
    unpause: control('unpause'),
    remove,
  };
}

const knotConfig = (zone: string, listen: string, secret: string): string => `server:
  rundir: /dns
  listen: ${listen}
log:
  - target: stdout
    any: info
database:
  storage: /dns
key:
  - id: lab-key
    algorithm: hmac-sha256
    secret: ${secret}
acl:
  - id: updates
    key: lab-key
    action: update
zone:
  - domain: ${zone}
    file: /dns/zone
    zonefile-sync: -1
    acl: updates`;
