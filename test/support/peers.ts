import type { StepEvent, StepEvent__Output } from '../../src/generated/covey/v1/StepEvent.ts';
import type { PeerClient, PeerClients } from '../../src/rpc/peer-client.ts';

/** Methods of the Peer service, each with the node as its first parameter. Replies may be partial. */
type PeerFakes = {
  [Name in keyof PeerClient]?: (node: string, ...call: Parameters<PeerClient[Name]>) => unknown;
};

/** By default, every node responds and serves every generation. */
const healthy = () =>
  ({
    Hello: async () => ({ version: '1', architecture: '' }),
    AwaitGeneration: async () => ({ error: '' }),
  }) as unknown as PeerClient;

/** Returns clients that call `fakes`, and `base` for all other methods. */
export function fakePeers(fakes: PeerFakes = {}, base: PeerClients = healthy): PeerClients {
  const methods = Object.entries(fakes) as [string, (node: string, ...call: unknown[]) => unknown][];
  return (node) => ({
    ...base(node),
    ...Object.fromEntries(methods.map(([name, fake]) => [name, fake.bind(undefined, node)])),
  });
}

/** Adds the default values that a handler's events get on the wire. */
export async function* receivedEvents(events: AsyncIterable<StepEvent>): AsyncGenerator<StepEvent__Output> {
  for await (const event of events) yield { percent: 0, detail: '', part: '', result: '', ...event };
}
