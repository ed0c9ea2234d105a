/** What is known about the users of a Secret that no workload references. */

import { z } from 'zod';
import { listInProse } from '../text.ts';
import { naming } from './phrase.ts';
import { withParameters } from './table.ts';

/** What to do about each kind of user that may keep the old value. */
const advice = {
  'argo-cd':
    'Restart argocd-server, and argocd-dex-server if you use Dex, because they may keep the old value',
  'cloudnative-pg': 'Check in its status that CloudNativePG has applied the new value',
  pod: 'Restart it if it reads the value only at startup',
  other: 'Check that its controller has applied the new value',
};

export type UserAdvice = keyof typeof advice;

const advised = Object.keys(advice) as [UserAdvice, ...UserAdvice[]];

export const secretUserReasons = {
  /** `unlisted` names the kinds that the bot couldn't search. `similar` is in the Secret's namespace. */
  'no-workload-found': withParameters(
    {
      unlisted: z.array(z.string()).optional(),
      similar: z.strictObject({ secret: z.string(), workload: z.string() }).optional(),
    },
    ({ unlisted, similar }) => {
      const gap = unlisted === undefined ? '' : `, and couldn’t list ${listInProse(unlisted)} objects`;
      const hint = similar
        ? `. ${similar.workload} refers to Secret ${similar.secret}, which no ExternalSecret makes. If they should be the same Secret, correct the name in Git`
        : '';
      return naming(
        (secret) =>
          `Chatelaine found no workload that uses ${secret}${gap}${hint}. If an operator reads the value or a Helm chart copies it, check that it was updated`,
      );
    },
  ),
  /** `users` read the Secret through the API each time they need it. */
  'read-on-demand': withParameters({ users: z.array(z.string()) }, ({ users }) => ({
    it: `is used by ${listInProse(users)}. No restart is needed, but Chatelaine can’t see when the new value is first used`,
  })),
  'read-by-resource': withParameters({ user: z.string(), advice: z.enum(advised) }, (reason) => ({
    it: `is used by ${reason.user}, which Chatelaine can’t check. ${advice[reason.advice]}`,
  })),
};
