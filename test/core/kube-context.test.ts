import { expect, it } from 'vitest';
import type { Card } from '../../src/core/card.ts';
import { cardWithContext } from '../../src/core/kube-context.ts';
import { ClusterName } from '../../src/core/names.ts';

const card = (code: string): Card => ({
  state: 'info',
  title: 'Commands',
  lines: [[{ code }], `Run \`${code}\`, not “\`kubectl version\`”.`],
});

it.for([
  ['kubectl exec -n a b -- bao status', 'kubectl --context staging exec -n a b -- bao status'],
  ['sops decrypt a | kubectl apply -f -', 'sops decrypt a | kubectl --context staging apply -f -'],
  ['kubectl patch a --context other -n b', 'kubectl patch a --context other -n b'],
  ['bao kv get kubectl', 'bao kv get kubectl'],
] as const)('selects the cluster in %s, unless there is only one', ([command, shown]) => {
  expect(cardWithContext(ClusterName.parse('staging'), card(command))).toEqual(card(shown));
  expect(cardWithContext(undefined, card(command))).toEqual(card(command));
});
