import type { CatalogSource__Output as CatalogSource } from '../../generated/covey/v1/CatalogSource.ts';
import type { TemplateReply__Output as TemplateReply } from '../../generated/covey/v1/TemplateReply.ts';
import { loginCommandOf, templateIdOf } from '../../lib/catalog.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { sanitizeLine } from '../output.ts';
import { alignedSection } from '../up/summary-text.ts';

export const sourceText = ({ url, commit }: CatalogSource): string =>
  `${url} at commit ${commit.slice(0, 10)}`;

/**
 * Returns the part of a summary that only the template shows.
 * @param replaced the variables that the user has set
 */
export function templateLines(template: TemplateReply, replaced: readonly string[] = []): string[] {
  const { entry, source, hostAccess, fixedPasswords, unreachable } = template;
  if (entry === null || source === null) return [];
  const passwords = fixedPasswords
    .filter(({ variable }) => !replaced.includes(variable))
    .map(({ service, name, variable }) => [
      name,
      service || '.env',
      variable === '' ? 'to change it, export the template' : `replace it with \`--env ${variable}=VALUE\``,
    ]);
  return [
    ...alignedSection('template', [
      [templateIdOf(entry), entry.description],
      ['source', sourceText(source)],
      ['license', entry.license],
      ...(entry.website === '' ? [] : [['website', entry.website]]),
    ]),
    ...alignedSection(
      'ACCESS TO THE NODE',
      hostAccess.map((sentence) => [sentence]),
    ),
    ...alignedSection('default passwords, which anyone can look up', passwords),
    ...[source, ...unreachable].flatMap(({ name, error, commit }) => {
      const effect = commit === '' ? 'was not searched' : 'may be outdated';
      return error === '' ? [] : [sanitizeLine(`warning: The catalog ${name} ${effect}. ${error}`)];
    }),
  ];
}

/** Returns the commands that print the generated login. covey itself never shows the value of a variable. */
export function loginLines({ login }: TemplateReply, app: string): string[] {
  const rows = login.map((part) => [
    part.name,
    ['covey', ...loginCommandOf(app, part)].map(shellQuote).join(' '),
  ]);
  return alignedSection('to read the login', rows);
}
