import { expect, it } from 'vitest';
import type { DeployInput } from '../../../../src/engine/planner/deploy-input.ts';
import { newDataVolumes } from '../../../../src/engine/planner/volume-filling.ts';

/** Returns the source of the new volume for `path`, if a container of the project mounts /srv/media. */
function copySourceOf(path: string, owner: string | undefined) {
  const mount = { type: 'bind', source: '/srv/media', target: '/media', writable: true, isAnonymous: false };
  const input = {
    root: '/deploy',
    identity: { name: 'shop', project: 'shop' },
    existing: { record: { deploy_id: 'old', volumes: [] } },
    record: { owner, volumes: ['shop_media'] },
    release: { volumes: [], summary: { paths: [{ path, volume: 'shop_media', mounts: ['web:/media'] }] } },
    survey: { volumes: [], mounted: [{ service: 'web', imageId: 'sha256:1', mounts: [mount] }] },
    data: { from: 'volumes' },
  };
  return newDataVolumes(input as unknown as DeployInput).map(({ copy }) => copy?.from.source);
}

it.each(['/srv/media', '/srv/media/private', '~/media'])(
  "copies %s from the node for an operator's app, but never for a tenant's",
  (path) => {
    expect(copySourceOf(path, undefined)).toEqual(['/srv/media']);
    expect(copySourceOf(path, 'agency')).toEqual([undefined]);
  },
);
