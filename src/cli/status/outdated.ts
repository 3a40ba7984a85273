import { Command } from 'commander';
import type { AppImage__Output as AppImage } from '../../generated/covey/v1/AppImage.ts';
import type { OutdatedReply__Output as OutdatedReply } from '../../generated/covey/v1/OutdatedReply.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { ask } from '../ask.ts';
import { APP } from '../options.ts';
import { listed, table } from '../output.ts';

const help = `
covey checks each image at most once every four hours. To deploy the newer
images, run \`covey update\`.

Examples:
  covey outdated
  covey outdated shop`;

/** For all registries, some of which may not answer, in milliseconds. */
const PATIENCE = 60_000;

export function outdated(): Command {
  return new Command('outdated')
    .description('check the registries for newer images and base images')
    .argument('[app]', `${APP} (default: all apps)`)
    .addHelpText('after', help)
    .action(async (app = '', _options: object, command: Command) => {
      await ask(command, clusterMethods.Outdated, { app }, outdatedText, { deadline: PATIENCE });
    });
}

export function outdatedText({ images, problems }: OutdatedReply): string {
  const rows = images.map((each) => [
    each.app,
    each.service,
    imageOf(each),
    short(each.running),
    nowOf(each),
  ]);
  const apps = [...new Set(images.filter((each) => each.outdated).map(({ app }) => app))];
  return [
    table(['APP', 'SERVICE', 'IMAGE', 'RUNS', 'REGISTRY'], rows, 'No images.'),
    ...(apps.length === 0
      ? []
      : [
          listed(
            'To deploy the newer images, run:',
            apps.map((app) => `covey update ${app}`),
          ),
        ]),
    ...(problems.length === 0 ? [] : [listed('Problems:', problems)]),
  ].join('\n\n');
}

function imageOf({ image, base }: AppImage): string {
  if (image === '') return 'built';
  return base ? `built on ${image}` : image;
}

/** So much of a digest tells two apart. */
const short = (digest: string): string => digest.replace('sha256:', '').slice(0, 12) || '?';

function nowOf({ newest, running, outdated: isOutdated, pinned, error }: AppImage): string {
  if (isOutdated) return `${short(newest)}, newer`;
  if (pinned) return 'pinned by digest';
  if (error === '' && newest !== '' && running !== '' && newest !== running)
    return `${short(newest)}, up to date for this platform`;
  const now = newest !== '' && newest === running ? 'up to date' : short(newest);
  return error === '' ? now : `${now}: ${error}`;
}
