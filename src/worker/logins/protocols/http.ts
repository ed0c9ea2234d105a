/** Logs in with the HTTP request of a preset, or the user's own. */

import { httpTestOf, loginPresets } from '../../../ports/logins/presets.ts';
import type { LogIn } from '../login.ts';
import { isListed, sendFields } from '../request.ts';

export const logIn: LogIn = async (target, { secret }) => {
  const { request, accepted, refused } = httpTestOf(loginPresets[target.type], target);
  const response = await sendFields(target, request, { $user: target.user, $value: secret });
  if (typeof response === 'string') return response;
  const isAccepted = isListed(accepted, response, target.user);
  if (isAccepted === isListed(refused, response, target.user)) return 'unexpected';
  return isAccepted ? 'accepted' : 'refused';
};
