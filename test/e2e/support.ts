import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Page, requestSite, type SiteRequest } from '../../lab/http-client.ts';
import * as lab from '../../lab/lab.ts';
import type { RunOptions, RunResult } from '../../lab/run.ts';
import { identify } from '../../src/app/identity.ts';

export const NODES = ['node1', 'node2', 'node3'] as const;
export type NodeName = (typeof NODES)[number];

const template = new URL('app/', import.meta.url).pathname;

/** The source of a test app: the template in `app/` with these changes. */
export interface AppSource {
  compose?: string;
  /** File contents by path. Null omits the file. */
  files?: Record<string, string | null>;
  /** The response to GET /release. */
  release?: string;
  branch?: string;
}

export interface PublishedApp {
  name: string;
  project: string;
  http: string;
  ssh: string;
  commit: string;
}

/** Returns the app's name in CLI messages, while no other branch of its repository is deployed. */
export const shortName = ({ name }: PublishedApp): string => name.slice(0, name.lastIndexOf('_'));

/**
 * Returns the default compose file of a test app: one service with a site and a replicated volume.
 */
export function composeFile(host: string, extra = ''): string {
  return `services:
  web:
    build: .
    restart: unless-stopped
    environment:
      CADDYFILE: |
        http://${host}, https://${host} {
            reverse_proxy http://$CONTAINER:8000
        }
    volumes: ["data:/data"]
    networks: [cluster_default]
${extra}
volumes:
  data:
    driver: anybox/buttervolume:latest
networks:
  cluster_default:
    external: true
`;
}

