/** Describes the commands that exist only in a terminal. */

import type { CommandSpec, FlagSpec } from './command-spec.ts';
import { configFlag, helpFlag, outputFlags } from './command-spec.ts';

export const playgroundSpec: CommandSpec = {
  name: 'playground',
  summary: 'Try the bot against simulated servers',
  details: [
    'Runs the real bot against simulated Slack, Vault, Kubernetes and Git servers, and serves a web page that works like Slack. Nothing leaves your machine. Requires git 2.38 or later.',
    'With --say or --git, prints the conversation instead of serving the page. It then exits with 1 if any step fails, is refused or can’t be verified.',
  ],
  flags: [
    { name: 'port', value: 'N', description: 'Port of the web page (default: 4400)' },
    { name: 'say', value: 'TEXT', description: 'Send a command or message to the bot. Can be repeated' },
    {
      name: 'git',
      value: 'ACTION',
      choices: ['show', 'approve', 'push', 'merge', 'close'],
      description:
        "Action to perform on a pull request: show, approve, push, merge or close. Can be repeated. By default, the user ada acts on the newest pull request. To change that, use the form 'merge #2 as sam'",
    },
    {
      name: 'as',
      value: 'NAME',
      choices: ['robin', 'ada', 'sam'],
      description:
        'User who sends the messages: robin (can rotate and add secrets in the media and home namespaces), ada (admin) or sam (read-only). Default: robin',
    },
    {
      name: 'clusters',
      value: 'N',
      description:
        'Number of clusters, up to 10 (default: 1). With 2, the clusters are named staging and production, and share the secret media/jellyfin',
    },
    {
      name: 'alone',
      description:
        'Simulate a homelab where robin is the only admin, so pull requests need no second approver',
    },
    {
      name: 'deployer',
      value: 'NAME',
      choices: ['flux', 'argocd'],
      description:
        'Tool that deploys the repository, either flux (with SOPS) or argocd (without SOPS). Default: flux',
    },
    {
      name: 'real',
      description: 'Use real servers for everything except Slack. Requires a clone of the repository and Go',
    },
    {
      name: 'transcript',
      value: 'FILE',
      description: 'Record every request that the simulated servers receive, as JSON Lines',
    },
    helpFlag,
  ],
  examples: [
    'chatelaine playground',
    "chatelaine playground --say '/secret rotate media/sonarr SONARR_API_KEY'",
  ],
};

const initFlags: readonly FlagSpec[] = [
  {
    name: 'repository',
    value: 'DIRECTORY',
    description: 'Clone of the cluster repository (default: the current directory)',
  },
  { name: 'kubeconfig', value: 'FILE', description: 'Kubeconfig (default: $KUBECONFIG, or ~/.kube/config)' },
  { name: 'context', value: 'NAME', description: 'Kubeconfig context (default: the current context)' },
  { name: 'answers', value: 'FILE', description: 'Read answers from a YAML file. See docs/install.md' },
  {
    name: 'yes',
    description: 'Don’t prompt. Use default values for any answers that aren’t in the --answers file',
  },
  helpFlag,
];

export const initSpec: CommandSpec = {
  name: 'init',
  summary: 'Generate the manifests that install the bot',
  details: [
    'Inspects your cluster, prompts for anything that it can’t detect, and writes the manifests after you confirm. Run it in a clone of the repository that Flux or Argo CD applies, then run `chatelaine init vault`. Exits with 1 if the installation is incomplete.',
  ],
  flags: initFlags,
  examples: ['chatelaine init', 'chatelaine init --yes --answers answers.yaml'],
};

export const initClusterSpec: CommandSpec = {
  name: 'init cluster',
  summary: 'Generate the manifest that adds a remote cluster',
  details: [
    'Writes a HelmRelease or an Argo CD Application that creates the bot’s ServiceAccount, RBAC and admission policy in another cluster, then prints the remaining steps. It doesn’t connect to any cluster or write any credentials. See docs/clusters.md.',
  ],
  arguments: [
    {
      name: 'NAME',
      description: 'Cluster name: up to 32 lowercase letters, digits and hyphens',
      required: true,
    },
  ],
  flags: [
    { name: 'server', value: 'URL', description: 'HTTPS URL of the cluster’s API server' },
    {
      name: 'directory',
      value: 'DIRECTORY',
      description: 'Where to write the manifest, relative to the repository root',
    },
    ...initFlags.filter(({ name }) => name !== 'kubeconfig' && name !== 'context'),
  ],
  examples: ['chatelaine init cluster staging --server https://staging.example.org:6443'],
};

export const shells = ['bash', 'zsh', 'fish'] as const;

export const terminalCommands: readonly CommandSpec[] = [
  playgroundSpec,
  initSpec,
  {
    name: 'init vault',
    summary: 'Create the bot’s Vault policy and role',
    details: [
      'Prints the commands that set up Vault for the bot. If VAULT_ADDR and VAULT_TOKEN (or BAO_ADDR and BAO_TOKEN) are set, it also shows the changes, and applies them after you confirm.',
    ],
    flags: initFlags,
    examples: ['chatelaine init vault'],
  },
  initClusterSpec,
  {
    name: 'doctor',
    summary: 'Check the installation and suggest fixes',
    details: [
      'You can run it even if the bot isn’t running or its configuration is invalid. Exits with 1 if it finds an error, and with 3 if it finds only warnings.',
    ],
    flags: [
      { name: 'all', description: 'Also list the checks that passed' },
      configFlag,
      ...outputFlags,
      helpFlag,
    ],
    examples: ['chatelaine doctor --config chatelaine.yaml'],
  },
  {
    name: 'migrate',
    summary: 'Migrate data stored by an older release',
    details: [
      'Older releases didn’t sign the records that they stored in the cluster, such as freezes. This command shows each unsigned record, and asks whether to sign or delete it. Nothing changes until you confirm at the end. Run it in a bot pod, because it requires the bot’s signing key. See docs/upgrading.md.',
    ],
    flags: [
      { name: 'dry-run', description: 'Show the records without changing anything' },
      configFlag,
      helpFlag,
    ],
    examples: ['chatelaine migrate --dry-run'],
  },
  {
    name: 'mcp',
    summary: 'Run an MCP server for coding agents',
    details: [
      'Makes the commands available as Model Context Protocol tools over standard input and output. See docs/agents.md.',
    ],
    flags: [configFlag, helpFlag],
  },
  {
    name: 'completion',
    summary: 'Print a shell completion script',
    arguments: [{ name: 'SHELL', description: 'bash, zsh or fish', required: true, choices: shells }],
    flags: [helpFlag],
    examples: [
      'eval "$(chatelaine completion bash)"   # in ~/.bashrc',
      'eval "$(chatelaine completion zsh)"    # in ~/.zshrc, after compinit',
      'chatelaine completion fish > ~/.config/fish/completions/chatelaine.fish',
    ],
  },
  { name: 'version', summary: 'Print the version', flags: [...outputFlags, helpFlag] },
];
