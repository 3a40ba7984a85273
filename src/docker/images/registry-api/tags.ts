import { z } from 'zod';
import { DAY_MS, formatDuration, MINUTE_MS } from '../../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { readJson } from '../../../lib/json.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { pollFor } from '../../../lib/retry.ts';
import { withTimeout } from '../../../lib/timeout.ts';
import type { ComposeSettings } from '../../compose/compose.ts';
import type { ImageApi } from '../images.ts';
import { endpointAt, registryUrlsOf } from './endpoints.ts';
import type { RegistryResponse } from './http.ts';
import { openRegistrySession, type RegistryEndpoint, type RegistrySession } from './session.ts';

/** Amazon ECR rejects larger pages. Quay returns smaller ones. */
const PAGE_SIZE = 1_000;
const MAX_PAGES = 200;
const MAX_TAGS = 100_000;
const LISTING_TIMEOUT_MS = 2 * MINUTE_MS;

/** A listing waits for a short `Retry-After`. After a longer one, it fails and pauses the registry. */
const RATE_LIMIT = { maxWaitMs: 10_000, maxAttempts: 3, defaultPauseMs: 15 * MINUTE_MS, maxPauseMs: DAY_MS };

const TAG = /^\w[\w.-]{0,127}$/;
const pageSchema = z.object({ tags: z.array(z.string()).nullable() });

interface TagList {
  tags: string[];
  /** False if the repository has more tags or pages than covey reads. */
  isComplete: boolean;
}

/** Lists the tags of a repository, with the tenant's or the node's login. Errors: `failed`. */
export type ListTags = (
  repository: { host: string; repository: string },
  tenant: string | undefined,
  signal: AbortSignal,
) => Promise<TagList>;

/** Docker's API cannot list tags, so this calls the registries, with Docker's settings. */
export function createTagLister(
  settings: ComposeSettings,
  engine: Pick<ImageApi, 'registrySettings'>,
): ListTags {
  /** Host -> the time until which it must get no request, in unix milliseconds. */
  const pausedUntil = new Map<string, number>();

  function assertNotPaused(host: string): void {
    for (const [each, until] of pausedUntil) if (until <= Date.now()) pausedUntil.delete(each);
    const until = pausedUntil.get(host);
    if (until === undefined) return;
    const pause = formatDuration(until - Date.now());
    throw new CoveyError('refused', `${host} limits the rate of requests, so covey waits for ${pause}.`);
  }

  async function listAt(endpoint: RegistryEndpoint, repository: string, signal: AbortSignal) {
    const { host } = endpoint.url;
    const send = openRegistrySession(endpoint, repository, signal);
    const tags: string[] = [];
    let url: URL | null = new URL(`v2/${repository}/tags/list?n=${PAGE_SIZE}`, endpoint.url);
    for (let pages = 0; url !== null && pages < MAX_PAGES && tags.length < MAX_TAGS; pages++) {
      const response = await requestPage(send, url, signal);
      const pauseMs = retryAfterMs(response);
      if (pauseMs !== undefined) pausedUntil.set(host, Date.now() + pauseMs);
      assertNotPaused(host);
      for (const tag of tagsIn(response)) tags.push(tag);
      url = nextPageOf(response);
    }
    return { tags, isComplete: url === null };
  }

  /** Like Docker, tries HTTPS first even for an insecure registry. */
  async function listWithFallback(endpoint: RegistryEndpoint, repository: string, signal: AbortSignal) {
    try {
      return await listAt(endpoint, repository, signal);
    } catch (thrown) {
      const { href, protocol } = endpoint.url;
      if (!endpoint.isInsecure || protocol === 'http:' || asCoveyError(thrown).code !== 'unavailable')
        throw thrown;
      return await listAt({ ...endpoint, url: new URL(href.replace('https:', 'http:')) }, repository, signal);
    }
  }

  return ({ host, repository }, tenant, outerSignal) =>
    withTimeout(LISTING_TIMEOUT_MS, outerSignal, async (signal) => {
      const daemon = await engine.registrySettings({ signal });
      const reasons: string[] = [];
      for (const url of registryUrlsOf(host, daemon)) {
        try {
          assertNotPaused(url.host);
          const endpoint = await endpointAt(url, { settings, daemon, tenant, signal });
          return await listWithFallback(endpoint, repository, signal);
        } catch (thrown) {
          reasons.push(asCoveyError(thrown).message);
          if (signal.aborted) break;
        }
      }
      throw new CoveyError('failed', joinSentences(reasons));
    });
}

async function requestPage(send: RegistrySession, url: URL, signal: AbortSignal): Promise<RegistryResponse> {
  let attempts = 0;
  let waitMs = 0;
  const attempt = async () => {
    const response = await send({ url, method: 'GET', headers: { accept: 'application/json' } });
    waitMs = retryAfterMs(response) ?? Number.POSITIVE_INFINITY;
    return waitMs > RATE_LIMIT.maxWaitMs || ++attempts === RATE_LIMIT.maxAttempts ? response : undefined;
  };
  const response = await pollFor(attempt, { intervalMs: () => waitMs }, signal);
  if (response === undefined) throw new CoveyError('timeout', `${url.host} did not list the tags in time.`);
  return response;
}

/** Returns the pause that a response demands, or undefined if it demands none. */
function retryAfterMs({
  status,
  headers: { 'retry-after': after = '' },
}: RegistryResponse): number | undefined {
  if (status !== 429 && (status !== 503 || after === '')) return undefined;
  const pauseMs = /^\d+$/.test(after) ? Number(after) * 1_000 : Date.parse(after) - Date.now();
  if (Number.isNaN(pauseMs)) return RATE_LIMIT.defaultPauseMs;
  return Math.min(Math.max(pauseMs, 1_000), RATE_LIMIT.maxPauseMs);
}

function tagsIn({ url: { host }, status, body }: RegistryResponse): string[] {
  if (status === 401 || status === 403)
    throw new CoveyError(
      'denied',
      `${host} denied access (HTTP ${status}). Check the image's name and the login.`,
    );
  if (status !== 200) throw new CoveyError('failed', `${host} responded with HTTP ${status}.`);
  const page = readJson(body, pageSchema);
  if (page === undefined) throw new CoveyError('failed', `${host} did not respond with a list of tags.`);
  return (page.tags ?? []).filter((tag) => TAG.test(tag));
}

function nextPageOf({ url, headers }: RegistryResponse): URL | null {
  const [, next] = /<([^<>]*)>[^<]*?\brel="?next\b/i.exec(String(headers.link ?? '')) ?? [];
  return next === undefined ? null : URL.parse(next, url.href);
}
