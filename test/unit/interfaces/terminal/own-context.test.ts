import { expect, test } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import { renderShellCommands } from '../../../../src/core/cards/commands.ts';
import { parseShellCommand, shell } from '../../../../src/core/cards/shell-command.ts';
import { configuredCluster, withOwnContext } from '../../../../src/interfaces/terminal/own-context.ts';

test.each([
  [[shell`kubectl get pods`], "kubectl --context 'my lab' get pods"],
  ['Run `kubectl get pods`.', "kubectl --context 'my lab' get pods"],
  [
    renderShellCommands([shell`helm get a | kubectl apply`], () => undefined),
    "helm --kube-context 'my lab' get a | kubectl --context 'my lab' apply",
  ],
  [[shell`kubectl --context other get pods`], 'kubectl --context other get pods'],
  [[{ ...shell`kubectl get pods`, cluster: 'other' }], 'kubectl --context other get pods'],
  ['Run `helm --kube-context other list`.', 'helm --kube-context other list'],
  [[shell`echo ${'a; kubectl b'}`], 'echo a; kubectl b'],
  [[parseShellCommand('chatelaine write kv/a --from-secret a')], "--from-secret a --context 'my lab'"],
])('%j names the context that was used', (line, expected) => {
  const { lines } = withOwnContext({ state: 'info', title: '', lines: [line] }, { context: 'my lab' });
  expect(plainText(lines[0])).toContain(expected);
});

test('a configured context comes with its kubeconfig', () => {
  const card = { state: 'info', title: '', lines: ['Run `kubectl get pods`.'] };
  const { lines } = withOwnContext(card, configuredCluster({ kubeconfig: '/etc/lab', context: 'lab' }));
  expect(plainText(lines[0])).toContain('kubectl --kubeconfig /etc/lab --context lab get pods');
});
