import { describe, expect, test } from 'vitest';
import { plainText } from '../../../src/core/cards/card.ts';
import type { CallPoint, InjectedFault } from '../../support/crash-injector.ts';
import { externalSecret } from '../../support/fake-cluster.ts';
import { gitHostFault } from '../../support/fake-git-host.ts';
import {
  added,
  approved,
  closed,
  lastCards,
  play,
  plex,
  pruned,
  type Scenario,
  type ScenarioResult,
} from './scenarios.ts';

const path = 'media/jellyseerr';
const ask = `secret new ${path} api-key --category application`;
const whole = { ask, path, when: 'while it waits' } as const;

/** The calls whose responses get lost: those that change something on another server. */
const lossy = [
  'vault create',
  'vault annotate',
  'vault deleteVersions',
  'forge commit',
  'forge openProposal',
];

interface Case {
  readonly name: string;
  readonly at: CallPoint;
  readonly injectedFault: InjectedFault;
}

/** Crash after every call from the creation of the journal on. Skip Lease reads, which change nothing. */
function casesOf({ calls }: ScenarioResult): readonly Case[] {
  const begun = calls.findIndex(({ name }) => name === 'leases create op');
  return calls.slice(begun).flatMap((at): readonly Case[] => {
    if (/^leases (get|list)/.test(at.name)) return [];
    const blows: readonly InjectedFault[] = lossy.includes(at.name)
      ? ['die after', 'lose answer']
      : ['die after'];
    return blows.map((injectedFault) => ({ name: `${at.name} ${at.time}`, at, injectedFault }));
  });
}

/**
 * Whether a pod died before recording its write to a path. The next pod then writes again, to own the
 * version.
 */
function isWrittenAgain({ at }: Case): boolean {
  return at.name === 'vault patch';
}

/** The first version of a path is written only once. If the response was lost, its author is uncertain. */
function withoutDoubt<End extends { readonly ended: readonly string[] }>(end: End, { at }: Case): End {
  if (at.name !== 'vault create') return end;
  const ended = end.ended.map((text) => {
    expect(text).toMatch(
      /^warning\n[^]*unverifiable .* is at the newest, but someone else may have written it/,
    );
    return text
      .replace('warning', 'success')
      .replace(
        /unverifiable (.*) is at the newest, but someone else may have written it/,
        'done wrote the newest of $1 to Vault',
      );
  });
  return { ...end, ended };
}

/**
 * Whether a message was posted but not journaled. It then stays in progress, and another message has the
 * result.
 */
function leavesMessage({ at }: Case): boolean {
  return at.name === 'surface show';
}

/** The final state. Versions are counted from the latest, because a repeated write shifts their numbers. */
async function endOf({ harness, ended }: ScenarioResult, path: string) {
  const kept = harness.vault.secrets.get(path);
  const versions = kept?.versions.length ?? 0;
  const counted = (text: string): string => text.replaceAll(`v${versions}`, 'the newest');
  const proposals = harness.gitHost.proposals();
  return {
    ended: ended.map(counted),
    properties: [...(kept?.versions.at(-1)?.keys() ?? [])],
    isDeleted: kept?.deleted.has(versions),
    proven: counted(kept?.custom['chatelaine-proven'] ?? ''),
    opened: harness.gitHost.did.filter((did) => did.startsWith('open')),
    proposals: proposals.map(
      ({ state, body }) => `${state} ${counted(body.slice(body.indexOf('Vault has it')))}`,
    ),
    branches: harness.gitHost.branches(),
    left: [...harness.leases.stored.keys()].filter((name) => !name.startsWith('op-')),
  };
}

async function expectSame(scenario: Scenario, undisturbed: ScenarioResult, each: Case): Promise<void> {
  const told = await play(scenario, each.at, each.injectedFault);
  expect(told.wasStruck).toBe(true);
  expect(withoutDoubt(await endOf(told, scenario.path), each)).toEqual(
    await endOf(undisturbed, scenario.path),
  );
  const { harness } = told;
  // No message may claim that a value is missing if Vault has it.
  expect(JSON.stringify(lastCards(harness))).not.toMatch(/may not have (?:been written|a value for)/);
  const versionsOf = (one: ScenarioResult): number =>
    one.harness.vault.secrets.get(scenario.path)?.versions.length ?? 0;
  expect(versionsOf(told) - versionsOf(undisturbed)).toBeLessThanOrEqual(isWrittenAgain(each) ? 1 : 0);
  expect(harness.messages.length).toBeLessThanOrEqual(leavesMessage(each) ? 2 : 1);
  // The requester is notified once: with a reply, or with a new message if the first one was lost.
  if (!leavesMessage(each)) expect(harness.replies.size).toBe(undisturbed.harness.replies.size);
  expect(new Set(harness.flux.asked.map(({ mark }) => mark)).size).toBeLessThanOrEqual(1);
}

const scenarios: readonly (readonly [string, Scenario])[] = [
  ['approved and merged while nobody looks', { ...whole, end: approved }],
  ['closed while nobody looks', { ...whole, end: closed }],
  [
    'for a property of what is there, and merged',
    {
      ...whole,
      ask: 'secret new media/jellyfin another-key --category application',
      path: 'media/jellyfin',
      end: added,
    },
  ],
  [
    'to remove what only it used, and merged',
    {
      ask: 'secret remove media/plex --confirm',
      path: 'media/plex',
      when: 'while it waits',
      before: plex,
      end: pruned,
    },
  ],
];

