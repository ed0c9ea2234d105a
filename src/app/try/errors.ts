/** The errors of `chatelaine try`. */

import { type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import { count } from '../../core/text.ts';
import type { Observation } from './vault-watch.ts';

const activity = 'running the trial';

export function unanswered(timeoutMs: number): ChatelaineError {
  return errorBeforeChange({
    code: 'asked-too-long-ago',
    activity,
    problem: `nobody answered in the terminal within ${count(timeoutMs / 60_000, 'minute')}`,
    next: 'Send the command again, and answer in the terminal that runs `chatelaine try`.',
  });
}

export function botInstalled(context: string): ChatelaineError {
  return errorBeforeChange({
    code: 'config-invalid',
    activity,
    problem: `a bot manages the context ${context}`,
    next: 'Use that bot in Slack. A trial would bypass its freezes, locks and approvals.',
  });
}

export function anotherCluster(): ChatelaineError {
  return errorBeforeChange({
    code: 'config-invalid',
    activity,
    problem: 'the trial’s context now names another API server',
    next: 'Restore your kubeconfig, or start a new trial.',
  });
}

export function notInTrial(): ChatelaineError {
  return errorBeforeChange({
    code: 'config-invalid',
    activity,
    problem: 'a trial doesn’t read files or copy values',
    next: 'Run the command with the CLI, in another terminal.',
  });
}

export function loginExpired(): ChatelaineError {
  return errorBeforeChange({
    code: 'vault-login',
    activity,
    problem: 'your Vault login is missing or has expired',
    next: 'Log in with the Vault CLI on the laptop, or export a new VAULT_TOKEN. Then restart `chatelaine try`.',
  });
}

/** Returns undefined if the address leads to the trial's Vault, and that is unsealed. */
export function findVaultError({ sight, node }: Observation): ChatelaineError | undefined {
  const { host } = new URL(node.address);
  const details = {
    unsealed: undefined,
    down: {
      code: 'vault-sealed',
      problem: `the Vault node at ${host} is ${node.state === 'sealed' ? 'sealed' : 'not initialised'}`,
      next: 'Try again once it is unsealed.',
    },
    unseen: {
      code: 'vault-unreachable',
      problem: `this laptop can’t see Vault, because ${host} ${node.why ?? 'didn’t report its cluster ID'}`,
      next: 'Check VAULT_ADDR, and your port-forward or VPN.',
    },
    another: {
      code: 'config-invalid',
      problem: `${host} now leads to another Vault`,
      next: 'Point your port-forward back, or start a new trial.',
    },
  } as const;
  return details[sight] && errorBeforeChange({ ...details[sight], activity });
}
