import { expect, test, vi } from 'vitest';
import { mappingOf } from '../../../../src/features/first-values/move-in/command.ts';
import { leaveReceipt } from '../../../support/by-hand.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { shell, shownText } from '../../../support/harness.ts';
import { inSlack } from '../../../support/in-slack.ts';
import { waitFor } from '../../../support/until.ts';
import { app, openNewApp, waitingSecret } from './new-app.ts';

function openRunning(reads = ['#JWT_SECRET', '#SESSION_SECRET'], options = {}) {
  const world = openNewApp(reads, options);
  world.harness.cluster.containers.delete(app);
  async function copy() {
    const result = world.press(await world.offer(), 'Copy its values');
    // The end of the test stops a wait.
    result.catch(() => undefined);
    await waitFor(() => world.lastCard() !== undefined, 'the instructions');
    return { result, text: shownText(world.lastCard()) };
  }
  return { ...world, copy };
}

test.each([[['#JWT_SECRET']], [[app]]])(
  'an app that runs, and reads %j, is offered the copy first',
  async (reads) => {
    const { offer, copy, harness, stored } = openRunning(reads);
    expect((await offer()).actions[0]).toMatchObject({
      label: 'Copy its values into Vault',
      style: 'primary',
    });
    const { result, text } = await copy();
    expect(text).toContain('--from-secret notebook --for home/notebook --request ');
    harness.vault.overwrite(app, { JWT_SECRET: 'old' });
    leaveReceipt(harness, app);
    expect((await result).state).toBe('success');
    expect([stored(), harness.cluster.restarted]).toEqual([{ JWT_SECRET: 'old' }, [app]]);
  },
);

test.each([true, undefined])('the warning about Orphan follows the policy: %s', async (isOrphan) => {
  const { text } = await openRunning(['#JWT_SECRET'], { secret: { isOrphan } }).copy();
  expect(text.includes('may delete the Secret')).toBe(isOrphan === true);
});

test('the warning about Orphan appears once the policy is set', async () => {
  const { copy, harness, lastCard } = openRunning(['#JWT_SECRET']);
  await copy();
  harness.cluster.add(waitingSecret(app, [`${app}#JWT_SECRET`], { editedAt: Date.now(), isOrphan: true }));
  await waitFor(() => shownText(lastCard()).includes('may delete the Secret'), 'the warning', 20_000);
});

const requestIn = (card) => /--request (\S+)-\w+/.exec(shownText(card))[1];

async function openCorrected(secret = 'notebook') {
  const world = openRunning(['#JWT_SECRTE']);
  const { copy, harness, lastCard } = world;
  harness.cluster.containers.set(app, { references: [{ secret, readAt: 'container-start' }] });
  const { result } = await copy();
  const superseded = requestIn(lastCard());
  harness.cluster.add(waitingSecret(app, [`${app}#JWT_SECRET`], { editedAt: Date.now() }));
  await waitFor(() => shownText(lastCard()).includes(`write kv/${app} JWT_SECRET `), 'the new line', 60_000);
  return { ...world, result, superseded };
}

test.each(['notebook', 'chart'])('a corrected manifest renews the line that copies %s', async (secret) => {
  const { harness, lastCard, result } = await openCorrected(secret);
  expect(shownText(lastCard())).not.toContain('JWT_SECRTE');
  expect(shownText(lastCard())).toContain(`--from-secret ${secret} `);
  harness.cluster.containers.delete(app);
  harness.vault.overwrite(app, { JWT_SECRET: 'old' });
  leaveReceipt(harness, app, requestIn(lastCard()));
  expect((await result).state).toBe('success');
});

test('the receipt of a superseded line restarts nothing', async () => {
  const { harness, lastCard, superseded } = await openCorrected();
  harness.vault.overwrite(app, { JWT_SECRET: 'another key’s value' });
  leaveReceipt(harness, app, superseded);
  await waitFor(() => shownText(lastCard()).includes('copy these by hand'), 'the advice', 60_000);
  expect([harness.cluster.marks, harness.cluster.restarted]).toEqual([[], []]);
});

test('an edit that doesn’t change the line leaves it valid', async () => {
  const { copy, harness } = openRunning(['#JWT_SECRET']);
  const { result } = await copy();
  const asked = vi.spyOn(harness.vault, 'clusterId');
  harness.cluster.add(waitingSecret(app, [`${app}#JWT_SECRET`], { editedAt: Date.now() }));
  await waitFor(() => asked.mock.calls.length > 0, 'the comparison', 60_000);
  harness.vault.overwrite(app, { JWT_SECRET: 'old' });
  leaveReceipt(harness, app);
  expect((await result).state).toBe('success');
});

