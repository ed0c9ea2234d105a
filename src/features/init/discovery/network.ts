/** Finds the server behind an address, and the address of a server. */

import type { App, AppContainer, AppService, Topology } from '../../../core/ports/topology.ts';
import type { ServerKind } from '../../../core/products/product.ts';
import { findServerKind } from '../../../core/products/products.ts';
import { isHostName } from './address.ts';

export interface Server {
  readonly app: App;
  readonly container: AppContainer;
  readonly kind: ServerKind;
}

export interface Endpoint {
  /** A Service's is `NAME.NAMESPACE.svc`, which the worker can resolve from its own namespace. Empty if it has no way there. */
  readonly host: string;
  readonly port?: number | undefined;
  /** The Service, as `NAMESPACE/NAME`. */
  readonly service?: string | undefined;
  readonly server?: Server | undefined;
  /** Set if the worker may not reach what the client reaches under this name. */
  readonly isDoubtful?: true | undefined;
}

export const replicaName = /(?:^|-)(?:ro?|read|replicas?|secondary|slave|pooler|pgbouncer|pgpool)(?:-|$)/;

export class Network {
  readonly servers: readonly Server[];
  /** The apps that declare database users. */
  readonly operated: readonly App[];
  /** The servers whose job is single sign-on. */
  readonly providers: readonly Server[];
  readonly #serversOf: ReadonlyMap<App, readonly Server[]>;
  readonly #services: ReadonlyMap<string, AppService>;
  readonly #behind = new Map<AppService, readonly Server[]>();
  readonly #inFront = new Map<Server, AppService[]>();
  readonly #routesTo: ReadonlyMap<string, Topology['routes']>;
  readonly #routesFrom: ReadonlyMap<string, Topology['routes']>;

  constructor({ apps, services, routes }: Topology) {
    const servers = apps.flatMap(serversIn);
    this.servers = servers;
    this.operated = apps.filter(({ operator }) => operator !== undefined);
    this.providers = servers.filter(({ kind }) => kind.oidc !== undefined && kind.type !== 'gitea');
    this.#serversOf = Map.groupBy(servers, ({ app }) => app);
    this.#services = new Map(services.map((each) => [`${each.namespace}/${each.name}`, each]));
    this.#routesTo = Map.groupBy(routes, ({ namespace, service }) => `${namespace}/${service}`);
    this.#routesFrom = Map.groupBy(routes, ({ host }) => host);
    const byLabel = Map.groupBy(
      servers.flatMap((server) => Object.entries(server.app.labels).map((label) => ({ server, label }))),
      ({ server, label }) => `${server.app.namespace} ${label.join('=')}`,
    );
    for (const service of services.filter(({ externalName }) => externalName === undefined)) {
      const wanted = Object.entries(service.selector);
      const [fewest = []] = wanted
        .map((label) => byLabel.get(`${service.namespace} ${label.join('=')}`) ?? [])
        .toSorted((one, other) => one.length - other.length);
      const selected = fewest
        .map(({ server }) => server)
        .filter(({ app }) => wanted.every(([name, value]) => app.labels[name] === value));
      this.#behind.set(service, selected);
      for (const server of selected)
        this.#inFront.set(server, [...(this.#inFront.get(server) ?? []), service]);
    }
  }

  serversOf(app: App): readonly Server[] {
    return this.#serversOf.get(app) ?? [];
  }

  /** Resolves a host name as the app's pods would. */
  resolve(app: App, host: string, port: number | undefined): Endpoint {
    if (/^(?:localhost|127\.[\d.]+|0\.0\.0\.0)$/.test(host)) return this.#resolveOwnPod(app, port);
    const inCluster = /^(.+)\.svc(?:\.cluster\.local)?$/.exec(host)?.[1];
    const labels = (inCluster ?? host).split('.');
    const service = this.#findService(app, labels, inCluster !== undefined);
    if (service !== undefined) return this.#throughService(service, port);
    if (inCluster !== undefined) return { host: `${inCluster}.svc`, port };
    if (labels.length === 1) return { host: `${host}.${app.namespace}.svc`, port, isDoubtful: true };
    const [server] = (this.#routesFrom.get(host) ?? []).flatMap(({ namespace, service: name }) => {
      const routed = this.#services.get(`${namespace}/${name}`);
      return (routed && this.#behind.get(routed)) ?? [];
    });
    return { host, port, server };
  }

