import { setFlagsFromString } from 'node:v8';

/*
 * Imported once the libraries are loaded: set before that, these flags slow the start by a third.
 * Ten thousand ExternalSecrets arrive as about 20 MB of JSON. By default, V8 answers
 * such a burst with large spaces for young objects, and keeps them. The bot mostly waits for others, so it trades a
 * little speed for half of the memory.
 */
setFlagsFromString('--optimize-for-size');
setFlagsFromString('--max-semi-space-size=2');