describe.each(scenarios)('a bot pod that crashes during a proposal that is %s', async (_what, scenario) => {
  const undisturbed = await play(scenario);
  const cases = casesOf(undisturbed);

  test('makes many calls, and reports one result', () => {
    expect(cases.length).toBeGreaterThan(15);
    expect(undisturbed.ended).toHaveLength(1);
  });

  test.concurrent.each(cases)('$injectedFault at $name: reaches the same result', (each) =>
    expectSame(scenario, undisturbed, each),
  );
});

/** Writes the value as soon as the bot asks for it. */
const askedFor: Scenario = {
  ...whole,
  ask: 'secret new media/jellyfin token --category application --typed smtp',
  path: 'media/jellyfin',
  end: (harness) => {
    harness.gitHost.merge(1);
    harness.cluster.add(
      externalSecret(
        'media/jellyfin',
        ['api-key', 'smtp', 'token'].map((each) => `media/jellyfin#${each}`),
      ),
    );
  },
  onMessage: (harness) => {
    const before = harness.vault.secrets.get('media/jellyfin')?.versions.at(-1) ?? new Map<string, string>();
    const isAsked = [...harness.replies.values()].some(({ title }) =>
      plainText(title).startsWith('Enter the value'),
    );
    if (isAsked && !before.has('smtp'))
      harness.vault.overwrite('media/jellyfin', { ...Object.fromEntries(before), smtp: 'theirs' });
  },
};

describe('a bot pod that crashes while requesting a value after the merge', async () => {
  const undisturbed = await play(askedFor);
  const cases = casesOf(undisturbed);

  test('asks once, and continues with the provided value', () => {
    expect(undisturbed.ended.join('\n')).toMatch(/done wrote v9 of \S+ to Vault/);
    expect(undisturbed.harness.messages).toHaveLength(1);
    expect(cases.length).toBeGreaterThan(30);
  });

  test.concurrent.each(cases)(
    '$injectedFault at $name: reaches the same result and keeps the provided value',
    async (each) => {
      const told = await play(askedFor, each.at, each.injectedFault);
      // The number of polls before the value arrives depends on the machine's load.
      const isLaterPoll = ['forge proposal', 'vault keys'].includes(each.at.name) && each.at.time > 1;
      expect(told.wasStruck || isLaterPoll).toBe(true);
      const unique = (ended: readonly string[]): readonly string[] => [...new Set(ended)].toSorted();
      const [is, be] = [await endOf(told, askedFor.path), await endOf(undisturbed, askedFor.path)];
      expect({ ...is, ended: unique(is.ended) }).toEqual({ ...be, ended: unique(be.ended) });
      const { harness } = told;
      expect(harness.vault.secrets.get(askedFor.path)?.versions.at(-1)?.get('smtp')).toBe('theirs');
      expect(harness.messages.length).toBeLessThanOrEqual(each.at.name === 'surface show' ? 2 : 1);
    },
  );
});

const pair: Scenario = {
  ...whole,
  ask: `secret new ${path} identity --category application --kind ssh`,
  end: (harness) => {
    harness.gitHost.merge(1);
    harness.cluster.add(externalSecret(path, [path]));
  },
};

describe('a bot pod that crashes while writing a key pair', async () => {
  const undisturbed = await play(pair);
  const cases = casesOf(undisturbed);
  const written = cases.findIndex(({ at }) => at.name === 'vault create');

  test.concurrent.each(cases.slice(written - 5, written + 5))(
    '$injectedFault at $name: stores matching public and private keys',
    async (each) => {
      await expectSame(pair, undisturbed, each);
      const { harness } = await play(pair, each.at, each.injectedFault);
      const kept = harness.vault.secrets.get(path);
      expect(kept?.custom['chatelaine-key-pairs']).toBe('identity=ssh');
      const shown = lastCards(harness).flatMap(({ fields = [] }) => fields);
      const value = [{ code: kept?.versions.at(-1)?.get('identity.pub')?.trim() }, expect.any(String)];
      expect(shown).toContainEqual({ label: 'Public key (identity.pub)', value });
    },
  );
});

const atOnce: readonly (readonly [string, Scenario])[] = [
  ['merged', { ...whole, when: 'at once', end: approved }],
  ['closed', { ...whole, when: 'at once', end: closed }],
];

describe.each(atOnce)('a proposal that is %s immediately after it is opened', async (_what, scenario) => {
  const undisturbed = await play(scenario);
  const cases = casesOf(undisturbed);
  const opened = cases.findIndex(({ at }) => at.name === 'forge openProposal');
  const handedOn = cases.findIndex(({ at }) => at.name === 'leases create proposal');

  test.concurrent.each(cases.slice(opened, handedOn + 2))(
    '$injectedFault at $name: reaches the same result',
    (each) => expectSame(scenario, undisturbed, each),
  );
});

describe('a proposal that the Git host rejects at the last step', async () => {
  const refused = Array.from({ length: 9 }, () => gitHostFault('forge-denied'));
  const scenario: Scenario = {
    ...whole,
    before: (harness) => void harness.gitHost.fails.set('openProposal', [...refused]),
    end: () => undefined,
  };
  const undisturbed = await play(scenario);

  test('is closed, and its branch deleted', () => {
    expect(undisturbed.ended[0]).toContain('New secret media/jellyseerr: couldn’t open a pull request');
  });

  test.concurrent.each(casesOf(undisturbed))('$injectedFault at $name: reaches the same result', (each) =>
    expectSame(scenario, undisturbed, each),
  );
});
