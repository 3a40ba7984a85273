import { resolve } from 'node:path';
import { Command } from 'commander';
import type { CatalogReply__Output as CatalogReply } from '../../generated/covey/v1/CatalogReply.ts';
import { CATALOG_PREFIX, searchCatalog, templateIdOf } from '../../lib/catalog.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { formatTable, formatTitledList, print, printJson } from '../output.ts';
import { withPeer } from '../session.ts';
import { listCatalog, loadTemplate } from './load-template.ts';
import { sourceText, templateLines } from './template-text.ts';

const help = `
A catalog is a git repository with templates. The cluster reads those of Coolify
and Dokploy, unless an admin changes the settings catalog.NAME.

Examples:
  covey catalog search photos
  covey up catalog:dokploy/immich --domain photos.example.com`;

const exportHelp = `
Writes an ordinary compose project, with new passwords in its .env. An app that
you deploy from the directory no longer follows the template.

Example:
  covey catalog export dokploy/immich photos`;

const MAX_DESCRIPTION_CHARS = 60;

export function catalogCommand(): Command {
  return new Command('catalog')
    .description('find apps to install by name, and export their projects')
    .addHelpText('after', help)
    .addCommand(searchCommand())
    .addCommand(exportCommand());
}

function searchCommand(): Command {
  return new Command('search')
    .description('list the templates that match all words')
    .argument('[words...]', 'words in the name, the tags or the description (default: list all)')
    .addHelpText('after', '\nExample:\n  covey catalog search photos')
    .action((words: string[], _options: object, command: Command) =>
      withPeer(command, async (session) => {
        const all = await listCatalog(session);
        const reply = { ...all, entries: searchCatalog(all.entries, words.join(' ')) };
        if (session.json) printJson(reply);
        else print(searchText(reply));
        if (reply.catalogs.some(({ error }) => error !== '')) process.exitCode = EXIT_PROBLEMS;
      }),
    );
}

function searchText({ catalogs, entries }: CatalogReply): string {
  if (catalogs.length === 0) return 'All catalogs are turned off.';
  const usable = entries.filter(({ error }) => error === '');
  const rows = usable.map((entry) => {
    const { license, hasHostAccess, description } = entry;
    const isLong = description.length > MAX_DESCRIPTION_CHARS;
    const text = isLong ? `${description.slice(0, MAX_DESCRIPTION_CHARS - 1)}…` : description;
    return [templateIdOf(entry), license, hasHostAccess ? 'yes' : '-', text];
  });
  const sources = catalogs
    .filter(({ commit }) => commit !== '')
    .map((each) => `${each.name}: ${sourceText(each)}`);
  const problems = [
    ...catalogs.filter(({ error }) => error !== '').map(({ name, error }) => `${name}: ${error}`),
    ...entries.filter(({ error }) => error !== '').map((entry) => `${templateIdOf(entry)}: ${entry.error}`),
  ];
  return [
    formatTable(['TEMPLATE', 'LICENSE', 'HOST ACCESS', 'DESCRIPTION'], rows, 'No template matches.'),
    ...(sources.length > 0 ? [formatTitledList('Sources:', sources)] : []),
    ...(problems.length > 0 ? [formatTitledList('Problems:', problems)] : []),
    ...(rows.length > 0 ? [`To install one, run \`covey up ${CATALOG_PREFIX}TEMPLATE --domain HOST\`.`] : []),
  ].join('\n\n');
}

function exportCommand(): Command {
  return new Command('export')
    .description("write a template's compose project into a directory")
    .argument('<template>', 'NAME or CATALOG/NAME of the template')
    .argument('<dir>', 'a new or empty directory')
    .addHelpText('after', exportHelp)
    .action((name: string, dir: string, _options: object, command: Command) =>
      withPeer(command, async (session) => {
        const id = name.startsWith(CATALOG_PREFIX) ? name.slice(CATALOG_PREFIX.length) : name;
        const template = await loadTemplate(session, { name: id, app: '', canAsk: true });
        // Imported on demand, so that the CLI starts without the code of templates.
        const { exportTemplate } = await import('../../workflows/template-export.ts');
        await exportTemplate(template, resolve(dir));
        const { files, inputs, needsDomain } = template;
        if (session.json)
          return printJson({ ...template, files: files.map(({ path }) => path), directory: resolve(dir) });
        print(templateLines(template).join('\n'));
        const next = `covey up ${shellQuote(dir)}${needsDomain ? ' --domain HOST' : ''}`;
        const setting =
          inputs.length > 0 ? ` Set ${inputs.map((each) => each.name).join(', ')} in its .env.` : '';
        print(`\nWrote the project to ${dir}.${setting} To deploy it, run \`${next}\`.`);
      }),
    );
}
