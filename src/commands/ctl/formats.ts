/** The sets of output formats that the commands of etcdctl have. */

/** Formats of a response that has no `fields`. */
export const MESSAGE_FORMATS = ['simple', 'json', 'protobuf'] as const;
/** Formats of most responses. */
export const RESPONSE_FORMATS = [...MESSAGE_FORMATS, 'fields'] as const;
/** Formats of a report that is not one response. */
export const REPORT_FORMATS = ['simple', 'json', 'fields', 'table'] as const;
