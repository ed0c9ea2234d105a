/** The context and result shared by all simulated user actions in Slack. */

import type { Delivered, Delivery } from './delivery.ts';
import type { MethodContext } from './method.ts';
import type { Entry, Fields, OpenView } from './shapes.ts';

/** The parts of the mock that user actions need. */
export interface UserActionContext extends MethodContext {
  readonly delivery: Delivery;
  /** A factor for Slack's time limits. Values below 1 shorten them. */
  readonly scale: number;
  /** Returns the mock's base URL, which every response_url starts with. */
  readonly url: () => string;
}

/** The immediate result of a user's action. */
export interface ActionOutcome {
  /**
   * `acknowledged`: the app acknowledged the action. `incomplete`: a modal has empty or invalid fields, so nothing
   * was sent. `posted`: a plain message was posted. The other kinds are errors that Slack shows to the user.
   */
  readonly kind: Delivered['kind'] | 'posted' | 'incomplete' | 'unknown_command' | 'invalid_response';
  readonly tookMs: number;
  /** The message in the acknowledgement, or Slack's error message. */
  readonly shown?: Entry;
  /** The view that is open afterwards. */
  readonly view?: OpenView;
}

/** The fields that every payload has. */
export function payloadBase({ workspace }: MethodContext, user: string): Fields {
  const { seed } = workspace;
  const person = workspace.users.get(user);
  return {
    token: 'deprecated-verification-token',
    api_app_id: seed.app.id,
    team: { id: seed.team.id, domain: seed.team.domain },
    user: {
      id: user,
      username: person?.name ?? '',
      name: person?.name ?? '',
      team_id: person?.teamId ?? seed.team.id,
    },
    enterprise: null,
    is_enterprise_install: false,
  };
}
