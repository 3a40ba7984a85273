// The operations that a real app goes through while its client reads and writes. The tests run
// in order, on one app: it starts on node1, moves to node2, and fails over to node1.
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import * as lab from '../../lab/lab.ts';
import { projectOf } from '../../src/app/identity.ts';
import type { Problem } from '../../src/lib/problem.ts';
import { covey as coveyOn, eventually, must, record } from '../e2e/support.ts';
import { GATEWAY } from './client.ts';
import { type Deployment, restartedServices, type ServiceEdit } from './deployment.ts';
import type { AcknowledgedWrite } from './traffic.ts';

export interface LifeCycleOptions {
  /** The service that the client talks to. The project passes the variable TZ only to this service. */
  service: string;
  /** An edit with which the service exits at once. */
  breakage: ServiceEdit;
  /** A text that the broken service prints once per start. */
  error: string;
}

/** The time that covey may need to notice a crash and to switch to the undo, on a busy machine. */
const UNDO_MARGIN_MS = 5_000;
/** A request that was sent to a dead master hangs, so a client has to retry. */
const FAILOVER_RETRY_MS = 5_000;

const volumesSchema = z.object({ volumes: z.array(z.object({ lastReplicatedAt: z.number() })).min(1) });
const notesOf = (writes: readonly AcknowledgedWrite[]) => writes.map(({ note }) => note);

/** Returns the time of the oldest replica among the app's volumes. */
export async function replicatedAt(name: string): Promise<number> {
  const { volumes } = volumesSchema.parse(
    JSON.parse(await must(GATEWAY, 'covey', 'volume', 'list', name, '--json')),
  );
  return Math.min(...volumes.map(({ lastReplicatedAt }) => lastReplicatedAt));
}

export async function failoverProblems(name: string): Promise<Problem[]> {
  const { details }: { details: Problem[] } = JSON.parse((await coveyOn(GATEWAY, 'status', '--json')).stdout);
  return details.filter(({ app, kind }) => app === name && ['failover', 'master'].includes(kind));
}

/** Boots the former master, and waits until it has given up its copy of the app. */
export async function restoreNode(node: string, name: string): Promise<void> {
  await lab.start(node);
  await eventually(
    () => must(node, 'sh', '-c', 'covey debug health && ls /var/lib/buttervolume/volumes'),
    (volumes) => !volumes.includes(`${projectOf(name)}_`),
    180_000,
    1_000,
  );
}

