import { expect, test } from 'vitest';
import { objectName } from '../../../support/fake-cluster.ts';
import { gitSource, kustomization, sightOf } from '../../../support/flux-objects.ts';
import { openGitHarness } from '../../../support/git-harness.ts';
import { grant, mediaPerson, shell, shownText } from '../../../support/harness.ts';

const dismiss = 'secret dismiss media/jellyseerr --kind unapproved-merge';

async function mergedBy(login: string, options = {}) {
  const harness = openGitHarness(options);
  await harness.ask('secret new media/jellyseerr token --category bootstrap');
  harness.gitHost.merge(1, login);
  const inventory = [{ group: '', kind: 'Secret', ...objectName('media/jellyseerr') }];
  const unit = { path: 'kubernetes/apps/media/jellyseerr/app', decryption: { provider: 'sops' }, inventory };
  harness.flux.sight = sightOf(
    [kustomization('flux-system/jellyseerr', unit)],
    [gitSource('flux-system/home-ops')],
  );
  const card = () => harness.messages[0].at(-1);
  await harness.follow(() => ['success', 'warning'].includes(card().state));
  const todo = async (flags = '') => shownText(await harness.ask(`secret todo ${flags}`.trim()));
  return { harness, card: card(), todo };
}

test('a bootstrap secret that its requester merged alone is orange, and says why', async () => {
  const { card } = await mergedBy('ada');
  expect(card.state).toBe('warning');
  expect(card.title).toContain('has been created, but without an approval');
});

test('an approved one leaves no item', async () => {
  const { card, todo } = await mergedBy(undefined);
  expect(card.state).toBe('success');
  expect(await todo()).not.toContain('without an approval');
});

test('the item stays until a person dismisses it, and can be reopened', async () => {
  const { harness, todo } = await mergedBy('ada');
  expect(await todo('media')).toContain('#1 changed media/jellyseerr without an approval');
  expect(await todo('--kind leaked')).not.toContain('media/jellyseerr');
  await harness.ask(`${dismiss} --reason checked --dry-run`);
  expect(await todo()).toContain('without an approval');
  await harness.ask(`${dismiss} --reason checked`, shell);
  expect(await todo()).not.toContain('without an approval');
  expect(await todo('--dismissed')).toContain('checked');
  await harness.ask(`${dismiss} --reopen`);
  expect(await todo()).toContain('without an approval');
});

test.each([
  ['an agent', { ...shell, id: 'agent' }, '*'],
  ['someone from another namespace', mediaPerson, 'home'],
])('%s can’t dismiss it', async (_, actor, namespace) => {
  const grants = [grant(9, actor.id, ['read', 'policy'], [namespace], ['**'])];
  const { harness, todo } = await mergedBy('ada', { grants });
  expect((await harness.ask(`${dismiss} --reason checked`, actor)).state).toBe('failure');
  expect(await todo()).toContain('without an approval');
});
