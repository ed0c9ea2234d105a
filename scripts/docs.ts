/** `npm run docs`: writes the documentation and schema files that are generated from the source. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { chartSchema } from './describe-chart.ts';
import { commandsPage } from './describe-commands.ts';
import { configurationPage, configurationSchema, exampleConfiguration } from './describe-configuration.ts';
import { findingsPage, gatePage } from './describe-gate.ts';
import { internalLimitsPage, limitsPage } from './describe-limits.ts';
import { loginTypesPage } from './describe-login-types.ts';
import { metricsPage } from './describe-metrics.ts';
import { resultPage, resultSchema } from './describe-result.ts';
import { todoPage } from './describe-todo.ts';
import { stampedManifests } from './stamp-version.ts';

/** Returns the generated files by path. A test checks that the committed copies are up to date. */
export function documents(): Readonly<Record<string, string>> {
  return {
    'docs/commands.md': commandsPage(),
    'docs/configuration.md': configurationPage(),
    'docs/json-output.md': resultPage(),
    'docs/reference/result.schema.json': `${JSON.stringify(resultSchema(), undefined, 2)}\n`,
    'docs/limits.md': limitsPage(),
    'docs/login-types.md': loginTypesPage(),
    'docs/metrics.md': metricsPage(),
    'docs/todo-items.md': todoPage(),
    'docs/reference/chatelaine.example.yaml': exampleConfiguration(),
    'docs/reference/chatelaine.schema.json': `${JSON.stringify(configurationSchema(), undefined, 2)}\n`,
    'manifests/chart/values.schema.json': `${JSON.stringify(chartSchema(), undefined, 2)}\n`,
    'docs/findings.md': findingsPage(),
    'src/LIMITS.md': internalLimitsPage(),
    'src/workflows/gate/RULES.md': gatePage(),
    ...stampedManifests(),
  };
}

if (import.meta.main) {
  for (const [path, text] of Object.entries(documents())) {
    const file = join(import.meta.dirname, '..', path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
    console.log(`wrote ${path}`);
  }
}
