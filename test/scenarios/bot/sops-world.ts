/** The playground's homelab with a bot, and apps whose Secrets come from SOPS files. */

import { randomBytes } from 'node:crypto';
import { onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import { pageOnLoopback } from '../../../playground/configuration.ts';
import { namesOf, showEntry, stateOf } from '../../../playground/text-client.ts';
import { chooseRule } from '../../../src/adapters/clients/sops/rules.ts';
import { systemClock } from '../../../src/core/clock.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { encryptDocument } from '../../support/sops-document.ts';
import { waitFor as waitAtMost } from '../../support/until.ts';
import { type Answered, ask, cardsOf } from './ask.ts';

export function waitFor(holds: () => unknown, what: string): Promise<void> {
  return waitAtMost(() => Boolean(holds()), what, 45_000);
}

/** Like `ask`, but doesn't take the reply under an earlier result for the answer. */
export async function answerTo(world: BotWorld, line: string, as?: string): Promise<Answered> {
  const earlier = new Set(cardsOf(world).map(({ ts }) => ts));
  const first = await ask(world, `/secret ${line}`, { as });
  if (first.entry.threadTs === undefined) return first;
  const find = () =>
    cardsOf(world).find(
      ({ ts, threadTs, text }) => !earlier.has(ts) && !threadTs && stateOf(text) !== 'working',
    );
  await waitFor(find, `the answer to ${line}`);
  return { entry: find(), state: stateOf(find().text), text: showEntry(find(), namesOf(world.slack)) };
}

/** Returns the text of the answer. A leak's report follows its answer, and mustn't be taken for the next one. */
export async function said(world: BotWorld, line: string, as?: string): Promise<string> {
  const reports = () => cardsOf(world).filter(({ text }) => text.includes('Leak report')).length;
  const before = reports();
  const { text } = await answerTo(world, line, as);
  if (text.includes('The leak is recorded')) await waitFor(() => reports() > before, 'the report');
  return text;
}

export const recipient = 'age1sx496naeqajucccymcx4c74qlusd9ufywj09rqkesx5rzq89fyvsv7rwgg';

export async function startWorld(configuration = {}, limits = {}): Promise<BotWorld> {
  const world = await startBotWorld({
    limits,
    configuration: { ...(await pageOnLoopback()), ...configuration },
  });
  onTestFinished(() => world.close());
  await waitFor(() => world.kubernetes.object('Secret', 'cert-manager', 'cert-manager-secret'), 'Flux');
  return world;
}

export async function fileAt(world: BotWorld, path: string, branch = 'main'): Promise<string> {
  return (await world.gitHost.tree(branch)).files.get(path) ?? '';
}

export async function encrypted(world: BotWorld, path: string, document: object, rule = {}): Promise<string> {
  const usual = chooseRule({ path: '.sops.yaml', text: await fileAt(world, '.sops.yaml') }, path);
  return encryptDocument(
    stringify(document),
    { ...usual, ...rule },
    { random: randomBytes, clock: systemClock },
  );
}

export function secret(name: string, stringData: object, metadata = {}): object {
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name, ...metadata }, stringData };
}

export const folder = 'kubernetes/apps/media/jellyseerr/app';

export const appFile = `${folder}/secret.sops.yaml`;

/** Gives media/jellyseerr the Secret `tunnel`, and a Deployment of that name which uses it. */
export async function addApp(
  world: BotWorld,
  { values = { token: 'old' }, annotations = {}, metadata = {}, name = 'secret.sops.yaml' } = {},
) {
  const labels = { app: 'tunnel' };
  const container = { name: 'app', image: 'tunnel:1', envFrom: [{ secretRef: { name: 'tunnel' } }] };
  const template = { metadata: { labels }, spec: { containers: [container] } };
  await world.gitHost.as('ada').push('main', {
    [`${folder}/${name}`]: await encrypted(world, appFile, secret('tunnel', values, metadata)),
    [`${folder}/kustomization.yaml`]: `${await fileAt(world, `${folder}/kustomization.yaml`)}  - ./${name}\n`,
  });
  fetchNow(world);
  await waitFor(() => world.kubernetes.object('Secret', 'media', 'tunnel'), 'the Secret');
  world.kubernetes.put({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { namespace: 'media', name: 'tunnel', annotations },
    spec: { replicas: 1, selector: { matchLabels: labels }, template },
  });
  await waitFor(
    () => world.kubernetes.object('Deployment', 'media', 'tunnel')?.status?.readyReplicas,
    'the pod',
  );
}

/** Makes Flux fetch the repository, as its webhook would. */
export function fetchNow({ kubernetes }: BotWorld): void {
  const source = kubernetes.object('GitRepository', 'flux-system', 'flux-system');
  const annotations = { 'reconcile.fluxcd.io/requestedAt': randomBytes(4).toString('hex') };
  kubernetes.put({ ...source, metadata: { ...source.metadata, annotations } });
}

export async function message(world: BotWorld, pattern: RegExp) {
  const shown = () =>
    cardsOf(world).map((entry) => ({
      state: stateOf(entry.text),
      text: showEntry(entry, namesOf(world.slack)),
    }));
  const find = () => shown().find(({ text }) => pattern.test(text));
  await waitFor(find, String(pattern)).catch((error) => {
    throw new Error([error.message, ...shown().map(({ text }) => text)].join('\n\n'));
  });
  return find();
}

/** Approves and merges the newest pull request, which the admin has requested. */
export async function merge(world: BotWorld, justBefore = () => {}): Promise<void> {
  const [{ number }] = world.gitHost.pulls();
  world.gitHost.as('robin').review(number, 'approve');
  await message(world, new RegExp(`ready to merge[^]*pull request #${number}\\]`));
  justBefore();
  await world.gitHost.as('ada').merge(number);
}

/** Changes the spec of the Flux Kustomization that applies `appFile`. */
export async function changeUnit(world: BotWorld, spec: object): Promise<void> {
  const path = 'kubernetes/apps/media/jellyseerr/ks.yaml';
  const unit = parse(await fileAt(world, path));
  await world.gitHost
    .as('ada')
    .push('main', { [path]: stringify({ ...unit, spec: { ...unit.spec, ...spec } }) });
  fetchNow(world);
  const live = () => world.kubernetes.object('Kustomization', 'media', 'jellyseerr');
  const before = live().metadata.generation;
  await waitFor(() => Number(live().status.observedGeneration) > before, 'the Kustomization');
}

export const result = (world: BotWorld) => message(world, /^(?:✅|🟠|🔴)[^]*Open pull request/u);

export const tokenInGit = async (world: BotWorld) =>
  /token: "?(ENC\[.*\])/.exec(await fileAt(world, appFile))?.[1];

/** Follows the bot's commands with this new file, and merges. */
export async function editByHand(
  world: BotWorld,
  steps: string,
  text: string,
  path = appFile,
): Promise<void> {
  const branch = /switch -c (\S+)/.exec(steps)?.[1];
  await world.gitHost.as('ada').push(branch, { [path]: text });
  await world.gitHost.as('ada').open(branch, 'Change it');
  await merge(world);
}
