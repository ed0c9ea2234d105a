import { readFileSync, writeFileSync } from 'node:fs';
import { people } from '../../../playground/slack/seed.ts';
import type { BenchOptions } from './with-bot.ts';

const limits = { pauseSeconds: 0, syncSeconds: 15, rolloutSeconds: 30 };

/** The settings that every release accepts. */
export const commonOptions: BenchOptions = {
  configuration: {
    grants: [{ to: [people.admin], may: ['read', 'rotate'], namespaces: ['*'] }],
    alerts: undefined,
    limits,
  },
  // Earlier releases don't know that the `vault-active` Service, which the seeded store uses, is the same Vault.
  prepare: ({ config }) =>
    writeFileSync(
      config,
      readFileSync(config, 'utf8').replace('//vault.security.svc', '//vault-active.security.svc'),
    ),
};

/** For timing a rotation: otherwise the wait before the success message would hide everything else. */
export const withoutSettleTime: BenchOptions = {
  ...commonOptions,
  configuration: { ...commonOptions.configuration, limits: { ...limits, settleSeconds: 0 } },
};
