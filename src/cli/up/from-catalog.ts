import type { Command } from 'commander';
import { changeSettings, settingsOfReply } from '../../app/settings/change.ts';
import { domainVariableOf } from '../../app/settings/domain.ts';
import { appNameFrom } from '../../app/settings/name.ts';
import type { TemplateReply__Output as TemplateReply } from '../../generated/covey/v1/TemplateReply.ts';
import type { UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { CATALOG_PREFIX, templateIdOf } from '../../lib/catalog.ts';
import { CoveyError } from '../../lib/errors.ts';
import { isHiddenInputName } from '../../lib/input-rules.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { createWarning } from '../../lib/warnings.ts';
import { EVERY_SITE } from '../../render/protection.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { uploadObjects } from '../../rpc/push-call.ts';
import { packMissingObjects } from '../../workflows/git-objects.ts';
import {
  assertHostAccessAccepted,
  prepareTemplateUpload,
  unacceptedHostAccessOf,
} from '../../workflows/template-install.ts';
import { loadTemplate } from '../catalog/load-template.ts';
import { loginLines, templateLines } from '../catalog/template-text.ts';
import { readHiddenInput } from '../hidden-input.ts';
import { assertCanConfirm } from '../operate.ts';
import { printJson, printVerbatim, printWrapped, sanitizeLine, sanitizeText } from '../output.ts';
import { askYesOrNo, type Prompt, terminalPrompt } from '../prompt.ts';
import { type CliSession, withPeer } from '../session.ts';
import { deployWithSettings, printLocalWarnings, printNote } from './deploy.ts';
import { variableChangesOfFlags } from './local-variables.ts';
import { routeAndPathChangesOf } from './request.ts';
import { chooseSetupAccess, deployPrivately, openingLines } from './setup-protection.ts';
import { confirmReplacement, findUpTarget, placementRequestOf, type UpTarget } from './target.ts';
import type { UpFlags } from './up-flags.ts';

/** `covey up catalog:NAME`: installs a template, or upgrades its app to the current version. */
export async function upFromCatalog(command: Command, templateName: string, flags: UpFlags): Promise<void> {
  if (flags.branch !== undefined || flags.path !== undefined || flags.file !== undefined)
    command.error('error: `--branch`, `--path` and `--file` cannot be used with a template');
  const changes = routeAndPathChangesOf(flags);
  const name = flags.name ?? appNameFrom(templateName);
  await withPeer(command, async (session) => {
    const { signal } = session;
    const target = await findUpTarget(session, { name, isExplicit: flags.name !== undefined }, {});
    const stored = target.existing?.stored;
    const prompt = flags.yes || session.json ? undefined : terminalPrompt(signal);
    const lookup = { name: templateName, app: stored ? target.name : '', canAsk: prompt !== undefined };
    const template = await loadTemplate(session, lookup);
    const flagged: UpRequest = {
      ...changes,
      ...placementRequestOf(flags),
      app: target.name,
      ...(flags.profile && { project: { profiles: flags.profile.filter(Boolean) } }),
      variables: await variableChangesOfFlags(flags, signal),
      update: flags.update ?? false,
      forceRecreate: flags.forceRecreate ?? false,
      share: flags.share ?? [],
      // Otherwise a concurrent installation could get new passwords for its existing data.
      createOnly: stored === undefined,
    };
    printTemplate(session, template, variableNamesOf(flagged, target));
    const skippingFlag = flagThatSkipsRehearsal(flags);
    if (template.change?.isChanged && skippingFlag && flags.rehearse === undefined)
      printLocalWarnings(session, target.name, [skippedRehearsalWarning(skippingFlag, template, target)]);
    if (stored === undefined) assertCanConfirm(flags);
    else if (!template.change && !(await confirmOtherSource(session, target, flags))) return;
    if (!flags.plan && !(await confirmHostAccess(session, template, { ...flags, prompt }))) return;
    const withDomain = await withRequiredDomain(session, flagged, { template, target, prompt });
    const answered = await withInputs(session, withDomain, { template, target, prompt });
    const { upload, request } = prepareTemplateUpload(template, answered, stored);
    await uploadObjects(session, upload, (known) => packMissingObjects(upload, known));
    const isUpgrade = template.change?.isChanged && !flags.plan && !skippingFlag;
    const rehearse = flags.rehearse ?? Boolean(isUpgrade);
    const isDecided =
      flags.plan || stored || [...(request.protect ?? []), ...(request.open ?? [])].includes(EVERY_SITE);
    const access = isDecided ? undefined : await chooseSetupAccess(session, request, prompt);
    const isPrivate = access === 'password';
    const deploy = isPrivate ? deployPrivately : deployWithSettings;
    const open = [...(request.open ?? []), ...(access === 'public' ? [EVERY_SITE] : [])];
    const isDeployed = await deploy(session, { ...request, open }, { ...flags, rehearse, stored });
    if (!isDeployed && !(flags.plan && stored)) return;
    const lines = [
      ...loginLines(template, target.name),
      ...(isPrivate ? await openingLines(session, request) : []),
    ];
    for (const line of lines) printNote(session, line);
  });
}

/** Returns the flag whose effect a rehearsal cannot test, if there is one. */
function flagThatSkipsRehearsal({ update, start }: UpFlags): string | undefined {
  if (update) return '--update';
  return start === false ? '--no-start' : undefined;
}

function skippedRehearsalWarning(flag: string, { entry }: TemplateReply, { name }: UpTarget): Problem {
  const command = `covey up ${CATALOG_PREFIX}${entry ? shellQuote(templateIdOf(entry)) : 'NAME'} --name ${name}`;
  return createWarning('rehearsal-skipped', {
    message: `\`${flag}\` skips the rehearsal, so the changed template is deployed untested.`,
    fix: `To test it on a copy of the data first, run \`${command}\`.`,
  });
}

interface QuestionContext {
  template: TemplateReply;
  target: UpTarget;
  /** Absent if no question can be asked. */
  prompt: Prompt | undefined;
}

/** Returns the names of the variables that the app has, or gets from the request. */
function variableNamesOf({ variables }: UpRequest, { existing }: UpTarget): string[] {
  const named = [...(variables?.set ?? []), ...(existing?.stored.variables ?? [])];
  return [...named.map(({ name = '' }) => name), ...(variables?.generate ?? [])];
}

function printTemplate(session: CliSession, template: TemplateReply, variables: readonly string[]): void {
  if (session.json) {
    printJson({ template: { ...template, files: template.files.map(({ path }) => path) } });
    return;
  }
  printWrapped(templateLines(template, variables).join('\n'));
  const { change } = template;
  if (!change) return;
  printNote(session, change.isChanged ? '\nThe template has changed:' : '\nThe template has not changed.');
  if (change.patch !== '') printVerbatim(sanitizeText(change.patch.trimEnd()));
  if (change.problem !== '') printNote(session, sanitizeLine(change.problem));
}

function confirmOtherSource(
  session: CliSession,
  { name, existing }: UpTarget,
  flags: UpFlags,
): Promise<boolean> {
  const other = existing?.stored.source?.template;
  const difference = other
    ? `${name} runs the template ${templateIdOf(other)}.`
    : `${name} was not installed from a catalog.`;
  return confirmReplacement(session, { name, difference }, flags);
}

/** Returns false if the user declines. `--yes` is not an answer to this question. */
async function confirmHostAccess(
  session: CliSession,
  template: TemplateReply,
  { allowHostAccess, prompt }: { allowHostAccess?: boolean; prompt: Prompt | undefined },
): Promise<boolean> {
  const open = unacceptedHostAccessOf(template);
  if (allowHostAccess || open.length === 0) return true;
  if (prompt === undefined) assertHostAccessAccepted(template, []);
  const question = [
    ...(template.change ? ['This version needs more access to the node:', ...open.map(sanitizeLine)] : []),
    'With access to its node, the app could take over the whole cluster. Allow it?',
  ].join('\n');
  const isAllowed = prompt !== undefined && (await askYesOrNo(prompt, question, false));
  if (!isAllowed) printNote(session, 'Nothing was deployed.');
  return isAllowed;
}

/** @throws CoveyError `invalid` if the app would have no domain, and none can be asked for */
async function withRequiredDomain(
  { connection, signal }: CliSession,
  request: UpRequest,
  { template, target: { name, existing }, prompt }: QuestionContext,
): Promise<UpRequest> {
  const { domains } = changeSettings(existing && settingsOfReply(existing.stored), request);
  if (!template.needsDomain || domainVariableOf(domains).size > 0) return request;
  const isNew = existing === undefined && domains.length === 0;
  if (isNew && (await connection.call(clusterMethods.BaseDomain, {}, { signal })).domain !== '')
    return request;
  const host = await prompt?.(`Domain of ${name}, such as ${name}.example.com: `);
  if (host) return { ...request, addDomains: [...(request.addDomains ?? []), host] };
  throw new CoveyError('invalid', `The template needs a domain for ${name}.`, {
    hint: 'Add `--domain HOST`, without a path or a wildcard.',
  });
}

/** @throws CoveyError `invalid` if a required variable has no value, and cannot be asked for */
async function withInputs(
  { signal }: CliSession,
  request: UpRequest,
  { template, target, prompt }: QuestionContext,
): Promise<UpRequest> {
  const known = variableNamesOf(request, target);
  const missing = template.inputs.filter(({ name }) => !known.includes(name));
  const labelOf = ({ name, description }: (typeof missing)[number]) =>
    sanitizeLine(description === '' ? name : `${name} (${description.slice(0, 200)})`);
  if (missing.length === 0) return request;
  if (prompt === undefined)
    throw new CoveyError('invalid', `The template needs a value for ${missing.map(labelOf).join(', ')}.`, {
      hint: 'Add `--env NAME=VALUE` or `--generate NAME` for each of them.',
    });
  const set = [...(request.variables?.set ?? [])];
  for (const input of missing) {
    const question = `Value of ${labelOf(input)}: `;
    const value = await (isHiddenInputName(input.name)
      ? readHiddenInput(question, signal)
      : prompt(question));
    set.push({ name: input.name, value: Buffer.from(value) });
  }
  return { ...request, variables: { ...request.variables, set } };
}
