import type { SettingsQuestion } from '../../app/settings/summary.ts';
import { askYesOrNo, type Prompt } from './prompt.ts';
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
  const request = 'Type 1 or 2 [1]: ';
  let text = [
    `The host path ${path} is writable at ${mounts.join(', ')}. Where should covey store it?`,
    `  1  in a replicated volume, which ${isImport ? 'gets a copy of its data' : 'starts empty'} (--data)`,
    '  2  at that path on the node: not replicated, moved or backed up (--host-path)',
    request,
  ].join('\n');
  for (;;) {
    const answer = (await prompt(text)) || '1';
    if (answer === '1') return 'data';
    if (answer === '2') return 'host';
    text = request;
  }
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
