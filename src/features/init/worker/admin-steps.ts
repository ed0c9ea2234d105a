/** Writes the commands that create each issuer's admin login, with the least privilege, and its Secret. */

import type { Call } from '../../../core/async/call.ts';
import type { IssuerType } from '../../../core/ports/issuer-types.ts';
import type { SecretCreator } from '../../../core/ports/survey.ts';
import { quoteForShell } from '../../../interfaces/terminal/shell-commands.ts';
import type { IssuerSection } from '../../../setup/config/schema/issuers.ts';
import type { Configuration } from '../../../setup/config/schema/schema.ts';
import type { KeyFinding } from '../discovery/finding.ts';
import type { WorkerChoice } from './offer.ts';

/** The name of the login that the commands create. */
const admin = 'chatelaine';

interface Server {
  readonly issuer: IssuerSection;
  /** The start of the command that creates the admin Secret. */
  readonly createSecret: string;
  readonly isBitnami: boolean;
}

/** Returns a step for each admin Secret that doesn't exist yet, and for each admin login that needs a further permission. */
export async function adminSteps(
  worker: Configuration['worker'],
  { added, findings }: WorkerChoice,
  secrets: SecretCreator | undefined,
  call: Call,
): Promise<readonly string[]> {
  if (worker === undefined) return [];
  const { namespace, issuers = [] } = worker;
  const steps = issuers.map(async (issuer) => {
    const { name, secretName } = issuer;
    if (secretName === undefined) return [];
    const users = added.find((each) => each.name === name)?.entries.flatMap(({ user }) => user ?? []) ?? [];
    const createSecret = `kubectl create secret generic -n ${namespace} ${secretName}`;
    const server = { issuer, createSecret, isBitnami: runsBitnami(issuer, findings) };
    const state = await secrets?.probe({ namespace, name: secretName }, call);
    const isNew = users.length === issuer.entries.length;
    if (state === 'free' || (isNew && state !== 'exists')) return [creationStep(server)];
    return issuer.type === 'postgresql' && users.length > 0 ? [grantStep(server, users)] : [];
  });
  return (await Promise.all(steps)).flat();
}

function runsBitnami({ url, type }: IssuerSection, findings: readonly KeyFinding[]): boolean {
  const host = URL.parse(url ?? '')?.host;
  return findings
    .filter(({ check }) => URL.parse(check?.url ?? '')?.host === host)
    .flatMap(({ evidence }) => evidence)
    .some((each) => each.code === 'image' && new RegExp(`bitnami\\w*/${type}`).test(each.image));
}

function creationStep(server: Server): string {
  const { name, type } = server.issuer;
  const [instruction, ...commands] = (recipes[type] ?? byHand)(server);
  return [
    `Once the chart is deployed, give the issuer ${name} its admin login. ${instruction}`,
    ...commands,
  ].join('\n');
}

function grantStep(server: Server, users: readonly string[]): string {
  return [
    `On PostgreSQL 16 or later, let the admin login of the issuer ${server.issuer.name} change the new users. If its name isn’t ${admin}, correct that:`,
    `printf '%s\\n' ${grantStatement(users)} | ${psql(server)}`,
  ].join('\n');
}

/**
 * PostgreSQL 16 and later need this grant. Threat: the names come from a team's variables. So they are quoted for SQL
 * and for the shell, only an unprivileged login is granted, and the admin gets none of its permissions.
 */
function grantStatement(users: readonly string[]): string {
  const names = users.map((user) => `'${user.replaceAll("'", "''")}'`).join(', ');
  const grant = `format($$GRANT %I TO ${admin} WITH ADMIN TRUE, SET FALSE, INHERIT FALSE$$, rolname)`;
  const isPlain = 'rolcanlogin AND NOT (rolsuper OR rolcreaterole OR rolreplication OR rolbypassrls)';
  const isNeeded = 'current_setting($$server_version_num$$)::int >= 160000';
  const query = `SELECT ${grant} FROM pg_roles WHERE rolname IN (${names}) AND ${isPlain} AND ${isNeeded}`;
  return quoteForShell(`${query} \\gexec`);
}

/** An instruction, followed by the lines of a shell command. No credential becomes the argument of a program. */
type Recipe = (server: Server) => readonly string[];

const recipes: Partial<Readonly<Record<IssuerType, Recipe>>> = {
  postgresql: (server) =>
    databaseLogin(server, psql(server), [
      `'SET log_statement = none;'`,
      `"CREATE ROLE ${admin} LOGIN CREATEROLE NOINHERIT PASSWORD '$password';"`,
      grantStatement(server.issuer.entries.map(({ identity }) => identity)),
    ]),
  mariadb: (server) =>
    databaseLogin(server, mariadb(server), [
      `"CREATE USER ${admin} IDENTIFIED BY '$password';"`,
      `'GRANT CREATE USER ON *.* TO ${admin};'`,
      `'GRANT SELECT (Host, User) ON mysql.user TO ${admin};'`,
    ]),
  garage(server) {
    const scope = 'ListKeys,GetKeyInfo,CreateKey,UpdateKey,DeleteKey,AllowBucketKey,AddBucketAlias';
    const exec = execInServer(server);
    return [
      exec === undefined ? 'Run this where `garage` can reach the server:' : 'Run:',
      `${server.createSecret} --dry-run=server &&`,
      `token=$(${exec === undefined ? '' : `${exec} /`}garage admin-token create --quiet --scope ${scope} ${admin}) &&`,
      `printf %s "$token" | ${server.createSecret} --from-file=token=/dev/stdin`,
    ];
  },
};

