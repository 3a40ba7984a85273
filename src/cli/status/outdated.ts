import { Command } from 'commander';
import type { AppImage__Output as AppImage } from '../../generated/covey/v1/AppImage.ts';
import type { OutdatedReply__Output as OutdatedReply } from '../../generated/covey/v1/OutdatedReply.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { APP_HELP } from '../options.ts';
import { formatTable, formatTitledList, formatUtcTime } from '../output.ts';
import { pastableCommand } from '../suggestions.ts';

const help = `
covey checks each image at most once every four hours. To deploy the newer
images, run \`covey app update\`. A second table lists newer tags of the same
pattern, such as 18-alpine for 17-alpine. An update never changes a tag.
For an app from a catalog, the command also reports a changed template.

Examples:
  covey app outdated
  covey app outdated shop`;

/** Covers all registries, some of which may not respond. */
const REGISTRIES_TIMEOUT_MS = 60_000;

const NEWER_TAG_HINT =
  'To use a newer tag, change it in the compose file or the Dockerfile. To test the change, run `covey up --rehearse`.';

export function outdatedCommand(): Command {
  return new Command('outdated')
    .description('check the registries for newer images, base images and tags')
    .argument('[app]', `${APP_HELP} (default: all apps)`)
    .addHelpText('after', help)
    .action(async (app = '', _options: object, command: Command) => {
      await callAndPrint(command, clusterMethods.Outdated, { app }, outdatedText, {
        deadline: REGISTRIES_TIMEOUT_MS,
      });
    });
}

export function outdatedText({ images, templates, problems }: OutdatedReply): string {
  const rows = images.map((each) => [
    each.app,
    each.service,
    imageCell(each),
    shortDigest(each.running),
    registryCell(each),
  ]);
  const apps = [...new Set(images.filter((each) => each.outdated).map(({ app }) => app))];
  return [
    formatTable(['APP', 'SERVICE', 'IMAGE', 'RUNS', 'REGISTRY'], rows, 'No images.'),
    ...(apps.length === 0
      ? []
      : [
          formatTitledList(
            'To deploy the newer images, run:',
            apps.map((app) => pastableCommand(`covey app update ${app}`)),
          ),
        ]),
    ...newerTagSections(images),
    ...templateSections(templates),
    ...(problems.length === 0 ? [] : [formatTitledList('Problems:', problems)]),
  ].join('\n\n');
}

function newerTagSections(images: readonly AppImage[]): string[] {
  const rows = images
    .filter(({ newerTags }) => newerTags.length > 0)
    .map((each) => [
      each.app,
      each.service,
      imageCell(each),
      ...['patch', 'minor', 'major'].map(
        (kind) => each.newerTags.find(({ change }) => change === kind)?.tag ?? '-',
      ),
    ]);
  const table = formatTable(['APP', 'SERVICE', 'IMAGE', 'PATCH', 'MINOR', 'MAJOR'], rows, '');
  // If the digest is unknown too, the first table already has the cause.
  const failed = images.filter(({ tagsError, newest }) => tagsError !== '' && newest !== '');
  const errors = [...new Set(failed.map(({ image, tagsError }) => `${image}: ${tagsError}`))];
  return [
    ...(rows.length === 0 ? [] : [`Newer tags:\n${table}`, NEWER_TAG_HINT]),
    ...(errors.length === 0 ? [] : [formatTitledList('Cannot check for newer tags:', errors)]),
  ];
}

function templateSections(templates: OutdatedReply['templates']): string[] {
  const commands = templates.flatMap(({ app, template, error }) =>
    error === '' ? [pastableCommand(`covey up catalog:${shellQuote(template)} --name ${app}`)] : [],
  );
  const errors = templates.flatMap(({ app, error }) => (error === '' ? [] : [`${app}: ${error}`]));
  const title = 'These templates have changed. To see the difference and rehearse the upgrade, run:';
  return [
    ...(commands.length === 0 ? [] : [formatTitledList(title, commands)]),
    ...(errors.length === 0 ? [] : [formatTitledList('Cannot check these templates:', errors)]),
  ];
}

function imageCell({ image, base }: AppImage): string {
  if (image === '') return 'built';
  return base ? `built on ${image}` : image;
}

/** Twelve characters are enough to distinguish digests. */
const shortDigest = (digest: string): string => digest.replace('sha256:', '').slice(0, 12) || '?';

function registryCell({
  newest,
  running,
  outdated: isOutdated,
  pinned,
  error,
  waitsUntil,
}: AppImage): string {
  if (waitsUntil) return `${shortDigest(newest)}, newer, too young until ${formatUtcTime(waitsUntil, '?')}`;
  if (isOutdated) return `${shortDigest(newest)}, newer`;
  if (pinned) return 'pinned by digest';
  if (error === '' && newest !== '' && running !== '' && newest !== running)
    return `${shortDigest(newest)}, up to date for this platform`;
  const status = newest !== '' && newest === running ? 'up to date' : shortDigest(newest);
  return error === '' ? status : `${status}: ${error}`;
}
