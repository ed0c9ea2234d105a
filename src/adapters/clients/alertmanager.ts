/** A client for version 2 of Alertmanager's API. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import type { Clock } from '../../core/clock.ts';
import { ChatelaineError } from '../../core/errors.ts';
import type { Alertmanager } from '../../core/ports/alertmanager.ts';
import { exchange, type HttpResponse, sendOnce } from './http.ts';
import { type Network, openPool } from './pool.ts';

export interface AlertmanagerOptions extends Pick<Network, 'tls' | 'proxy'> {
  readonly url: string;
  /** Returns the value of the Authorization header. */
  readonly authorization?: (() => string) | undefined;
  readonly clock: Clock;
}

const Time = z.codec(z.iso.datetime({ offset: true }), z.number(), {
  decode: (text) => Date.parse(text),
  encode: (time) => new Date(time).toISOString(),
});

const Labels = z.record(z.string(), z.string());

const Alert = z.object({ labels: Labels, annotations: Labels, startsAt: Time, endsAt: Time });

const Alerts = z.array(Alert);

const Receiver = z.object({ name: z.string() }).transform(({ name }) => name);

const ListedAlerts = z.array(Alert.extend({ receivers: z.array(Receiver).catch([]) }));

const timeoutMs = 10_000;

const advice = {
  connection:
    'Check alerts.alertmanager.url and caFile, and the network policies of the bot and of Alertmanager.',
  login:
    'Set alerts.alertmanager.authorization to the whole header value, which starts with Basic or Bearer.',
  address:
    'Set alerts.alertmanager.url to the address of Alertmanager’s web page, including any path prefix.',
};

export function connectAlertmanager({
  url,
  authorization,
  clock,
  ...network
}: AlertmanagerOptions): Alertmanager {
  const pool = openPool(network);
  const activity = 'sending alerts';
  const fault = (why: string, next: string): ChatelaineError =>
    new ChatelaineError({
      code: 'alertmanager-unreachable',
      activity,
      problem: `Alertmanager at ${url} ${why}`,
      state: 'Its alerts are delayed until it works again.',
      next,
    });
  function readLogin(): Record<string, string> {
    try {
      return authorization ? { authorization: authorization() } : {};
    } catch {
      throw fault('needs an authorization whose file can’t be read', advice.login);
    }
  }
  async function send(query: string, body: string | undefined, call: Call): Promise<HttpResponse> {
    const request = {
      url: `${url.replace(/\/+$/, '')}/api/v2/alerts${query}`,
      method: body === undefined ? 'GET' : 'POST',
      headers: { 'content-type': 'application/json', ...readLogin() },
      body,
    };
    const response = await exchange(
      { clock, activity, timeoutMs, isRepeatable: true, toFault: ({ why }) => fault(why, advice.connection) },
      call.signal,
      (signal) => sendOnce(pool, { ...request, signal }),
    );
    const { status } = response;
    if (status === 200) return response;
    throw fault(
      `answered with status ${status}`,
      [401, 403].includes(status) ? advice.login : advice.address,
    );
  }
  return {
    url,
    async list(labels, call) {
      const filters = Object.entries(labels).map(([name, value]): [string, string] => [
        'filter',
        `${name}=${JSON.stringify(value)}`,
      ]);
      const response = await send(`?${new URLSearchParams(filters).toString()}`, undefined, call);
      const { data: alerts } = ListedAlerts.safeParse(response.body);
      if (alerts === undefined) throw fault('didn’t answer with a list of alerts', advice.address);
      return { alerts, now: Date.parse(response.header('date') ?? '') || clock.now() };
    },
    async post(alerts, call) {
      await send('', JSON.stringify(Alerts.encode([...alerts])), call);
    },
  };
}
