import { expect, test } from 'vitest';
import { inspectAlertmanager } from '../../../../src/app/doctor/alertmanager.ts';
import { plainText } from '../../../../src/core/cards/card.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

/** It has no `post`, so the doctor can't send anything. */
function firingTo(receivers: readonly string[]) {
  const alerts = [{ labels: { alertname: 'ChatelaineVault' }, receivers }];
  return { url: 'http://alertmanager:9093', list: async () => ({ alerts }) };
}

test.each([
  [['null'], 'warning'],
  [['monitoring/main/blackhole'], 'warning'],
  [['null', 'phone'], 'ok'],
])('an alert that goes to %j is reported as %s, with its receivers', async (receivers, state) => {
  const [, finding] = await inspectAlertmanager(firingTo(receivers), {}, call);
  expect(finding).toMatchObject({ state, evidence: expect.stringContaining(receivers.at(-1)) });
});

test('the command that tests the route has the configured labels, each as one word', async () => {
  const findings = await inspectAlertmanager(firingTo([]), { namespace: 'bot', site: 'my $HOME' }, call);
  expect(plainText(findings.at(-1).fix)).toContain(
    `amtool config routes test --alertmanager.url=http://alertmanager:9093 namespace=bot 'site="my $HOME"' job=chatelaine alertname=ChatelaineVault severity=critical step=unseal`,
  );
});
