/** Describes where the Helm chart comes from, and the values that it is installed with. */

import type { ClusterSurvey } from '../../core/ports/survey.ts';
import { isOlder } from '../../core/versions.ts';
import { isRecord, type PlainMap } from '../../repository/yaml.ts';
import { releaseName } from '../../setup/release.ts';
import type { NewFile } from './checkout.ts';
import { compactStyle } from './compact-yaml.ts';

export interface Chart {
  /** `oci://ghcr.io/owner/charts/chatelaine`, or a Git repository URL if no chart has been published. */
  readonly url: string;
  readonly version: string;
  /** For a chart from Git, the image that the user has built: `registry.example.org/chatelaine:0.1.0`. */
  readonly image?: string | undefined;
  /** For a chart from Git, the commit or tag that the image was built from. Absent if the user didn't name one. */
  readonly revision?: string | undefined;
  /** The version of the source-controller that fetches the chart, if Flux installs it and the version is known. */
  readonly sourceController?: string | undefined;
  /** The values that adapt the chart to the Kubernetes distribution. */
  readonly platform?: PlainMap;
  /** The certificates of Vault's private CA, as PEM. */
  readonly vaultCa?: string | undefined;
}

/** The chart, configuration and Secret to install at a site. */
export interface Release {
  readonly chart: Chart;
  readonly configuration: PlainMap;
  /** The encrypted Secret, if one needs to be written. */
  readonly secret?: NewFile | undefined;
}

/** The chart's directory in Chatelaine's own repository. */
export const chartPath = 'manifests/chart';

export function isPublished({ url }: Pick<Chart, 'url'>): boolean {
  return url.startsWith('oci://');
}

export function isCommit(revision: string): boolean {
  return /^[0-9a-f]{40}$/.test(revision);
}

/** Whether Flux is known to be older than 2.MINOR. */
export function isFluxBefore(minor: number, { sourceController }: Chart): boolean {
  return sourceController !== undefined && isOlder(sourceController, `1.${minor}.0`);
}

/** Whether the chart has a signature that this Flux would reject, because it doesn't know the format of cosign 3. */
export function skipsVerification(chart: Chart): boolean {
  return isFluxBefore(8, chart) && 'verify' in signatureVerification(chart);
}

function gitReference({ revision }: Chart): object {
  if (revision === undefined) return { branch: 'main' };
  return isCommit(revision) ? { commit: revision } : { tag: revision };
}

/** Returns the Flux source for the chart, and the HelmRelease fields that reference it. */
export function chartSource(chart: Chart, interval: unknown) {
  const { url, version } = chart;
  const kind = isPublished(chart) ? 'OCIRepository' : 'GitRepository';
  const mediaType = 'application/vnd.cncf.helm.chart.content.v1.tar+gzip';
  const verification = skipsVerification(chart) ? {} : signatureVerification(chart);
  const spec = isPublished(chart)
    ? {
        layerSelector: { mediaType, operation: 'copy' },
        ref: { tag: version },
        url,
        ...verification,
      }
    : { ignore: '/*\n!/manifests\n', ref: gitReference(chart), url };
  const fromFolder = {
    chart: `./${chartPath}`,
    reconcileStrategy: 'Revision',
    sourceRef: { kind, name: releaseName },
  };
  return {
    kind,
    purpose:
      'verify' in verification
        ? 'the chart source (verifying its signature requires Flux 2.8 or later)'
        : 'the chart source',
    manifest: {
      apiVersion: `source.toolkit.fluxcd.io/${isPublished(chart) && isFluxBefore(6, chart) ? 'v1beta2' : 'v1'}`,
      kind,
      metadata: { name: releaseName },
      spec: { interval, ...spec },
    },
    reference: isPublished(chart)
      ? { chartRef: { kind, name: releaseName } }
      : { chart: { spec: fromFolder } },
  };
}

export function chartValues({ chart, configuration }: Release) {
  // The chart adds the `worker` section to the configuration when it installs the worker.
  const { worker, slack, ...config } = configuration;
  return {
    config: compactStyle(config),
    // Flux and Argo CD may drop a null before Helm sees it.
    ...(slack === null && { slack: { enabled: false } }),
    ...(isRecord(worker) && { worker: compactStyle({ enabled: true, ...worker }) }),
    ...imageValue(chart),
    ...chart.platform,
    ...(chart.vaultCa !== undefined && { vaultCa: chart.vaultCa }),
  };
}

export function platformValues({ apiServerPort, assignsUserIds }: ClusterSurvey): PlainMap {
  return {
    // Without a port, Helm looks it up, and fails if it has no permission to. 6443 is the chart's default.
    networkPolicy: { apiServerPort: typeof apiServerPort === 'number' ? apiServerPort : 6443 },
    ...(assignsUserIds === true && { fixedUserIds: false }),
  };
}

/** A published chart already specifies its image, so only a chart from Git needs this value. */
function imageValue({ image }: Chart): object {
  if (image === undefined) return {};
  const colon = image.lastIndexOf(':');
  return { image: { repository: image.slice(0, colon), tag: image.slice(colon + 1) } };
}

/**
 * Returns the fields that make Flux verify the chart's signature. A chart at `ghcr.io/OWNER/charts/chatelaine` must
 * be signed by the release workflow of the GitHub repository `OWNER/chatelaine`. For any other URL the signer is
 * unknown, so nothing is verified.
 */
function signatureVerification({ url }: Chart): object {
  const owner = /^oci:\/\/ghcr\.io\/([A-Za-z0-9-]{1,39})\/charts\/chatelaine$/.exec(url)?.[1];
  if (owner === undefined) return {};
  // The owner is matched case-insensitively: the registry URL is lowercase, but the signing certificate capitalises
  // the name as GitHub does.
  const subject = String.raw`^https://github\.com/(?i:${owner}/chatelaine)/\.github/workflows/release\.yaml@refs/tags/v.+$`;
  const issuer = String.raw`^https://token\.actions\.githubusercontent\.com$`;
  return { verify: { provider: 'cosign', matchOIDCIdentity: [{ issuer, subject }] } };
}
