/** Measures the CPU time of synchronous work. Unlike elapsed time, it doesn't grow when the machine is busy. */
export function cpuMillisecondsOf(work: () => void): number {
  const before = process.threadCpuUsage();
  work();
  const { user, system } = process.threadCpuUsage(before);
  return (user + system) / 1000;
}
