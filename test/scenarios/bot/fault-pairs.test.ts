import { expect, test } from 'vitest';
import { people } from '../../../playground/slack/seed.ts';
import { sample } from '../../support/sample.ts';
import { until } from '../slow/slow-world.ts';
import {
  type Alert,
  inWatchedPlayground,
  passSeconds,
  type WatchedPlayground,
} from './watched-playground.ts';

/* The outages of fault-switches.test.ts, and the seals, overlap with each other and with a restart of the bot. */

interface Outage {
  /** A switch of the playground, unless the outage seals nodes. */
  readonly id: string;
  readonly seals?: readonly string[];
  /** The next step, which leads to the cause. */
  readonly advice: RegExp;
  readonly allClear: RegExp;
  readonly withinSeconds: number;
  readonly servesNobody?: true;
  /** The outages during which nobody can observe this one. */
  readonly hiddenBy?: readonly string[];
}

const vaultIsBack = /^✅ Vault has recovered/;

const outagesOfVault = ['vault-down', 'sealed', 'vault-audit'];

const outages: readonly Outage[] = [
  { id: 'vault-down', advice: /Vault logs/, allClear: vaultIsBack, withinSeconds: 25, servesNobody: true },
  {
    id: 'sealed',
    seals: ['vault-1', 'vault-0', 'vault-2'],
    advice: /Vault is sealed.*operator unseal/s,
    allClear: vaultIsBack,
    withinSeconds: 10,
    servesNobody: true,
    hiddenBy: ['vault-down'],
  },
  {
    id: 'standby-sealed',
    seals: ['vault-2'],
    advice: /to unseal vault-2/,
    allClear: vaultIsBack,
    withinSeconds: 25,
    hiddenBy: ['vault-down', 'sealed'],
  },
  {
    id: 'vault-audit',
    advice: /audit device/,
    allClear: vaultIsBack,
    withinSeconds: 60,
    servesNobody: true,
    hiddenBy: ['vault-down', 'sealed'],
  },
  {
    id: 'vault-denied',
    advice: /bao policy write chatelaine/,
    allClear: vaultIsBack,
    withinSeconds: 150,
    hiddenBy: [...outagesOfVault, 'kubernetes-down'],
  },
  {
    id: 'kubernetes-down',
    advice: /kubectl get --raw \/readyz/,
    allClear: /can use the Kubernetes API server again/,
    withinSeconds: 80,
  },
  {
    id: 'kubernetes-store',
    advice: /permission to read it/,
    allClear: /No longer failing|No ExternalSecrets needed a resync/,
    // It may have to wait for the end of a resync.
    withinSeconds: 160,
    hiddenBy: [...outagesOfVault, 'kubernetes-down', 'kubernetes-controller'],
  },
  {
    id: 'kubernetes-controller',
    advice: /kubectl scale/,
    allClear: /controller.* is working again/,
    withinSeconds: 100,
    // The restore runbooks stop the controller while Vault has no leader.
    hiddenBy: ['vault-down', 'sealed', 'kubernetes-down'],
  },
  {
    id: 'staging-refused',
    advice: /Cluster staging is unavailable/,
    allClear: /Cluster staging is available/,
    withinSeconds: 100,
    hiddenBy: ['kubernetes-down'],
  },
];

const isOpen = ({ state }: Alert): boolean => state === 'failure' || state === 'warning';

/** Starts and ends outages, and checks after each step what must always hold. */
class Night {
  readonly #playground: WatchedPlayground;
  #active: readonly Outage[] = [];
  #hasServedNobody = false;

  constructor(playground: WatchedPlayground) {
    this.#playground = playground;
  }

