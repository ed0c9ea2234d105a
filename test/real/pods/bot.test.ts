/** Tests the bot, installed from its chart, against apps in real pods. One file runs all scenarios, so they overlap. */

import { describe } from 'vitest';
import { isFullRun } from '../../support/sample.ts';
import { bootstrapSecrets } from './bootstrap-secrets.ts';
import { database } from './database.ts';
import { evidence, neverReadyApps } from './evidence.ts';
import { failingApps } from './failing-apps.ts';
import {
  emptyVault,
  firstValuesByCommand,
  firstValuesByPage,
  movingApp,
  slowDatabase,
} from './first-values.ts';
import { healthyApps } from './healthy-apps.ts';
import { movingHelmApp } from './helm-app.ts';
import { issuedKeys } from './issuers/keys.ts';
import { appliedPasswords } from './issuers/passwords.ts';
import { startIssuers } from './issuers/scenario.ts';
import { killedBots } from './killed-bots.ts';
import { loginChecks } from './logins/checks.ts';
import { passwordFiles } from './logins/password-files.ts';
import { replacedPasswords } from './logins/replace.ts';
import { startLogins } from './logins/scenario.ts';
import { references } from './references.ts';
import { reinstalledBot } from './reinstalled-bot.ts';
import { rollbacks } from './rollbacks.ts';
import { useBot } from './scenario.ts';
import { sealedVault } from './sealed-vault.ts';
import { selfHeal } from './self-heal.ts';
import { scheduledRotations, scriptedRotations } from './unattended.ts';

useBot(startIssuers, startLogins);

describe.concurrent('on real pods', () => {
  selfHeal();
  rollbacks();
  evidence();
  issuedKeys();
  appliedPasswords();
  database();
  firstValuesByCommand();
  healthyApps();
  failingApps();
  references();
  scriptedRotations();
});

describe.concurrent('on real pods, with login checks', () => {
  slowDatabase();
  loginChecks();
  passwordFiles();
  // Three apps that wait before anything has synced would look like an empty Vault.
  movingApp();
  replacedPasswords();
});

describe('on real pods, alone', () => {
  scheduledRotations();
  movingHelmApp();
  killedBots();
  // test/real/reinstall.test.ts always tests the admission policies after a reinstall.
  if (isFullRun) reinstalledBot();
});

describe.concurrent('on real pods, reconfigured', () => {
  neverReadyApps();
  firstValuesByPage();
});

describe('on real pods, last', () => {
  emptyVault();
  sealedVault();
  bootstrapSecrets();
});
