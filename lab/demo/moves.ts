import { projectOf } from '../../src/app/identity.ts';
import type { AppRisk__Output as AppRisk } from '../../src/generated/covey/v1/AppRisk.ts';
import { formatSize, SIZE_UNITS } from '../../src/lib/bytes.ts';
import { exec, kill, start } from '../lab.ts';
import { expectNotes, type GuestBook, postNote } from './deploys.ts';
import { covey, expect, measureLongestWait, queryJson, runStep, SITE, until, waitForSite } from './steps.ts';

interface Volume {
  app: string;
  volume: string;
  slave: string;
  /** Unix time in milliseconds, or 0 if the volume was never replicated. */
  lastReplicatedAt: number;
}

/**
 * Runs the second half of the demo: move the app with its data, power off its machine, wait for the
 * automatic failover, and boot the machine again.
 */
export async function runMoveSteps(book: GuestBook): Promise<void> {
  await runStep('Move the app and its data to node2, with node1 as its replica', async () => {
    const stopMeasuring = measureLongestWait('node3');
    const { exitCode, output } = await covey(
      'node3',
      'move',
      book.name,
      '--to',
      'node2',
      '--same-commit',
      '--verbose',
    );
    const longestWaitSeconds = await stopMeasuring();
    expect(exitCode === 0, 'the move to succeed');
    const sent = [...output.matchAll(/running: (?:round \d+, )?([\d.]+) (\w+) sent$/gm)];
    const sizes = sent.map(([, count, unit = '']) => Number(count) * 1024 ** SIZE_UNITS.indexOf(unit));
    const totalBytes = sizes.reduce((sum, bytes) => sum + bytes, 0);
    return `Transferred ${formatSize(totalBytes)}. A client of node3 waited at most ${longestWaitSeconds.toFixed(1)} s.`;
  });

  await runStep('Read the note through node3', async () => {
    await expectNotes('node3', book.notes);
    return `GET https://${SITE}/ through node3: 200, with the note`;
  });

  await runStep('Write another note and wait for its replication to node1', async () => {
    await until('automatic failover to be ready', riskOf(book), (risk) => risk?.failover === 'automatic');
    const output = await postNote('node3', book, `Hello again at ${new Date().toISOString()}`);
    const writtenAt = Date.now();
    await until(
      'a replica on node1',
      () => queryJson<{ volumes: Volume[] }>('node3', 'volume', 'list'),
      (found) => {
        const appVolumes = found?.volumes.filter(({ app }) => app === book.name) ?? [];
        return appVolumes.length > 0 && appVolumes.every((each) => each.lastReplicatedAt > writtenAt);
      },
    );
    return `${output}; \`covey volume list\` shows a newer replica on node1`;
  });

  await runStep('Make each write wait for the replica', async () => {
    const { exitCode } = await covey('node3', 'failover', 'durable', book.name, 'on', '--wait');
    expect(exitCode === 0, 'the setting to be accepted');
    const isReady = (risk?: AppRisk) => risk?.durability === 'active' && risk.failover === 'automatic';
    await until('durable writes to be active', riskOf(book), isReady);
    return 'The app has durable writes, and was not restarted.';
  });

  await runStep('Write one more note, then power off node2', async () => {
    await postNote('node3', book, `Written just before the power cut at ${new Date().toISOString()}`);
    await kill('node2');
    return 'node2 is off. The demo runs no command to recover the app.';
  });

  await runStep('Wait for the automatic failover to the replica on node1', async () => {
    await until('node1 to become the master', riskOf(book), (risk) => risk?.master === 'node1');
    await waitForSite('node3');
    await expectNotes('node3', book.notes);
    return 'The app runs on node1 with all notes, including the last one.';
  });

  await runStep('Power on node2, which removes its copy of the app', async () => {
    await start('node2');
    await until('node2 to rejoin the cluster', stateOf('node2'), (state) => state === 'alive');
    await until(
      'node2 to remove the containers',
      () => exec('node2', ['docker', 'ps', '--all', '--format', '{{.Names}}']),
      (listed) => listed?.exitCode === 0 && !listed.stdout.includes(projectOf(book.name)),
    );
    return 'The app runs only on node1.';
  });

  await runStep('Check that covey has created a new replica', async () => {
    const risk = await until('a new replica', riskOf(book), (found) => found?.failover === 'automatic');
    return `${risk?.slave} is the new replica. The app would fail over again.`;
  });
}

function riskOf({ name }: GuestBook): () => Promise<AppRisk | undefined> {
  return async () => {
    const status = await queryJson<{ risks?: AppRisk[] }>('node3', 'status');
    return status?.risks?.find(({ app }) => app === name);
  };
}

function stateOf(node: string) {
  return async () => {
    const found = await queryJson<{ nodes: { name: string; state: string }[] }>('node3', 'node', 'list');
    return found?.nodes.find(({ name }) => name === node)?.state;
  };
}
