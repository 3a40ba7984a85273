import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { PINNED_FILE, type PinOptions } from '../../../../src/docker/compose/pinned.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { retainedImageName } from '../../../../src/docker/images/image-name.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import { NODE_ARCHITECTURE } from '../../../../src/lib/architecture.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';

export const retainedName = (id: string): string => retainedImageName('shop', id);

export interface FakeNodeOptions {
  /** The images on the node: name -> ID. */
  names?: Record<string, string>;
  /** The IDs of untagged images on the node. */
  nameless?: string[];
  /** The compose file's services: service -> image name, or null if the image is built. */
  declared?: Record<string, string | null>;
  /** The registry's images: name -> ID. A pull of any other image does nothing. */
  registry?: Record<string, string>;
  /** The `NAME@DIGEST` references that the registry serves, or whose pull it rejects. */
  digests?: Record<string, 'served' | 'rejected'>;
  /** The image ID that a build produces, by service. */
  built?: Record<string, string>;
  /** The base images of the builds: name -> digest. */
  bases?: Record<string, string>;
  /** Right after the build, another app tags its own image with the name that Compose used. */
  isNameTaken?: boolean;
  /** The build fails with this message after the last service. */
  buildFails?: string;
  /**
   * The image names that another node can send. Null means no certificates, and so no transfers.
   */
  given?: string[] | null;
  containers?: Partial<Container>[];
  driver?: string;
  logLimits?: StepFakes['logLimits'];
  /** Image ID -> its CPU architecture, if that is not the node's. */
  architectures?: Record<string, string>;
  /** The `platform` of every service. */
  platform?: string;
  /** The Docker version. */
  version?: string;
  /** The app's owner according to its record. */
  owner?: string;
}

export const OTHER_APP_IMAGE = 'sha256:of-another-app';

/**
 * Returns a fake node with a release of `shop`. Docker's images, Compose and a registry are in
 * memory. An image is deleted with its last tag, unless a container uses it. Like a real release,
 * the directory is pinned by a file.
 */
export async function createFakeNode(setup: FakeNodeOptions = {}) {
  const { declared = {}, registry = {}, built = {}, driver = 'json-file' } = setup;
  const containers = (setup.containers ?? []).map((each) => ({ workingDir: '', ...each }));
  const directory = await mkdtemp(join(tmpdir(), 'covey-images-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, '.env'), '');
  const names = new Map(Object.entries(setup.names ?? {}));
  const here = new Set([...names.values(), ...(setup.nameless ?? [])]);
  const reported: string[] = [];
  /** The pulls, builds and transfers that have happened. */
  const did: string[] = [];
  const pins: PinOptions[] = [];
  const file = join(directory, PINNED_FILE);
  const isUsed = (id: string) => containers.some(({ imageId }) => imageId === id);
  const tag = (name: string, id: string) => {
    const before = names.get(name);
    here.add(id);
    names.set(name, id);
    if (before !== undefined) drop(before);
  };
  const drop = (id: string) => {
    if (![...names.values()].includes(id) && !isUsed(id)) here.delete(id);
  };
  /** A pinned release has nothing to pull or build. */
  const chosen = (services: readonly string[] = Object.keys(declared)) => {
    if (existsSync(file)) throw new CoveyError('failed', 'the directory is pinned');
    return services;
  };

  const engine = {
    version: async () => ({ version: setup.version ?? '26.1.5', api: '1.45' }),
    containers: async () => containers,
    loggingDriver: async () => driver,
    imageId: async (name: string) => names.get(name),
    image: async (name: string) => ({
      id: names.get(name),
      architecture: setup.architectures?.[names.get(name) ?? name] ?? NODE_ARCHITECTURE,
      digests: [`${name.split(':')[0]}@sha256:of-${name}`],
    }),
    tagImage: async (source: string, name: string) => {
      const id = names.get(source) ?? source;
      if (!here.has(id)) throw new CoveyError('not-found', `no such image: ${id}`);
      tag(name, id);
    },
    imageNames: async (repository: string) =>
      [...names.keys()].filter((name) => name.startsWith(`${repository}:`)),
    /** Docker finds these by their labels, which another app's image does not have. */
    builtNames: async () =>
      Object.fromEntries(
        [...names]
          .filter(([name, id]) => name.startsWith('shop-') && id !== OTHER_APP_IMAGE)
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
      const pin = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as PinOptions) : undefined;
      return Object.fromEntries(
        Object.entries(declared).map(([service, image]) => [
          service,
          {
            name: image ?? `shop-${service}`,
            isNamed: image !== null,
            isBuilt: image === null,
            platform: setup.platform,
            pinned: pin?.images[service],
          },
        ]),
      );
    },
    pin: async (_dir: string, _project: string, pin: PinOptions) => {
      pins.push(pin);
      // Record the tenant, as a real pinned file does.
      const source = pin.tenant && { 'x-covey-source': { images: {}, tenant: { name: pin.tenant.name } } };
      await writeFile(file, JSON.stringify({ ...pin, ...source }));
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
        tag(image, id);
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
        tag(alias(service), id);
        tag(`shop-${service}`, setup.isNameTaken ? OTHER_APP_IMAGE : id);
      }
      if (setup.buildFails !== undefined) throw new CoveyError('failed', setup.buildFails);
      return Object.fromEntries(chosen(services).map((service) => [service, setup.bases ?? {}]));
    },
  };
  const copyImages = async (from: string, requested: readonly string[]) => {
    did.push(`take ${requested.join(' ')} from ${from}`);
    const unavailable = requested.filter((name) => !setup.given?.includes(name));
    if (unavailable.length > 0)
      throw new CoveyError('not-found', `${from} has no ${unavailable.join(', ')}.`);
    // Docker may give a transferred image a different ID.
    for (const name of requested) tag(name, `${name} as it is here`);
    return { bytes: 1 };
  };
  const digestRegistry = {
    has: async (reference: string) => setup.digests?.[reference] !== undefined,
    pull: async (reference: string, tenant: string | undefined) => {
      if (setup.digests?.[reference] !== 'served') throw new CoveyError('failed', 'toomanyrequests');
      did.push(`pull ${reference} as ${tenant ?? 'operator'}`);
      tag(reference, reference.replace(/.*@/, ''));
    },
  };
  const { logLimits } = setup;
  const copyImagesFromNode = setup.given === null ? undefined : copyImages;
  const tenants = {
    ownerOf: () => setup.owner,
    tenancy: async (name: string) => ({ name, runtime: 'runsc' }),
    cgroup: async (name: string) => `covey/${name}`,
  };
  const address = async (name: string) => ({ n1: '10.0.0.1', n2: '10.0.0.2' })[name];
  const deps = {
    node: 'n1',
    address,
    engine,
    compose,
    registry: digestRegistry,
    copyImagesFromNode,
    logLimits,
    tenants,
  };
  const actions = actionsWith(deps as unknown as StepFakes);
  const options = {
    signal: new AbortController().signal,
    report: (detail: string) => void reported.push(detail),
    mandate: { app: 'shop', fence: 1, operation: 'o' },
  };
  type Build = Extract<Action, { kind: 'build' }>;
  const action = (more: Partial<Build>): Build => ({
    kind: 'build',
    folder: directory,
    project: 'shop',
    images: {},
    reuse: {},
    ...more,
  });
  return {
    folder: directory,
    names,
    here,
    reported,
    did,
    pins,
    run: (each: Action) => actions.run(each, options),
    build: (more: Partial<Build> = {}) => actions.run(action(more), options),
    undoBuild: (result: unknown, more: Partial<Build> = {}) => actions.undo(action(more), result, options),
  };
}
