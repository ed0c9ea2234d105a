/** The wording of what the discovery finds. */

import { keyClasses } from '../../../core/result/classification.ts';
import { oneLine } from '../../../core/sanitize.ts';
import { count, listInProse, plural } from '../../../core/text.ts';
import type {
  ConfirmReason,
  EntryProposal,
  FoundEvidence,
  KeyClass,
  KeyFinding,
  OpenField,
  Warning,
} from './finding.ts';

const predicates: Readonly<Record<KeyClass, readonly [one: string, several: string]>> = {
  issuer: ['can be changed at its server', 'can be changed at their server'],
  check: ['can be tested', 'can be tested'],
  restart: ['needs only a restart', 'need only a restart'],
  never: ['must never be rotated', 'must never be rotated'],
  manual: ['has to be changed by hand', 'have to be changed by hand'],
  'not-secret': ['isn’t secret', 'aren’t secret'],
  unknown: ['is unknown', 'are unknown'],
};

export function summarise(keys: readonly Pick<KeyFinding, 'class'>[]): string {
  const groups = Map.groupBy(keys, (each) => each.class);
  const parts = keyClasses.flatMap((name) => {
    const amount = groups.get(name)?.length ?? 0;
    const more = name === 'check' && groups.has('issuer') ? ' more' : '';
    return amount === 0 ? [] : `${amount}${more} ${plural(amount, ...predicates[name])}`;
  });
  return `${count(keys.length, 'key')}${parts.length === 0 ? '' : `: ${listInProse(parts)}`}`;
}

export const classHeadings: Readonly<Record<KeyClass, string>> = {
  issuer: 'Can be changed at its server',
  check: 'Can be tested',
  restart: 'Needs only a restart',
  never: 'Never rotate',
  manual: 'Change by hand',
  'not-secret': 'Not secret',
  unknown: 'Unknown',
};

export const fieldNames: Readonly<Record<OpenField['field'], string>> = {
  type: 'type',
  url: 'URL',
  user: 'user',
  database: 'database',
  tls: 'TLS mode',
  region: 'region',
  path: 'path',
};

const plainEvidence = {
  'no-workload': 'no workload found',
  peers: 'one of its containers has the other’s address',
};

function isPlain(
  evidence: FoundEvidence,
): evidence is Extract<FoundEvidence, { code: keyof typeof plainEvidence }> {
  return evidence.code in plainEvidence;
}

export function describeEvidence(evidence: FoundEvidence): string {
  if (isPlain(evidence)) return plainEvidence[evidence.code];
  switch (evidence.code) {
    case 'name':
      return `named ${evidence.name}`;
    case 'variable':
      return `${evidence.name} in ${evidence.workload}`;
    case 'workload':
      return `used by ${evidence.workload}`;
    case 'image':
      return `${evidence.workload} runs ${evidence.image}`;
    case 'service':
      return `Service ${evidence.service}`;
    case 'setting':
      return `${fieldNames[evidence.field]} from ${evidence.name}`;
    case 'id-of':
      return `the ID for ${evidence.key}`;
    default:
      return evidence.code === 'classified'
        ? `classified as ${evidence.location}`
        : `has a configured ${evidence.entry}`;
  }
}

export function describeWarning(warning: Warning): string {
  if (warning.code === 'privileged-login') return 'It gets no issuer, because the login is privileged.';
  if (warning.code === 'managed') return `It gets no issuer, because ${warning.by} sets it.`;
  if (warning.code === 'same-login')
    return `${warning.key} in ${warning.path} is for the same login, so the two have to change together.`;
  return `${warning.tool} writes this path in ${oneLine(warning.file, 200)}, and would revert a rotation.`;
}

const confirmReasons: Readonly<Record<ConfirmReason, string>> = {
  vendor: 'The worker would send the value to this vendor.',
  issuer: 'The worker would change this user’s credential, and send any admin credential to this address.',
  'privileged-user': 'A client’s settings name a privileged user, whom failed tests could lock out.',
  'shared-key':
    'Several namespaces read this key, and not all of them are seen to use this server. It would get every new value, and decide whether a rotation has worked.',
  'unproven-reader':
    'The worker would send the value to this address, and no ExternalSecret that has recently synced through a ClusterSecretStore shows that its namespace may read it.',
  'guessed-server':
    'The worker would send the value to this address, and the cluster doesn’t show which provider the app uses.',
};

export function describeConfirmReason(reason: ConfirmReason): string {
  return confirmReasons[reason];
}

const userNames: Readonly<Record<string, string>> = {
  garage: 'Name of the key in Garage',
  'aws-iam': 'IAM user',
  cloudflare: 'Name of the token at Cloudflare',
  s3: 'Access key ID',
};

export function askFor(
  { path, key }: KeyFinding,
  { type, missing }: EntryProposal,
  { field }: OpenField,
): string {
  const server = missing.some((each) => each.field === 'type') ? 'its' : `the ${type}`;
  const subjects: Readonly<Record<OpenField['field'], string>> = {
    type: 'Type of the server',
    url:
      {
        garage: 'URL of Garage’s admin API',
        oidc: 'URL of the OIDC provider’s token endpoint',
        s3: 'URL of the S3 bucket',
        rabbitmq: 'URL of RabbitMQ’s management API',
      }[type as string] ?? `URL of ${server} server`,
    user: userNames[type] ?? (type.endsWith('oidc') ? 'Client ID' : `User at ${server} server`),
    database: 'Database',
    tls: 'TLS mode of the database',
    region: 'S3 region',
    path: 'Vault path',
  };
  return `${subjects[field]} for ${key}${field === 'path' ? '' : ` in ${path}`}`;
}
