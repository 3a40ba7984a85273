import type { SettingsQuestion } from '../../app/settings/summary.ts';
import type { UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { hasReason } from '../../lib/warnings.ts';
import { askYesOrNo, type Prompt } from '../prompt.ts';
import type { CliSession } from '../session.ts';
import { requestUpPlan } from './deploy.ts';
import type { RouteAndPathChanges } from './request.ts';

export type QuestionAnswers = Pick<RouteAndPathChanges, 'addDomains' | 'paths'>;

type UpstreamQuestion = Extract<SettingsQuestion, { kind: 'upstream' }>;
type HostPathQuestion = Extract<SettingsQuestion, { kind: 'host-path' }>;

/**
 * Asks each question on the terminal, and returns the answers as changes to the settings.
 * @param isImport true if the data of host paths is copied into their volumes
 */
export async function askQuestions(
  questions: readonly SettingsQuestion[],
  prompt: Prompt,
  isImport = false,
): Promise<QuestionAnswers> {
  const answers: QuestionAnswers = { addDomains: [], paths: [] };
  for (const question of questions) {
    if (question.kind === 'upstream') answers.addDomains.push(await askForUpstream(question, prompt));
    else answers.paths.push({ path: question.path, use: await askForPathUse(question, prompt, isImport) });
  }
  return answers;
}

async function askForUpstream({ domain, candidates }: UpstreamQuestion, prompt: Prompt): Promise<string> {
  const upstreams = candidates.map(({ service, port }) => `${service}:${port}`);
  const request = upstreams.length > 0 ? 'Type a number or SERVICE:PORT [1]: ' : 'Type SERVICE:PORT: ';
  const list = upstreams.map((upstream, index) => `  ${index + 1}  ${upstream}`);
  let text = [`Which service and port serve ${domain}?`, ...list, request].join('\n');
  for (;;) {
    const answer = (await prompt(text)) || '1';
    const upstream = /^[\w.-]+:[1-9]\d{0,4}$/.test(answer) ? answer : upstreams[Number(answer) - 1];
    if (upstream !== undefined) return `${domain}=${upstream}`;
    text = request;
  }
}

async function askForPathUse(
  { path, mounts }: HostPathQuestion,
  prompt: Prompt,
  isImport: boolean,
): Promise<'data' | 'host'> {
  const choice = await chooseOneOrTwo(prompt, [
    `The host path ${path} is writable at ${mounts.join(', ')}. Where should covey store it?`,
    `  1  in a replicated volume, which ${isImport ? 'gets a copy of its data' : 'starts empty'} (--data)`,
    '  2  at that path on the node: not replicated, moved or backed up (--host-path)',
  ]);
  return choice === '1' ? 'data' : 'host';
}

async function chooseOneOrTwo(prompt: Prompt, lines: readonly string[]): Promise<string> {
  const request = 'Type 1 or 2 [1]: ';
  let answer = await prompt([...lines, request].join('\n'));
  while (!['', '1', '2'].includes(answer)) answer = await prompt(request);
  return answer || '1';
}

/** Offers the domains that another proxy's configuration names, and returns the accepted ones. */
export async function askForSuggestedDomains(
  suggested: readonly string[],
  prompt: Prompt,
): Promise<string[]> {
  const accepted: string[] = [];
  for (const domain of suggested) {
    const [address, upstream] = domain.split('=');
    const target = upstream === undefined ? '' : ` for ${upstream}`;
    const question = `The compose file names the domain ${address}${target}. Serve it?`;
    if (await askYesOrNo(prompt, question, true)) accepted.push(domain);
  }
  return accepted;
}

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
  const choice = await chooseOneOrTwo(prompt, [
    `${finding} Where should ${app} store that data?`,
    '  1  in a separate replicated volume, which starts empty (--data)',
    '  2  in the same place: both apps write to the same files (--share)',
  ]);
  return choice === '2';
}
