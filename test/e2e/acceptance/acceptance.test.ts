// Runs docs/reference/acceptance.md: all cells with `covey up`, and the marked ones with `covey app deploy`.
import { afterAll, beforeAll, describe, it } from 'vitest';
import { setUpAcceptanceApp } from './cells.ts';
import { casesOf, PROJECTS, type Project, titleOf } from './table.ts';

describe.each(['up', 'deploy'] as const)('the acceptance matrix with "%s"', (command) => {
  describe.each(Object.keys(PROJECTS) as Project[])('for the project "%s"', (project) => {
    let app: Awaited<ReturnType<typeof setUpAcceptanceApp>>;
    beforeAll(async () => {
      app = await setUpAcceptanceApp(`accept${command}${project}`, project, command);
    });
    afterAll(() => app.end());

    const cases = casesOf(project).filter(({ quick }) => quick || command === 'up');
    it.each(cases.map((each) => [titleOf(each), each] as const))('%s', (_title, each) => app.run(each));
  });
});
