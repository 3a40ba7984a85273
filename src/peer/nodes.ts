import { loadedSchema, savedSchema } from '../backups/contents.ts';
import { answeredSchema, PARTS, type Part } from '../backups/proofs.ts';
import type { Step } from '../engine/plan.ts';
import type { StepEvent__Output } from '../generated/covey/v1/StepEvent.ts';
import type { Nodes } from '../handlers/deps.ts';
import type { Connection } from '../rpc/connection.ts';
import { type Method, peerMethods } from '../rpc/proto.ts';
import { connectionTo, type Others } from './address.ts';

/** Longest silence of a step, in milliseconds; version 0.1.0 does not say that one lives. */
const STEP_IDLE = 30 * 60_000;

/** For a node's proxies to serve a generation, in milliseconds. */
const ACKNOWLEDGED = 60_000;

/** Longest silence of a log that is not followed: Docker has all of it already. */
const LOG_IDLE = 60_000;

/** For a node that leaves, in milliseconds: its Consul takes up to 30 s. */
const LEAVE_DEADLINE = 60_000;

/** For an answer besides what somebody was told that it may take, in milliseconds. */
const ANSWER = 5_000;

/** The nodes as a coordinator uses them: all by gRPC, this one too. */
export function createNodes(others: Others): Nodes {
  const peerOf = (node: string) => connectionTo(others, node);
  const ask = async <Request, Reply>(
    node: string,
    method: Method<Request, Reply>,
    request: Request,
    options: Parameters<Connection['call']>[2],
  ) => (await peerOf(node)).call(method, request, options);
  return {
    performer: ({ app, id, fence }) => {
      const request = (step: Step, result?: unknown) => ({
        app,
        fence,
        operationId: id,
        action: JSON.stringify(step.action),
        result: result === undefined ? '' : JSON.stringify(result),
      });
      return {
        run: async (step, { signal, report }) => {
          const peer = await peerOf(step.node);
          const options = { signal, idle: STEP_IDLE };
          return lastResult(peer.stream(peerMethods.RunStep, request(step), options), report);
        },
        undo: async (step, result, { signal, report }) => {
          const peer = await peerOf(step.node);
          const options = { signal, idle: STEP_IDLE };
          return lastResult(peer.stream(peerMethods.UndoStep, request(step, result), options), report);
        },
      };
    },
    awaitGeneration: async (node, app, generation, signal) => {
      const options = { signal, deadline: ACKNOWLEDGED };
      return (await ask(node, peerMethods.AwaitGeneration, { app, generation }, options)).error;
    },
    snapshots: (node, about, signal) => ask(node, peerMethods.Snapshots, about, { signal }),
    follow: async function* (node, request, signal) {
      yield* (await peerOf(node)).stream(peerMethods.Steps, request, { signal, idle: 'never' });
    },
    traffic: (node, app, signal) => ask(node, peerMethods.Traffic, { app }, { signal }),
    outdated: async (node, request, signal) => {
      const options = { signal, deadline: (request.withinMs ?? 0) + ANSWER };
      return (await ask(node, peerMethods.Outdated, request, options)).images;
    },
    render: (node, request, signal) => ask(node, peerMethods.Render, request, { signal }),
    logs: async function* (node, request, signal) {
      const idle = request.follow ? 'never' : LOG_IDLE;
      yield* (await peerOf(node)).stream(peerMethods.ContainerLogs, request, { signal, idle });
    },
    exec: async function* (node, inputs, signal) {
      yield* (await peerOf(node)).exchange(peerMethods.ContainerExec, () => inputs, { signal });
    },
    files: async function* (node, request, signal) {
      yield* (await peerOf(node)).stream(peerMethods.VolumeFiles, request, { signal });
    },
    retention: async (node, app, signal) =>
      (await ask(node, peerMethods.Retention, { app }, { signal })).retention,
    containers: async (node, signal) => (await ask(node, peerMethods.Observe, {}, { signal })).containers,
    examine: async (node, signal) => (await ask(node, peerMethods.Doctor, {}, { signal })).findings,
    leave: async (node, signal) => {
      await ask(node, peerMethods.Leave, {}, { signal, deadline: LEAVE_DEADLINE });
    },
    forget: async (node, other, signal) =>
      (await ask(node, peerMethods.Forget, { node: other }, { signal })).listed,
    version: async (node, signal) => (await ask(node, peerMethods.Hello, {}, { signal })).version,
    architecture: async (node, signal) => (await ask(node, peerMethods.Hello, {}, { signal })).architecture,
    time: async (node, signal) => (await ask(node, peerMethods.Hello, {}, { signal })).timeMs,
    backups: (node) => ({
      save: async ({ snapshots, ...what }, { signal, report }) => {
        const request = { ...what, snapshots: [...snapshots] };
        const events = (await peerOf(node)).stream(peerMethods.SaveBackup, request, {
          signal,
          idle: STEP_IDLE,
        });
        return savedSchema.parse(await lastResult(events, report));
      },
      load: async ({ volumes, ...what }, { signal, report }) => {
        const request = { ...what, volumes: [...volumes] };
        const events = (await peerOf(node)).stream(peerMethods.LoadBackup, request, {
          signal,
          idle: STEP_IDLE,
        });
        return loadedSchema.parse(await lastResult(events, report));
      },
    }),
    tryBackup:
      (node) =>
      async (what, { signal, report }) => {
        const events = (await peerOf(node)).stream(peerMethods.TryBackup, what, { signal, idle: STEP_IDLE });
        let result = '';
        for await (const event of events) {
          if (isPart(event.part)) report(event.part, event.detail);
          else result = event.result || result;
        }
        return answeredSchema.parse(JSON.parse(result));
      },
  };
}

const isPart = (text: string): text is Part => Object.hasOwn(PARTS, text);

/** Reports what comes and gives the result that the last message carries. */
async function lastResult(
  events: AsyncIterable<StepEvent__Output>,
  report: (percent: number, detail: string) => void,
): Promise<unknown> {
  let result: unknown;
  for await (const event of events) {
    if (event.result !== '') result = JSON.parse(event.result);
    else if (event.detail !== '') report(event.percent, event.detail);
  }
  return result;
}
