/** Takes the place of the cluster's DNS and of kube-proxy, so that pods can reach a Service by its name. */

import { execFile } from 'node:child_process';
import { createSocket, type RemoteInfo } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { promisify } from 'node:util';
import type { Api } from '../api.ts';
import { podNetwork } from './isolate.ts';

interface Service {
  readonly metadata: { readonly namespace: string; readonly name: string };
  readonly spec: {
    readonly clusterIP: string;
    readonly selector?: Readonly<Record<string, string>>;
    readonly ports: readonly { readonly port: number; readonly targetPort: number | string }[];
  };
}

interface ServingPod {
  readonly spec: { readonly containers: readonly { ports?: { name?: string; containerPort: number }[] }[] };
  readonly status: { readonly podIP: string; readonly conditions?: { type: string; status: string }[] };
}

/** Serves the Services that exist now and have a selector, until the process ends. */
export async function serveServices(api: Api): Promise<void> {
  const all: readonly Service[] = (await api.need('GET', '/api/v1/services')).items;
  const services = all.filter(({ spec }) => spec.selector !== undefined);
  await Promise.all(services.filter((each) => !isHeadless(each)).map((each) => forward(api, each)));
  const dns = createSocket('udp4').on('message', (query, from) => void respond(query, from));
  async function respond(query: Buffer, { address, port }: RemoteInfo): Promise<void> {
    const { name, isForAddress, end } = readQuestion(query);
    const service = services.find(
      ({ metadata }) => name === `${metadata.name}.${metadata.namespace}.svc.cluster.local`,
    );
    const found = service && isForAddress ? await addressOf(api, service) : undefined;
    dns.send(answerTo(query.subarray(0, end), service !== undefined, found), port, address);
  }
  await once(dns.bind(53, podNetwork.gateway).unref(), 'listening');
}

function isHeadless({ spec }: Service): boolean {
  return spec.clusterIP === 'None';
}

async function addressOf(api: Api, service: Service): Promise<string | undefined> {
  return isHeadless(service) ? (await readyPod(api, service))?.status.podIP : service.spec.clusterIP;
}

async function readyPod(api: Api, { metadata, spec }: Service): Promise<ServingPod | undefined> {
  const labelSelector = Object.entries(spec.selector ?? {})
    .map((label) => label.join('='))
    .join();
  const path = `/api/v1/namespaces/${metadata.namespace}/pods?labelSelector=${encodeURIComponent(labelSelector)}`;
  const pods: readonly ServingPod[] = (await api.need('GET', path).catch(() => ({ items: [] }))).items;
  return pods.find(({ status }) =>
    status.conditions?.some((each) => each.type === 'Ready' && each.status === 'True'),
  );
}

async function forward(api: Api, service: Service): Promise<void> {
  const { clusterIP, ports } = service.spec;
  await promisify(execFile)('ip', ['address', 'replace', `${clusterIP}/32`, 'dev', 'lo']);
  for (const { port, targetPort } of ports) {
    const pass = async (client: Socket): Promise<void> => {
      client.on('error', () => undefined);
      const pod = await readyPod(api, service);
      const named = pod?.spec.containers
        .flatMap((each) => each.ports ?? [])
        .find(({ name }) => name === targetPort);
      if (pod === undefined) client.resetAndDestroy();
      else
        pipeline(
          client,
          connect(named?.containerPort ?? Number(targetPort), pod.status.podIP),
          client,
          () => undefined,
        );
    };
    const server = createServer((client) => void pass(client));
    await once(server.listen(port, clusterIP).unref(), 'listening');
  }
}

/** RFC 1035, section 4.1. */
const headerBytes = 12;

function readQuestion(query: Buffer): { name: string; isForAddress: boolean; end: number } {
  const labels: string[] = [];
  let at = headerBytes;
  for (let length = query[at]; length; length = query[at]) {
    labels.push(query.toString('ascii', at + 1, at + 1 + length));
    at += length + 1;
  }
  return {
    name: labels.join('.').toLowerCase(),
    isForAddress: query.readUInt16BE(at + 1) === 1,
    end: at + 5,
  };
}

function answerTo(question: Buffer, exists: boolean, address: string | undefined): Buffer {
  const flags = [0x85, exists ? 0x80 : 0x83];
  const counts = [0, 1, 0, Number(address !== undefined), 0, 0, 0, 0];
  // The question's name, type A, class IN, and a lifetime of zero.
  const record = address
    ? [0xc0, headerBytes, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...address.split('.').map(Number)]
    : [];
  return Buffer.from([
    ...question.subarray(0, 2),
    ...flags,
    ...counts,
    ...question.subarray(headerBytes),
    ...record,
  ]);
}
