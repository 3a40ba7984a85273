import type { ProjectModel } from '../../../app/settings/model.ts';
import type { HostContainer } from '../discover/containers.ts';

type StoppableContainer = Pick<HostContainer, 'service' | 'labels'>;

/**
 * Returns the containers in groups. Each group stops after those that depend on it. Compose 1 has
 * no label for dependencies, so the compose file is used too.
 */
export function groupInStopOrder<Container extends StoppableContainer>(
  containers: readonly Container[],
  services: ProjectModel['services'],
): Container[][] {
  const dependenciesOf = ({ service, labels }: Container) => [
    ...Object.keys(services[service]?.depends_on ?? {}),
    ...(labels['com.docker.compose.depends_on'] ?? '').split(',').map((each) => each.split(':')[0]),
  ];
  const groups: Container[][] = [];
  let remaining = [...containers];
  while (remaining.length > 0) {
    const needed = remaining.flatMap(dependenciesOf);
    const free = remaining.filter(({ service }) => !needed.includes(service));
    // Containers from different versions of the compose file can form a cycle.
    const group = free.length > 0 ? free : remaining;
    groups.push(group);
    remaining = remaining.filter((each) => !group.includes(each));
  }
  return groups;
}
