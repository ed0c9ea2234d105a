/** The state of an admission policy that limits what the bot can change. */

/** enforced: a dry run of a forbidden change was refused by the policy. */
export type PolicyStatus =
  | { readonly state: 'enforced' }
  | { readonly state: 'not-enforced'; readonly why: string }
  | {
      readonly state: 'unknown';
      readonly why: string;
      /** The reason passes by itself. The policy is checked again before anything is changed. */
      readonly isTransient?: true;
      /** The cluster has no object of this kind to test it on. */
      readonly hasNone?: true;
    };
