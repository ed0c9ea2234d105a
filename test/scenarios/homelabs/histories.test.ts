import { expect, test } from 'vitest';
import { describeHistory, generateHistories, parseHistory, twists } from './generate/history.ts';
import { isExcused } from './judge/excuses.ts';
import { judgeHistories } from './judge/judge.ts';
import { summarizeFinding } from './report.ts';
import type { Chronicle } from './run/history/play.ts';

/** Larger runs found faults in these. */
const found = [
  'argocd; wiki (); without a secret; new JWT_SECRET DB_PORT; remove',
  'argocd; wiki (); not in Git; new JWT_SECRET [reverted]; new JWT_SECRET; remove JWT_SECRET',
  'argocd; wiki (takes: envFrom); with its secret; remove [held]; new JWT_SECRET',
  'argocd; wiki (takes: envFrom); with its secret; set WEBHOOK_SECRET [older link used last]',
  'flux; wiki (takes: envFrom); with its secret; remove WEBHOOK_SECRET; new WEBHOOK_SECRET',
  'flux; wiki (takes: envFrom); with its secret; remove [reverted]',
  'flux; wiki (takes: envFrom); with its secret; remove [held and reverted]',
  'flux; wiki (takes: envFrom); with its secret; leaked WEBHOOK_SECRET [frozen before the button]',
  'flux; wiki (takes: envFrom); with its secret; rotate SESSION_SECRET [the app crashes]',
  'flux; wiki (); not in Git; new DB_PORT [held]; status; remove',
  'flux; wiki (); not in Git; new JWT_SECRET DB_PORT [reverted]; new JWT_SECRET DB_PORT [key renamed]',
  'flux; wiki (); without a secret; new JWT_SECRET [key added]; leaked JWT_SECRET',
  'flux; wiki (); without a secret; new JWT_SECRET; remove [reverted]; new COOKIE_SECRET',
  'argocd; wiki (); without a secret; new JWT_SECRET; remove [reverted]; leaked JWT_SECRET',
  'argocd; wiki (); not in Git; new DB_PORT [held]; new DB_PORT [key renamed] +offer',
  'flux; wiki (); with its secret; set JWT_SECRET',
];

test('the advice works in a fixed sample of generated histories', async () => {
  const histories = [...generateHistories(1, 12), ...found.map((line, at) => parseHistory(line, 1000 + at))];
  const chronicles: Chronicle[] = [];
  const findings = await judgeHistories(histories, (more) => chronicles.push(...more));
  expect(
    findings
      .filter((each) => !isExcused(each))
      .map(summarizeFinding)
      .join('\n\n'),
  ).toBe('');
  // A follower that overlooked these offers would find no fault in them.
  const steps = chronicles.flatMap(({ requests, closing }) => [
    ...requests.flatMap((each) => each.steps),
    ...closing,
  ]);
  expect([...new Set(steps.map(({ from }) => from?.offer.kind))]).toEqual(
    expect.arrayContaining([
      'command',
      'form',
      'merge',
      'approve by comment',
      'enter on the page',
      'undelete',
      'roll back',
    ]),
  );
}, 900_000);

test('every twist is drawn, and a history can be replayed from its description', () => {
  const histories = generateHistories(1, 1000);
  const drawn = histories.flatMap(({ moves }) => moves.map(({ command, twist }) => `${command} ${twist}`));
  const all = Object.entries(twists).flatMap(([command, own]) =>
    Object.keys(own).map((each) => `${command} ${each}`),
  );
  expect(new Set(drawn)).toEqual(new Set(all));
  expect(histories.map(describeHistory).map(parseHistory)).toEqual(histories);
});
