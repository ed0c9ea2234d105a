import { expect, test, vi } from 'vitest';
import { addToHistory } from '../../../../../src/features/alerts/history.ts';
import { deletedPathRecords } from '../../../../../src/workflows/proposals/deleted-paths.ts';
import { certificate } from '../../../../support/fake-certificates.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { openGitHarness } from '../../../../support/git-harness.ts';
import { admin, mediaPerson, openHarness, shownText } from '../../../../support/harness.ts';
import { recordsIn } from '../../../../support/records.ts';

const withoutTimes = (text: string): string => text.replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME');

test('secret activity lists the visible changes and their authors, newest first', async () => {
  const harness = openHarness();
  await harness.ask('secret rotate media/jellyfin', mediaPerson);
  harness.vault.overwrite('home/sonarr', { token: 'by hand' });
  await harness.ask('secret freeze security --reason audit');
  await harness.ask('secret thaw security');
  const text = withoutTimes(shownText(await harness.ask('secret activity --since 1m')));
  expect(text).toContain(`TIME: ${admin.id} froze changes to secrets in security (reason: “audit”)`);
  expect(text).toContain(`TIME: ${admin.id} unfroze changes to secrets in security`);
  expect(text).toContain('TIME: someone wrote v8 of home/sonarr');
  expect(text).toContain(
    `TIME: ${mediaPerson.id} rotated api-key in media/jellyfin (v8). Verified in the cluster.`,
  );
  expect(shownText(await harness.ask('secret activity', mediaPerson))).not.toContain('home/sonarr');
  const own = shownText(await harness.ask(`secret activity --by ${mediaPerson.id}`));
  expect(own).toContain('1 change in the last 24h');
  expect((await harness.ask('secret activity --since soon')).title).toContain(
    'is not a valid duration or date',
  );
});

test('lists database password and certificate rotations for users with access', async () => {
  const harness = openHarness();
  const staticRoles = [{ mount: 'database', name: 'linkding' }] as never;
  harness.cluster.add(externalSecret('home/linkding', [], { staticRoles }));
  await harness.ask('secret rotate home/linkding');
  const backdated = new Date(Date.now() - 3_600_000).toISOString();
  harness.certificates.add(certificate('network/wildcard', { notBefore: backdated }));
  harness.certificates.requestedAt = new Date().toISOString();
  const text = shownText(await harness.ask('secret activity --since 10m'));
  expect(text).toContain('Vault set a new password for database user linkding in home/linkding');
  expect(text).toContain('cert-manager issued the certificate network/wildcard');
  expect(text).not.toContain('media/web');
  expect(text).toContain('Not shown: syncs');
  expect(shownText(await harness.ask('secret activity', mediaPerson))).not.toMatch(/linkding|wildcard/);

  harness.certificates.fails = fault('kubernetes-unreachable');
  const withoutCertificates = await harness.ask('secret activity');
  expect(withoutCertificates.state).toBe('warning');
  expect(shownText(withoutCertificates)).toContain('Couldn’t check certificates');
  harness.certificates.fails = undefined;
  vi.spyOn(harness.vault, 'staticRole').mockRejectedValue(fault('vault-denied'));
  expect((await harness.ask('secret activity')).state).toBe('warning');
});

test('lists removed secrets for users with access', async () => {
  const harness = openGitHarness();
  const at = new Date().toISOString();
  const removal = {
    id: 'ab12cd34',
    requestId: 'ab12cd34',
    actor: admin,
    replyTo: { surface: 'test' },
    target: 'home/wiki',
    path: 'home/wiki',
    version: 3,
    at,
    until: at,
  };
  const call = { signal: new AbortController().signal, requestId: 'test' };
  await deletedPathRecords(recordsIn(harness.leases)).save(undefined, removal, call);
  expect(shownText(await harness.ask('secret activity'))).toContain(`${admin.id} removed home/wiki`);
  expect(shownText(await harness.ask('secret activity', mediaPerson))).not.toContain('home/wiki');
});

test('lists when incidents were opened and closed', async () => {
  const harness = openHarness();
  const [since = '', endedAt] = [2, 1].map((hours) => new Date(Date.now() - hours * 3_600_000).toISOString());
  const call = { signal: new AbortController().signal, requestId: 'test' };
  await addToHistory(
    recordsIn(harness.leases),
    [{ kind: 'incident-seals', number: 1, since, endedAt }],
    call,
  );
  const text = shownText(await harness.ask('secret activity'));
  expect(text).toContain(`${since}: Chatelaine opened an incident about Vault or one of its nodes`);
  expect(text).toContain(`${endedAt}: Chatelaine closed the incident`);
});
