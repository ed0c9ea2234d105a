/** Creates the monitors that report External Secrets, a secret store, or Vault's TLS certificate. */

import { dayMs } from '../../../core/time.ts';
import { duplicateCard } from '../cards.ts';
import { decideCertificates, decideSync } from '../decide.ts';
import { type ChangeSource, InterruptedChanges, pastLinkOutage } from '../interrupted.ts';
import { Monitor, type MonitorOptions } from '../monitor.ts';
import { type SharedMonitorOptions, withClusterTiming } from '../monitor-options.ts';
import type { MonitoredVault } from '../seal/alert.ts';
import { linkAction, linkCard } from './cards.ts';
import type { ObservedCertificate } from './certificates.ts';
import { type LinkIncidents, linkRecord, type Sightings } from './incidents.ts';
import { type ObservedSync, observeSync, type SyncSources } from './observe.ts';

type LinkMonitor<Seen> = Monitor<LinkIncidents, readonly Seen[], Sightings>;

export type SyncMonitor = LinkMonitor<ObservedSync>;

export function monitorSync(
  options: SharedMonitorOptions,
  mounts: readonly (SyncSources & ChangeSource)[],
): SyncMonitor {
  return new Monitor({
    ...linkOptions(options, mounts),
    subject: 'External Secrets',
    alertname: 'ChatelaineSync',
    observe: (call) => observeSync(mounts, call),
    decide: (sample) => decideSync(sample, options.rules, options.chain()),
    record: linkRecord,
  });
}

export function monitorCertificates(
  options: SharedMonitorOptions,
  vaults: readonly MonitoredVault[],
): LinkMonitor<ObservedCertificate> {
  const expiresToday = ({ vault }: MonitoredVault): boolean =>
    Date.parse(vault.expiringCertificate()?.expiresAt ?? '') - options.clock.now() < dayMs;
  return new Monitor({
    ...linkOptions(options),
    subject: 'Vault certificate',
    alertname: 'ChatelaineVaultCertificate',
    observe: async (): Promise<readonly ObservedCertificate[]> =>
      vaults.map(({ name, shownName, vault }) => ({
        name,
        shownName,
        expiring: vault.expiringCertificate(),
      })),
    decide: (sample) => decideCertificates(sample, options.rules, options.chain()),
    record: { ...linkRecord, instance: 'certificates' },
    // The certificate still works, so the alert can wait for the end of quiet hours, unless it expires before then.
    mustWait: () => options.isQuiet() && !vaults.some(expiresToday),
  });
}

function linkOptions(options: SharedMonitorOptions, mounts: readonly ChangeSource[] = []) {
  const interrupted = new InterruptedChanges(mounts);
  const cards: MonitorOptions<LinkIncidents, unknown>['cards'] = {
    incident: (_, incident) => linkCard(incident, options.rules.graceMs),
    complete: (card, incident, call) => interrupted.addTo(card, pastLinkOutage(incident), call),
    duplicate: (incident) => duplicateCard(incident, linkAction(incident)),
  };
  // The API server can wait 30 seconds for a webhook.
  return { ...withClusterTiming(options), timeoutMs: 45_000, cards };
}
