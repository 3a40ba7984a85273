import { expect } from 'vitest';
import { z } from 'zod';
import * as lab from '../../lab/lab.ts';
import { arm, disarm } from './faulty.ts';
import { keysBelow } from './keys.ts';
import { expectRoles, type Roles } from './placement.ts';
import { SITUATIONS, type SituationName } from './situations.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  eventually,
  must,
  mustAll,
  NODES,
  type NodeName,
  type PublishedApp,
  publish,
  record,
  through,
} from './support.ts';

/** The steps of a move, in order, each at the node of its role. */
export const STEPS = [
  'fetch@old',
  'build@next',
  'check@next',
  'send-first@old',
  'create@next',
  'certificates@next',
  'hold@old',
  'drain@old',
  'stop@old',
  'send@old',
  'adopt@next',
  'register@old',
  'script@next',
  'start@next',
  'health@next',
  'register@next',
  'commit@third',
  'acknowledge@third',
  'clear@next',
  'clear@old',
] as const;
export type StepName = (typeof STEPS)[number];

/** Something that goes wrong, and how it is mended; neither lasts longer than it takes. */
export interface Fault {
  strike(roles: Roles): Promise<unknown>;
  mend(roles: Roles): Promise<unknown>;
}

const peerDies = (role: keyof Roles): Fault => ({
  strike: (roles) => must(roles[role], 'docker', 'kill', 'covey-peer'),
  mend: (roles) => must(roles[role], 'docker', 'start', 'covey-peer'),
});
const machineDies = (role: keyof Roles): Fault => ({
  strike: (roles) => lab.kill(roles[role]),
  mend: (roles) => lab.start(roles[role]),
});

const STORE = '/var/lib/buttervolume';
const FILLER = `${STORE}/filler`;
let leader: NodeName | undefined;

export const FAULTS = {
  'the step fails': { strike: async () => undefined, mend: async () => undefined },
  'the coordinator dies': peerDies('third'),
  'the peer of the old master dies': peerDies('old'),
  'the peer of the new master dies': peerDies('next'),
  'the machine of the coordinator is off': machineDies('third'),
  'the machine of the old master is off': machineDies('old'),
  'the machine of the new master is off': machineDies('next'),
  'Consul loses its leader': {
    strike: async () => {
      leader = await leaderOf();
      await must(leader, 'docker', 'kill', 'covey-consul');
    },
    mend: async () => leader && must(leader, 'docker', 'start', 'covey-consul'),
  },
  'the two ends do not reach each other': {
    strike: ({ old, next }) => cut('-I', old, next),
    mend: ({ old, next }) => cut('-D', old, next),
  },
  'the new master is cut off': {
    strike: ({ next }) => lab.partition(next),
    mend: ({ next }) => lab.heal(next),
  },
  'the disk of the new master is full': {
    strike: async ({ next }) => {
      // Down to the last pieces that can be had.
      const script = `for size in 1G 64M 4M 256K; do i=0; while fallocate -l $size ${FILLER}-$size-$i 2>/dev/null; do i=$((i+1)); done; done; sync -f ${STORE}`;
      await must(next, 'sh', '-c', script);
    },
    mend: ({ next }) => must(next, 'sh', '-c', `rm -f ${FILLER}*; sync -f ${STORE}`),
  },
} satisfies Record<string, Fault>;
export type FaultName = keyof typeof FAULTS;

/** The node whose Consul leads now. */
export async function leaderOf(): Promise<NodeName> {
  const said = await must('node3', 'consul-api', 'status/leader');
  for (const node of NODES) if (said.includes(`"${await lab.address(node)}:`)) return node;
  throw new Error(`no leader: ${said}`);
}

async function cut(how: '-I' | '-D', one: NodeName, other: NodeName): Promise<void> {
  const address = await lab.address(other);
  for (const [chain, side] of [
    ['PREROUTING', '-s'],
    ['POSTROUTING', '-d'],
  ] as const)
    await must(one, 'iptables', '-w', '-t', 'mangle', how, chain, side, address, '-j', 'DROP');
}

