/** The state of an admission policy that limits what the bot can change. */

import type { Call } from '../async/call.ts';

/** The state is `enforced` if the policy refused a dry run of a forbidden change. */
export type PolicyStatus =
  | { readonly state: 'enforced' }
  | { readonly state: 'not-enforced'; readonly why: string }
  | {
      readonly state: 'unknown';
      readonly why: string;
      /** The cause is temporary. The policy is checked again before anything is changed. */
      readonly isTransient?: true;
      /** The cluster has no object of this kind to test the policy on. */
      readonly hasNone?: true;
    };

/** Stops an integration from patching objects of these kinds while the admission policy isn't enforced. */
export interface AdmissionCheck<Kind extends string> {
  /**
   * Returns if the admission policy is enforced for this kind, and throws policy-not-enforced otherwise. If the dry
   * run that tests the policy fails with a transient error, that error is thrown instead.
   */
  readonly require: (kind: Kind, activity: string, call: Call) => Promise<void>;
}
