import { afterAll, beforeAll } from 'vitest';
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';

/** The flags of a first `covey up` that runs the app on node1, and replicates it to node2. */
export const ON_NODES = ['--master', 'node1', '--replica', 'node2', '--yes'];

/**
 * Gives the tests of a file a laptop with a project directory that has the app's name. The app is
 * removed before and after them, and before the `afterAll` hooks that were registered earlier.
 */
export function useProject(app: string) {
  let laptop: Laptop;
  beforeAll(async () => {
    laptop = await createLaptop();
    await removeApp(app);
  });
  afterAll(async () => {
    await removeApp(app).finally(() => laptop.remove());
  });
  return {
    /** Runs the CLI in the directory, and returns its output. Throws if it fails. */
    covey: (...args: string[]) => laptop.covey(app, ...args),
    /** Runs the CLI in the directory. A non-zero exit status is part of the result. */
    attempt: (...args: string[]) => laptop.attempt(app, args),
    /** Runs a command line in a shell that is in the directory. */
    paste: (line: string) => laptop.paste(`cd ${app}\n${line}`),
    write: (files: Record<string, string>, template?: string) => laptop.write(app, files, template),
    pathOf: (file: string) => laptop.pathOf(`${app}/${file}`),
  };
}
