import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { SEALED_FILE, type Seal } from '../../../../src/docker/compose/sealed.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { keptName } from '../../../../src/docker/images/image-name.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import { NODE_ARCHITECTURE } from '../../../../src/lib/architecture.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';

export const kept = (id: string): string => keptName('shop', id);

export interface Node {
  /** The images that Docker has here, by their names. */
  names?: Record<string, string>;
  /** Those of them that have no name. */
  nameless?: string[];
  /** What the repository declares: service -> image, or null for what is built. */
  declared?: Record<string, string | null>;
  /** What is pulled: name -> id. An image that is not there is not pulled either. */
  registry?: Record<string, string>;
  /** What a build gives, by service. */
  built?: Record<string, string>;
  /** What that is built upon. */
  bases?: Record<string, string>;
  /** Another app calls its own image as compose calls what it builds here, a moment later. */
  isNameTaken?: boolean;
  /** The build ends with this after the last service. */
  buildFails?: string;
  /** The names that another node gives; null: without certificates none does. */
  given?: string[] | null;
  containers?: Partial<Container>[];
  driver?: string;
  logBounds?: StepFakes['logBounds'];
  /** Image ID -> its CPU architecture, if that is not the node's. */
  architectures?: Record<string, string>;
  /** The `platform` of every service. */
  platform?: string;
  /** Of Docker. */
  version?: string;
  /** Whose app it is by the records. */
  owner?: string;
}

export const OF_ANOTHER = 'sha256:of-another-app';

/**
 * A node with the release `shop` in a folder: Docker's images, compose and a registry in memory. An
 * image goes with its last name, unless a container has it. The folder is sealed by a file, as a
 * real one is.
 */
export async function node(given: Node = {}) {
  const { declared = {}, registry = {}, built = {}, driver = 'json-file' } = given;
  const containers = (given.containers ?? []).map((each) => ({ workingDir: '', ...each }));
  const folder = await mkdtemp(join(tmpdir(), 'covey-images-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, '.env'), '');
  const names = new Map(Object.entries(given.names ?? {}));
  const here = new Set([...names.values(), ...(given.nameless ?? [])]);
  const said: string[] = [];
  /** What was pulled, built and asked of others. */
  const did: string[] = [];
  const seals: Seal[] = [];
  const file = join(folder, SEALED_FILE);
  const isUsed = (id: string) => containers.some(({ imageId }) => imageId === id);
  const give = (name: string, id: string) => {
    const before = names.get(name);
    here.add(id);
    names.set(name, id);
    if (before !== undefined) drop(before);
  };
  const drop = (id: string) => {
    if (![...names.values()].includes(id) && !isUsed(id)) here.delete(id);
  };
  /** A sealed folder has nothing to pull or to build. */
  const chosen = (services: readonly string[] = Object.keys(declared)) => {
    if (existsSync(file)) throw new CoveyError('failed', 'the folder is sealed');
    return services;
  };

  const engine = {
    version: async () => ({ version: given.version ?? '26.1.5', api: '1.45' }),
    containers: async () => containers,
    loggingDriver: async () => driver,
    imageId: async (name: string) => names.get(name),
    image: async (name: string) => ({
      id: names.get(name),
      architecture: given.architectures?.[names.get(name) ?? name] ?? NODE_ARCHITECTURE,
      digests: [`${name.split(':')[0]}@sha256:of-${name}`],
    }),
    tagImage: async (id: string, name: string) => {
      if (!here.has(id)) throw new CoveyError('not-found', `no such image: ${id}`);
      give(name, id);
    },
    imageNames: async (repository: string) =>
      [...names.keys()].filter((name) => name.startsWith(`${repository}:`)),
    /** By their labels, which another app's image does not have. */
    builtNames: async () =>
      Object.fromEntries(
        [...names]
          .filter(([name, id]) => name.startsWith('shop-') && id !== OF_ANOTHER)
          .map(([name]) => [name.replace('shop-', ''), name]),
      ),
    untagImage: async (name: string) => {
      const id = names.get(name);
      if (id === undefined) return true;
      const isLast = [...names.values()].filter((each) => each === id).length === 1;
      if (isLast && isUsed(id)) return false;
      names.delete(name);
      drop(id);
      return true;
    },
  };
  const compose = {
    images: async () => {
      const seal = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Seal) : undefined;
      return Object.fromEntries(
        Object.entries(declared).map(([service, image]) => [
          service,
          {
            name: image ?? `shop-${service}`,
            isNamed: image !== null,
            isBuilt: image === null,
            platform: given.platform,
            sealed: seal?.images[service],
          },
        ]),
      );
    },
    seal: async (_dir: string, _project: string, seal: Seal) => {
      seals.push(seal);
      // As the real one says whose it is.
      const source = seal.tenant && { 'x-covey-source': { images: {}, tenant: { name: seal.tenant.name } } };
      await writeFile(file, JSON.stringify({ ...seal, ...source }));
    },
    pull: async (
      _dir: string,
      _project: string,
      { services, missing }: { services?: string[]; missing?: boolean },
    ) => {
      for (const service of chosen(services)) {
        const image = declared[service];
        const id = image ? registry[image] : undefined;
        if (!image || id === undefined || (missing && names.has(image))) continue;
        did.push(`pull ${image}`);
        give(image, id);
      }
    },
    build: async (
      _dir: string,
      _project: string,
      { services, alias }: { services?: string[]; alias: (service: string) => string },
    ) => {
      for (const service of chosen(services)) {
        const id = built[service];
        if (declared[service] !== null || id === undefined) continue;
        did.push(`build ${service}`);
        give(alias(service), id);
        give(`shop-${service}`, given.isNameTaken ? OF_ANOTHER : id);
      }
      if (given.buildFails !== undefined) throw new CoveyError('failed', given.buildFails);
      return Object.fromEntries(chosen(services).map((service) => [service, given.bases ?? {}]));
    },
  };
  const take = async (from: string, wanted: readonly string[]) => {
    did.push(`take ${wanted.join(' ')} from ${from}`);
    const lacking = wanted.filter((name) => !given.given?.includes(name));
    if (lacking.length > 0) throw new CoveyError('not-found', `${from} has no ${lacking.join(', ')}.`);
    // Docker may know them by other ids here.
    for (const name of wanted) give(name, `${name} as it is here`);
    return { bytes: 1 };
  };
  const { logBounds } = given;
  const takeImages = given.given === null ? undefined : take;
  const tenants = {
    ownerOf: () => given.owner,
    tenancy: async (name: string) => ({ name, runtime: 'runsc' }),
    cgroup: async (name: string) => `covey/${name}`,
  };
  const address = async (name: string) => ({ n1: '10.0.0.1', n2: '10.0.0.2' })[name];
  const deps = { node: 'n1', address, engine, compose, takeImages, logBounds, tenants };
  const actions = actionsWith(deps as unknown as StepFakes);
  const options = {
    signal: new AbortController().signal,
    report: (_: number, detail: string) => void said.push(detail),
    mandate: { app: 'shop', fence: 1, operation: 'o' },
  };
  type Build = Extract<Action, { kind: 'build' }>;
  const action = (more: Partial<Build>): Build => ({
    kind: 'build',
    folder,
    project: 'shop',
    images: {},
    reuse: {},
    ...more,
  });
  return {
    folder,
    names,
    here,
    said,
    did,
    seals,
    run: (each: Action) => actions.run(each, options),
    build: (more: Partial<Build> = {}) => actions.run(action(more), options),
    undoBuild: (result: unknown, more: Partial<Build> = {}) => actions.undo(action(more), result, options),
  };
}
