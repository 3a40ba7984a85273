import { afterAll, beforeAll, expect, it } from 'vitest';
import { changePeerSettings, restorePeerSettings } from '../e2e/peer-settings.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  runOn,
} from '../e2e/support.ts';

const BACKUPS = '/var/lib/buttervolume/for-priorities';

/**
 * Prints the OOM score of the newest process whose command line matches `$1`, and the weight with which
 * it competes for the CPU, on the scale of cgroup v2. The steps of BuildKit share one parent.
 */
const READ_PRIORITY = `
pid=$(pgrep --newest --full "$1")
cat /proc/$pid/oom_score_adj
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
  cat "/sys/fs/cgroup$(sed -n 's|/buildkit/.*|/buildkit|; s/^0:://p' /proc/$pid/cgroup)/cpu.weight"
else
  cgroup=$(sed -n -E 's|/buildkit/.*|/buildkit|; s/^[0-9]+:cpu(,cpuacct)?://p' /proc/$pid/cgroup)
  echo $((($(cat "/sys/fs/cgroup/cpu$cgroup/cpu.shares") * 100 + 512) / 1024))
fi`;

async function priorityOf(node: string, command: string): Promise<{ oomScore: number; weight: number }> {
  const output = await must(node, 'sh', '-ec', READ_PRIORITY, 'sh', `^${command}`);
  const [oomScore = Number.NaN, weight = Number.NaN] = output.split('\n').map(Number);
  return { oomScore, weight };
}

const WAIT = { timeout: 45_000, interval: 200 };
const BACKGROUND = { oomScore: 1_000, weight: 10 };
const NORMAL = { oomScore: 0, weight: 100 };

const expectPriority = (node: string, command: string, expected: object) =>
  expect.poll(() => priorityOf(node, command), WAIT).toMatchObject(expected);

/** Runs a CLI command, and the checks while it runs. */
async function during(node: string, args: string[], check: () => Promise<unknown>): Promise<void> {
  const running = covey(node, ...args);
  await check().finally(() => running);
  expect(await running).toMatchObject({ exitCode: 0 });
}

let app: PublishedApp;
/** An app with a slow build and frequent replication. */
let built: PublishedApp;

/** Writes data that takes six seconds to transfer or back up. */
const WRITE_DATA = 'head -c 12M /dev/urandom > "$0/random"';
const writeData = (node: string, { project }: PublishedApp) =>
  must(node, 'sh', '-c', WRITE_DATA, `/var/lib/buttervolume/volumes/${project}_data`);

/** If its volume has the file `hold`, the app runs this command before it listens, until a test ends it. */
const HOLD = 'sleep 600.1';

beforeAll(async () => {
  await changePeerSettings(() => ({ transfer: { rate: '2m' } }));
  const script = [
    `if [ -e /data/hold ]; then ${HOLD}; fi`,
    // The app writes when it stops, so that the last transfer of a move has data.
    `trap '${WRITE_DATA.replace('$0', '/data')}; exit' TERM`,
    'perl /srv/server.pl & wait',
  ].join('; ');
  const compose = composeFile('priorities.lab', `    command: ${JSON.stringify(['sh', '-c', script])}\n`);
  app = await publish('priorities', { compose });
  const Dockerfile = `FROM debian:trixie-slim
COPY server.pl release /srv/
RUN sleep 6.1 && echo ${Date.now()}
CMD ["perl", "/srv/server.pl"]`;
  built = await publish('priorities-build', {
    compose: composeFile('priorities-build.lab').replace(
      /driver: .*/,
      '$&\n    labels: { covey.replicate: "2s" }',
    ),
    files: { Dockerfile },
  });
  await destroy(app.http);
  await deploy('node1', app.http, '--master', 'node1', '--replica', 'node2');
});

afterAll(async () => {
  for (const each of [app, built]) {
    await destroy(each.http);
    await dropSnapshots(each);
  }
  await runOn('node1', ['consul', 'kv', 'delete', '-recurse', 'covey/backup']);
  for (const node of NODES) await runOn(node, ['rm', '-rf', BACKUPS]);
  await restorePeerSettings();
});

it.each(['node .*dist/peer.js', 'consul agent', 'haproxy -W', 'caddy run'])(
  'the service `%s` has ten times the weight of an app',
  async (command) => {
    // A host without CAP_SYS_RESOURCE cannot lower an OOM score.
    const canLower = (await runOn('node1', ['choom', '-n', '-500', '--', 'true'])).exitCode === 0;
    await expectPriority('node1', command, { weight: 1_000, oomScore: canLower ? -500 : 0 });
  },
);

it('an app keeps the default priority', async () => {
  expect(await priorityOf('node1', 'perl /srv/server.pl')).toEqual(NORMAL);
});

it('a service gets its priority again after a restart', async () => {
  await must('node3', 'docker', 'restart', 'covey-caddy');
  await expectPriority('node3', 'caddy run', { weight: 1_000 });
});

it('a backup and its isolated copy yield to the apps', async () => {
  await must('node2', 'mkdir', '-p', BACKUPS);
  const input = 'RESTIC_PASSWORD=correct horse battery staple\n';
  const store = await runOn('node2', ['covey', 'backup', 'store', BACKUPS, '--limit-upload', '2048'], {
    input,
  });
  expect(store).toMatchObject({ exitCode: 0 });
  await writeData('node1', app);
  // covey removes the copy as soon as it responds, so the backup has a file that holds its start.
  const hold = `/var/lib/buttervolume/volumes/${app.project}_data/hold`;
  await must('node1', 'touch', hold);
  await during('node2', ['backup', 'create', app.name], () =>
    expectPriority('node2', 'restic backup', BACKGROUND),
  ).finally(() => must('node1', 'rm', hold));
  await during('node2', ['backup', 'verify', app.name], async () => {
    const { oomScore, weight } = await eventually(
      () => priorityOf('node2', HOLD),
      () => true,
    );
    await must('node2', 'pkill', '--full', `^${HOLD}`);
    expect(oomScore).toBe(1_000);
    expect(weight).toBeLessThan(15);
  });
});

it('the first transfer of a move yields to the apps, and the last one does not', async () => {
  await writeData('node1', app);
  await during('node1', ['move', app.name, '--to', 'node2', '--replica', 'node1'], async () => {
    await expectPriority('node1', 'btrfs send', BACKGROUND);
    await expectPriority('node1', 'btrfs send', NORMAL);
    await expectPriority('node2', 'btrfs receive', NORMAL);
  });
});

it("the build of a deploy yields to the apps, and Compose does not inherit the peer's priority", async () => {
  const command = ['app', 'deploy', built.http, 'master', '--master', 'node3', '--replica', 'node2'];
  await during('node3', command, async () => {
    await expectPriority('node3', 'sleep 6.1', BACKGROUND);
    await expectPriority('node3', '\\S*docker.compose .* build', NORMAL);
  });
});

it('a step of the legacy builder yields to the apps', async () => {
  const script = `printf 'FROM debian:trixie-slim\\nRUN sleep 4.1\\n' | DOCKER_BUILDKIT=0 docker build --quiet --no-cache - | xargs docker image rm`;
  await Promise.all([must('node3', 'sh', '-c', script), expectPriority('node3', 'sleep 4.1', BACKGROUND)]);
});

it('a scheduled replication yields to the apps on both nodes', async () => {
  await writeData('node3', built);
  await expectPriority('node3', 'btrfs send', BACKGROUND);
  await expectPriority('node2', 'btrfs receive', BACKGROUND);
});
