import type { UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { hasReason } from '../../lib/warnings.ts';
import type { CliSession } from '../session.ts';
import { requestUpPlan } from './deploy.ts';
import type { Prompt } from './prompt.ts';

/**
 * Asks about each volume or host path that another app also writes to, and returns the request with
 * the answers.
 * @param candidates the keys of the volumes, and the host paths, that the app writes to
 */
export async function askAboutSharedStorage(
  session: CliSession,
  request: UpRequest,
  { candidates, prompt }: { candidates: readonly string[]; prompt: Prompt },
): Promise<UpRequest> {
  const share = [...(request.share ?? [])];
  const open = candidates.filter((key) => !share.includes(key));
  if (open.length === 0) return request;
  const planned = await requestUpPlan(session, { ...request, share: [...share, ...open] });
  const shared = (planned?.warnings ?? []).filter((warning) => hasReason(warning, 'storage-shared'));
  let paths = request.paths ?? [];
  for (const { subject: path = '', message } of shared) {
    if (!open.includes(path)) continue;
    if (await askToShare(prompt, message, `${request.app}`)) share.push(path);
    else paths = [...paths.filter((each) => each.path !== path), { path, use: 'data' }];
  }
  return { ...request, share, paths };
}

async function askToShare(prompt: Prompt, finding: string, app: string): Promise<boolean> {
  const request = 'Type 1 or 2 [1]: ';
  let text = [
    `${finding} Where should ${app} store that data?`,
    '  1  in a separate replicated volume, which starts empty (--data)',
    '  2  in the same place: both apps write to the same files (--share)',
    request,
  ].join('\n');
  for (;;) {
    const answer = (await prompt(text)) || '1';
    if (answer === '1' || answer === '2') return answer === '2';
    text = request;
  }
}
