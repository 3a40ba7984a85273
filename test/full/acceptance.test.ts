import { afterAll, beforeAll, describe, it } from 'vitest';
import { setUpAcceptanceApp } from '../e2e/acceptance/cells.ts';
import { casesOf, PROJECTS, type Project, titleOf } from '../e2e/acceptance/table.ts';

/** Runs every cell of docs/reference/acceptance.md with `covey up`. */
describe.each(Object.keys(PROJECTS) as Project[])('the acceptance matrix for the project "%s"', (project) => {
  let app: Awaited<ReturnType<typeof setUpAcceptanceApp>>;
  beforeAll(async () => {
    app = await setUpAcceptanceApp(`upaccept${project}`, project, 'up');
  });
  afterAll(() => app.end());

  const cases = casesOf(project);
  it.each(cases.map((each) => [titleOf(each), each] as const))('%s', (_title, each) => app.run(each));
});
