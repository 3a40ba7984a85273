import { expect, it } from 'vitest';
import { COMPOSE_KEYS } from '../../../../src/app/compose/keys.ts';
import { EXCLUDED_KEYS } from '../../../e2e/up/differential/features.ts';
import { DEFAULT_SEED, generateProjects } from '../../../e2e/up/differential/generate.ts';

it('the differential test generates each service key with its default seed, or excludes it with a reason', () => {
  const services = generateProjects(DEFAULT_SEED).flatMap(({ compose }) => Object.values(compose.services));
  const generated = new Set(services.flatMap((service) => Object.keys(service)));
  expect([...generated, ...Object.keys(EXCLUDED_KEYS)].sort()).toEqual(
    Object.keys(COMPOSE_KEYS['services.*']).sort(),
  );
});

it('the projects of the differential test depend only on the seed', () => {
  expect(generateProjects(7)).toEqual(generateProjects(7));
  expect(generateProjects(7)).not.toEqual(generateProjects(8));
});
