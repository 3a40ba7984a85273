// `npm run demo`: deploys an app with a database on three lab machines, moves it, powers off its
// machine and fails over.
import { asCoveyError } from '../src/lib/errors.ts';
import { createWebUiAccess } from './demo/browser.ts';
import { type GuestBook, runDeploySteps } from './demo/deploys.ts';
import { runMoveSteps } from './demo/moves.ts';
import { log, printSummary } from './demo/steps.ts';

async function main(): Promise<void> {
  // Each run has its own app, because the snapshots of an earlier run remain in the lab.
  const name = `guestbook-${Date.now().toString(36)}`;
  const book: GuestBook = { name, directory: `/root/${name}`, notes: [] };
  await runDeploySteps(book);
  await runMoveSteps(book);
  printSummary(await createWebUiAccess());
}

try {
  await main();
} catch (thrown) {
  const { message, hint } = asCoveyError(thrown);
  log(`\n${message}${hint ? `\n${hint}` : ''}`);
  process.exitCode = 1;
}
