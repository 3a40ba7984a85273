import type { DrillResponse } from '../expected.ts';
import type { DrillSite } from '../sites.ts';

/** A site to request through one node, as if DNS had resolved the site to that node. */
export interface DrillTarget {
  readonly node: string;
  /** The node's IP address. */
  readonly address: string;
  readonly port: number;
  readonly site: DrillSite;
  /** Request headers in addition to `Host`. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** An HTTP client that requests a target over one kind of connection. */
export interface DrillClient {
  readonly target: DrillTarget;
  /** The kind of connection as shown in reports, such as "https, HTTP/2". */
  readonly way: string;
  /**
   * Sends one GET and reads the complete response. If the server closes the connection before it
   * processes the request, the request is retried on a new connection, as often as a browser would.
   * Errors: any connection error, or the signal's reason.
   */
  send(signal: AbortSignal): Promise<DrillResponse & { readonly retried: boolean }>;
  close(): void;
}

/** A page that is larger than this is not suitable for probing an app. */
const MAX_BODY_BYTES = 8 * 1024 * 1024;

/** Reads a complete body. Throws if it is too large or does not match `Content-Length`. */
export async function readResponseBody(
  stream: AsyncIterable<Buffer>,
  contentLength: string | undefined,
): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of stream) {
    length += chunk.length;
    if (length > MAX_BODY_BYTES) throw new Error(`response body is larger than ${MAX_BODY_BYTES} bytes`);
    chunks.push(chunk);
  }
  if (contentLength !== undefined && Number(contentLength) !== length)
    throw new Error(`received ${length} of ${contentLength} bytes`);
  return Buffer.concat(chunks);
}
