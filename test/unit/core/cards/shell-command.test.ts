import { expect, it } from 'vitest';
import {
  parseShellCommand,
  renderShellCommand,
  type ShellCommand,
  shell,
} from '../../../../src/core/cards/shell-command.ts';
import { ClusterName } from '../../../../src/core/names/names.ts';

const render = (command: ShellCommand): string =>
  renderShellCommand({ ...command, cluster: ClusterName.parse('staging') }, 'hashicorp');

it.for([
  ['bao kv get -mount=bao bao', 'vault kv get -mount=bao bao'],
  ['kubectl exec -n bao bao-0 -- bao status', 'kubectl --context staging exec -n bao bao-0 -- vault status'],
  ['(read V && printf %s "$V" | bao kv put a b=-)', '(read V && printf %s "$V" | vault kv put a b=-)'],
  ['t=$(bao read a) && export BAO_TOKEN=$t', 't=$(vault read a) && export VAULT_TOKEN=$t'],
  ['bao lease revoke a; bao lease revoke b', 'vault lease revoke a; vault lease revoke b'],
  ['bao kv patch kubectl BAO_TOKEN=-', 'vault kv patch kubectl BAO_TOKEN=-'],
  ['helm get a | kubectl apply', 'helm --kube-context staging get a | kubectl --context staging apply'],
  ['kubectl patch a --context other -n b', 'kubectl patch a --context other -n b'],
] as const)('renders the stored command %s for its Vault and cluster', ([stored, shown]) => {
  const command = parseShellCommand(stored) ?? shell``;
  expect([renderShellCommand(command), render(command)]).toEqual([stored, shown]);
});

it('never takes an interpolated value for a program or a context', () => {
  expect(render(shell`kubectl get ${'a; bao read --context b'}`)).toBe(
    'kubectl --context staging get a; bao read --context b',
  );
});

it('renders a command that is part of another', () => {
  expect(render(shell`(read V && ${shell`bao status`})`)).toBe('(read V && vault status)');
});
