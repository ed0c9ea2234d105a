/** The ways in which a Vault can fail although it has an active node, each with its likely cause and its fix. */

import { botCommand } from '../cards/bot-command.ts';
import { capitalise, type Inline, type Text } from '../cards/card.ts';
import { shell } from '../cards/shell-command.ts';
import { addressCoveredBy } from '../names/vault-address.ts';
import {
  type CertificateProblem,
  podTarget,
  type Replica,
  type TlsMismatch,
  type VaultFault,
} from './vault.ts';

export const certificateTitles: Readonly<Record<CertificateProblem, string>> = {
  expired: 'Vault’s TLS certificate has expired',
  untrusted: 'Chatelaine doesn’t trust Vault’s TLS certificate',
};

export const renewCertificateAdvice =
  'Renew it. If that was already done, send SIGHUP to each Vault process: Vault then loads the new file, and stays unsealed.';

export const certificateAdvice: Readonly<Record<CertificateProblem, string>> = {
  expired: `Clients that verify the certificate can’t connect. ${renewCertificateAdvice}`,
  untrusted:
    'The certificate or its CA was likely replaced. Check that it names this host, and that the bot’s `caFile` and the secret stores have its CA.',
};

/** Says how to correct a node's address, or else `vault.address`. Undefined if there is no mismatch. */
export function mismatchAdvice(
  { certificateNames: names, needsTls }: TlsMismatch,
  { name, address = '' }: Partial<Pick<Replica, 'name' | 'address'>> = {},
): readonly Inline[] | undefined {
  const isListed = name !== URL.parse(address)?.hostname;
  const setting = isListed ? `the address of ${name} in \`vault.replicas\`` : '`vault.address`';
  if (needsTls) {
    const url = address === '' ? 'its https:// URL' : { code: address.replace(/^http:/, 'https:') };
    return [`Vault requires TLS. Set ${setting} to `, url, '. For a private CA, also set `vault.caFile`.'];
  }
  if (names === undefined) return undefined;
  const covered = addressCoveredBy(address, names) ?? address;
  return [
    'The certificate doesn’t cover the configured host. Its names include ',
    { code: names.slice(0, 8).join(', ') },
    `. Set ${setting} to `,
    covered === address ? 'a URL that the certificate covers' : { code: covered },
    ', or add the host to the certificate.',
  ];
}

/** The commands have no address, because the configured one leads to the proxy. */
export const hiddenSealAdvice: readonly Inline[] = [
  'Vault may be sealed: a proxy likely answered, and proxies often skip sealed nodes. To check, run ',
  shell`bao status`,
  ' in each Vault pod or on each server. If it is waiting for unseal keys, each key holder must run this there: ',
  shell`bao operator unseal`,
];

export const noLeaderAdvice =
  'The nodes are unsealed, but haven’t elected a leader yet. After an unseal, that can take half a minute. If it takes longer, they have likely lost their quorum: check that they can reach each other on the cluster port (8201 by default), and that their storage works. See docs/runbooks/lost-quorum.md.';

const auditRunbook = 'See docs/runbooks/failing-vault.md.';

interface FaultText {
  readonly title: string;
  readonly advice: string;
  /** Where to look next. */
  readonly next?: 'log' | 'doctor' | 'policy';
}

const texts: Readonly<Record<VaultFault['cause'], FaultText>> = {
  'requests-failing': {
    title: 'Vault is failing requests and can’t serve secrets',
    advice: `The likely cause is an audit device that can’t write, such as to a full disk, or failing storage. ${auditRunbook}`,
    next: 'log',
  },
  'requests-hanging': {
    title: 'Vault isn’t answering requests',
    advice: `The likely cause is a blocked audit device, slow storage or an overloaded node. ${auditRunbook}`,
    next: 'log',
  },
  'writes-failing': {
    title: 'Vault’s writes are failing or too slow',
    advice: `Vault still answers other requests, so check its storage, which may be slow, full, read-only or unreachable. Logins need to write too. ${auditRunbook}`,
    next: 'log',
  },
  'rate-limited': {
    title: 'Vault is rate limiting Chatelaine',
    advice:
      'A quota in `sys/quotas`, or a proxy’s limit, is likely used up. Find the busy client, or raise the limit.',
  },
  unreachable: {
    title: 'Vault has an active node, but can’t be reached at its address',
    advice:
      'The Service, ingress or load balancer in front of Vault likely doesn’t route to the active node.',
    next: 'doctor',
  },
  'certificate-expired': { title: certificateTitles.expired, advice: certificateAdvice.expired },
  'certificate-untrusted': { title: certificateTitles.untrusted, advice: certificateAdvice.untrusted },
  'login-refused': {
    title: 'Vault is up, but Chatelaine can’t log in',
    advice:
      'Vault likely can’t review tokens with the API server, or the bot’s role has changed. Check the token reviewer, the CA and the role of the Kubernetes auth method. Secret stores that use this method may fail too.',
    next: 'doctor',
  },
  'token-refused': {
    title: 'Vault is up, but Chatelaine’s token doesn’t work',
    advice: 'The token has likely expired or been revoked. Replace it with a valid one.',
  },
  'policy-denied': {
    title: 'Vault is up, but Chatelaine’s policy denies it every secret',
    advice: 'Ask a Vault admin to check the policies of the bot’s role, and to restore its policy:',
    next: 'policy',
  },
};

