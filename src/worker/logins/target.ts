/** Where and how to log in. It comes from the chart, never from the bot or from Vault. */

import type { Transport } from '../../adapters/clients/http.ts';
import type { Clock } from '../../core/clock.ts';
import type { CheckSettings } from '../../core/presets/settings.ts';

export interface LoginTarget extends Omit<CheckSettings, 'path' | 'key' | 'url'> {
  readonly url: string;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}
