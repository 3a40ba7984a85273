import { afterAll, beforeAll, it } from 'vitest';
import { movingApp } from '../e2e/moves.ts';
import { SITUATIONS, type SituationName } from '../e2e/situations.ts';

let moving: Awaited<ReturnType<typeof movingApp>>;
beforeAll(async () => {
  moving = await movingApp('situations');
});
afterAll(() => moving.end());

it.each(Object.keys(SITUATIONS) as SituationName[])('an app loses no acknowledged write if %s', (situation) =>
  moving.endure(situation),
);
