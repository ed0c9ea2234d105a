/** Plays the history of a SOPS file in the playground. The mock of Flux can't decrypt, so a ciphertext stands for its value. */

import { parse, stringify } from 'yaml';
import { namesOf, showEntry, stateOf } from '../../../../../playground/text-client.ts';
import { cardsOf } from '../../../bot/ask.ts';
import {
  addApp,
  answerTo,
  fetchNow,
  fileAt,
  folder,
  merge,
  message,
  recipient,
  said,
  startWorld,
  waitFor,
} from '../../../bot/sops-world.ts';
import type { FileHistory, FileMove } from '../../generate/file-history.ts';

interface Truth {
  /** Undefined once the file is gone. */
  readonly inGit: string | undefined;
  readonly inPods: readonly string[];
  /** The values that were in Git at a report. */
  readonly leaked: readonly string[];
}

export interface FileStep {
  readonly move: FileMove;
  readonly before: Truth;
  readonly after: Truth;
  readonly result: { readonly state?: string; readonly text: string };
  readonly todo: string;
}

const target = 'media/tunnel';

export async function playFileHistory({ name, moves }: FileHistory): Promise<readonly FileStep[]> {
  const world = await startWorld();
  await addApp(world, { name });
  const { kubernetes, gitHost } = world;
  const path = `${folder}/${name}`;
  const rules = parse(await fileAt(world, '.sops.yaml'));
  const own = { path_regex: name, encrypted_regex: '^(data|stringData)$', age: recipient };
  await gitHost
    .as('ada')
    .push('main', { '.sops.yaml': stringify({ ...rules, creation_rules: [...rules.creation_rules, own] }) });
  const leaked: string[] = [];
  const look = async (): Promise<Truth> => ({
    inGit: /token: "?(ENC\[.*\])/.exec(await fileAt(world, path))?.[1],
    inPods: kubernetes.valuesOf(target),
    leaked: [...leaked],
  });
  /** Merges the pull request that a command opens, if it opens one, and returns its result. */
  const propose = async (line: string, meanwhile = async () => {}): Promise<FileStep['result']> => {
    const opened = await answerTo(world, line);
    if (opened.state !== 'waiting') return opened;
    await merge(world);
    await meanwhile();
    const card = () => cardsOf(world).find(({ ts }) => ts === opened.entry.ts);
    await waitFor(() => !['waiting', 'working'].includes(stateOf(card().text)), `the result of ${line}`);
    return { state: stateOf(card().text), text: showEntry(card(), namesOf(world.slack)) };
  };
  const replace = `rotate ${target} --kind hex`;
  const plays: Record<FileMove, (before: Truth) => Promise<FileStep['result']>> = {
    replace() {
      kubernetes.setBehavior(target, {});
      return propose(replace);
    },
    'replace [the app crashes]'({ inGit }) {
      kubernetes.setBehavior(target, { crashes: (values) => !Object.values(values).includes(inGit) });
      return propose(replace);
    },
    async 'replace [reverted]'({ inGit }) {
      const old = await fileAt(world, path);
      kubernetes.setBehavior(target, { pullMs: Number.POSITIVE_INFINITY });
      return propose(replace, async () => {
        await message(world, /applied, now checking its workloads/);
        await gitHost.as('ada').push('main', { [path]: old });
        fetchNow(world);
        await waitFor(() => kubernetes.secretValue('media', 'tunnel', 'token') === inGit, 'the revert');
        kubernetes.setBehavior(target, {});
      });
    },
    async leaked({ inGit }) {
      leaked.push(inGit);
      return { text: await said(world, `leaked ${target} --confirm`) };
    },
    close: () => answerTo(world, `leaked ${target} --replaced --confirm`),
    undo: () => propose(`undo ${target}`),
    remove() {
      kubernetes.remove('Deployment', 'media', 'tunnel');
      return waitFor(() => kubernetes.valuesOf(target).length === 0, 'the pod to end').then(() =>
        propose(`remove ${target} --confirm`),
      );
    },
  };
  const steps: FileStep[] = [];
  for (const move of moves) {
    const before = await look();
    const result = await plays[move](before);
    steps.push({ move, before, result, after: await look(), todo: await said(world, 'todo media') });
  }
  return steps;
}
