/** Every inspection command with working arguments, for tests that apply to all of them. */

/** Kind of input that a command takes. */
export type Target = 'state' | 'database' | 'log' | 'segment' | 'snap';

export interface InspectCase {
  /** Command-line arguments. `PATH` stands for the input, and `OUT` for a path that does not exist. */
  args: readonly string[];
  /**
   * `state`: any input with keys; `database`: any bbolt file; `log`: a directory with a WAL; `segment`: a WAL segment;
   * `snap`: a raft snapshot.
   */
  on: Target;
}

const on = (target: Target, ...lines: string[]): InspectCase[] =>
  lines.map((line) => ({ on: target, args: line.split(' ').map((word) => (word === "''" ? '' : word)) }));

export const INSPECT_CASES: readonly InspectCase[] = [
  ...on(
    'state',
    "kv get PATH '' --prefix",
    "kv get PATH '' --prefix -w json",
    "kv get PATH '' --prefix --sort-by=modify --order=descend --limit=5 -w fields",
    'kv ls PATH',
    'kv ls PATH -w json',
    "kv history PATH '' --prefix --diff",
    'kv events PATH -w jsonl',
    'lease ls PATH',
    'auth ls PATH --show-secrets',
    'member ls PATH -w table',
    'alarm ls PATH',
    'meta ls PATH',
    'du PATH',
    'du PATH -w json',
    'diff PATH PATH',
    'compare PATH PATH',
    'k8s get PATH',
    'k8s get PATH pod web-1 -n default -o yaml',
    'k8s get PATH -w jsonl',
    'k8s extract PATH -o OUT',
    'k8s deleted PATH',
    'k8s diff PATH PATH',
    'upgrade check PATH --to 3.7',
  ),
  ...on(
    'database',
    'db info PATH',
    'db buckets PATH',
    'db page PATH --all',
    'db page PATH 3 --explain',
    'db pages PATH',
    'db iterate-bucket PATH key --decode',
    'db hash PATH',
  ),
  ...on(
    'log',
    'wal dump PATH',
    'wal dump PATH --raw',
    'wal dump PATH -w jsonl',
    'wal ls PATH',
    'verify PATH --layers WAL',
  ),
  ...on('segment', 'wal dump PATH --raw'),
  ...on('snap', 'snap dump PATH', 'snap dump PATH -w json'),
];