/** Publishes an app, or a new commit of it, to the lab's git server. */
export async function publish(repo: string, source: AppSource = {}): Promise<PublishedApp> {
  const directory = await mkdtemp(join(tmpdir(), 'covey-e2e-'));
  try {
    await cp(template, directory, { recursive: true });
    const files: Record<string, string | null> = {
      'docker-compose.yml': source.compose ?? composeFile(`${repo}.lab`),
      release: `${source.release ?? 'one'}\n`,
      ...source.files,
    };
    for (const [path, text] of Object.entries(files)) {
      if (text === null) await rm(join(directory, path), { force: true });
      else await writeFile(join(directory, path), text);
    }
    const { branch = 'master' } = source;
    const published = await lab.publish(directory, repo, branch);
    const { name, project } = identify(published.http, branch);
    return { name, project, ...published };
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Runs a command on a machine. A non-zero exit status is part of the result. */
export const runOn = (node: string, argv: readonly string[], options?: RunOptions): Promise<RunResult> =>
  lab.exec(node, argv, options);

/** How the Docker daemon and the runtime refuse to start a command in a frozen container. */
const FROZEN = /is paused, unpause the container before exec|cannot exec in a paused container/;

/** covey freezes an app for a snapshot for at most this long. */
const LONGEST_FREEZE_MS = 10_000;

/** Repeats a `docker exec` that did not start, because covey had frozen the container for a snapshot. */
async function runWhenThawed(node: string, argv: readonly string[]): Promise<RunResult> {
  const isDockerExec = argv[0] === 'docker' && argv[1] === 'exec';
  const deadline = Date.now() + LONGEST_FREEZE_MS;
  for (;;) {
    const result = await lab.exec(node, argv);
    const isFrozen = isDockerExec && result.exitCode !== 0 && FROZEN.test(result.stdout + result.stderr);
    if (!isFrozen || Date.now() > deadline) return result;
  }
}

/** Runs a command on a machine and returns its standard output. Throws if the command fails. */
export async function must(node: string, ...argv: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await runWhenThawed(node, argv);
  if (exitCode !== 0)
    throw new Error(`${node}$ ${argv.join(' ')} exited with status ${exitCode}: ${stdout}${stderr}`);
  return stdout;
}

/**
 * Runs several shell commands on a machine and returns the output of each. Uses one `docker exec`,
 * because each call is slow.
 */
export async function mustAll(node: string, ...commands: string[]): Promise<string[]> {
  const output = await must(node, 'sh', '-ec', commands.join('\necho; echo ====\n'));
  return output.split('\n====\n');
}

export async function covey(node: string, ...args: string[]): Promise<RunResult> {
  const result = await lab.exec(node, ['covey', ...args]);
  const { exitCode, stdout, stderr } = result;
  // A crash prints nothing, and `docker exec` prints its own failures to standard output.
  if (exitCode > 1 && stderr === '')
    console.error(`covey ${args[0]} on ${node} exited with status ${exitCode}, and no error:\n${stdout}`);
  return result;
}

/** Runs `covey app deploy` for the branch `master`. Throws if the deploy fails. */
export async function deploy(node: string, url: string, ...options: string[]): Promise<RunResult> {
  const result = await covey(node, 'app', 'deploy', url, 'master', ...options);
  if (result.exitCode !== 0)
    throw new Error(`deploy of ${url}: ${result.exitCode}\n${result.stdout}${result.stderr}`);
  return result;
}

/** Destroys an app if it exists. */
export async function destroy(url: string, branch = 'master'): Promise<void> {
  const { exitCode, stderr } = await covey('node1', 'app', 'destroy', url, branch, '--yes', '--wait');
  if (exitCode !== 0 && !stderr.includes('There is no app')) throw new Error(`destroy of ${url}: ${stderr}`);
}

/**
 * Deletes the app's snapshots on all nodes. They outlive a destroyed app, so an earlier run may
 * have left some.
 */
export async function dropSnapshots({ project }: Pick<PublishedApp, 'project'>): Promise<void> {
  const script =
    'for each in /var/lib/buttervolume/snapshots/$1_*; do [ ! -d "$each" ] || btrfs subvolume delete "$each"; done';
  await Promise.all(NODES.map((node) => must(node, 'sh', '-c', script, 'sh', project)));
}

/** Returns an app's record from Consul, or undefined if there is none. */
export async function record(name: string): Promise<Record<string, unknown> | undefined> {
  const { exitCode, stdout } = await runOn('node1', ['consul', 'kv', 'get', `app/${name}`]);
  return exitCode === 0 ? (JSON.parse(stdout) as Record<string, unknown>) : undefined;
}

/** The machines' addresses can be cached, because they survive a reboot. */
const addresses = new Map<string, string>();

/** Sends an HTTP or HTTPS request to a site through a machine. */
export async function requestVia(node: string, request: Omit<SiteRequest, 'via'>): Promise<Page> {
  const via = addresses.get(node) ?? (await lab.address(node));
  addresses.set(node, via);
  return requestSite({ via, ...request });
}

/** Returns the root certificate of the internal CA in a machine's Caddy. */
export function rootCertificate(node: string): Promise<string> {
  return must(node, 'docker', 'exec', 'covey-caddy', 'cat', '/data/caddy/pki/authorities/local/root.crt');
}

/**
 * Polls until the result satisfies the condition, and returns that result. Errors are retried. On a
 * timeout, throws with the last result or error.
 */
export async function eventually<T>(
  poll: () => Promise<T>,
  satisfies: (result: T) => boolean,
  timeoutMs = 60_000,
  intervalMs = 200,
): Promise<T> {
  const deadline = Date.now() + timeoutMs;
  for (;;) {
    let last: unknown;
    try {
      const result = await poll();
      if (satisfies(result)) return result;
      last = result;
    } catch (error) {
      last = error;
    }
    if (Date.now() > deadline)
      throw new Error(
        `The condition was not met within ${timeoutMs} ms. Last result: ${describeResult(last)}`,
      );
    await new Promise((resolve) => setTimeout(resolve, intervalMs));
  }
}

function describeResult(value: unknown): string {
  if (value instanceof Error) return value.message;
  return JSON.stringify(value instanceof Map ? [...value] : value);
}
