/** Generates docs/login-types.md from the presets. */

import { maxChecks } from '../src/core/ports/login-job.ts';
import { changePresets, isAppType } from '../src/core/presets/changes.ts';
import { type Lockout, loginPresets, loginTypes } from '../src/core/presets/presets.ts';
import { count } from '../src/core/text.ts';

function describeTest(isTested: boolean | undefined): string {
  return isTested ? 'tested' : '**untested**';
}

function describeLockout({ attempts, durationMs }: Lockout): string {
  return `${attempts === undefined ? 'Each refused login locks' : `${attempts} refused logins can lock`} the account for ${durationMs < 60_000 ? count(durationMs / 1000, 'second') : count(durationMs / 60_000, 'minute')}.`;
}

function noteRows(): readonly string[] {
  const notes = loginTypes.flatMap((type) => {
    const { lockout, note } = loginPresets[type];
    const text = [lockout && describeLockout(lockout), note].filter(Boolean).join(' ');
    return text === '' ? [] : { type, text };
  });
  return [...Map.groupBy(notes, ({ text }) => text)].map(
    ([text, group]) => `| ${group.map(({ type }) => `\`${type}\``).join(', ')} | ${text} |`,
  );
}

export function loginTypesPage(): string {
  const rows = loginTypes.map((type) => {
    const { title, user = 'required', isTested } = loginPresets[type];
    const change = isAppType(type) ? describeTest(changePresets[type].isTested) : '';
    return `| \`${type}\` | ${title} | ${user} | ${describeTest(isTested)} | ${change} |`;
  });
  return `# Login types

These are the types for \`worker.checks\`, which can have ${maxChecks} items. Some can also [change the value](issuers.md#app-passwords-and-client-secrets).
An *untested* type has never met its real server, and follows the product's source or documentation.

| Type | Value | \`user\` | Check | Change |
|---|---|---|---|---|
${rows.join('\n')}

## Limits
A response that a type doesn't list means that the check can't tell. So does an error that names a disabled account, a second factor or another client
authentication method. **But some servers answer a right value exactly as they do a wrong one,** and it is then reported as refused.
[Results](login-checks.md#results) says when a refusal counts.

| Type | Note |
|---|---|
${noteRows().join('\n')}

## Other apps
Use the type \`http\`. By default, it sends \`GET\` with Basic authentication, or with a bearer token if there is no \`user\`. Status 200 means
accepted, 401 means refused, and any other response is unknown. These fields change that, and also override a preset's:

\`\`\`yaml
- path: home/wiki
  key: api-key
  type: http
  url: https://wiki.example.org
  request: { path: /api/me, headers: { X-Api-Key: $value } }   # also: method, auth, json, form
  accepted: [{ status: 200, json: { account.active: true } }]
  refused: [{ status: 401 }, { status: 403 }]
\`\`\`

\`$value\` and \`$user\` each replace a whole header or field. Redirects aren't followed.
`;
}