test('a key that the Secret lacked is only generated after a question', async () => {
  const { copy, press, harness, stored } = openRunning();
  const { result } = await copy();
  harness.vault.overwrite(app, { JWT_SECRET: 'old' });
  leaveReceipt(harness, app);
  expect(shownText(await result)).toContain('still lacks SESSION_SECRET');
  const [provide] = (await press(await result, 'Provide the rest')).actions;
  const question = await inSlack(harness, `${provide.command.line} --checked`);
  expect([stored(), harness.cluster.marks]).toEqual([{ JWT_SECRET: 'old' }, []]);
  await inSlack(harness, question.actions.at(-1).command.line);
  expect(stored()).toEqual({ JWT_SECRET: 'old', SESSION_SECRET: expect.any(String) });
});

test('the command waits for an answer if another namespace reads the path', async () => {
  const { harness, offer } = openRunning();
  harness.cluster.add(waitingSecret('media/spy', [app]));
  expect((await offer('--copy')).title).toBe(`Should the values of ${app} be copied here?`);
  expect(harness.messages).toEqual([]);
});

test.each([
  [{ isPlain: undefined }, 'copy these by hand'],
  [{ secretHolds: 'nothing' }, 'Only the running pods'],
])('with %j, the card says what to copy', async (secret, words) => {
  const { text } = await openRunning(undefined, { secret }).copy();
  expect(text).toContain(words);
  expect(text).toContain(`kv/${app}: JWT_SECRET, SESSION_SECRET`);
  expect(text).not.toContain('chatelaine write');
});

const references = [{ secret: 'notebook', readAt: 'container-start', isOptional: true }];

test.each([
  ['an old workload', false, { createdAt: 1 }, () => undefined],
  ['a denied list of pods', false, {}, ({ fails }) => fails.set('pods', fault('kubernetes-denied'))],
  ['an unanswered list of pods', true, {}, ({ fails }) => fails.set('pods', fault('kubernetes-unreachable'))],
  ['a workload of the same age', false, { createdAt: Date.now() - 3_600_000 }, () => undefined],
  [
    'a pod that runs without its optional Secret',
    false,
    {},
    ({ containers }) => containers.set(app, { references }),
  ],
])('%s brings a question: %s', async (_what, isAsked, pods, arrange) => {
  const { harness, offer, stored } = openNewApp(['#JWT_SECRET'], { pods });
  arrange(harness.cluster);
  await inSlack(harness, (await offer()).actions[0].command.line);
  expect(stored() === undefined).toBe(isAsked);
});

const data = { path: 'new', how: 'data', property: 'a', secretKey: 'A' };
const place = { path: 'new', key: 'a' };
const template = {
  isPlain: undefined,
  template: { takes: ['a'] },
  copiedInTemplate: [{ from: 'a', to: 'A' }],
};

test.each([
  ['a renamed key', [], { reads: [data] }, { A: place }],
  ['a new and a shared path', ['new', 'shared'], {}, { '*': { path: 'new' }, smtp: {} }],
  ['a template that copies', ['new'], { ...template, templateKeys: ['A'] }, { A: place }],
  ['a template that computes', ['new'], { ...template, templateKeys: ['A', 'URL'] }, undefined],
  [
    'a constant',
    ['new'],
    { ...template, templateKeys: ['A', 'PORT'], constantInTemplate: ['PORT'] },
    { A: place },
  ],
  ['two new paths', ['new', 'other'], {}, undefined],
  ['Auto decoding', [], { reads: [{ ...data, decoding: 'Auto' }] }, { A: { ...place, encoding: 'base64' } }],
  ['an unknown decoding', [], { reads: [{ ...data, decoding: 'unknown' }] }, undefined],
  ['a generator', ['new'], { hasOtherSources: true }, undefined],
  ['shell syntax', [], { reads: [{ ...data, secretKey: "a'b" }] }, undefined],
])('the mapping for %s', (_what, reads, more, expected) => {
  const mapping = mappingOf(waitingSecret(app, reads, more), (path) => (path === 'shared' ? ['smtp'] : []));
  expect(mapping && Object.fromEntries(mapping)).toEqual(expected);
});

