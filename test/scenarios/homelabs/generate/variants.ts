/** Describes a generated homelab: each app has one variant of each part. */

/** The variants of each part, with their weights. The first is the simplest, which a failure shrinks to. */
export const variants = {
  reads: {
    data: 5,
    extract: 5,
    'several paths': 2,
    find: 1,
    'rewrite with a prefix': 1,
    'rewrite with a pattern': 1,
    'second store': 2,
  },
  template: {
    none: 8,
    'own names': 3,
    renamed: 5,
    constant: 2,
    file: 1,
    'file with brackets': 1,
    'file with braces': 1,
    url: 1,
    'merge policy': 1,
    templateFrom: 1,
    set: 1,
    merge: 1,
  },
  target: { 'same name': 1, suffix: 1 },
  policy: { Owner: 7, Merge: 1, Orphan: 1, 'deletion policy': 1 },
  takes: {
    secretKeyRef: 8,
    envFrom: 4,
    'envFrom with a prefix': 1,
    volume: 2,
    items: 2,
    projected: 1,
    subPath: 3,
    'over 100 references': 0.7,
  },
  reference: { required: 9, optional: 1 },
  container: { main: 7, init: 1 },
  workload: {
    rolling: 6,
    Recreate: 3,
    StatefulSet: 2,
    DaemonSet: 1,
    CronJob: 1,
    'suspended CronJob': 1,
    'no replicas': 1,
  },
  sharing: { none: 7, 'two workloads': 1, 'two Secrets': 1, 'shared budget': 1 },
  restarts: { 'by the bot': 4, 'by Reloader': 1 },
  neighbour: { none: 5, backup: 2, 'shared path': 1, 'foreign Secret': 1, 'foreign Secret and backup': 1 },
  event: {
    none: 14,
    'slow pull': 2,
    'slow start': 1,
    'added pod': 1,
    'added pod exits once': 1,
    eviction: 1,
    'good release': 1,
    'bad release': 1,
    'rollout restart': 1,
  },
  mistake: {
    none: 14,
    'store name': 1,
    'store kind': 1,
    'path typo': 1,
    'missing property': 1,
    'wrong target': 1,
    'wrong reference': 1,
    'other namespace': 1,
    'unlisted file': 1,
    'new key': 3,
    'renamed key': 2,
    'dropped key': 2,
    'kv put': 2,
    'consumed line': 2,
    'consumed template': 1,
    'mistyped key': 1,
  },
  /** What the mistake `kv put` drops besides the last key. */
  loss: { none: 1, ENCRYPTION_KEY: 1 },
  /** Whether the mistake is made before or after the pods start. */
  timing: { before: 1, after: 1 },
  action: { none: 4, rotate: 3, set: 1, leaked: 4, 'write in Vault': 1 },
  /** The key that the action changes. Mistakes concern the second. A path only has the third if it is chosen. */
  key: { SESSION_SECRET: 2, WEBHOOK_SECRET: 3, REDIS_PASSWORD: 1 },
  /** The key beside `REDIS_PASSWORD`. */
  copy: { 'in the URL': 3, 'URL without it': 1, 'under another name': 1 },
  /** The app crashes on a bad value. */
  newValue: { good: 9, bad: 1 },
  /** With `read again`, the owner runs `policy --rereads` before the action. No app really reads its files again. */
  files: { 'read once': 3, 'read again': 1 },
  /** What the owner does just before reporting a leak. */
  earlier: {
    none: 8,
    'kv delete': 2,
    set: 2,
    'write in Vault': 1,
    'write without the key': 1,
    'write without another key': 1,
    'open undo': 2,
  },
  /** What the report names. */
  report: { 'the key': 3, 'the secret': 2 },
  /** Who has issued a leaked value. */
  issuer: { nobody: 4, vendor: 1 },
  /** Another pod with the Secret, which runs when a leak is reported, and until the owner waits for it. */
  job: { none: 6, Job: 1, CronJob: 1 },
  /** Who gives an app without an action one last command. They answer no question. */
  caller: {
    nobody: 1,
    script: 2,
    'script with --confirm': 2,
    'script with --yes': 1,
    'script with an earlier plan': 1,
    agent: 1,
    'agent with its own plan': 2,
    'Slack with --confirm': 1,
    schedule: 3,
  },
  command: { rotate: 5, 'rotate both keys': 2, 'rotate all': 1, leaked: 1, sync: 1, 'sync and restart': 2 },
  /** What happens to the app's path just before that command. */
  accident: {
    none: 3,
    'removed key': 2,
    'removed and synced key': 2,
    'removed encryption key': 2,
    'destroyed key': 2,
    'deleted version': 1,
    'deleted path': 2,
    'one version': 2,
  },
} as const;