/** One app that is moved to and fro, with a visitor who writes all the time. */
export async function movingApp(repo: string) {
  const host = `${repo}.lab`;
  const app = await publish(repo, { compose: composeFile(host), files: { 'update.sh': 'exit 0\n' } });
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2', '--wait');
  let master: NodeName = 'node1';
  const acknowledged = new Set<string>();
  let lost: string[] = [];
  let written = 0;

  const command = ({ next, old }: Roles) => [
    ...['deploy', app.http, 'master', '--master', next, '--slave', old, '--update'],
  ];

  /** Writes notes through the third node until told to stop. */
  const writer = (through_: NodeName) => {
    let going = true;
    const ended = (async () => {
      while (going) {
        const text = `note${written++}`;
        const page = await through(through_, { host, path: '/notes', form: { text } }).catch(() => undefined); // then it is not acknowledged
        if (page?.status === 201) acknowledged.add(text);
        await new Promise((resolve) => setTimeout(resolve, 50)); // the pace of a visitor
      }
    })();
    return async () => {
      going = false;
      await ended;
    };
  };

  const rolesNow = (): Roles => ({
    old: master,
    next: master === 'node1' ? 'node2' : 'node1',
    third: 'node3',
  });

  return {
    app,
    /** How many notes were acknowledged, and how many of them were not there at the last look. */
    written: () => acknowledged.size,
    lost: () => lost.length,
    /**
     * Moves the app while `fault` strikes as `step` begins; then nobody does anything but mend it.
     */
    async survive(step: StepName, fault: FaultName): Promise<void> {
      const roles = rolesNow();
      const [kind, role] = step.split('@') as [string, keyof Roles];
      const { strike, mend } = FAULTS[fault];
      const blob = `${STORE}/volumes/${app.project}_data/blob`;
      await must(roles.old, 'dd', 'if=/dev/urandom', `of=${blob}`, 'bs=1M', 'count=8', 'status=none');
      const what = fault === 'the step fails' ? 'fail' : 'wait';
      const point = await arm(roles.third, `begin:${kind}@${roles[role]}`, what);
      const stopWriting = writer(roles.third);
      try {
        const moving = covey(roles.third, ...command(roles));
        try {
          await point.reached();
          await strike(roles);
        } finally {
          await point.release().catch(() => undefined); // a coordinator that is dead is not there to be released
        }
        await moving;
      } finally {
        await mend(roles);
        await stopWriting();
        // A coordinator that was off still has what it was to wait for.
        await disarm(roles.third);
      }
      await settled([app]);
      await expectWhole();
      await deploy(roles.third, app.http, ...command(roles).slice(3), '--wait');
      expect(await record(app.name)).toMatchObject({ master: roles.next, slave: roles.old });
      await expectWhole();
      master = roles.next;
    },
    /** Lets something befall the app while it runs, and its visitor writes. */
    async endure(situation: SituationName): Promise<void> {
      const roles = rolesNow();
      const stopWriting = writer(roles.third);
      try {
        await SITUATIONS[situation](app, roles);
      } finally {
        await stopWriting();
      }
      await settled([app]);
      await expectWhole();
      const { master: now } = (await record(app.name)) as { master: NodeName };
      master = now;
    },
    end: async () => {
      for (const node of NODES) await disarm(node);
      await destroy(app.http);
    },
  };

  /**
   * Runs on its master alone, with every note that a visitor was told is kept, and nothing is left
   * anywhere else.
   */
  async function expectWhole(): Promise<void> {
    const page = await eventually(
      () => through('node3', { host, path: '/notes' }),
      ({ status }) => status === 200,
      120_000,
    );
    const kept = new Set(page.body.split('\n').map((line) => line.replace('text=', '')));
    lost = [...acknowledged].filter((note) => !kept.has(note));
    expect(lost).toEqual([]);
    await expectRoles(app);
  }
}

/**
 * All peers answer, Consul has all members, nothing is left to undo or to finish, and nobody works
 * on the apps.
 */
export async function settled(apps: readonly Pick<PublishedApp, 'name'>[], within = 180_000): Promise<void> {
  const isWhole = (node: NodeName) =>
    eventually(
      async () => {
        // The command itself would burden a machine that is just coming up.
        const [readiness = '', members = ''] = await mustAll(
          node,
          'curl -s http://127.0.0.1:7702/readyz',
          'consul-api agent/members',
        );
        const { ready, checks } = readyz.parse(JSON.parse(readiness));
        const alive = memberList.parse(JSON.parse(members)).filter(({ Status }) => Status === ALIVE).length;
        return { node, ready: ready && checks.consul.ok, alive };
      },
      ({ ready, alive }) => ready && alive === NODES.length,
      within,
      500,
    );
  await Promise.all(NODES.map(isWhole));
  // An app is at peace once; then something that is due by the clock may lock it again.
  const busy = new Set(apps.map(({ name }) => name));
  await eventually(
    async () => {
      const [journals, locks] = await Promise.all([keysBelow('covey/journal/'), keysBelow('lock/app/')]);
      for (const name of busy)
        if (!journals.has(name) && locks.get(name)?.session === undefined) busy.delete(name);
      return [...busy];
    },
    (left) => left.length === 0,
    within,
    500,
  );
}

const readyz = z.object({ ready: z.boolean(), checks: z.object({ consul: z.object({ ok: z.boolean() }) }) });
const memberList = z.array(z.object({ Status: z.number() }));
/** As serf numbers the states of members. */
const ALIVE = 1;
