import { type Agent, type IncomingHttpHeaders, type IncomingMessage, request, STATUS_CODES } from 'node:http';
import { text } from 'node:stream/consumers';

interface ConsulHttpOptions {
  method: 'GET' | 'PUT' | 'DELETE';
  /** Sent as JSON. */
  body: unknown;
  agent: Agent;
  token: string | undefined;
  timeoutMs: number;
  signal: AbortSignal | undefined;
}

/**
 * Calls an endpoint that the `consul` package lacks or supports only in part. Results and errors
 * have the same shape as the package's, so that the client handles both alike.
 */
export async function requestConsul(
  url: string,
  { method, body, agent, token, timeoutMs, signal }: ConsulHttpOptions,
): Promise<[{ headers: IncomingHttpHeaders }, unknown]> {
  const timeout = AbortSignal.timeout(timeoutMs);
  const headers = {
    ...(token !== undefined && { 'x-consul-token': token }),
    ...(body !== undefined && { 'content-type': 'application/json; charset=utf-8' }),
  };
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(
        url,
        { method, agent, headers, signal: AbortSignal.any(signal ? [signal, timeout] : [timeout]) },
        resolve,
      )
        .on('error', reject)
        .end(JSON.stringify(body));
    });
    const { statusCode = 0 } = response;
    const content = (await text(response)) || undefined;
    const isJson = response.headers['content-type']?.startsWith('application/json');
    const parsed: unknown = content && isJson ? JSON.parse(content) : content;
    if (statusCode >= 200 && statusCode < 300) return [response, parsed];
    throw Object.assign(new Error(`consul: ${STATUS_CODES[statusCode]?.toLowerCase() ?? statusCode}`), {
      isResponse: true,
      response: { statusCode, body: parsed },
    });
  } catch (thrown) {
    throw timeout.aborted
      ? Object.assign(new Error('consul: request timed out'), { isTimeout: true })
      : thrown;
  }
}
