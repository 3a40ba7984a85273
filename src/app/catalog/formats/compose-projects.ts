// A directory of ordinary compose projects. Each subdirectory with a compose file is a template.
import { COMPOSE_FILES, isOwnSecretName } from '../../../lib/input-rules.ts';
import { openProjectModel } from '../review/project-model.ts';
import { type CatalogFormat, textOfFile } from '../template.ts';

const LOGO = /^logo\.(svg|png|webp|jpe?g)$/;

export const composeProjectsFormat: CatalogFormat = {
  locate: (paths) =>
    [...Map.groupBy(paths, (path) => path.split('/', 1)[0] ?? '')].flatMap(([name, all]) => {
      const own = all.map((path) => path.slice(name.length + 1));
      return own.some((path) => COMPOSE_FILES.includes(path)) ? [{ name, directory: name, paths: own }] : [];
    }),

  describe({ name, directory, paths }, files) {
    const paragraphs = (textOfFile(files, 'README.md') ?? '').slice(0, 10_000).split(/\r?\n\s*\n/);
    const logo = paths.find((path) => LOGO.test(path));
    return {
      title: /^# +(.+)/.exec(paragraphs[0] ?? '')?.[1] ?? name,
      description:
        paragraphs.find((text) => /^\p{L}/u.test(text))?.replace(/\[([^[\]]*)\]\([^()]*\)/g, '$1') ?? '',
      tags: [],
      website: '',
      logo: logo && `${directory}/${logo}`,
    };
  },

  convert(_name, files) {
    const { required } = openProjectModel({ files: [...files], generated: [] });
    const secrets = required.filter(({ name }) => isOwnSecretName(name));
    return {
      files: [...files],
      generated: secrets.map(({ name }) => ({ name, generator: 'alphanumeric', length: 32 })),
    };
  },
};
