/** YAML on which the specification and go-yaml disagree. `oracle/yaml` confirms each sample with real etcd. */

/** Texts that go-yaml accepts, each with the value of its key `name`. */
export const ACCEPTED_YAML: ReadonlyArray<readonly [text: string, name: string]> = [
  ['log-outputs: [\nstderr,\nstdout\n]\nname: a\n', 'a'],
  ['socket-options: {\n\t"reuse-port": false\n}\nname: a\n', 'a'],
  ['other:\n  list: [\n    "x",\n]\nname: a\n', 'a'],
  ['name: "a\\\nb\\\nc"\n', 'abc'],
  ["other: 'x,\ny'\nname: a\n", 'a'],
  ['name: "a"# comment\n', 'a'],
  ['name: a\r\nname: b\r\n', 'b'],
  ['name: a\n  \t\n', 'a'],
  ['name:\ta\t\n', 'a'],
  ['name: a\n---\n\t[\n', 'a'],
  ['name: e1\n', 'e1'],
  ['name: .\n', '.'],
  ['name: 1:30\n', '1:30'],
  ['name: 2026-01-01\n', '2026-01-01'],
];

/** Texts that go-yaml rejects, each with the line of the mistake. */
export const REJECTED_YAML: ReadonlyArray<readonly [text: string, line: number]> = [
  ['name: a\n\t\ndebug: false\n', 2],
  ['other:\n  name: a\n  \t\n', 3],
  ['name: "a"\n\t# comment\n', 2],
  ['name: a\nlog-outputs:\n\t- stderr\n', 3],
  ['name: a\n# \x1b[A\n', 2],
  ['name: a\n\0\0\0\0', 2],
  ['name: "a\nother: "b"\n', 1],
  ['debug: false\nname: a: b\n', 2],
];