function databaseLogin({ createSecret }: Server, client: string, statements: readonly string[]): string[] {
  return [
    'Run:',
    // The login can only be created once, so this first makes sure that its Secret can be.
    `${createSecret} --dry-run=server &&`,
    'password=$(openssl rand -hex 24) &&',
    `printf '%s\\n' ${statements.join(' ')} |`,
    `${client} &&`,
    `printf %s "$password" | ${createSecret} --from-literal=username=${admin} --from-file=password=/dev/stdin`,
  ];
}

/** Bitnami's chart sets POSTGRES_POSTGRES_PASSWORD only if POSTGRES_PASSWORD belongs to another user. */
const bitnamiPassword = `\${POSTGRES_POSTGRES_PASSWORD:-$(cat "$POSTGRES_POSTGRES_PASSWORD_FILE" 2>/dev/null || printf %s "${variableOrFile('POSTGRES_PASSWORD')}")}`;

/** Logs in as the superuser: with the variables that the server's own image has, or else with a prompt. */
function psql(server: Server): string {
  const flags = '-d postgres -1 -v ON_ERROR_STOP=1 -f -';
  const exec = execInServer(server);
  if (exec === undefined) return `psql ${hostFlags(server, '-p')} -U postgres ${flags}`;
  const login = server.isBitnami
    ? `PGPASSWORD=${bitnamiPassword} psql -U postgres`
    : 'PGPASSWORD=$POSTGRES_PASSWORD psql -U "${POSTGRES_USER:-postgres}"';
  return `${exec} sh -c '${login} ${flags}'`;
}

function mariadb(server: Server): string {
  const exec = execInServer(server);
  if (exec === undefined) return `mariadb ${hostFlags(server, '-P')} -u root -p`;
  const password = `\${MYSQL_ROOT_PASSWORD:-${variableOrFile('MARIADB_ROOT_PASSWORD')}}`;
  return `${exec} sh -c 'MYSQL_PWD=${password} mariadb -u root'`;
}

function variableOrFile(name: string): string {
  return `\${${name}:-$(cat "$${name}_FILE")}`;
}

function hostFlags({ issuer }: Server, portFlag: string): string {
  const { hostname = '', port = '' } = URL.parse(issuer.url ?? '') ?? {};
  return `-h ${quoteForShell(hostname)}${port === '' ? '' : ` ${portFlag} ${port}`}`;
}

/** Undefined unless the URL names a Service. */
function execInServer({ issuer }: Server): string | undefined {
  const host = URL.parse(issuer.url ?? '')?.hostname ?? '';
  const [, name, namespace] = /^([a-z0-9-]+)\.([a-z0-9-]+)\.svc(?:\.|$)/.exec(host) ?? [];
  return name === undefined ? undefined : `kubectl exec -i -n ${namespace} svc/${name} --`;
}

/** The credentials that are created in a web interface, with the keys of their Secret. */
const handMade: Partial<Readonly<Record<IssuerType, readonly [what: string, ...keys: string[]]>>> = {
  'aws-iam': [
    'an IAM user that can only list, create, update and delete the access keys of the entries’ users',
    'access-key-id',
    'secret-access-key',
  ],
  cloudflare: ['an API token that can only edit API tokens', 'token'],
  'keycloak-oidc': [
    'a client whose service account only has the role manage-clients. Its ID is the username',
    'username',
    'password',
  ],
  'authentik-oidc': ['an API token for a service account that can only view and change providers', 'token'],
  'pocket-id-oidc': ['an API key', 'token'],
  gitea: ['a dedicated admin', 'username', 'password'],
  forgejo: ['a dedicated admin', 'username', 'password'],
  rabbitmq: ['a user with the tag administrator, and no access to a virtual host', 'username', 'password'],
};

function byHand({ issuer, createSecret }: Server): readonly string[] {
  const [what, ...keys] = handMade[issuer.type] ?? [];
  if (what === undefined)
    return ['Put each key that it needs in a file, and run:', `${createSecret} --from-file=FILE`];
  return [
    `Create ${what}. Then run this, type ${keys.map((key) => `${key}=VALUE`).join(' and ')} on ${keys.length > 1 ? 'separate lines' : 'a line'}, and press Ctrl-D. Your input isn’t shown:`,
    `bash -c 'trap "stty echo" EXIT; stty -echo; ${createSecret} --from-env-file=/dev/stdin'`,
  ];
}
