import type { AppsReply__Output as AppsReply } from '../../generated/covey/v1/AppsReply.ts';
import type { Progress__Output as Progress } from '../../generated/covey/v1/Progress.ts';
import { unlessAborted } from '../../lib/unless-aborted.ts';
import type { PeerConnection } from '../../rpc/connection.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { withAppName } from '../suggestions.ts';
import {
  type AppWithVolumes,
  createShortener,
  mapMessages,
  mayHaveLongNames,
  type Shortener,
} from './shorten.ts';

/** How long the first message waits for the app list. A peer serves the list from memory. */
const APP_LIST_WAIT_MS = 2_000;

export interface NameDisplay {
  /** The messages in its replies and in the progress of operations have short names. */
  readonly connection: PeerConnection;
  /** Shortens the names in an error or in a message that the CLI composes. Never rejects. */
  shorten(message: string): Promise<string>;
}

/**
 * Wraps a connection so that messages have short names before any command renders them.
 *
 * The app list is reused if the command has already requested it. Otherwise it is requested once,
 * for the first message that contains a long name. Without the list, messages stay unchanged.
 */
export function withShortNames(connection: PeerConnection, signal: AbortSignal): NameDisplay {
  let apps: readonly AppWithVolumes[] | undefined;
  let loading: Promise<void> | undefined;
  let shortener: Shortener | undefined;
  let currentApp: string | undefined;
  /** The only app that the latest request concerns. Unlike `currentApp`, each request resets it. */
  let requestedApp: string | undefined;
  /** The apps of all plans so far. The list lacks those that this command deploys or restores. */
  const plannedApps = new Set<string>();

  function setApps(reply: AppsReply): void {
    apps = reply.apps;
    shortener = undefined;
  }

  async function loadApps(): Promise<void> {
    // A reply that arrives after the wait is still used for later messages.
    const request = connection.call(clusterMethods.Apps, {}, { signal }).then(setApps);
    // Full names are always correct, so a failure is not worth reporting.
    await unlessAborted(request, AbortSignal.timeout(APP_LIST_WAIT_MS)).catch(() => undefined);
  }

  async function shortenReply<Reply>(received: Reply): Promise<Reply> {
    const app = requestedApp;
    const reply =
      app === undefined ? received : mapMessages(received, (message) => withAppName(message, app));
    let hasLongNames = false;
    mapMessages(reply, (message) => {
      hasLongNames ||= mayHaveLongNames(message);
      return message;
    });
    if (!hasLongNames) return reply;
    if (apps === undefined) {
      loading ??= loadApps();
      await loading;
    }
    if (apps === undefined) return reply;
    shortener ??= createShortener(including(apps, plannedApps));
    const shorten = shortener;
    return mapMessages(reply, (message) => shorten(message, currentApp));
  }

  function noteRequest(request: unknown): void {
    const { app } = request as { app?: unknown };
    requestedApp = typeof app === 'string' && app !== '' ? app : undefined;
    currentApp = requestedApp ?? currentApp;
  }

  function notePlan({ plan }: Progress): void {
    if (!plan) return;
    currentApp = plan.app;
    requestedApp = plan.app;
    plannedApps.add(plan.app);
    shortener = undefined;
  }

  return {
    shorten: async (message) => (await shortenReply({ message })).message,
    connection: {
      ...connection,
      async call(method, request, options) {
        noteRequest(request);
        const reply = await connection.call(method, request, options);
        if (method.path !== clusterMethods.Apps.path) return await shortenReply(reply);
        setApps(reply as AppsReply);
        return reply;
      },
      async *stream(method, request, options) {
        noteRequest(request);
        let streamedApp = requestedApp;
        for await (const reply of connection.stream(method, request, options)) {
          // The reader may have made other calls since the previous message.
          requestedApp = streamedApp;
          if (isProgress(reply)) notePlan(reply);
          streamedApp = requestedApp;
          yield isProgress(reply) ? await shortenReply(reply) : reply;
        }
      },
    },
  };
}

function including(apps: readonly AppWithVolumes[], names: ReadonlySet<string>): readonly AppWithVolumes[] {
  const missing = [...names].filter((name) => !apps.some((app) => app.name === name));
  return [...apps, ...missing.map((name) => ({ name }))];
}

/** Other streams carry logs, files and events, which are printed unchanged. */
function isProgress(reply: unknown): reply is Progress {
  return typeof reply === 'object' && reply !== null && 'plan' in reply && 'step' in reply;
}
