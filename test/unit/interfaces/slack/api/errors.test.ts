import { expect, test } from 'vitest';
import { describeSlackFailure, SlackError } from '../../../../../src/interfaces/slack/api/errors.ts';

test.each([
  ['missing_scope', 'scopes'],
  ['invalid_auth', 'token'],
  ['token_revoked', 'token'],
  ['account_inactive', 'token'],
  ['access_denied', 'scopes'],
  ['no_permission', 'scopes'],
  ['not_allowed', 'scopes'],
  ['invalid_blocks', 'logs'],
])('the advice for %s mentions the %s', (code, word) => {
  expect(describeSlackFailure(new SlackError('refused', code), 'posting', '').next).toContain(word);
});
