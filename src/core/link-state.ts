/** The states of a one-time link. */

export type LinkState = 'open' | 'used' | 'expired';
