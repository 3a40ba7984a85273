// Generates a small project, and a sequence of the things that a user does to it.

import { seededRandom } from '../../../support/gossip-simulation.ts';
import { ANCHOR, FEATURES, type Fragment } from './features.ts';
import {
  anchorNameOf,
  anchorOf,
  areCompatible,
  assemble,
  FIRST_PORT,
  type GeneratedProject,
  type GeneratedService,
} from './generate.ts';

/** The variable that `covey env set` changes. The service `s1` uses it. */
export const EDITED_VARIABLE = 'EDITED';

type Action =
  /** After a `failure` or a `rollback`, the sequence continues from the project before it. */
  | { kind: 'deploy' | 'failure' | 'rollback'; project: GeneratedProject; edits: string[] }
  | { kind: 'variable'; value: string }
  | { kind: 'stop' | 'start'; service: string };

export interface Sequence {
  first: GeneratedProject;
  actions: Action[];
}

const FEATURES_PER_SERVICE = 4;
const FIRST_NODE_PORT = 18_500;
const NUMBERS_PER_LANE = 80;

/** The changes of the definition of a network, volume, config or secret. */
const DEFINITION_EDITS: Record<
  string,
  Record<string, (old: Record<string, unknown>, name: string) => object>
> = {
  networks: {
    labels: (old, name) => ({ ...old, labels: { example: name } }),
    internal: (old) => ({ ...old, internal: !old.internal }),
    options: (old) => ({ ...old, driver_opts: { 'com.docker.network.driver.mtu': '1400' } }),
    name: (old, name) => ({ ...old, name }),
    external: (_, name) => ({ name, external: true }),
  },
  volumes: {
    labels: (old, name) => ({ ...old, labels: { example: name } }),
    name: (old, name) => ({ ...old, name }),
    external: (_, name) => ({ name, external: true }),
  },
  configs: { content: (_, name) => ({ content: name }), file: (_, name) => ({ file: `./${name}` }) },
  secrets: { file: (_, name) => ({ file: `./${name}` }) },
};

/** The files that are no data, whose edits a deploy must deliver. */
const SOURCE_FILE = /\.(conf|js|txt|ini|env|labels)$/;

