/** Logs in with the HTTP request of a preset, or the user's own. */

import type { HttpResponse } from '../../../adapters/clients/http.ts';
import { httpTestOf, type LoginPreset, loginPresets } from '../../../core/presets/presets.ts';
import type { SecretValue } from '../../../core/secret-value.ts';
import type { LogIn } from '../login.ts';
import { fieldOf, isListed, sendFields } from '../request.ts';

export const logIn: LogIn = async (target, { secret }) => {
  const preset = loginPresets[target.type];
  const { request, accepted, refused } = httpTestOf(preset, target);
  const response = await sendFields(target, request, { $user: target.user, $value: secret });
  if (typeof response === 'string') return response;
  const isAccepted = isListed(accepted, response, target.user);
  const isOtherKind = response.status === 401 && isOtherKindOfToken(preset, request.path, secret);
  if (!isAccepted && (isOtherKind || saysNotAllowed(preset, response))) return 'not-allowed';
  if (isAccepted === isListed(refused, response, target.user)) return 'unexpected';
  return isAccepted ? 'accepted' : 'refused';
};

function saysNotAllowed({ notAllowed }: LoginPreset, { body }: HttpResponse): boolean {
  const text = notAllowed && fieldOf(body, notAllowed.field);
  return typeof text === 'string' && notAllowed?.pattern.test(text) === true;
}

function isOtherKindOfToken(
  { tokenKinds = [] }: LoginPreset,
  path: string | undefined,
  token: SecretValue,
): boolean {
  const tested = tokenKinds.find((kind) => path?.startsWith(kind.path));
  return (
    tested !== undefined && tokenKinds.some((kind) => kind !== tested && token.open().startsWith(kind.prefix))
  );
}
