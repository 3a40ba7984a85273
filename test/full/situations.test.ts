import { afterAll, beforeAll, it } from 'vitest';
import { deployFaultApp } from '../e2e/fault-apps.ts';
import { movingApp } from '../e2e/moves.ts';
import { SITUATIONS, type SituationName } from '../e2e/situations.ts';

let moving: Awaited<ReturnType<typeof movingApp>>;
beforeAll(async () => {
  moving = await movingApp(await deployFaultApp('situations'));
});
afterAll(() => moving.end());

it.each(Object.keys(SITUATIONS) as SituationName[])('an app loses no acknowledged write if %s', (situation) =>
  moving.endure(situation),
);