  async start(outage: Outage): Promise<void> {
    const before = this.#mentions();
    await this.turn(outage, true);
    await this.expectCovered();
    if (outage.servesNobody && !this.#hasServedNobody)
      expect(this.#mentions(), `mentions\n${this.#channel()}`).toBeGreaterThan(before);
    this.#hasServedNobody ||= outage.servesNobody === true;
  }

  async end(outage: Outage): Promise<void> {
    await this.turn(outage, false);
    await this.expectCovered();
  }

  async turn(outage: Outage, isOn: boolean): Promise<void> {
    const { turn, act, refresh } = this.#playground;
    if (this.#isOn(outage.id) === isOn) return;
    const others = this.#active.filter((each) => each !== outage);
    this.#active = isOn ? [...others, outage] : others;
    if (outage.seals === undefined) await turn(outage.id, isOn);
    for (const node of outage.seals ?? [])
      if (!others.some(({ seals }) => seals?.includes(node)))
        await act('replicas', node, isOn ? 'seal' : 'unseal');
    // Each outage gets a victim. The refresh after a repaired policy stands in for the retry of External Secrets.
    if (outage.id === 'kubernetes-store') refresh('media/jellyfin', 'home/plex');
    else if (isOn) refresh('home/plex');
  }

  /** Whatever can be observed has an open alert with its next step, and no all-clear. */
  async expectCovered(): Promise<void> {
    const { alerts } = this.#playground;
    const visible = this.#active.filter(({ hiddenBy = [] }) => !hiddenBy.some((id) => this.#isOn(id)));
    const uncovered = () =>
      visible.filter(({ advice }) => !alerts().some((each) => isOpen(each) && advice.test(each.text)));
    await this.#wait(
      () => uncovered().length === 0,
      Math.max(0, ...visible.map((each) => each.withinSeconds)),
    );
    // Long enough for an alert about a mere effect.
    await passSeconds(75);
    expect(
      uncovered().map(({ id }) => id),
      `uncovered\n${this.#channel()}`,
    ).toEqual([]);
    const green = alerts().filter(({ state }) => state === 'success');
    const denied = visible.filter(({ allClear }) => green.some(({ text }) => allClear.test(text)));
    expect(
      denied.map(({ id }) => id),
      `contradicted\n${this.#channel()}`,
    ).toEqual([]);
    expect(this.#channel()).not.toMatch(/token reviewer/);
  }

  async expectAllOver(maxAlerts: number): Promise<void> {
    const { alerts } = this.#playground;
    await this.#wait(() => !alerts().some(isOpen), 480);
    await passSeconds(30);
    expect(alerts().filter(isOpen).length, `still open\n${this.#channel()}`).toBe(0);
    expect(alerts().length, `too many alerts\n${this.#channel()}`).toBeLessThanOrEqual(maxAlerts);
  }

  #wait(holds: () => boolean, seconds: number): Promise<void> {
    const end = Date.now() + seconds * 1000;
    return until('the time is up', () => Date.now() >= end || holds());
  }

  #isOn(id: string): boolean {
    return this.#active.some((each) => each.id === id);
  }

  #messages() {
    return this.#playground.alerts().flatMap((each) => [each, ...each.replies]);
  }

  /** An edit notifies nobody, so only a new message raises this number. */
  #mentions(): number {
    const posted = new Set(this.#messages().map(({ entry }) => entry.ts));
    return this.#playground.slack.history.filter(
      ({ ts, versions }) => posted.has(ts) && JSON.stringify(versions[0]).includes(`<@${people.admin}>`),
    ).length;
  }

  #channel(): string {
    return this.#messages()
      .map(({ text, entry }) => (entry.threadTs ? text.replaceAll(/^/gm, '    ') : text))
      .join('\n');
  }
}

function inNight(
  involved: readonly Outage[],
  play: (night: Night, playground: WatchedPlayground) => Promise<void>,
): Promise<void> {
  const clusters = involved.some(({ id }) => id.startsWith('staging')) ? { clusters: 2 } : {};
  return inWatchedPlayground({ pods: 1, ...clusters }, (playground) =>
    play(new Night(playground), playground),
  );
}

const pairs = outages.flatMap((first) =>
  outages
    .filter((second) => second !== first)
    .flatMap((second) =>
      [
        [first, second],
        [second, first],
      ].map((ending) => ({
        name: `${first.id}, ${second.id}, ending ${ending[0].id}`,
        first,
        second,
        ending,
      })),
    ),
);

const sampledPairs = [
  'standby-sealed, kubernetes-store, ending standby-sealed',
  'vault-denied, vault-audit, ending vault-audit',
  'kubernetes-down, sealed, ending sealed',
  'sealed, kubernetes-store, ending sealed',
  'vault-down, kubernetes-controller, ending vault-down',
];

test.each(sample(pairs, ({ name }) => sampledPairs.includes(name)).map((each) => [each.name, each]))(
  'pair: %s',
  (_, { first, second, ending }) =>
    inNight([first, second], async (night) => {
      await night.start(first);
      await night.start(second);
      await night.end(ending[0]);
      await night.turn(ending[1], false);
      await night.expectAllOver(2);
    }),
);

