/** Builds the page's status panels for the real servers. */

import { z } from 'zod';
import type { KubeObject } from '../kubernetes/api/kube-object.ts';
import type { PagePanel, PanelAction, PanelRow, Tone } from '../page/panels.ts';
import { externalSecretRows, workloadKinds, workloadRows } from '../scene.ts';
import type { Servers, VaultServers } from './servers.ts';
import { askReplica, type Health, healthOf } from './vault.ts';

/** Returns the panels, with the same IDs as in the mock scene. They never contain secret values. */
export function panelsOf(lookout: Lookout, vault: VaultServers): readonly PagePanel[] {
  return [
    {
      id: 'replicas',
      title: 'Vault',
      rows: () => lookout.now().replicas.map(({ name, health }) => replicaRow(vault, name, health)),
    },
    {
      id: 'secrets',
      title: 'Secrets in Vault',
      rows: () => {
        const { secrets, answers } = lookout.now();
        return [...silence('Vault', answers.vault), ...secrets.map(secretRow)];
      },
    },
    {
      id: 'external-secrets',
      title: 'ExternalSecrets',
      rows: () => {
        const { externalSecrets, answers } = lookout.now();
        return [...silence('Kubernetes', answers.kubernetes), ...externalSecretRows(externalSecrets)];
      },
    },
    { id: 'workloads', title: 'Workloads', rows: () => workloadRows(lookout.now().workloads) },
  ];
}

/** Returns a row that warns of stale data if a server isn't responding. */
function silence(who: string, answers: boolean): readonly PanelRow[] {
  return answers
    ? []
    : [
        {
          id: 'silence',
          label: 'As it was last seen',
          badge: { text: `${who} does not answer`, tone: 'bad' },
        },
      ];
}

const tones: Readonly<Record<Health, Tone>> = { active: 'good', standby: 'good', sealed: 'bad', down: 'bad' };

function replicaRow(vault: VaultServers, name: string, health: Health): PanelRow {
  return {
    id: name,
    label: name,
    badge: { text: health, tone: tones[health] },
    actions: actionsOn(vault, name, health),
  };
}

function actionsOn(vault: VaultServers, name: string, health: Health): readonly PanelAction[] {
  const replica = vault.replicas.find((each) => each.name === name);
  if (replica === undefined) return [];
  if (health === 'down') return [{ id: 'start', label: 'Start', run: () => vault.start(replica) }];
  if (health === 'sealed') return [{ id: 'unseal', label: 'Unseal', run: () => vault.unseal(replica) }];
  return [
    { id: 'seal', label: 'Seal', run: () => vault.seal(replica) },
    { id: 'kill', label: 'Kill', run: () => vault.kill(replica) },
  ];
}

function secretRow({ path, version }: { readonly path: string; readonly version: number }): PanelRow {
  return { id: path, label: `kv/${path}`, badge: { text: `v${version}`, tone: 'quiet' } };
}

/**
 * The last known names, versions and states on the real servers. None of the calls that fetch them can return a
 * value.
 */
interface Sight {
  readonly replicas: readonly { readonly name: string; readonly health: Health }[];
  readonly secrets: readonly { readonly path: string; readonly version: number }[];
  readonly externalSecrets: readonly KubeObject[];
  readonly workloads: readonly KubeObject[];
  /** Whether each server responded to the last poll. If not, its fields above are stale. */
  readonly answers: { readonly vault: boolean; readonly kubernetes: boolean };
}

/** The maximum age of the data, in milliseconds. Vault is polled less often, because it audits each request. */
const kubernetesMs = 400;
const vaultMs = 1000;

const Scanned = z.object({
  data: z.object({ key_info: z.record(z.string(), z.object({ current_version: z.int() })) }),
});

const Listed = z.object({
  items: z.array(z.looseObject({ metadata: z.looseObject({ name: z.string(), namespace: z.string() }) })),
});

