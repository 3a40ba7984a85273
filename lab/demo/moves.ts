import type { Problem } from '../../src/lib/problem.ts';
import { exec, kill, start } from '../lab.ts';
import { deploy, expectNotes, type GuestBook, sign } from './deploys.ts';
import { act, ask, covey, expect, SITE, until, watchGap } from './stage.ts';

interface Volume {
  app: string;
  volume: string;
  slave: string;
  /** Milliseconds since the epoch; 0: never. */
  lastReplicatedAt: number;
}

/**
 * The second half: the app moves with its data, its machine is lost, its slave takes over, and the
 * machine comes back.
 */
export async function moves(book: GuestBook): Promise<void> {
  await act('Move the app and its data to node2, with node1 as its slave', async () => {
    const endWatch = watchGap('node3');
    const { exitCode, said } = await covey(
      'node3',
      'move',
      book.name,
      '--to',
      'node2',
      '--same-commit',
      '--verbose',
    );
    const gap = await endWatch();
    expect(exitCode === 0, 'the move to succeed');
    const sent = [...said.matchAll(/running: (?:round \d+, )?([\d.]+) MB sent$/gm)];
    const bytes = sent.reduce((sum, [, megabytes]) => sum + Number(megabytes), 0);
    return `Transferred ${bytes.toFixed(1)} MB. A client of node3 waited at most ${gap.toFixed(1)} s.`;
  });

  await act('Read the note through node3', async () => {
    await expectNotes('node3', book.notes);
    return `GET http://${SITE}/ through node3: 200, with the note`;
  });

  await act('Write another note and wait until it is replicated to node1', async () => {
    const said = await sign('node3', book, `Hello again at ${new Date().toISOString()}`);
    const written = Date.now();
    await until(
      'a replica on node1',
      () => ask<{ volumes: Volume[] }>('node3', 'volumes'),
      (found) => {
        const mine = found?.volumes.filter(({ app }) => app.startsWith(book.name)) ?? [];
        return mine.length > 0 && mine.every((each) => each.lastReplicatedAt > written);
      },
    );
    return `${said}; \`covey volumes\` shows a newer replica on node1`;
  });

  const late = `Written after the replica at ${new Date().toISOString()}`;
  await act('Write one more note, then power off node2', async () => {
    await sign('node3', book, late);
    await kill('node2');
    await until('Consul to report node2 as failed', stateOf('node2'), (state) => state === 'failed');
    const refused = await deploy('node3', book, 'node1');
    expect(refused.exitCode !== 0, 'a deploy without `--from-replica` to be rejected');
    return 'Consul reports node2 as failed. covey rejects a deploy without `--from-replica`.';
  });

  await act('Fail over to the replica on node1', async () => {
    const { exitCode, said } = await deploy('node3', book, 'node1', '--from-replica', '--yes');
    expect(exitCode === 0, 'the failover to succeed');
    const [, age = '?'] = /newest replica of .* on node1 is (.*?) old/.exec(said) ?? [];
    const kept = book.notes.filter((note) => note !== late);
    await expectNotes('node3', kept);
    return `The app runs on node1 with data that is ${age} old. Later writes are only on node2.`;
  });

  await act('Power on node2, which stops its copy of the app and keeps the newer data', async () => {
    await start('node2');
    await until('node2 to rejoin the cluster', stateOf('node2'), (state) => state === 'alive');
    const notice = await until(
      'a notice about the diverged data on node2',
      async () => {
        const status = await ask<{ details?: Problem[] }>('node3', 'status');
        return status?.details?.find(
          ({ reason, app }) => reason === 'diverged-data' && app?.startsWith(`${book.name}_`),
        )?.message;
      },
      (found) => found !== undefined,
    );
    const running = await exec('node2', ['docker', 'ps', '--format', '{{.Names}}']);
    expect(!running.stdout.includes(book.name.replace(/[^a-z0-9]/g, '')), 'the app to run only on node1');
    return `covey status: ${notice}`;
  });
}

function stateOf(node: string) {
  return async () => {
    const found = await ask<{ nodes: { name: string; state: string }[] }>('node3', 'nodes');
    return found?.nodes.find(({ name }) => name === node)?.state;
  };
}
