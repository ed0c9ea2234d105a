/** A freeze is shown only to users whose secrets or grants it concerns. */

import { expect, test } from 'vitest';
import { admin, grant, mediaPerson, openHouse, shownText } from '../support/house.ts';

/** Every view that lists freezes, including its JSON facts. */
async function viewsOf(house, actor): Promise<readonly string[]> {
  const call = { signal: new AbortController().signal, requestId: 'test', actor };
  const views = [(await house.dispatcher.homes.cards(actor, call)).map(shownText).join()];
  for (const line of ['secret activity', 'secret list', 'vault status', 'secret thaw media']) {
    const { card, facts } = await house.run(house.read(line, actor), actor);
    views.push(shownText(card) + JSON.stringify(typeof facts === 'function' ? facts() : facts));
  }
  return views;
}

function openWithThawGrant() {
  return openHouse({ grants: [grant(3, mediaPerson.id, ['thaw'], ['media'])] });
}

test.each(['security', 'security/dex', 'secur*/**'])(
  'a freeze of %s is hidden from another team',
  async (scope) => {
    const house = openWithThawGrant();
    await house.ask(`secret freeze ${scope} --reason gist`);
    for (const view of await viewsOf(house, admin)) expect(view).toContain('gist');
    for (const view of await viewsOf(house, mediaPerson)) expect(view).not.toMatch(/gist|secur/);
    for (const line of ['secret list', 'secret thaw media'])
      expect(shownText(await house.ask(line, mediaPerson))).toContain(
        '1 freeze applies to secrets that you can’t see',
      );

    await house.ask('secret freeze media --reason move');
    expect(shownText(await house.ask('secret thaw media', mediaPerson))).not.toMatch(/gist|secur/);
    await house.ask(`secret thaw ${scope}`);
    for (const view of await viewsOf(house, mediaPerson)) expect(view).not.toMatch(/gist|secur/);
  },
);

test.each(['everything', 'media/**', 'media/web', '*/jellyfin'])(
  'a freeze of %s is shown to the team that it affects',
  async (scope) => {
    const house = openWithThawGrant();
    await house.ask(`secret freeze ${scope} --reason gist`);
    for (const view of await viewsOf(house, mediaPerson)) expect(view).toContain('gist');
  },
);