/** Polls the servers on demand, so only while the page is open. */
export class Lookout {
  readonly #servers: Servers;
  readonly #rounds: readonly Round[];
  #sight: Sight = {
    replicas: [],
    secrets: [],
    externalSecrets: [],
    workloads: [],
    answers: { vault: true, kubernetes: true },
  };

  constructor(servers: Servers) {
    this.#servers = servers;
    this.#rounds = [
      new Round(vaultMs, () => this.#lookAtVault()),
      new Round(kubernetesMs, () => this.#lookAtKubernetes()),
    ];
  }

  /** Returns the last known state immediately, and polls again if that is too old. */
  now(): Sight {
    for (const round of this.#rounds) round.begin();
    return this.#sight;
  }

  /** Resolves when no request is in flight. */
  async settled(): Promise<void> {
    await Promise.all(this.#rounds.map((round) => round.ended()));
  }

  async #lookAtVault(): Promise<void> {
    const { replicas: all, rootToken: token } = this.#servers.vault;
    const replicas = await Promise.all(
      all.map(async ({ name, address }) => ({ name, address, health: await healthOf(address) })),
    );
    this.#see({ replicas: replicas.map(({ name, health }) => ({ name, health })) });
    const active = replicas.find(({ health }) => health === 'active');
    const secrets = active === undefined ? undefined : await scan(active.address, token);
    this.#see(secrets === undefined ? {} : { secrets }, { vault: secrets !== undefined });
  }

  async #lookAtKubernetes(): Promise<void> {
    const seen = await Promise.all([
      this.#list('/apis/external-secrets.io/v1/externalsecrets', 'ExternalSecret'),
      ...workloadKinds.map((kind) => this.#list(`/apis/apps/v1/${kind.toLowerCase()}s`, kind)),
    ]).catch(() => undefined);
    if (seen === undefined) {
      this.#see({}, { kubernetes: false });
      return;
    }
    const [externalSecrets, ...workloads] = seen;
    this.#see({ externalSecrets, workloads: workloads.flat() }, { kubernetes: true });
  }

  async #list(path: string, kind: string): Promise<readonly KubeObject[]> {
    const { items } = Listed.parse(await this.#servers.adminApi.need('GET', path));
    return (
      items
        .filter(({ metadata }) => metadata.namespace !== 'chatelaine')
        // Items of a list don't have their own kind.
        .map((item) => ({ ...item, kind }) as unknown as KubeObject)
    );
  }

  #see(seen: Partial<Sight>, answers: Partial<Sight['answers']> = {}): void {
    this.#sight = { ...this.#sight, ...seen, answers: { ...this.#sight.answers, ...answers } };
  }
}

/**
 * Lists every path with its newest version, using a single metadata call. Returns undefined if Vault doesn't respond.
 */
async function scan(address: string, token: string): Promise<Sight['secrets'] | undefined> {
  const asked = { method: 'GET', path: 'kv/detailed-metadata/?scan=true', token };
  const answer = await askReplica(address, asked).catch(() => undefined);
  const read = Scanned.safeParse(answer);
  if (!read.success) return undefined;
  return Object.entries(read.data.data.key_info)
    .map(([path, { current_version: version }]) => ({ path, version }))
    .toSorted((a, b) => a.path.localeCompare(b.path));
}

/** Runs one poll at a time, with a minimum pause after each. */
class Round {
  readonly #everyMs: number;
  readonly #look: () => Promise<void>;
  #ended = Number.NEGATIVE_INFINITY;
  #under: Promise<void> | undefined;

  constructor(everyMs: number, look: () => Promise<void>) {
    this.#everyMs = everyMs;
    this.#look = look;
  }

  async ended(): Promise<void> {
    await this.#under;
  }

  begin(): void {
    if (this.#under !== undefined || performance.now() - this.#ended < this.#everyMs) return;
    this.#under = this.#look().finally(() => {
      this.#under = undefined;
      this.#ended = performance.now();
    });
  }
}
