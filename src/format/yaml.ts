/** The only import of the YAML parser. */
export { parse as parseYaml } from 'yaml';

/** Returns the first document of a file. etcd and the kubelet ignore the others. */
export const firstDocumentOf = (text: string): string =>
  /^[^]*?^ *[^\s#%-][^]*?(?=^(?:---|\.\.\.)(?:\s|$))/m.exec(text)?.[0] ?? text;
