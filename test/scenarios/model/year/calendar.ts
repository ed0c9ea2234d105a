/** What happens to the homelab during the year. The first 60 days have every kind of outage. */

import { dayMs } from '../../../../src/core/time.ts';
import { type Homelab, hourMs } from './homelab.ts';
import { crashingApp } from './secrets.ts';

export const yearStart = Date.parse('2027-01-01T12:00:00Z');

export interface Event {
  readonly title: string;
  readonly from: number;
  readonly to: number;
  readonly kind: 'outage' | 'freeze' | 'upkeep';
  /** The name that a message about it must contain. */
  readonly subject?: string;
  begin(lab: Homelab): unknown;
  end?(lab: Homelab): unknown;
}

function during(start: string, milliseconds = 0) {
  const from = Date.parse(`2027-${start}:00:00Z`);
  return { from, to: from + milliseconds };
}

const seal = (start: string, hours: number): Event => ({
  ...during(start, hours * hourMs),
  title: `Vault is sealed for ${hours} h`,
  kind: 'outage',
  subject: 'Vault',
  begin: (lab) => lab.setVault('sealed'),
  end: (lab) => lab.setVault('unsealed'),
});

const stoppedController = (start: string, hours: number): Event => ({
  ...during(start, hours * hourMs),
  title: `External Secrets is stopped for ${hours} h`,
  kind: 'outage',
  subject: 'External Secrets',
  begin: (lab) => lab.cluster.setController('stopped'),
  end: (lab) => lab.cluster.setController('running'),
});

const upgrade = (start: string): Event => ({
  ...during(start),
  title: 'The bot’s pod is replaced',
  kind: 'upkeep',
  begin: (lab) => lab.replaceBot(),
});

/** No pod is replaced after June, so that a leak of memory has half a year to show. */
export const events: readonly Event[] = [
  upgrade('01-09T18'),
  seal('01-11T08', 2),
  upgrade('01-11T09'),
  stoppedController('02-02T01', 5),
  {
    ...during('03-20T15'),
    title: `An update repairs ${crashingApp}`,
    kind: 'upkeep',
    subject: crashingApp,
    begin: (lab) => lab.cluster.repairCrashingApp(),
  },
  upgrade('04-11T18'),
  {
    ...during('05-31T18', 30 * dayMs),
    title: 'Everything is frozen for a month',
    kind: 'freeze',
    subject: 'sabbatical',
    begin: (lab) => lab.run('secret freeze --reason sabbatical', 'typed'),
    end: (lab) => lab.run('secret thaw', 'typed'),
  },
  upgrade('06-20T18'),
  seal('10-01T01', 3),
];

/** An event lasts until the hour after its end, in which the bot reports the recovery. */
export function eventsAt(time: number): readonly Event[] {
  return events.filter(({ from, to }) => from <= time && time < to + hourMs);
}
