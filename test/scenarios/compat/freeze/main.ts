/* `npm run freeze -- NAME [DIRECTORY]` records the interfaces and stored data of the current code as a release. */

import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setControllerRunning } from '../../../../playground/kubernetes/external-secrets/deployment.ts';
import { people } from '../../../../playground/slack/seed.ts';
import { type Bundle, buildBundle } from '../../../support/bundle.ts';
import { recordOutcomes } from '../outcomes/record.ts';
import { frozenShapes, sampleClusters } from '../support/clusters-scenario.ts';
import { eventually, Installation } from '../support/installation.ts';
import type { JsonSchema } from '../support/json-schema.ts';
import { roleOf } from '../support/leases.ts';
import { describeMetrics } from '../support/metrics.ts';
import { addNewApps, moveAppIn } from '../support/new-apps.ts';
import { locksByOperation, namesWritten, recordLeases } from '../support/observations.ts';
import { collectRecordFormats, listOperations, unsampledFormats, version } from '../support/product.ts';
import {
  type ClustersSample,
  type McpTool,
  newestRelease,
  readProjectFile,
  releasesDirectory,
  type Samples,
  type TerminalSample,
} from '../support/releases.ts';
import { finishWork, leaveWorkOpen, startWork } from '../support/scenario.ts';
import { sampleSharedDatabase } from '../support/shared-database.ts';
import { connectMcp, mcpResultFields, runInTerminal, stuckSecret } from '../support/terminal.ts';
import { sampleCommands } from './command-lines.ts';
import { saveSample } from './save.ts';
import * as stored from './stored.ts';

const terminalLines = [
  'secret list --config CONFIG --output json',
  'secret status home/paperless --config=CONFIG --output=json',
  'vault status --output json',
  'secret rotate home/home-assistant recorder-key --output json',
  `secret rotate ${stuckSecret} api-key --output json`,
  'secret sync media/sonarr --output json',
  'secret status nowhere/nothing --output json',
  'secret list --no-such-flag --output json',
  'doctor --help --output text',
  'init vault --repository . --kubeconfig file --context name --answers file --yes --help',
  'try --kubeconfig file --context name --help',
  '--version',
];

const protocolVersion = '2025-06-18';

/** Its configuration files and signing keys are carried over. */
const previous = newestRelease();

const { keys } = previous.read('about');

const [name, parent = releasesDirectory] = process.argv.slice(2);
if (name === undefined || !/^\w[\w.-]*$/.test(name)) fail('Usage: npm run freeze -- NAME [DIRECTORY]');
const target = resolve(parent, name);
if (existsSync(target)) fail(`${target} already exists. A release is frozen only once.`);

const draft = mkdtempSync(join(tmpdir(), 'chatelaine-freeze-'));
const bundle = await buildBundle();
try {
  freezeFiles();
  await freezeStoredData(bundle, await freezeClusters());
  save('stored/shared-databases', await sampleSharedDatabase(keys));
  await freezeTerminal(bundle);
  save('outcomes', await recordOutcomes(bundle));
  cpSync(draft, target, { recursive: true });
  console.log(`Wrote ${target}`);
} finally {
  rmSync(draft, { recursive: true });
  await bundle.remove();
}

function fail(message: string): never {
  console.error(message);
  process.exit(2);
}

function freezeFiles(): void {
  for (const directory of ['configuration', 'chart'])
    cpSync(join(previous.directory, directory), join(draft, directory), { recursive: true });
  writeFileSync(join(draft, 'chart/values.yaml'), readProjectFile('manifests/chart/values.yaml'));
  const readSchema = (path: string): JsonSchema => JSON.parse(readProjectFile(path)) as JsonSchema;
  save('chart/values.schema', readSchema('manifests/chart/values.schema.json'));
  save('configuration/schema', readSchema('docs/reference/chatelaine.schema.json'));
  save('commands', sampleCommands());
  save(
    'shortcuts',
    readProjectFile('manifests/slack/app-manifest.yaml').match(/(?<=callback_id: )\w+/g) ?? [],
  );
  save('steps', Object.fromEntries([...listOperations()].map(([kind, { steps }]) => [kind, steps])));
}

