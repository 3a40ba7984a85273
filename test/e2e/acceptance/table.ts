/**
 * The acceptance matrix: the expected outcome for an app in each transition under each condition.
 * docs/reference/acceptance.md is generated from it.
 */

export const PROJECTS = {
  empty: 'an empty project',
  data: 'a project with data',
} as const;
export type Project = keyof typeof PROJECTS;

/** The requested changes, with the role of each of the three nodes before and after. */
export const TRANSITIONS = {
  new: { title: 'new app with a replica', roles: ['nothing → master', 'nothing → replica', 'nothing'] },
  swap: { title: 'swap master and replica', roles: ['master → replica', 'replica → master', 'nothing'] },
  again: { title: 'repeat the same deploy', roles: ['master', 'replica', 'nothing'] },
  third: {
    title: 'move to the third node without a replica',
    roles: ['master → nothing', 'replica → nothing', 'nothing → master'],
  },
} as const;
export type Transition = keyof typeof TRANSITIONS;

export const CONDITIONS = {
  well: 'no failure',
  currentWithoutGit: 'the current master cannot reach git',
  futureWithoutGit: 'the new master cannot reach git',
  nobodyWithGit: 'no node can reach git',
  sendFails: 'a volume transfer fails',
  restoreFails: 'a volume restore fails',
} as const;
export type Condition = keyof typeof CONDITIONS;

/** The state of the nodes after a transition, and the response to the caller. */
export const OUTCOMES = {
  deployed: 'The app runs the new release on the requested nodes, with its data.',
  'from a peer': 'Like _deployed_, but the release was fetched from a node that can reach git.',
  undone: 'The app keeps its master, data, record and routes. The error states what failed.',
  refused: 'Nothing was stopped or changed. The error lists the reason for each node.',
} as const;
type Outcome = keyof typeof OUTCOMES;

interface Cell {
  outcome: Outcome;
  /** Whether the cell also runs with `covey app deploy`. */
  quick: boolean;
}
/** An impossible combination, with the reason. */
type Never = { never: string };

/** The `full` cells run only with `covey up`. The `quick` cells run with both commands. */
const full = (outcome: Outcome): Cell => ({ outcome, quick: false });
const quick = (outcome: Outcome): Cell => ({ outcome, quick: true });
const never = (reason: string): Never => ({ never: reason });

const noMaster = never('there is no current master');
const sameMaster = never('the master does not change');
const noVolumes = never('there are no volumes');
const notSent = never('nothing is transferred');
const notRestored = never('nothing is restored');

type Row = Record<Condition, Cell | Never>;

export const TABLE: Record<Project, Record<Transition, Row>> = {
  empty: {
    new: {
      well: quick('deployed'),
      currentWithoutGit: noMaster,
      futureWithoutGit: full('from a peer'),
      nobodyWithGit: quick('refused'),
      sendFails: noVolumes,
      restoreFails: noVolumes,
    },
    swap: {
      well: full('deployed'),
      currentWithoutGit: quick('deployed'),
      futureWithoutGit: full('from a peer'),
      nobodyWithGit: full('refused'),
      sendFails: noVolumes,
      restoreFails: noVolumes,
    },
    again: {
      well: quick('deployed'),
      currentWithoutGit: full('from a peer'),
      futureWithoutGit: sameMaster,
      nobodyWithGit: full('refused'),
      sendFails: noVolumes,
      restoreFails: noVolumes,
    },
    third: {
      well: full('deployed'),
      currentWithoutGit: full('deployed'),
      futureWithoutGit: quick('from a peer'),
      nobodyWithGit: full('refused'),
      sendFails: noVolumes,
      restoreFails: noVolumes,
    },
  },
  data: {
    new: {
      well: full('deployed'),
      currentWithoutGit: noMaster,
      futureWithoutGit: quick('from a peer'),
      nobodyWithGit: full('refused'),
      sendFails: notSent,
      restoreFails: notRestored,
    },
    swap: {
      well: quick('deployed'),
      currentWithoutGit: full('deployed'),
      futureWithoutGit: quick('from a peer'),
      nobodyWithGit: full('refused'),
      sendFails: quick('undone'),
      restoreFails: full('undone'),
    },
    again: {
      well: full('deployed'),
      currentWithoutGit: quick('from a peer'),
      futureWithoutGit: sameMaster,
      nobodyWithGit: full('refused'),
      sendFails: notSent,
      restoreFails: notRestored,
    },
    third: {
      well: quick('deployed'),
      currentWithoutGit: quick('deployed'),
      futureWithoutGit: full('from a peer'),
      nobodyWithGit: quick('refused'),
      sendFails: full('undone'),
      restoreFails: quick('undone'),
    },
  },
};

/** A cell with its position in the matrix. */
export interface Case extends Cell {
  transition: Transition;
  condition: Condition;
}

/**
 * Returns the possible cells of a project in execution order: an app is created before it moves.
 */
export function casesOf(project: Project): Case[] {
  const transitions = Object.keys(TRANSITIONS) as Transition[];
  const conditions = Object.keys(CONDITIONS) as Condition[];
  return transitions.flatMap((transition) =>
    conditions.flatMap((condition) => {
      const cell = TABLE[project][transition][condition];
      return 'never' in cell ? [] : [{ transition, condition, ...cell }];
    }),
  );
}

/** Returns the test name of a cell. */
export const titleOf = ({ transition, condition, outcome }: Case): string =>
  `${TRANSITIONS[transition].title}, ${CONDITIONS[condition]}: ${outcome}`;