/** These are drawn from a series of their own. */
export const lastParts: readonly Part[] = ['caller', 'command', 'accident'];

/** A leak is hardest to close after a commit has taken the value away from pods that still run. */
export const weightsWithLeak = {
  mistake: { ...variants.mistake, none: 24, 'dropped key': 12, 'wrong target': 5 },
  timing: { before: 1, after: 3 },
  key: { ...variants.key, SESSION_SECRET: 1 },
  takes: { ...variants.takes, envFrom: 9 },
};

export type Part = keyof typeof variants;

export type Shape = { readonly [Each in Part]: keyof (typeof variants)[Each] };

export interface App extends Shape {
  readonly name: string;
}

export interface Homelab {
  /** Also the first segment of its Vault paths, so that many homelabs fit in one cluster. */
  readonly namespace: string;
  readonly apps: readonly App[];
}

export const parts = Object.keys(variants) as readonly Part[];

export const simplest = Object.fromEntries(
  parts.map((part) => [part, Object.keys(variants[part])[0]]),
) as Shape;

const templateMistakes = new Set(['consumed line', 'consumed template', 'mistyped key']);
const takesEveryKey = new Set(['envFrom', 'envFrom with a prefix', 'volume']);
const getsUpdatedFiles = new Set(['volume', 'items', 'projected']);
const staysUp = new Set(['rolling', 'Recreate', 'StatefulSet', 'DaemonSet']);

/** Whether the workload keeps pods running. */
export function serves({ workload }: Shape): boolean {
  return staysUp.has(workload);
}

export function deletesPath({ apps }: Homelab): boolean {
  return apps.some(({ accident }) => accident === 'deleted path');
}

/** Resets the parts that mean nothing in this combination. */
export function normalize(app: App): App {
  const isImpossible =
    (templateMistakes.has(app.mistake) && app.template === 'none') ||
    (app.mistake === 'dropped key' && app.template === 'none' && app.reads !== 'data') ||
    (app.mistake === 'new key' && takesEveryKey.has(app.takes));
  const mistake = isImpossible ? 'none' : app.mistake;
  const cannotScale = app.workload === 'DaemonSet' && app.event.startsWith('added pod');
  const isForPeople = app.caller.startsWith('agent') && ['rotate all', 'leaked'].includes(app.command);
  const loss = mistake === 'kv put' && app.timing === 'after' ? app.loss : simplest.loss;
  const hasOnlyOwnKeys =
    !['several paths', 'second store'].includes(app.reads) &&
    app.takes !== 'over 100 references' &&
    app.key !== 'REDIS_PASSWORD' &&
    loss === 'none' &&
    app.sharing !== 'two Secrets' &&
    ['none', 'backup'].includes(app.neighbour);
  return {
    ...app,
    ...((app.action !== 'leaked' || !hasOnlyOwnKeys) && { report: simplest.report }),
    mistake,
    loss,
    ...(mistake === 'none' && { timing: simplest.timing }),
    ...(app.action === 'none' && { key: simplest.key, newValue: simplest.newValue, files: simplest.files }),
    ...(!getsUpdatedFiles.has(app.takes) && { files: simplest.files }),
    ...((app.action === 'none' || app.key !== 'REDIS_PASSWORD') && { copy: simplest.copy }),
    ...(app.action !== 'leaked' && { earlier: simplest.earlier, issuer: simplest.issuer, job: simplest.job }),
    ...((!serves(app) || cannotScale) && { event: simplest.event }),
    ...(!serves(app) && { newValue: simplest.newValue }),
    ...((app.caller === 'schedule' || isForPeople) && { command: simplest.command }),
    ...((app.action !== 'none' || app.caller === 'nobody') &&
      Object.fromEntries(lastParts.map((part) => [part, simplest[part]]))),
  };
}

/** The parts in which an app differs from the simplest, as in `radarr (reads: extract, mistake: new key)`. */
export function describeApp(app: App): string {
  const unusual = parts.filter((part) => app[part] !== simplest[part]);
  return `${app.name} (${unusual.map((part) => `${part}: ${app[part]}`).join(', ')})`;
}

/** The reverse of `describeApp`. Throws for an unknown part or variant. */
export function parseApp(text: string): App {
  const [, name = '', list = ''] = /^\s*(\w+) \((.*)\)\s*$/.exec(text) ?? [];
  if (name === '') throw new Error(`“${text}” isn't like “radarr (reads: extract, mistake: new key)”`);
  const chosen = list === '' ? [] : list.split(', ').map((each) => each.split(': '));
  for (const [part = '', variant = ''] of chosen)
    if (!(variant in (variants[part as Part] ?? {}))) throw new Error(`there is no “${part}: ${variant}”`);
  return normalize({ ...simplest, name, ...Object.fromEntries(chosen) });
}