export const vaultFaultCauses = Object.keys(texts) as readonly VaultFault['cause'][];

/** Whether Vault serves requests, and only the bot's login is known to fail. */
export function isLoginFault(fault: Pick<VaultFault, 'cause'> | undefined): boolean {
  return fault?.cause === 'login-refused' || fault?.cause === 'token-refused';
}

/** Whether Vault serves requests, and only the bot is known to be locked out. */
export function isAccessFault(fault: Pick<VaultFault, 'cause'> | undefined): boolean {
  return isLoginFault(fault) || fault?.cause === 'policy-denied';
}

/** Whether the fault is about the bot's own token, policy or rate limit, which say nothing about External Secrets. */
export function concernsOnlyBot(fault: Pick<VaultFault, 'cause'> | undefined): boolean {
  return ['token-refused', 'policy-denied', 'rate-limited'].includes(fault?.cause ?? '');
}

/** Whether Vault refuses the bot, but may well serve others. */
export function isLockout(fault: Pick<VaultFault, 'cause'> | undefined): boolean {
  return isAccessFault(fault) || concernsOnlyBot(fault);
}

/** Replaces the advice about a refused login while the API server is down. */
export const loginNeedsApiServerAdvice =
  'Vault needs the Kubernetes API server to check a login, and Chatelaine can’t use that server either. Repair it first: it gets an alert of its own.';

/** The fix for a policy that doesn't match the shipped one. */
export const writePolicyFix = [
  shell`bao policy write chatelaine manifests/vault/chatelaine.hcl`,
  '. If you restricted the policy to certain paths, keep those restrictions.',
] satisfies Text;

export function describeFault({ cause }: Pick<VaultFault, 'cause'>): string {
  return texts[cause].title;
}

/** `active` is the active node, whose log has the cause. */
export function faultAdvice(
  fault: VaultFault,
  active: Pick<Replica, 'address'> | undefined,
  shown?: 'in-doctor',
): readonly Inline[] {
  const mismatch = mismatchAdvice(fault);
  if (mismatch !== undefined) return mismatch;
  const { advice, next } = texts[fault.cause];
  if (next === undefined || (next === 'doctor' && shown === 'in-doctor')) return [advice];
  if (next === 'policy') return [`${capitalise(fault.why)}. ${advice} `, ...writePolicyFix];
  if (next === 'doctor') return [`${advice} To narrow it down, run `, botCommand('vault doctor')];
  return [`${advice} `, ...logAdvice(active?.address)];
}

export function logAdvice(address: string | undefined): readonly Inline[] {
  const pod = podTarget(address ?? '');
  return pod === undefined
    ? ['Start with Vault’s log.']
    : ['Start with Vault’s log: ', shell`kubectl logs -n ${pod.namespace} ${pod.name} --tail=50`];
}

/** Whether Vault could have a leader, assuming that some nodes are only unreachable from the bot. */
export function mayBeActive(replicas: readonly Pick<Replica, 'state'>[]): boolean {
  const hidden = replicas.filter(({ state }) => state === 'unreachable').length;
  const standby = replicas.filter(({ state }) => state === 'standby').length;
  return hidden > 0 && hidden + standby > replicas.length / 2;
}

/**
 * Whether a node answers reads itself while it is a standby, as OpenBao 2.5 and later do. HashiCorp Vault does so
 * only in its Enterprise edition, which the bot doesn't detect, so the result is always false for Vault.
 */
export function standbyServesReads({ product, version = '' }: Replica): boolean {
  if (product === 'hashicorp') return false;
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > 2 || (major === 2 && minor >= 5);
}

/** Whether the bot knows only one address, behind which there may be standbys that serve reads. */
export function mayHideReadingStandbys([only, ...others]: readonly Replica[]): boolean {
  if (only === undefined || others.length > 0) return false;
  const isPod = podTarget(only.address)?.name.startsWith('svc/') === false;
  return !isPod && standbyServesReads(only);
}
