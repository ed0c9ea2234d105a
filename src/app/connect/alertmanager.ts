/** Connects to the configured Alertmanagers. */

import { connectAlertmanager } from '../../adapters/clients/alertmanager.ts';
import type { Alertmanager } from '../../core/ports/alertmanager.ts';
import { readCa, type StartOptions } from './adapters.ts';
import { proxyFor } from './proxy.ts';

type Options = Pick<StartOptions, 'loaded' | 'clock'>;

/** Makes no request yet. Throws config-invalid. */
export function openAlertmanagers({ loaded, clock }: Options): readonly Alertmanager[] {
  const { url = [], authorization, caFile } = loaded.configuration.alerts?.alertmanager ?? {};
  const shared = {
    authorization: authorization && loaded.secret(authorization),
    tls: caFile === undefined ? undefined : { ca: readCa(caFile, 'alerts.alertmanager.caFile') },
    proxy: proxyFor(loaded, 'alertmanager'),
    clock,
  };
  return [url].flat().map((each) => connectAlertmanager({ ...shared, url: each }));
}
