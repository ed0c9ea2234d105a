import { expect } from 'vitest';
import { type Follow, numberIn } from './follow-cards.ts';
import type { Homelab } from './gitops-world.ts';
import { until } from './servers/until.ts';

/** The outcome of a proposal, and its message at each stage. */
export interface Reviewed {
  readonly number: number;
  /** The merge commit, as messages show it. */
  readonly commit: string;
  readonly waits: string;
  readonly approved: string;
}

export interface Turns extends Reviewed {
  readonly live: string;
}

/** Waits for the pull request, then approves and merges it as the second user. */
export async function approveAndMerge(homelab: Homelab, card: Follow): Promise<Reviewed> {
  const waits = await card(/waiting for approval/);
  const number = numberIn(waits);
  await homelab.reviewer.review(number, 'approve');
  const approved = await card(/approved by reviewer, ready to merge/);
  const merged = (): Promise<boolean> => homelab.reviewer.merge(number, 'squash').then(() => true);
  await until(merged, {
    what: `pull request ${number} to be merged`,
    deadlineMs: 90_000,
    pollMs: 200,
  });
  const commit = (await homelab.bare.resolve('main')).slice(0, 7);
  return { number, commit, waits, approved };
}

/** Like `approveAndMerge`, but also waits for the final message. */
export async function throughReview(homelab: Homelab, card: Follow): Promise<Turns> {
  const reviewed = await approveAndMerge(homelab, card);
  return { ...reviewed, live: await card(/^(?:✅|🟠|🔴)/u) };
}

export interface Expected {
  /** `Add api-key to media/jellyfin` */
  readonly change: string;
  /** `api-key in media/jellyfin is applied` */
  readonly outcome: string;
  /** Other text in the final message, such as the written version. */
  readonly written?: readonly string[];
  /** The verification that the final message reports. */
  readonly seen: string;
}

/** Checks the text that every successful proposal's message has. */
export function expectStory(
  { number, commit, waits, approved, live }: Turns,
  { change, outcome, written = [], seen }: Expected,
): void {
  const linesOf = (card: string): readonly string[] => card.split('\n').map((line) => line.trim());
  const opened = [`✓ pull request #${number} opened`];
  expect(linesOf(waits)).toEqual(
    expect.arrayContaining([
      `⏳ ${change}: waiting for approval`,
      'Asked by @robin',
      ...opened,
      '· merge the pull request',
      '· deploy to the cluster',
    ]),
  );
  expect(linesOf(approved)).toEqual(
    expect.arrayContaining([
      `⏳ ${change}: approved by reviewer, ready to merge`,
      ...opened,
      '✓ approved by reviewer',
      '· merge the pull request',
    ]),
  );
  expect(linesOf(live)).toEqual(
    expect.arrayContaining([
      `✅ ${outcome}`,
      ...opened,
      '✓ approved by reviewer',
      `✓ merged by reviewer as ${commit}`,
      ...written,
      `✓ Flux applied ${commit} (flux-system/apps)`,
      expect.stringContaining(`✓ ${seen}`),
    ]),
  );
}
