import { DAY_MS } from '../lib/durations.ts';
import type { HelperContainer } from './attached-containers.ts';
import type { Engine } from './engine.ts';

/** Runs a command in a helper container. `user` defaults to root. */
export type RunInHelper = (
  argv: readonly string[],
  options?: { user?: string; input?: string; tailBytes?: number; timeoutMs?: number },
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
    const run: RunInHelper = (argv, { user = '0:0', timeoutMs = COMMAND_TIMEOUT_MS, ...options } = {}) =>
      engine.exec(name, argv, { ...options, timeoutMs, signal, process: { User: user, WorkingDir: '/' } });
    return await work(run).finally(() => session.close());
  } finally {
    // This ignores the caller's signal, because the container must also be removed after an abort.
    await removeHelperContainer(engine, name);
  }
}