/** `withClusters` has the kinds of operations that `freezeClusters` has covered. */
async function freezeStoredData(program: Bundle, withClusters: readonly string[]): Promise<void> {
  const { formats, stop } = collectRecordFormats();
  const installation = await Installation.open(previous);
  try {
    const { world } = installation;
    const leases = recordLeases(installation);
    const base = await world.gitHost.tree('main');
    await installation.startBot({ skipLongWaits: true });
    save('stored/link', await startWork(installation));
    // The newest release has no leak records, so this isn't part of the scenario that it must be able to read.
    await installation.run('/secret leaked network/envoy-gateway --confirm', people.admin);
    const isStored = (role: string): boolean => installation.leases().some((lease) => roleOf(lease) === role);
    await addNewApps(installation);
    await moveAppIn(installation);
    setControllerRunning(world.kubernetes, false);
    for (const role of formats.keys().filter((each) => !unsampledFormats().has(each)))
      await eventually(`the scenario to store a ${role} record`, () => isStored(role));
    save('about', { version, frozenAt: new Date().toISOString(), keys });
    save('stored/leases', stored.sampleLeases(installation));
    const metadata = stored.sampleMetadata(installation);
    save('stored/messages', stored.sampleMessages(installation));
    save('stored/pull-requests', await stored.samplePullRequests(installation, base.files));

    setControllerRunning(world.kubernetes, true);
    await finishWork(installation);
    const locks = locksByOperation(leases);
    const used = new Map([...listOperations()].filter(([kind]) => locks[kind] !== undefined));
    const unused = [...listOperations().keys()].filter(
      (kind) => !used.has(kind) && !withClusters.includes(kind),
    );
    if (unused.length > 0) throw new Error(`Add these operations to the scenario: ${unused.join(', ')}`);
    save('locks', locks);
    save('names', namesWritten(installation, leases));
    save('metrics', describeMetrics(await installation.metrics()));

    // Terminals and agents sign their journals with their own keys.
    await runInTerminal(program, world, 'secret sync media/sonarr');
    const agent = await connectMcp(program, world, protocolVersion);
    await agent.callTool({ name: 'secret_sync', arguments: { target: 'media/sonarr' } });
    await agent.close();
    const journalFormat = formats.get('journal');
    const journal = leases.findLast((lease) => roleOf(lease) === 'journal');
    if (journalFormat === undefined || journal === undefined)
      throw new Error('the scenario stored no journal');
    save('stored/journals', stored.sampleJournals(leases, journalFormat, keys));
    const isTolerant = stored.ignoresUnknownFields(journal, journalFormat, keys);
    const schemasOf = (
      all: ReadonlyMap<string, { readonly schema: JsonSchema }>,
    ): Record<string, JsonSchema> =>
      Object.fromEntries(
        [...all].map(([id, { schema }]) => [id, isTolerant ? stored.allowingUnknownFields(schema) : schema]),
      );
    save('stored/record-schemas', schemasOf(formats));
    save('stored/state-schemas', schemasOf(used));

    const withOpenWork = await leaveWorkOpen(installation);
    save('stored/metadata', { ...metadata, ...stored.sampleMetadata(installation, withOpenWork) });
  } finally {
    stop();
    await installation.close();
  }
}

/** Returns the kinds of operations that the samples contain. */
async function freezeClusters(): Promise<readonly string[]> {
  const samples: Record<string, ClustersSample> = {};
  for (const shape of frozenShapes) samples[shape] = await sampleClusters(keys, shape);
  save('stored/clusters', samples);
  return Object.values(samples).flatMap(({ locks }) => Object.keys(locks));
}

async function freezeTerminal(program: Bundle): Promise<void> {
  const installation = await Installation.open(previous);
  try {
    const client = await connectMcp(program, installation.world, protocolVersion);
    const tools = (await client.listTools()).tools as readonly McpTool[];
    save('mcp', {
      protocolVersion,
      resultFields: await mcpResultFields(client),
      tools: tools.map(({ name, inputSchema, annotations }) => ({ name, inputSchema, annotations })),
    });
    await client.close();
    const samples: Record<string, TerminalSample> = {};
    for (const line of terminalLines) samples[line] = await runInTerminal(program, installation.world, line);
    save('terminal', samples);
  } finally {
    await installation.close();
  }
}

function save<Name extends keyof Samples>(sample: Name, content: Samples[Name]): void {
  saveSample(draft, sample, content);
}
