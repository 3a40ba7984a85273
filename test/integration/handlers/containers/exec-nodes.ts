import type { ExecInput } from '../../../../src/generated/covey/v1/ExecInput.ts';
import type { ExecOutput__Output as ExecOutput } from '../../../../src/generated/covey/v1/ExecOutput.ts';
import type { ExecStart } from '../../../../src/generated/covey/v1/ExecStart.ts';
import { containerExecHandler, execHandler } from '../../../../src/handlers/containers/exec.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import { app, createRecords, engineOf, fakeMembers, startNodes } from './app-nodes.ts';

export const SLEEP_SCRIPT = 'trap "exit 0" TERM; sleep 600 & wait';

interface Options extends NonNullable<Parameters<typeof startNodes>[1]> {
  away?: string[];
}

/** Starts a cluster with the app on node2. The returned functions call node1 as an operator. */
export async function startExecCluster({ away: failedNodes, ...options }: Options = {}) {
  const { set, kv } = createRecords();
  set('node2');
  const logged: string[] = [];
  const { node1 } = await startNodes((node, peer) => {
    const logger = createLogger({ level: 'info', name: node }, { write: (line) => logged.push(line) });
    return {
      Cluster: { Exec: execHandler({ kv, peer, members: fakeMembers(failedNodes), logger }) },
      Peer: { ContainerExec: containerExecHandler({ node, engine: engineOf(node), logger }) },
    };
  }, options);
  const open = (
    start: ExecStart,
    inputs: (finished: AbortSignal) => AsyncIterable<ExecInput> = inputOf(),
    signal = new AbortController().signal,
  ) => {
    const requests = async function* (finished: AbortSignal) {
      yield { start: { app, ...start } };
      yield* inputs(finished);
    };
    return node1.exchange(clusterMethods.Exec, requests, { signal });
  };
  return {
    set,
    open,
    node1,
    logged,
    run: async (...args: Parameters<typeof open>) => collectOutput(open(...args)),
  };
}

export const inputOf = (...inputs: ExecInput[]) =>
  async function* (): AsyncGenerator<ExecInput, void> {
    yield* inputs;
  };

/** Returns an input stream that sends `inputs` and then stays open until the call finishes. */
export const openInputOf = (...inputs: ExecInput[]) =>
  async function* (finished: AbortSignal): AsyncGenerator<ExecInput, void> {
    yield* inputs;
    await new Promise((resolve) => finished.addEventListener('abort', resolve));
  };

export const sh = (script: string, ...args: string[]) => ['/bin/sh', '-c', script, 'sh', ...args];
export const stdin = (text: string) => ({ stdin: Buffer.from(text) });

export async function collectOutput(outputs: AsyncIterable<ExecOutput>) {
  const collected = { stdout: '', stderr: '', exitCode: -1 };
  for await (const { output, stdout, stderr, exitCode } of outputs) {
    if (output === 'stdout') collected.stdout += stdout;
    if (output === 'stderr') collected.stderr += stderr;
    if (output === 'exitCode') collected.exitCode = exitCode ?? -1;
  }
  return collected;
}

/** Reads the output until stdout contains `expected`. */
export async function readUntil(outputs: AsyncGenerator<ExecOutput>, expected: string): Promise<void> {
  for (let seen = ''; !seen.includes(expected);) {
    const { value, done } = await outputs.next();
    if (done) throw new Error(`it ended after ${seen}`);
    seen += value.stdout ?? '';
  }
}
