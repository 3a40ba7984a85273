import type { Command } from 'commander';
import { OLD_COMMANDS } from '../old-spellings.ts';
import { printAdvice } from '../output.ts';
import { withPeer } from '../session.ts';
import { matchName, matchPrefix } from './match.ts';
import { listApps } from './resolve.ts';

/**
 * Returns whether the subcommand `word` of `noun` refers to exactly one deployed app. A script that
 * names such an app must not start to run the subcommand.
 * @throws CoveyError if no peer is reachable, as the command would in either meaning
 */
export function refersToApp(noun: string, word: string, program: Command): Promise<boolean> {
  return withPeer(program, async (session) => {
    const apps = await listApps(session).catch((thrown: unknown) => {
      if (session.signal.aborted) throw thrown;
      return undefined; // the command's own call reports why the peer fails
    });
    if (apps === undefined) return true;
    const named = matchName(word, apps);
    const matches = named.length > 0 ? named : matchPrefix(word, apps, 'word');
    if (matches.length !== 1) return false;
    if (process.stderr.isTTY && !session.json)
      printAdvice(`"${word}" refers to the app ${matches[0]}. ${subcommandAdvice(noun, word)}`);
    return true;
  });
}

/** Names a spelling that always runs the subcommand. No other message may suggest an old one. */
function subcommandAdvice(noun: string, word: string): string {
  const path = `${noun} ${word}`;
  const old = OLD_COMMANDS.findLast(
    ([name, current]) => current.startsWith(path) && !name.startsWith(`${noun} `),
  );
  const line = word === 'help' ? `help ${noun}` : (old?.[0] ?? `${path} APP`);
  return `To ${path === 'app list' ? 'list the apps' : 'use the subcommand'}, run \`covey ${line}\`.`;
}
