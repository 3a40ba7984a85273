// `npm run demo`: deploys an app with a database on three lab machines, moves it, powers off its
// machine and fails over.
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { asCoveyError } from '../src/lib/errors.ts';
import { createWebUiAccess } from './demo/browser.ts';
import { type GuestBook, runDeploySteps } from './demo/deploys.ts';
import { runMoveSteps } from './demo/moves.ts';
import { log, printSummary } from './demo/steps.ts';
import { root } from './settings.ts';

async function main(): Promise<void> {
  const source = await mkdtemp(join(tmpdir(), 'covey-demo-'));
  try {
    await cp(join(root, 'examples/guestbook'), source, { recursive: true });
    const book: GuestBook = { source, name: `guestbook-${Date.now().toString(36)}`, repo: '', notes: [] };
    await runDeploySteps(book);
    await runMoveSteps(book);
  } finally {
    await rm(source, { recursive: true, force: true });
  }
  printSummary(await createWebUiAccess());
}

try {
  await main();
} catch (thrown) {
  const { message, hint } = asCoveyError(thrown);
  log(`\n${message}${hint ? `\n${hint}` : ''}`);
  process.exitCode = 1;
}
