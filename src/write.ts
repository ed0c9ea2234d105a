/** The entry point of `chatelaine write`. It is bundled apart from the bot, because it reads values. Only the CLI loads it. */

export { runWrite } from './app/write/write.ts';
