import { Command } from 'commander';
import type { TestNotificationReply__Output as TestNotificationReply } from '../../generated/covey/v1/TestNotificationReply.ts';
import { joinSentences, singleLine } from '../../lib/output-block.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { formatTable } from '../output.ts';

/** Exceeds the 40 s for which the peer waits for another node. */
const TEST_TIMEOUT_MS = 50_000;

export function testNotificationCommand(): Command {
  return new Command('test-notification')
    .description('send a test message by webhook and email')
    .argument('[node]', 'node that sends the message (default: every node)')
    .addHelpText(
      'after',
      '\nExamples:\n  covey debug test-notification\n  covey debug test-notification node2',
    )
    .action(async (node: string | undefined, _options: unknown, command: Command) => {
      await callAndPrint(command, clusterMethods.TestNotification, { node: node ?? '' }, resultsText, {
        hasProblems: ({ results }) => results.some(({ error }) => error !== ''),
        deadline: TEST_TIMEOUT_MS,
      });
    });
}

function resultsText({ results }: TestNotificationReply): string {
  const rows = results.map(({ node, receiver, error, hint }) => [
    node,
    receiver || '-',
    error === '' ? 'sent' : `${joinSentences([singleLine(error)])}${hint && ` Fix: ${hint}`}`,
  ]);
  return formatTable(['NODE', 'RECEIVER', 'RESULT'], rows, 'No messages were sent.');
}
