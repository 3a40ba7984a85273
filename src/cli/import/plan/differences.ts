import type { ProjectModel } from '../../../app/compose/model.ts';
import { unescapeText } from '../../../app/definition/model-text.ts';
import type { HostContainer } from '../discover/containers.ts';

/** Returns a sentence for each way in which the containers differ from the compose file. */
export function describeDifferences(
  services: ProjectModel['services'],
  containers: readonly HostContainer[],
): string[] {
  const absent = Object.keys(services).filter(
    (name) => !containers.some(({ service, isRunning }) => service === name && isRunning),
  );
  const differences = containers.flatMap(({ service, image, environment, isRunning }) => {
    const declared = services[service];
    if (declared === undefined)
      return isRunning
        ? [`Service ${service} runs, but is not in the compose file. It is not imported.`]
        : [];
    const named = unescapeText(declared.image ?? image);
    const changed = Object.entries(declared.environment ?? {})
      .filter(([name, value]) => value !== null && environment.get(name) !== unescapeText(value))
      .map(([name]) => name);
    return [
      ...(declared.build || named === image
        ? []
        : [
            `Service ${service} runs ${image}, but the compose file names ${named}. The running image is imported.`,
          ]),
      ...(changed.length === 0
        ? []
        : [`Service ${service} will get other values than it has now for ${changed.join(', ')}.`]),
    ];
  });
  return [
    ...new Set(differences),
    ...absent.map((name) => `Service ${name} is not running, but will be started in the cluster.`),
  ];
}

/** Returns the profiles that enable the services with a container. No label records them. */
export function inferProfiles(
  profilesByService: ReadonlyMap<string, readonly string[]>,
  running: readonly string[],
): string[] {
  const idleCount = (profile: string) =>
    [...profilesByService].filter(([name, all]) => all.includes(profile) && !running.includes(name)).length;
  const chosen: string[] = [];
  for (const name of running) {
    const profiles = profilesByService.get(name) ?? [];
    const [narrowest] = profiles.toSorted((one, other) => idleCount(one) - idleCount(other));
    if (narrowest !== undefined && !profiles.some((each) => chosen.includes(each))) chosen.push(narrowest);
  }
  return chosen.sort();
}
