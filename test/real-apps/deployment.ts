import { readFile } from 'node:fs/promises';
import { dump, load, YAML11_SCHEMA } from 'js-yaml';
import { afterAll, beforeAll, expect } from 'vitest';
import { z } from 'zod';
import { projectOf } from '../../src/app/identity.ts';
import { must, record } from '../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../e2e/up/laptop.ts';
import { type AppClient, PASSWORD } from './client.ts';
import { loadAppImages, type RealApp } from './images.ts';
import { createTraffic, type Traffic, type TrafficReport } from './traffic.ts';

/** The flags of the first `covey up`. */
export const FIRST_PLACEMENT = ['--master', 'node1', '--replica', 'node2', '--yes'];

const ENV_FILE = `DB_PASSWORD=database-sesame-0815\nSECRET_KEY=key-of-the-lab\nADMIN_PASSWORD=${PASSWORD}\n`;

const serviceSchema = z.looseObject({ environment: z.record(z.string(), z.string()).default({}) });
const composeSchema = z.looseObject({ services: z.record(z.string(), serviceSchema) });
const containerSchema = z.object({
  Id: z.string(),
  State: z.object({ StartedAt: z.string() }),
  Config: z.object({ Env: z.array(z.string()), Labels: z.record(z.string(), z.string()) }),
});

/** Keys of a compose service to replace. Its `environment` is extended instead. */
export interface ServiceEdit {
  environment?: Record<string, string>;
  command?: string;
  image?: string;
  build?: string;
}

export interface RunningContainer {
  id: string;
  startedAt: string;
  environment: string[];
}

export type Deployment = ReturnType<typeof useDeployment>;

/**
 * Gives the calling test file a laptop with the app's project in the directory `name`, and removes
 * the app of that name before and after its tests.
 */
export function useDeployment(app: RealApp, name: string) {
  let laptop: Laptop;
  let client: AppClient;
  let traffic: Traffic;

  beforeAll(async () => {
    await loadAppImages(app);
    await removeApp(name);
    laptop = await createLaptop();
    await laptop.write(name, { '.env': ENV_FILE }, `test/real-apps/${app}/project`);
  });
  afterAll(async () => {
    client?.close?.();
    await removeApp(name);
    await laptop.remove();
  });

  const readProjectFile = (path: string) => readFile(laptop.pathOf(`${name}/${path}`), 'utf8');

  /** Runs an operation under traffic, prints the longest wait, and asserts that no request failed. */
  async function expectNoFailedRequest(
    title: string,
    operation: () => Promise<unknown>,
    keptUntil?: number,
  ): Promise<TrafficReport> {
    const report = await traffic.during(operation, keptUntil);
    console.log(`${app}, ${title}: the longest wait was ${(report.longestWaitMs / 1000).toFixed(1)} s`);
    expect(report.failures).toEqual([]);
    await client.verify?.();
    return report;
  }

  return {
    app,
    name,
    get laptop() {
      return laptop;
    },
    get client() {
      return client;
    },
    get traffic() {
      return traffic;
    },
    covey: (...args: string[]) => laptop.covey(name, ...args),
    readProjectFile,
    expectNoFailedRequest,

    /** Sets the client of all later operations. */
    connect(loggedIn: AppClient): void {
      client = loggedIn;
      traffic = createTraffic(client);
    },

    /** Edits a service in compose.yaml. Returns a function that reverts the edit. */
    async editService(service: string, edit: ServiceEdit): Promise<() => Promise<void>> {
      const before = await readProjectFile('compose.yaml');
      const compose = composeSchema.parse(load(before, { schema: YAML11_SCHEMA }));
      const { environment, ...keys } = serviceSchema.parse(compose.services[service]);
      compose.services[service] = { ...keys, ...edit, environment: { ...environment, ...edit.environment } };
      await laptop.write(name, { 'compose.yaml': dump(compose) });
      return () => laptop.write(name, { 'compose.yaml': before });
    },

    /** Runs a `covey up` that must fail, and asserts that it prints `error` exactly once. */
    async expectFailedUp(error: string): Promise<void> {
      const { exitCode, all } = await laptop.attempt(name, ['up']);
      expect.soft(exitCode, all).not.toBe(0);
      expect.soft(all.split(error).length - 1, all).toBe(1);
    },

    /** Returns the running containers on the master, by service. */
    async containers(): Promise<Record<string, RunningContainer>> {
      const master = String((await record(name))?.master);
      const script = 'docker inspect $(docker ps --quiet --filter "label=com.docker.compose.project=$1")';
      const inspected = JSON.parse(await must(master, 'sh', '-c', script, 'sh', projectOf(name)));
      return Object.fromEntries(
        z
          .array(containerSchema)
          .parse(inspected)
          .map(({ Id, State, Config }) => [
            Config.Labels['com.docker.compose.service'],
            { id: Id, startedAt: State.StartedAt, environment: Config.Env },
          ]),
      );
    },
  };
}

/** Returns the services whose containers were replaced, restarted, added or removed, in alphabetical order. */
export function restartedServices(
  before: Record<string, RunningContainer>,
  after: Record<string, RunningContainer>,
): string[] {
  return Object.keys({ ...before, ...after })
    .filter(
      (name) => before[name]?.id !== after[name]?.id || before[name]?.startedAt !== after[name]?.startedAt,
    )
    .sort();
}
