/** Confirms a command's own preview while nothing else happens in its homelab, and records what that changed. */

import { otherNamespaceOf, pathOf } from '../generate/secret.ts';
import type { App, Homelab } from '../generate/variants.ts';
import { Chat } from './chat.ts';
import { type Conversation, converse } from './conversation.ts';
import { settle } from './deploy.ts';
import { channelOf, type Mocks, userOf } from './world.ts';

export interface Previewed extends Conversation {
  /** The paths that got a version. */
  readonly written: readonly string[];
  /** The paths that lost a version. */
  readonly emptied: readonly string[];
  /** The workloads whose pod template changed, whoever changed it. */
  readonly restarted: readonly string[];
}

/** One app of each homelab has its turn, preferably one that shares a path. */
export async function playPreview(mocks: Mocks, { namespace, apps }: Homelab): Promise<[App, Previewed]> {
  const app = apps.find(({ reads }) => reads === 'several paths') ?? apps[0];
  const target = pathOf(namespace, app);
  const chat = new Chat(mocks.slack, userOf(namespace), channelOf(namespace, app.name));
  const line = apps.length % 3 === 0 ? `rotate ${target}*` : `leaked ${target}`;
  await settle(mocks);
  const before = readState(mocks, namespace);
  const conversation = await converse(chat, await chat.ask(line), () => false);
  await settle(mocks);
  const after = readState(mocks, namespace);
  const changed = (part: keyof typeof before): readonly string[] =>
    [...after[part]].flatMap(([name, now]) => (before[part].get(name) === now ? [] : name));
  return [
    app,
    {
      ...conversation,
      written: changed('newest'),
      emptied: changed('deleted'),
      restarted: changed('templates'),
    },
  ];
}

const workloadKinds = ['Deployment', 'StatefulSet', 'DaemonSet'];

function readState({ vault, kubernetes }: Mocks, namespace: string) {
  const paths = vault.list().filter((path) => path.startsWith(`${namespace}/`));
  const byPath = (read: (path: string) => unknown) => new Map(paths.map((path) => [path, read(path)]));
  const workloads = [namespace, otherNamespaceOf(namespace)].flatMap((each) =>
    workloadKinds.flatMap((kind) => kubernetes.objects(kind, each)),
  );
  return {
    newest: byPath((path) => vault.versions(path)[0]?.version),
    deleted: byPath((path) =>
      Math.max(0, ...vault.versions(path).flatMap(({ version, state }) => (state === 'live' ? [] : version))),
    ),
    templates: new Map(
      workloads.map(({ metadata, spec }) => [
        `${metadata.namespace}/${metadata.name}`,
        JSON.stringify(spec.template),
      ]),
    ),
  };
}
