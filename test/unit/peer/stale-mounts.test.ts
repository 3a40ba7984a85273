import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { expect, it } from 'vitest';

it("exitWithin exits with the process's exit code even if a timer is still running", async () => {
  const script = `
    const { exitWithin } = await import('./src/peer/stale-mounts.ts');
    process.exitCode = 1;
    setInterval(() => undefined, 1_000);
    exitWithin(10);
  `;
  const child = execFile(process.execPath, ['--input-type=module', '--eval', script]);
  expect(await once(child, 'exit')).toEqual([1, null]);
});
