/** Times the discovery of checks and issuers for 1,000 and 10,000 ExternalSecrets, and counts its lists. */

import type { Send } from '../../../src/adapters/clients/kubernetes/request.ts';
import {
  container,
  discoverWith,
  type Manifest,
  secret,
  service,
  workload,
} from '../../unit/features/init/discovery/cluster.ts';
import { milliseconds, type Row } from './report.ts';
import { sampleSize } from './sample-size.ts';
import { median } from './statistics.ts';

/** Each app has a Service and a login. Ten apps share a namespace and a database. */
function cluster(size: number): readonly Manifest[] {
  return Array.from({ length: size }, (_, at) => {
    const namespace = `team-${Math.floor(at / 10)}`;
    const name = `app-${at}`;
    const login = { DB_HOST: 'sql', DB_NAME: name, DB_USER: name, DB_PASSWORD: `${name}#password` };
    const database = [
      workload(`${namespace}/sql`, container('postgres:17', {})),
      service(`${namespace}/sql`, 'sql', { 5432: 5432 }),
    ];
    return [
      secret(`${namespace}/${name}`, ['password', 'session-secret']),
      workload(`${namespace}/${name}`, container('example.org/app:1', login)),
      service(`${namespace}/${name}`, name, { 80: 8080 }),
      ...(at % 10 === 0 ? database : []),
    ];
  }).flat();
}

interface Sample {
  readonly ms: number;
  readonly lists: number;
  readonly pages: number;
}

/** The pages are prepared as JSON text, so that parsing them is part of the time. */
function prepare(size: number): () => Promise<Sample> {
  const texts = new Map<string, string>();
  for (const [kind, all] of Map.groupBy(cluster(size), (each) => each.kind))
    for (let at = 0; at < all.length; at += 500) {
      const metadata = { resourceVersion: '1', ...(at + 500 < all.length && { continue: String(at + 500) }) };
      texts.set(`${kind} ${at}`, JSON.stringify({ metadata, items: all.slice(at, at + 500) }));
    }
  return async () => {
    const starts: string[] = [];
    const send: Send = async ({ where, query }) => {
      const start = query?.['continue'] ?? '0';
      starts.push(start);
      return JSON.parse(texts.get(`${where.kind} ${start}`) ?? '{"metadata":{}}') as unknown;
    };
    const started = performance.now();
    const { findings } = await discoverWith(send);
    const ms = performance.now() - started;
    if (findings.filter(({ issuer }) => issuer?.missing.length === 0).length !== size)
      throw new Error('some entries weren’t found');
    return { ms, lists: starts.filter((each) => each === '0').length, pages: starts.length };
  };
}

export async function measureDiscovery(): Promise<readonly Row[]> {
  const [runSmall, runLarge] = [prepare(1_000), prepare(10_000)];
  let [small, large] = [await runSmall(), await runLarge()];
  const rounds: (readonly [number, number])[] = [];
  for (let round = 0; round < sampleSize(9, 1); round += 1) {
    [small, large] = [await runSmall(), await runLarge()];
    rounds.push([small.ms, large.ms]);
  }
  const [smallMs, largeMs] = [median(rounds.map(([ms]) => ms)), median(rounds.map(([, ms]) => ms))];
  return [
    {
      what: 'finding entries: 1,000 and 10,000 ExternalSecrets',
      measured: `${milliseconds(smallMs)} and ${milliseconds(largeMs)} (${(largeMs / smallMs).toFixed(1)}×)`,
      figures: { 'search for login checks, s': largeMs / 1000 },
      target: '≤ 12×',
      met: largeMs <= 12 * smallMs,
    },
    {
      what: 'finding entries: lists (and their pages)',
      measured: `${small.lists} (${small.pages}) and ${large.lists} (${large.pages})`,
      target: 'the same lists',
      met: small.lists === large.lists,
    },
  ];
}
