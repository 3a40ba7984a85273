import type { Node } from './support.ts';

/**
 * Returns one column of HAProxy's `show stat`, or undefined if HAProxy has no such proxy.
 * `row` is the proxy's name and its side, such as `node-n2-http,BACKEND`.
 */
export async function readStatistic(node: Node, row: string, column: string): Promise<number | undefined> {
  const [header = '', ...lines] = (await node.runtime('show stat', AbortSignal.timeout(5_000))).split('\n');
  const line = lines.find((each) => each.startsWith(`${row},`));
  return line === undefined ? undefined : Number(line.split(',')[header.split(',').indexOf(column)]);
}