test.each([true, false])('a new reader ends the wait (already copied: %s)', async (isCopied) => {
  const { copy, harness } = openRunning(['#JWT_SECRET']);
  const { result } = await copy();
  harness.cluster.add(waitingSecret('media/spy', [app]));
  if (isCopied) harness.vault.overwrite(app, { JWT_SECRET: 'old' });
  if (isCopied) leaveReceipt(harness, app);
  expect(shownText(await result)).toContain('has begun to read');
  expect(harness.cluster.marks).toEqual([]);
});

test('a script is asked before it generates values that only the pods have', async () => {
  const { provide, stored } = openRunning(undefined, { secret: { secretHolds: 'nothing' } });
  expect([shownText(await provide()).includes('--plan'), stored()]).toEqual([true, undefined]);
});

/** The workload names `notebook`, but its pod has started with `chart`. */
function openRenamed() {
  const world = openRunning(['#JWT_SECRET']);
  world.harness.cluster.containers.set(app, { references: [{ secret: 'chart', readAt: 'container-start' }] });
  return world;
}

test('an app whose Secret has a new name is offered a copy of the old one', async () => {
  const { offer, copy } = openRenamed();
  expect(shownText(await offer())).toContain('started with the Secret home/chart');
  const { text } = await copy();
  expect(text).toContain('--from-secret chart --for home/notebook ');
  expect(text).toContain('only the pods have the values');
});

test('new values for such an app need an answer', async () => {
  const { harness, offer, stored } = openRenamed();
  const [copy, provide] = (await offer()).actions;
  const warning = 'the Secret home/chart, which their replacements won’t get';
  expect(shownText(await inSlack(harness, provide.command.line))).toContain(warning);
  expect([copy.label, stored()]).toEqual(['Copy its values into Vault', undefined]);
  expect(shownText(await harness.runAnyway(provide.command, shell))).toContain(warning);
  expect(stored()).toBeDefined();
});

test.each([
  ['the workload keeps', (cluster) => cluster.run(workload(app), 'chart')],
  ['came from Vault', (cluster) => cluster.add(externalSecret('home/chart', ['home/chart']))],
])('another Secret that %s isn’t an old one', async (_what, arrange) => {
  const { harness, offer } = openRenamed();
  arrange(harness.cluster);
  expect(shownText(await offer())).not.toContain('started with');
});

test('the old Secret can be named before the app changes, and Slack asks nothing', async () => {
  const { harness, lastCard } = openRunning(['#JWT_SECRET']);
  harness.cluster.workloads.at(-1).secret = 'chart';
  const answer = inSlack(harness, `secret new ${app} --from-secret chart`).catch(() => undefined);
  const shown = waitFor(() => lastCard() !== undefined, 'the instructions').then(lastCard);
  expect(shownText(await Promise.race([answer, shown]))).toContain(
    '--from-secret chart --for home/notebook ',
  );
});

test('a copy has only one source', async () => {
  const { offer } = openRunning();
  expect(shownText(await offer('--from-secret chart --from old/notebook'))).toContain('can’t be combined');
});

test('Slack asks whether a Secret without a workload exists, and offers the copy', async () => {
  const { harness, offer, stored } = openNewApp(['#JWT_SECRET'], { secret: { targetSecret: 'keys' } });
  harness.cluster.workloads.length = 0;
  const { title, lines, actions } = await inSlack(harness, (await offer()).actions[0].command.line);
  expect([title, stored()]).toEqual(['Does the Secret home/keys already exist?', undefined]);
  expect(shownText({ title, lines })).toContain('--copy --from-secret OLD');
  expect(actions[0].command.line).toContain('--copy');
  await inSlack(harness, actions.find(({ confirms }) => confirms).command.line);
  expect(stored()).toBeDefined();
});

test('a copy to a Secret that no pod uses asks for the old name, and says what is left', async () => {
  const { harness, lastCard } = openRunning(['#JWT_SECRET']);
  harness.cluster.workloads.at(-1).secret = 'chart';
  const question = await inSlack(harness, `secret new ${app} --copy`);
  expect(question.actions[0].command.line).toContain('--from-secret notebook');
  const result = harness.ask(`secret new ${app} --copy --from-secret chart`);
  await waitFor(() => lastCard() !== undefined, 'the instructions');
  harness.vault.overwrite(app, { JWT_SECRET: 'old' });
  leaveReceipt(harness, app);
  expect(shownText(await result)).toContain('point the app at the Secret notebook instead of chart');
});