/** @param lane a number from 0 to 2. Sequences in different lanes can run at the same time. */
export function generateSequence(seed: number, lane: number): Sequence {
  const name = `edited${lane}`;
  const random = seededRandom(seed);
  const choose = <T>(values: readonly T[]): T => values[Math.floor(random() * values.length)] as T;
  let count = 0;
  const numbers = new WeakMap<object, number>();

  function createFragment(feature: string, { port }: GeneratedService, number: number) {
    const id = `f${number}`;
    const input = { id, globalId: `covey-edit-${id}`, number, port, nodePort: FIRST_NODE_PORT + number };
    const pick = <T>(...values: T[]) => choose(values);
    const fragment = FEATURES[feature]?.({ ...input, anchorName: anchorNameOf(name), pick }) as Fragment;
    numbers.set(fragment.service, number);
    return { ...fragment, feature };
  }

  /** An edit changes the service, and returns its description, or undefined if it does not apply. */
  type Edit = (service: GeneratedService, all: GeneratedService[]) => string | undefined;
  const featureOf = ({ fragments }: GeneratedService) =>
    choose(fragments.filter(({ feature }) => feature in FEATURES));
  const replace = (service: GeneratedService, old: Fragment, next: GeneratedService['fragments'][number]) => {
    service.fragments = service.fragments.map((each) => (each === old ? next : each));
  };

  const addKeys: Edit = (service, all) => {
    const feature = choose(Object.keys(FEATURES));
    if (all.some(({ fragments }) => fragments.some((each) => each.feature === feature))) return undefined;
    const fragment = createFragment(feature, service, lane * NUMBERS_PER_LANE + count);
    // A domain is a setting, which outlives the keys from which it was derived. The anchor has one.
    if (fragment.isSite || !service.fragments.every((other) => areCompatible(fragment, other)))
      return undefined;
    count += 1;
    service.fragments = [...service.fragments, fragment];
    return `add ${feature}`;
  };
  const removeKeys: Edit = (service) => {
    const old = featureOf(service);
    service.fragments = service.fragments.filter((each) => each !== old);
    return old && `remove ${old.feature}`;
  };
  const changeKeys: Edit = (service) => {
    const old = featureOf(service);
    const next = old && createFragment(old.feature, service, numbers.get(old.service) ?? 0);
    if (JSON.stringify(next) === JSON.stringify(old)) return undefined;
    replace(service, old, next);
    return `change ${old.feature}`;
  };
  const changeFile: Edit = (service) => {
    const old = choose(service.fragments.filter(({ files }) => files));
    const texts = Object.entries(old?.files ?? {}).filter(
      ([path, file]) => SOURCE_FILE.test(path) && !Object.hasOwn(Object(file), 'link'),
    );
    if (texts.length === 0) return undefined;
    const [path, file] = choose(texts);
    const before = typeof file === 'string' ? { text: file } : file;
    replace(service, old, {
      ...old,
      files: { ...old.files, [path]: { ...before, text: `${before.text}edit=${count++}\n` } },
    });
    return `edit ${path}`;
  };
  const changeDefinition: Edit = (service) => {
    const old = choose(service.fragments.filter(({ top, outside }) => top && !outside));
    const section = Object.keys(old?.top ?? {}).find((key) => key in DEFINITION_EDITS);
    if (section === undefined) return undefined;
    const [key, definition] = choose(Object.entries(old.top?.[section] ?? {}));
    const [what, edit] = choose(Object.entries(DEFINITION_EDITS[section] ?? {}));
    // A fixed address needs the subnet of its network.
    if (definition.ipam && what === 'external') return undefined;
    const resource = `covey-edit-r${lane}-${count++}`;
    replace(service, old, {
      ...old,
      top: { ...old.top, [section]: { ...old.top?.[section], [key]: edit(definition, resource) } },
      ...(what === 'file' && { files: { ...old.files, [resource]: resource } }),
      ...(what === 'external' && {
        outside: { kind: section === 'networks' ? 'network' : 'volume', name: resource },
      }),
    });
    return `change ${what} of ${section}.${key} (${old.feature})`;
  };
  const replaceAnchor: Edit = (service) => {
    service.fragments = [
      ...service.fragments,
      { feature: 'label', service: { labels: { edit: `${count++}` } } },
    ];
    return 'change a label';
  };
  // Few services have files or definitions, so those edits get more attempts.
  const edits = [
    addKeys,
    removeKeys,
    changeKeys,
    changeKeys,
    changeFile,
    changeFile,
    changeDefinition,
    changeDefinition,
    changeDefinition,
  ];

  function addService(all: GeneratedService[], position: number): void {
    const service: GeneratedService = { name: `s${position}`, port: FIRST_PORT + position, fragments: [] };
    all.push(service);
    while (service.fragments.length < FEATURES_PER_SERVICE) addKeys(service, all);
  }

  let services: GeneratedService[] = [
    { name: ANCHOR, port: FIRST_PORT, fragments: [{ ...anchorOf(name), feature: ANCHOR }] },
  ];
  for (const position of [1, 2]) addService(services, position);
  const environment = { [EDITED_VARIABLE]: `\${${EDITED_VARIABLE}:-}` };
  services[1]?.fragments.push({ feature: 'variable', service: { environment } });
  const first = assemble(name, services);

  /** Each service gets at most one edit, so that no change hides one that covey misses. */
  function editProject(kind: 'deploy' | 'failure' | 'rollback'): Action {
    const next = services.map((service) => ({ ...service }));
    const descriptions: string[] = [];
    while (descriptions.length === 0)
      for (const service of next) {
        const isAnchor = service.name === ANCHOR;
        if (random() > (isAnchor ? 0.2 : 0.7)) continue;
        let description: string | undefined;
        while (description === undefined)
          description = (isAnchor ? replaceAnchor : choose(edits))(service, next);
        descriptions.push(`${service.name}: ${description}`);
      }
    if (random() < 0.2) {
      descriptions.push(next.length > 3 ? 'remove s3' : 'add s3');
      if (next.length > 3) next.pop();
      else addService(next, 3);
    }
    const broken = { feature: 'broken', service: { command: ['false'] } };
    if (kind === 'failure') next.push({ name: 'broken', port: FIRST_PORT, fragments: [broken] });
    if (kind === 'deploy') services = next;
    return { kind, project: assemble(name, next), edits: descriptions };
  }

  const service = choose(['s1', 's2']);
  const parts: (() => Action[])[] = [
    () => [editProject('deploy')],
    () => [editProject('rollback')],
    // Any three successive seeds have all of these.
    [
      (): Action[] => [editProject('failure')],
      (): Action[] => [{ kind: 'variable', value: `seed ${seed}` }],
      (): Action[] => [{ kind: 'stop', service }, editProject('deploy'), { kind: 'start', service }],
    ][seed % 3] as () => Action[],
  ];
  const ordered = parts
    .map((part) => ({ part, order: random() }))
    .sort((one, other) => one.order - other.order);
  return { first, actions: ordered.flatMap(({ part }) => part()) };
}
