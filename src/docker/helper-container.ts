import { DAY_MS } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import type { HelperContainer } from './attached-containers.ts';
import type { Engine } from './engine.ts';

export interface HelperCommandOptions {
  /** Default: root. */
  user?: string;
  /** Entries of the form `NAME=value`, which are added to the image's. */
  environment?: readonly string[];
  workdir?: string;
  input?: string;
  tailBytes?: number;
  timeoutMs?: number;
}

/** Runs a command in a helper container. */
export type RunInHelper = (
  argv: readonly string[],
  options?: HelperCommandOptions,
) => Promise<{ exitCode: number; stdout: string; stderr: string }>;

/** A command may process a large database, so in practice only the caller's signal ends it. */
const COMMAND_TIMEOUT_MS = 20 * DAY_MS;

export const removeHelperContainer = async (engine: Engine, name: string): Promise<void> => {
  const found = await engine.container(name);
  if (found) await engine.removeContainer(found.id, { force: true, anonymousVolumes: true });
};

/**
 * Runs `work` with the programs of an image, in a container without a network. The container ends with
 * its connection to this process, so nothing keeps running if the peer is killed.
 */
export async function withHelperContainer<T>(
  engine: Engine,
  container: HelperContainer,
  work: (run: RunInHelper) => Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  const { name } = container;
  await removeHelperContainer(engine, name);
  try {
    await engine.createHelper(container);
    const session = await engine.startAttached(name, { signal, tty: false });
    const run: RunInHelper = (argv, { user = '0:0', environment = [], workdir = '/', ...options } = {}) => {
      const process = { User: user, Env: [...environment], WorkingDir: workdir };
      return engine.exec(name, argv, { timeoutMs: COMMAND_TIMEOUT_MS, ...options, signal, process });
    };
    return await work(run).finally(() => session.close());
  } finally {
    // This ignores the caller's signal, because the container must also be removed after an abort.
    await removeHelperContainer(engine, name);
  }
}

const NETWORK_COMMANDS_TIMEOUT_MS = 60_000;

/**
 * Runs `work` in the network namespace of a container, which the peer cannot enter itself. Only one call
 * may run for a container at a time.
 * @param imageOf the name of the container whose image has the programs
 */
export async function withNetworkOf(
  engine: Engine,
  { id, imageOf }: { id: string; imageOf: string },
  work: (run: RunInHelper) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const image = (await engine.container(imageOf, { signal }))?.imageId;
  if (image === undefined)
    throw new CoveyError('not-found', `Cannot start a helper, because container ${imageOf} does not exist.`);
  const helper = { name: `covey-network-${id.slice(0, 12)}`, project: '', image, mounts: [], networkOf: id };
  await withHelperContainer(
    engine,
    helper,
    work,
    AbortSignal.any([signal, AbortSignal.timeout(NETWORK_COMMANDS_TIMEOUT_MS)]),
  );
}
