import { callApi } from '../api.ts';

/**
 * Returns a function that makes a call. It reuses the previous result if that is recent and was for
 * the same request.
 */
export function createCachedCall<Reply>(
  method: string,
  maxAgeMs: number,
): (request: object) => Promise<Reply> {
  let last: { key: string; at: number; reply: Promise<Reply> } | undefined;
  return (request) => {
    const key = JSON.stringify(request);
    if (last?.key !== key || Date.now() - last.at > maxAgeMs)
      last = { key, at: Date.now(), reply: callApi<Reply>(method, request) };
    return last.reply;
  };
}
