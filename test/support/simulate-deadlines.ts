/** Puts the source's deadlines on simulated time in every test on mocks. */

import { simulateDeadlines } from './fast-clock.ts';

simulateDeadlines();