  /** Whether the host is a Service in front of the other app. */
  leadsTo(app: App, host: string, { namespace, labels }: App): boolean {
    const service = this.#services.get(this.resolve(app, host, undefined).service ?? '');
    const wanted = service?.namespace === namespace ? Object.entries(service.selector) : [];
    return wanted.length > 0 && wanted.every(([name, value]) => labels[name] === value);
  }

  /** The best Service for a port of the server's container. */
  endpointOf(server: Server, port = server.kind.port): Endpoint | undefined {
    const all = (this.#inFront.get(server) ?? [])
      .toSorted((one, other) => rankOf(one) - rankOf(other) || one.name.localeCompare(other.name))
      .flatMap((service) =>
        service.ports.map((each) => ({ service, ...each, target: targetOf(server, each) })),
      );
    const isOnlyPort = new Set(all.map(({ target }) => target)).size === 1;
    const isOwn = ({ name, target }: (typeof all)[number]): boolean =>
      !server.kind.isPortFixed &&
      (isOnlyPort || name === 'http') &&
      (server.app.containers.filter(({ isTask }) => !isTask).length === 1 || declares(server, target));
    const found = all.find(({ target }) => target === port) ?? all.find(isOwn);
    if (found === undefined) return undefined;
    // A headless Service doesn't translate ports.
    return {
      ...addressOf(found.service),
      port: found.service.isHeadless ? found.target : found.port,
      server,
    };
  }

  publicHostsOf(server: Server): readonly string[] {
    return (this.#inFront.get(server) ?? [])
      .flatMap(({ namespace, name }) => this.#routesTo.get(`${namespace}/${name}`) ?? [])
      .map(({ host }) => host)
      .filter(isHostName);
  }

  #resolveOwnPod(app: App, port: number | undefined): Endpoint {
    const servers = this.serversOf(app);
    const server = servers.find(
      (each) => port === undefined || each.kind.port === port || declares(each, port),
    );
    return (server && this.endpointOf(server)) ?? { host: '', port, server };
  }

  /** A pod's own name may precede that of its headless Service. */
  #findService(app: App, labels: readonly string[], isQualified: boolean): AppService | undefined {
    const [first, second] = labels;
    if (isQualified) return this.#services.get(`${labels.at(-1)}/${labels.at(-2)}`);
    if (labels.length > 2) return undefined;
    return this.#services.get(`${second ?? app.namespace}/${first}`);
  }

  #throughService(service: AppService, given: number | undefined): Endpoint {
    const { externalName } = service;
    // A person has to see where an alias leads.
    if (externalName !== undefined)
      return { host: isHostName(externalName) ? externalName : '', port: given, isDoubtful: true };
    const servers = this.#behind.get(service) ?? [];
    const ports = service.ports.filter((each) => given === undefined || each.port === given);
    const serves = (server: Server): boolean =>
      ports.some((each) => [server.kind.port, ...portsOf(server)].includes(targetOf(server, each) ?? 0));
    const server =
      servers.find(serves) ?? servers.find(({ app, container }) => app.containers[0] === container);
    const port = given ?? (service.ports.length === 1 ? service.ports[0]?.port : undefined);
    return { ...addressOf(service), port, server };
  }
}

function serversIn(app: App): readonly Server[] {
  return app.containers.flatMap((container) => {
    const kind = container.isTask ? undefined : findServerKind(container.image);
    return kind === undefined ? [] : { app, container, kind };
  });
}

function addressOf({ namespace, name }: AppService): Pick<Endpoint, 'host' | 'service'> {
  return { host: `${name}.${namespace}.svc`, service: `${namespace}/${name}` };
}

function rankOf({ name, isHeadless, selector }: AppService): number {
  const isForOnePod = 'statefulset.kubernetes.io/pod-name' in selector;
  return 4 * Number(replicaName.test(name)) + 2 * Number(isForOnePod) + Number(isHeadless);
}

function portsOf({ container }: Server): readonly number[] {
  return container.ports.map(({ containerPort }) => containerPort);
}

function declares(server: Server, port: number | undefined): boolean {
  return portsOf(server).includes(port ?? 0);
}

function targetOf({ app }: Server, { targetPort }: AppService['ports'][number]): number | undefined {
  if (typeof targetPort === 'number') return targetPort;
  return app.containers.flatMap(({ ports }) => ports).find(({ name }) => name === targetPort)?.containerPort;
}
