/** A freeze is shown only to users whose secrets or grants it concerns. */

import { expect, test } from 'vitest';
import { admin, grant, mediaPerson, openHarness, shownText } from '../../../support/harness.ts';

/** Every view that lists freezes, including its JSON facts. */
async function viewsOf(harness, actor): Promise<readonly string[]> {
  const call = { signal: new AbortController().signal, requestId: 'test', actor };
  const views = [(await harness.dispatcher.homes.cards(actor, call)).map(shownText).join()];
  for (const line of ['secret activity', 'secret list', 'vault status', 'secret thaw media']) {
    const { card, facts } = await harness.run(harness.read(line, actor), actor);
    views.push(shownText(card) + JSON.stringify(typeof facts === 'function' ? facts() : facts));
  }
  return views;
}

function openWithThawGrant() {
  return openHarness({ grants: [grant(3, mediaPerson.id, ['thaw'], ['media'])] });
}

test.each(['security', 'security/dex', 'secur*/**'])(
  'a freeze of %s is hidden from another team',
  async (scope) => {
    const harness = openWithThawGrant();
    await harness.ask(`secret freeze ${scope} --reason gist`);
    for (const view of await viewsOf(harness, admin)) expect(view).toContain('gist');
    for (const view of await viewsOf(harness, mediaPerson)) expect(view).not.toMatch(/gist|secur/);
    for (const line of ['secret list', 'secret thaw media'])
      expect(shownText(await harness.ask(line, mediaPerson))).toContain(
        '1 freeze applies to secrets that you can’t see',
      );

    await harness.ask('secret freeze media --reason move');
    expect(shownText(await harness.ask('secret thaw media', mediaPerson))).not.toMatch(/gist|secur/);
    await harness.ask(`secret thaw ${scope}`);
    for (const view of await viewsOf(harness, mediaPerson)) expect(view).not.toMatch(/gist|secur/);
  },
);

test.each(['everything', 'media/**', 'media/web', '*/jellyfin'])(
  'a freeze of %s is shown to the team that it affects',
  async (scope) => {
    const harness = openWithThawGrant();
    await harness.ask(`secret freeze ${scope} --reason gist`);
    for (const view of await viewsOf(harness, mediaPerson)) expect(view).toContain('gist');
  },
);
