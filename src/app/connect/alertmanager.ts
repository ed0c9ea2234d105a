/** Connects to the configured Alertmanagers, and checks them for the doctor. */

import { connectAlertmanager } from '../../adapters/clients/alertmanager.ts';
import { attempt } from '../../core/async/interruption.ts';
import type { Alertmanager } from '../../core/ports/alertmanager.ts';
import { type DoctorCheck, findingsFor } from '../../core/ports/doctor.ts';
import { jobLabel } from '../../interfaces/alertmanager/alerts.ts';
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

/** It sends no alert, which could wake someone, so it can't tell whether a route has a receiver. */
export function createAlertmanagerCheck(options: Options): DoctorCheck {
  const { ok, fromError } = findingsFor('Alertmanager');
  return {
    area: 'Alertmanager',
    inspect: (call) =>
      attempt(call, () =>
        Promise.all(
          openAlertmanagers(options).map((each) =>
            attempt(call, async () => {
              await each.list(jobLabel, call);
              return ok('Alertmanager answers', `${each.url} lists its alerts. Its routes weren’t tested`);
            }).recover((error) => fromError('error', error)),
          ),
        ),
      ).recover((error) => [fromError('error', error)]),
  };
}
