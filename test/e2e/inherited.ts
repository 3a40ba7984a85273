import * as lab from '../../lab/lab.ts';
import { must, type NodeName, type PublishedApp, runOn } from './support.ts';

const STORE = '/var/lib/buttervolume';
const DATE = '2018-01-02T030405.000006';

/** Returns a site in Caddy 1 syntax, as used by the apps of covey's predecessor. */
export const v1Site = (host: string, container: string): string => `http://${host}, https://${host} {
    proxy / http://${container}:8000 {
        transparent
        websocket
        insecure_skip_verify
    }
    timeouts 300s
    log / stdout "{host} {remote} - {user} [{when}]"
    errors stdout
}`;

/**
 * Returns helpers that create a volume and its snapshots as Buttervolume does. They call btrfs
 * directly, without covey's involvement.
 */
export function buttervolume(volume: string) {
  const live = `${STORE}/volumes/${volume}`;
  const snapshotPath = (date: string) => `${STORE}/snapshots/${volume}@${date}`;
  const btrfs = (node: NodeName, ...argv: string[]) => must(node, 'btrfs', 'subvolume', ...argv);
  return {
    create: (node: NodeName) => btrfs(node, 'create', live),
    /** Deletes a volume that an interrupted run left without a record. */
    drop: (node: NodeName) =>
      must(node, 'sh', '-c', '[ ! -d "$1" ] || btrfs subvolume delete "$1"', 'sh', live),
    write: (node: NodeName, notes: string) =>
      must(node, 'sh', '-c', 'printf %s "$1" > "$2"', 'sh', notes, `${live}/notes`),
    /** Writes random data, so that a full transfer differs in size from an incremental one. */
    fill: (node: NodeName, megabytes: number) =>
      must(node, 'dd', 'if=/dev/urandom', `of=${live}/blob`, 'bs=1M', `count=${megabytes}`, 'status=none'),
    snapshot: (node: NodeName, date: string) => btrfs(node, 'snapshot', '-r', live, snapshotPath(date)),
    /**
     * Creates Buttervolume's marker: a copy of the sent snapshot with the host appended to its
     * name.
     */
    mark: (node: NodeName, date: string, host: string) =>
      btrfs(node, 'snapshot', '-r', snapshotPath(date), snapshotPath(`${date}@${host}`)),
    /** Sends a full snapshot, piping the data through the test process. */
    send: async (from: NodeName, to: NodeName, date: string) => {
      const stream = await must(from, 'sh', '-c', 'btrfs send -q "$1" | base64', 'sh', snapshotPath(date));
      const receive = ['sh', '-c', 'base64 -d | btrfs receive "$1"', 'sh', `${STORE}/snapshots`];
      const { exitCode, stderr } = await runOn(to, receive, { input: stream });
      if (exitCode !== 0) throw new Error(`${to} did not receive: ${stderr}`);
    },
    /**
     * Returns the number of bytes that a snapshot shares with no other. The parent of an
     * incremental transfer has almost none.
     */
    exclusive: async (node: NodeName, date: string) => {
      await must(node, 'btrfs', 'filesystem', 'sync', STORE);
      const output = await must(
        node,
        'btrfs',
        'filesystem',
        'du',
        '--raw',
        '--summarize',
        snapshotPath(date),
      );
      return Number(/^\s*\d+\s+(\d+)/m.exec(output)?.[1]);
    },
  };
}

/**
 * Deploys the app as covey's predecessor did: a record without covey's additional fields, a
 * directory named by date, and a container with underscores in its name. Returns the record.
 */
export async function deployLegacyApp(
  app: PublishedApp,
  options: { host: string; master: NodeName; slave: NodeName; volume: string },
): Promise<Record<string, unknown>> {
  const { host, master, slave, volume } = options;
  const directory = `/deploy/${app.name}@${DATE}`;
  const container = `${app.project}_web_1`;
  const record = {
    repo_url: app.http.replace(/\.git$/, ''),
    branch: 'master',
    master,
    slave,
    ip: await lab.address(master),
    deploy_date: DATE,
    domains: [host],
    urls: `http://${host},https://${host}`,
    caddyfile: v1Site(host, container),
    haproxy: {},
    ct: { web: container },
    volumes: [volume],
  };
  for (const node of [master, slave]) {
    await must(node, 'rm', '-rf', directory);
    await must(node, 'git', 'clone', '--quiet', app.http, directory);
    const env = 'printf "COMPOSE_PROJECT_NAME=%s\\n" "$1" >> "$2/.env"';
    await must(node, 'sh', '-c', env, 'sh', app.project, directory);
  }
  await must('node3', 'consul', 'kv', 'put', `app/${app.name}`, JSON.stringify(record));
  const up = 'cd "$1" && docker compose --compatibility up --build --detach 2>&1';
  await must(master, 'sh', '-c', up, 'sh', directory);
  return record;
}
