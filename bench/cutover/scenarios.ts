import { setTimeout as pause } from 'node:timers/promises';
import { type BenchApp, type BenchContext, deployBenchApp, NODES } from './app.ts';
import { execOn, runOperation } from './commands.ts';
import type { Scenario } from './measure.ts';

export const SCENARIO_NAMES = ['bare', 'manual', 'redeploy', 'move', 'beside', 'quiet', 'backup'] as const;
export type ScenarioName = (typeof SCENARIO_NAMES)[number];

/** About as long as a backup. */
const QUIET_MS = 10_000;

/** The least that a deploy from git does: a clone, a cached build, and new containers. */
const MANUAL_DEPLOY = `source=$(mktemp -d)
git clone --quiet --depth 1 "$1" "$source"
(cd "$source" && BUILDX_CONFIG=/tmp/covey-buildx docker compose --project-name bench-manual build)
docker compose up --detach --no-build --force-recreate
rm -r "$source"`;

const BACKUPS = '/var/lib/buttervolume/bench-backups';
const SET_STORE = 'mkdir -p "$1" && echo RESTIC_PASSWORD=only-for-the-bench | covey backup-store "$1"';

/** Deploys the apps that the named scenarios need. `mib` is the size of the volume. */
export async function createScenarios(
  names: readonly ScenarioName[],
  mib: number,
  context: BenchContext,
): Promise<Map<ScenarioName, Scenario>> {
  const app = await deployBenchApp('bench-cutover', { mib, files: 0 }, context);
  const scenarios = new Map<ScenarioName, Scenario>();
  for (const name of names) scenarios.set(name, await createScenario(name, app, context));
  return scenarios;
}

async function createScenario(name: ScenarioName, app: BenchApp, context: BenchContext): Promise<Scenario> {
  const { targets } = app;
  const { cleanup, signal } = context;
  switch (name) {
    case 'bare':
      return {
        targets,
        run: () => app.runInRelease('docker compose stop; docker compose up --detach').then(() => []),
      };
    case 'manual':
      cleanup.add(removeManualImages);
      return { targets, run: () => app.runInRelease(MANUAL_DEPLOY, app.url).then(() => []) };
    case 'redeploy':
      return { targets, run: app.redeploy };
    case 'move':
      return { targets, run: app.move };
    case 'beside': {
      const stateless = await deployBenchApp('bench-beside', undefined, context);
      return { targets: stateless.targets, run: stateless.redeploy };
    }
    case 'quiet':
      return { targets, run: () => pause(QUIET_MS, [], { signal }) };
    case 'backup':
      cleanup.add(removeBackups);
      return {
        targets,
        // The slave writes the backup to a local directory, and each move changes the slave.
        prepare: async () => {
          await removeBackups();
          await execOn(app.slave(), ['sh', '-ec', SET_STORE, 'sh', BACKUPS], signal);
        },
        run: () => runOperation(['backup', app.name], signal, app.slave()),
      };
  }
}

async function removeManualImages(): Promise<void> {
  for (const node of NODES)
    await execOn(node, ['docker', 'image', 'rm', '--force', 'bench-manual-web', 'bench-manual-writer']);
}

async function removeBackups(): Promise<void> {
  for (const node of NODES) await execOn(node, ['rm', '-rf', BACKUPS]);
  await execOn('node1', ['consul', 'kv', 'delete', '-recurse', 'covey/backup']);
}