/** Adds the tests of all operations after the first `covey up`. An earlier test must connect a client. */
export function testLifeCycle(deployment: Deployment, { service, breakage, error }: LifeCycleOptions): void {
  const { app, name, covey, containers, editService, expectNoFailedRequest } = deployment;
  const environment = async () => (await containers())[service]?.environment;
  const waitsMs = { change: 0, restart: 0 };
  /** The period in which the last release replaced the previous one. */
  const lastDeploy = { startedAt: 0, finishedAt: 0 };

  it('restarts nothing in an `up` without changes', async () => {
    const before = await containers();
    await expectNoFailedRequest('no change', () => covey('up'));
    expect(restartedServices(before, await containers())).toEqual([]);
  });

  it('replaces only the changed service in an `up`, and fails no request', async () => {
    const before = await containers();
    await editService(service, { environment: { RELEASE: 'second' } });
    waitsMs.change = (await expectNoFailedRequest('change', () => covey('up'))).longestWaitMs;
    expect(restartedServices(before, await containers())).toEqual([service]);
    expect(await environment()).toContain('RELEASE=second');
  });

  it('fails no request in a restart', async () => {
    const before = await containers();
    waitsMs.restart = (await expectNoFailedRequest('restart', () => covey('restart', name))).longestWaitMs;
    expect(restartedServices(before, await containers())).toEqual(Object.keys(before).sort());
  });

  it('undoes a broken release quickly, prints its error once, and fails no request', async () => {
    onTestFinished(
      await editService(service, {
        ...breakage,
        environment: { RELEASE: 'broken', ...breakage.environment },
      }),
    );
    const { longestWaitMs } = await expectNoFailedRequest('broken release', () =>
      deployment.expectFailedUp(error),
    );
    // At worst, the undo stops and starts all services to restore their data.
    expect(longestWaitMs).toBeLessThan(waitsMs.change + waitsMs.restart + UNDO_MARGIN_MS);
    expect(await environment()).toContain('RELEASE=second');
  });

  it('replaces only the service that uses the variable in `env set`, and fails no request', async () => {
    const before = await containers();
    lastDeploy.startedAt = Date.now();
    await expectNoFailedRequest('env set', async () => {
      await covey('env', 'set', name, 'TZ=Europe/Paris');
      lastDeploy.finishedAt = Date.now();
    });
    expect(restartedServices(before, await containers())).toEqual([service]);
    expect(await environment()).toContain('TZ=Europe/Paris');
  });

  it('fails no request in a move', async () => {
    await expectNoFailedRequest('move', () => covey('move', name, '--to', 'node2'));
    expect(await record(name)).toMatchObject({ master: 'node2', slave: 'node1' });
  });

  it('loses exactly the writes to the last release in a rollback, and fails no request', async () => {
    const rollback = { startedAt: Date.now(), finishedAt: 0 };
    const rollBack = async () => {
      await covey('rollback', name, '--yes');
      rollback.finishedAt = Date.now();
    };
    await expectNoFailedRequest('rollback', rollBack, lastDeploy.startedAt);
    expect(await environment()).toContain('TZ=UTC');
    await deployment.traffic.write();

    const writes = await deployment.traffic.audit();
    const lost = writes.filter(({ isStored }) => !isStored);
    const toLastRelease = writes.filter(
      ({ sentAt, acknowledgedAt }) => sentAt > lastDeploy.finishedAt && acknowledgedAt < rollback.startedAt,
    );
    expect(toLastRelease).not.toEqual([]);
    expect(notesOf(lost)).toEqual(expect.arrayContaining(notesOf(toLastRelease)));
    // The lost writes are one unbroken series, from within the deploy to within the rollback.
    const first = writes.findIndex(({ isStored }) => !isStored);
    expect(notesOf(lost)).toEqual(notesOf(writes.slice(first, first + lost.length)));
    expect(lost[0]?.acknowledgedAt).toBeGreaterThan(lastDeploy.startedAt);
    expect(lost.at(-1)?.sentAt).toBeLessThan(rollback.finishedAt);
  });

  it('fails over automatically, with every write up to the last replication', async () => {
    await deployment.traffic.write();
    const writtenAt = Date.now();
    let replicaTime = 0;
    await expectNoFailedRequest('replication', async () => {
      replicaTime = await eventually(
        () => replicatedAt(name),
        (time) => time > writtenAt,
        60_000,
        2_000,
      );
      await eventually(
        () => failoverProblems(name),
        (problems) => problems.length === 0,
        60_000,
        2_000,
      );
    });

    onTestFinished(() => restoreNode('node2', name), 240_000);
    const killedAt = Date.now();
    await lab.kill('node2');
    await eventually(
      () => record(name),
      (found) => found?.master === 'node1',
      90_000,
      500,
    );
    await eventually(
      () => deployment.client.read(AbortSignal.timeout(FAILOVER_RETRY_MS)),
      () => true,
    );
    console.log(`${app}, failover: served again after ${((Date.now() - killedAt) / 1000).toFixed(1)} s`);

    const writes = await deployment.traffic.audit();
    const lost = writes.filter(({ isStored }) => !isStored);
    expect(lost.filter(({ acknowledgedAt }) => acknowledgedAt < replicaTime)).toEqual([]);
    expect(notesOf(lost)).toEqual(notesOf(writes.slice(writes.length - lost.length)));
    await expectNoFailedRequest('after the failover', async () => undefined);
  });
}
