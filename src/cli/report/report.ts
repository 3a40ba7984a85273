import { Command } from 'commander';
import { cliVariables } from '../../config/cli-environment.ts';
import { runCommand } from '../../lib/command.ts';
import { programCommit } from '../../lib/commit.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { createLogTail, PEER_LOG_LINES } from '../../lib/peer-log.ts';
import { findReadableTail } from '../../lib/readable-tail.ts';
import { version } from '../../lib/version.ts';
import { formatPeerTarget } from '../../rpc/dial.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { assertSeesLocalFiles } from '../local-files.ts';
import { isJson, loadPeerAccess } from '../options.ts';
import { formatTitledList, print, printJson, printWrapped } from '../output.ts';
import { connectToServingPeer, interruptible } from '../session.ts';
import { writeReportArchive } from './archive.ts';
import { collectReport, type MissingPart } from './collect.ts';
import { describeMissingPart, reportFiles } from './contents.ts';
import { loadProgramPhrases } from './text-filter.ts';

const CONTENTS =
  'The archive contains the names of nodes, apps, services, volumes and branches, domains, IP addresses and commit hashes. ' +
  "It omits secrets, variables, settings, command lines and the output of programs. Messages retain only covey's own " +
  'words and those names.';

const help = `
Writes covey-report-TIME.tar.gz to the current directory, with the versions, the
status, the recent history, and each node's doctor checks and peer log.
Only admins get the logs. Parts that are unavailable are listed as missing.
Nothing is uploaded.

Example:
  covey debug report`;

export function reportCommand(): Command {
  return new Command('report')
    .description('write an archive for a bug report, without secrets or variable values')
    .addHelpText('after', help)
    .action(async (_: object, command: Command) => {
      assertSeesLocalFiles('debug report');
      const json = isJson(command);
      const access = await loadPeerAccess(command);
      const isOnNode = access.peers.map(formatPeerTarget).join() === cliVariables.COVEY_PEERS.fallback;
      const createdAt = new Date();
      const sources = {
        connect: (signal: AbortSignal) => connectToServingPeer(access, json, signal),
        readLocalLog: isOnNode ? readLocalPeerLog : undefined,
      };
      const report = await interruptible((signal) => collectReport(sources, signal));
      const { platform, arch, version: nodejs } = process;
      const cli = { version, commit: programCommit(), nodejs, platform, arch };
      const files = reportFiles(report, await loadProgramPhrases(), { createdAt, cli });
      const archive = await writeReportArchive(process.cwd(), createdAt, files);

      const { missing } = report;
      if (missing.length > 0) process.exitCode = EXIT_PROBLEMS;
      if (json)
        return printJson({ archive, files: [...files.keys()], missing: missing.map(describeMissingPart) });
      print(formatTitledList(`Wrote ${archive}:`, [...files.keys()]));
      if (missing.length > 0) print(formatTitledList('Missing:', missing.map(missingPartText)));
      printWrapped(`\n${CONTENTS} Review it before you share it.`);
    });
}

function missingPartText({ part, node, error: { message, hint = '' } }: MissingPart): string {
  return `${node === '' ? part : `${part} of ${node}`}: ${joinSentences([message, hint])}`;
}

async function readLocalPeerLog(signal: AbortSignal): Promise<readonly string[]> {
  async function read(count: number, accept: number[]): Promise<readonly string[]> {
    const tail = createLogTail();
    const args = ['logs', '--tail', `${count}`, 'covey-peer'];
    await runCommand('docker', args, { signal, accept, onLine: tail.add });
    return tail.lines;
  }
  // The first call reports a missing container. Later ones may also fail at a damaged line.
  const [newest = ''] = await read(1, [0]);
  const all = await read(PEER_LOG_LINES, [0, 1]);
  if (newest === '' || all.includes(newest)) return all;
  const canRead = async (count: number) => (await read(count, [0, 1])).includes(newest);
  return [...all, ...(await read(await findReadableTail(PEER_LOG_LINES, canRead), [0, 1]))];
}
