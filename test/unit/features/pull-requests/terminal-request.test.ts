import { expect, test } from 'vitest';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { openGitHarness } from '../../../support/git-harness.ts';
import { shell, shownText } from '../../../support/harness.ts';

const line = 'secret new media/jellyfin smtp --kind typed';

const peopleOf = (...logins: string[]) =>
  new Map(logins.map((login) => [`U${login.toUpperCase()}`, [login]]));

test.each([
  [['ada'], 'needs two approvals, but git.people in the configuration lists only one person'],
  [['ada', 'kim'], 'Both @UADA and @UKIM must approve'],
  [['ada', 'kim', 'sam'], 'Two of @UADA, @UKIM and @USAM must approve'],
  [['ada', 'kim', 'sam', 'tom'], 'Two people must approve'],
])('with the people %j, the card has the true count', async (logins, words) => {
  const harness = openGitHarness({ people: peopleOf(...logins) });
  expect(shownText(await harness.ask(line, shell))).toContain(words);
});

test('the value is asked for in the alerts channel, and on the pull request', async () => {
  const harness = openGitHarness({ approval: 'anybody', alertsChannel: 'C0ALERTS' });
  await harness.ask(line, shell);
  harness.gitHost.merge(1);
  harness.cluster.add(externalSecret('media/jellyfin', ['media/jellyfin#api-key', 'media/jellyfin#smtp']));
  await harness.follow(() => harness.gitHost.did.includes('comment #1 needs-values'));
  expect(harness.messages.at(-1).at(-1).title).toBe('Enter the value for “smtp” in media/jellyfin');
});