const restarts = outages.flatMap((outage) =>
  ['dies during', 'starts during', 'is away for the end of'].map(
    (when) => [when, outage.id, outage] as const,
  ),
);

test.each(sample(restarts, ([when, id]) => when === 'is away for the end of' && id === 'kubernetes-down'))(
  'restart: the bot %s %s',
  (when, _, outage) =>
    inNight([outage], async (night, { killBots, startBots }) => {
      if (when !== 'starts during') await night.start(outage);
      await killBots();
      await night.turn(outage, when !== 'is away for the end of');
      await passSeconds(20);
      await startBots();
      await passSeconds(20);
      await night.expectCovered();
      await night.turn(outage, false);
      await night.expectAllOver(2);
    }),
);

const [vaultDown, sealed] = outages;

const apiServerDown = outages.find(({ id }) => id === 'kubernetes-down');

test.each([
  { lastSeconds: 10, comesBack: 'sealed' },
  { lastSeconds: 90, comesBack: 'unsealed' },
])('reboot: the bot outlives the API server by $lastSeconds s, and Vault comes back $comesBack', (reboot) =>
  inNight([], async (night, { killBots, startBots, alerts }) => {
    await night.turn(apiServerDown, true);
    await night.turn(vaultDown, true);
    await passSeconds(reboot.lastSeconds);
    expect(alerts()[0].state).toBe('failure');
    await killBots();
    await passSeconds(90);
    if (reboot.comesBack === 'sealed') await night.turn(sealed, true);
    await night.turn(apiServerDown, false);
    await night.turn(vaultDown, false);
    await startBots();
    await passSeconds(20);
    await night.expectCovered();
    if (reboot.comesBack === 'sealed') await night.turn(sealed, false);
    await night.expectAllOver(2);
  }),
);

test('reboot: the second pod ends the alert that the leader couldn’t store', () =>
  inWatchedPlayground({ pods: 2 }, async (playground) => {
    const night = new Night(playground);
    await night.turn(apiServerDown, true);
    await night.turn(vaultDown, true);
    await passSeconds(10);
    expect(playground.alerts()[0].state).toBe('failure');
    await playground.killBots(1);
    await night.turn(vaultDown, false);
    await passSeconds(90);
    await night.turn(apiServerDown, false);
    await night.expectAllOver(2);
    expect(playground.alerts().at(-1).text).toMatch(/can use the Kubernetes API server again/);
  }));

test('a secret without a value is no victim of a seal, and doesn’t hold up its all-clear', () =>
  inWatchedPlayground({ pods: 1, isMealieBroken: true }, async (playground) => {
    const { killBots, startBots, alerts, home } = playground;
    const night = new Night(playground);
    expect((await home()).join()).not.toContain('synced again');
    // A bot that starts during the seal can't tell the older failure by its time.
    await killBots();
    await night.turn(sealed, true);
    await startBots();
    await night.expectCovered();
    const seal = (): Alert => alerts().find(({ text }) => /^\S+ Vault/.test(text));
    expect(seal().text).toContain('1 ExternalSecret is failing, likely as a result');
    expect((await home()).join()).not.toContain('No tasks found');
    await night.turn(sealed, false);
    await passSeconds(20);
    expect(seal().state).toBe('success');
    expect(seal().text).toMatch(/1 of 1 ExternalSecret recovered.*home\/mealie was still failing/s);
  }));

test('a policy that only denies the bot is never called an outage of Vault', () =>
  inNight([], async (night, { alerts }) => {
    const denied = outages.find(({ id }) => id === 'vault-denied');
    await night.start(denied);
    expect(alerts()[0].text).not.toMatch(/may fail|as a result|need Vault/);
    await night.end(denied);
    expect(alerts()[0].text).toContain('Vault stayed up');
  }));

test.each([
  [5, []],
  [120, [expect.stringContaining('Chatelaine was interrupted')]],
])('after a crash and %i s without a bot, the channel has %j', (seconds, expected) =>
  inNight([], async (_, { killBots, startBots, alerts }) => {
    await killBots();
    await passSeconds(seconds);
    await startBots();
    await passSeconds(60);
    expect(alerts().map(({ text }) => text)).toEqual(expected);
  }),
);
