import { afterAll, beforeAll, describe, it } from 'vitest';
import { setUpAcceptanceApp } from './cells.ts';
import { casesOf, PROJECTS, type Project, titleOf } from './table.ts';

/** Runs the marked cells of docs/reference/acceptance.md with `covey app deploy`. */
describe.each(Object.keys(PROJECTS) as Project[])('the acceptance matrix for the project "%s"', (project) => {
  let app: Awaited<ReturnType<typeof setUpAcceptanceApp>>;
  beforeAll(async () => {
    app = await setUpAcceptanceApp(`accept${project}`, project, 'deploy');
  });
  afterAll(() => app.end());

  const cases = casesOf(project).filter(({ quick }) => quick);
  it.each(cases.map((each) => [titleOf(each), each] as const))('%s', (_title, each) => app.run(each));
});
