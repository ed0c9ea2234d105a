/* The forms of the command lines that the generator draws from. */

export interface CommandForm {
  /** The command, and the flag that changes its meaning. */
  readonly name: string;
  /** How often people run it, compared with the others. */
  readonly weight: number;
  /** `{secret}`, `{key}`, `{namespace}` and `{login}` are replaced. */
  readonly lines: readonly string[];
  /** The forms that people usually run next. */
  readonly next?: readonly string[];
  /** Set if it has little to do unless another command ran first. */
  readonly isFollowUp?: true;
  /** The first release that accepts its lines. Default: all do. */
  readonly since?: string;
}

/** An earlier release would only refuse the other forms, which leaves nothing to compare. */
export function formsKnownTo(version: string): readonly CommandForm[] {
  return commandForms.filter(
    ({ since = version }) => since.localeCompare(version, 'en', { numeric: true }) <= 0,
  );
}

const afterWrite = ['undo', 'sync', 'status', 'todo', 'leaked', 'history', 'revoke'];

export const commandForms: readonly CommandForm[] = [
  {
    name: 'rotate',
    weight: 8,
    lines: [
      'secret rotate {secret} {key}',
      'secret rotate {secret} {key} --confirm',
      'secret rotate {secret}',
      'secret rotate {secret} {key} --location vault-only',
      'secret rotate {secret} {key} --kind hex --length 48',
    ],
    next: afterWrite,
  },
  {
    name: 'rotate --no-restart',
    weight: 1,
    lines: ['secret rotate {secret} {key} --no-restart'],
    next: afterWrite,
  },
  {
    name: 'rotate in bulk',
    weight: 1,
    lines: ['secret rotate {namespace}/* --confirm'],
    next: ['todo', 'list'],
  },
  {
    name: 'set',
    weight: 6,
    lines: [
      'secret set {secret} {key} --from-file -',
      'secret set {secret} {key} --from-file - --expires 2099-01-31',
    ],
    next: [...afterWrite, 'revoked'],
  },
  {
    name: 'leaked',
    weight: 8,
    lines: ['secret leaked {secret} --confirm', 'secret leaked {secret} --confirm --reason "in a log"'],
    next: ['set', 'rotate', 'revoked', 'todo', 'sync --delete-leaked'],
  },
  {
    name: 'leaked, other forms',
    weight: 1,
    lines: [
      'secret leaked {secret}',
      'secret leaked {namespace} --confirm',
      'secret leaked {secret} --confirm --location vault-only',
      'secret leaked {secret} --confirm --revoke-first',
    ],
    next: ['set', 'todo', 'leaked --withdraw', 'remove'],
  },
  {
    name: 'leaked --withdraw',
    weight: 1,
    lines: ['secret leaked {secret} --withdraw', 'secret leaked {secret} --replaced'],
    isFollowUp: true,
  },
  { name: 'sync', weight: 2, lines: ['secret sync {secret}', 'secret sync {secret} --restart'] },
  {
    name: 'sync --delete-leaked',
    weight: 1,
    lines: ['secret sync {secret} --delete-leaked'],
    isFollowUp: true,
  },
  {
    name: 'undo',
    weight: 2,
    lines: ['secret undo {secret} --confirm {login}', 'secret undo {secret} {login}'],
    next: ['todo', 'status', 'rotate'],
    isFollowUp: true,
  },
  {
    name: 'revoked',
    weight: 1,
    lines: ['secret revoked {secret} {key}'],
    next: ['set', 'todo'],
    isFollowUp: true,
  },
  { name: 'revoke', weight: 1, lines: ['secret revoke {secret} {key} --confirm'], isFollowUp: true },
  {
    name: 'dismiss',
    weight: 1,
    lines: ['secret dismiss {secret} {key} --reason "not needed"'],
    next: ['todo'],
    isFollowUp: true,
  },
  {
    name: 'policy',
    weight: 2,
    lines: [
      'secret policy {secret} {key} --location vault-only --confirm',
      'secret policy {secret} --location vault-only --confirm',
      'secret policy {secret} {key} --location external',
      'secret policy {secret} {key} --location encryption-key',
      'secret policy {secret} {key} --every 30d',
    ],
    next: ['rotate', 'leaked', 'set', 'list'],
  },
  {
    name: 'new',
    weight: 4,
    lines: ['secret new {namespace}/exporter api-key', 'secret new {secret} webhook-token --kind hex'],
  },
  {
    name: 'remove',
    weight: 1,
    lines: ['secret remove {secret} --confirm', 'secret remove {secret} {key} --confirm'],
    next: ['todo'],
  },
  { name: 'adopt', weight: 1, lines: ['secret adopt {secret} {key}'] },
  {
    name: 'plan',
    weight: 2,
    lines: [
      'secret rotate {secret} {key} --dry-run',
      'secret leaked {secret} --dry-run',
      'secret sync {secret} --dry-run',
      'secret undo {secret} --dry-run',
    ],
  },
  {
    name: 'freeze',
    weight: 1,
    lines: ['secret freeze {namespace} --reason migration'],
    next: ['rotate', 'leaked', 'set', 'thaw'],
  },
  { name: 'thaw', weight: 1, lines: ['secret thaw {namespace}'], isFollowUp: true },
  { name: 'status', weight: 2, lines: ['secret status {secret} --exit-code'], isFollowUp: true },
  { name: 'todo', weight: 3, lines: ['secret todo {namespace} --exit-code'], isFollowUp: true },
  { name: 'list', weight: 1, lines: ['secret list {namespace} --exit-code'] },
  { name: 'history', weight: 1, lines: ['secret history {secret}'], isFollowUp: true },
  { name: 'get', weight: 1, lines: ['secret get {secret}'] },
  { name: 'uses', weight: 1, lines: ['secret uses {secret} {key}'] },
  { name: 'classify', weight: 1, lines: ['secret classify {namespace}'] },
  { name: 'vault', weight: 1, lines: ['vault status --exit-code'] },
  {
    name: 'leaked, one key',
    since: '0.5.0',
    weight: 3,
    lines: ['secret leaked {secret} {key} --confirm', 'secret leaked {secret} --confirm --key {key}'],
    next: ['set', 'todo', 'revoked'],
  },
  {
    name: 'policy for a workload',
    since: '0.5.0',
    weight: 1,
    lines: [
      'secret policy {secret} --rereads',
      'secret policy {secret} --no-rereads',
      'secret policy {secret} --workload deployment/preview --variable {key} --own-value',
    ],
    next: ['rotate', 'set'],
  },
  { name: 'todo, missing keys', since: '0.8.0', weight: 1, lines: ['secret todo --kind key-missing'] },
  { name: 'status of an API path', since: '0.10.0', weight: 1, lines: ['secret status kv/data/{secret}'] },
  { name: 'list --unread', since: '0.7.0', weight: 1, lines: ['secret list --unread'] },
  {
    name: 'revoked --unused',
    since: '0.7.0',
    weight: 1,
    lines: ['secret revoked {secret} {key} --unused'],
    next: ['todo'],
    isFollowUp: true,
  },
];
