/** The top-level help. It is a constant, so that printing it loads no command. */
import { proseWidth, wrapped } from '../ui/print/text.ts';

/** At most 30 lines of 100 columns. A test checks that it names every command word, and that the examples are valid. */
export const OVERVIEW = `etcdkit <command> [flags]

Diagnose     doctor, runbook   Explain why etcd is down and what to type next, or print a runbook
             compare, hashkv   Find the correct member when members disagree
Back up      backup            For a timer: store dated backups, and list and prune them
             save, bundle      Once: save one snapshot, or pack a member with its WAL for support
             verify, status    Check a backup or a data directory for damage, or summarize it
             drill             Prove a backup: restore it, start a server, and read every key
Restore      member            Restore a cluster on its hosts, or replace, stop or start a member
             restore           With a good backup: write the data directories of a new cluster
             recover           Without one: write a backup from damaged files and WALs
Look inside  kv, k8s, diff     Read, compare and bring back keys and Kubernetes objects
             report, du        Write an HTML report on verdict, space and writes, or show disk usage
             db, wal, snap     Inspect pages, WAL entries and raft snapshots
             auth, lease       List users and roles, or leases
             alarm, meta       List alarms, or the rows of metadata
Maintain     edit, defrag      Compact, delete keys, clear alarms, reset access, or free space
             upgrade, check    Check whether another etcd version can start, or test a disk
             migrate, convert  Change the etcd version or the storage engine of a stopped member
             ctl, serve        Use a running cluster as with etcdctl, or serve a backup

Examples:
  etcdkit doctor                                      # why is etcd down?
  etcdkit backup /var/backups/etcd --keep 14          # back up this host's cluster
  etcdkit verify backup.db                            # is the backup good?
  etcdkit member restore backup.db                    # restore the cluster
  etcdkit recover /var/lib/etcd -o rescued.db         # if there is no good backup
  etcdkit k8s deleted backup.db /var/lib/etcd         # get deleted objects back

Run etcdkit <command> --help for flags and more examples. Other commands: version, completion.
`;

/** Column at which the descriptions begin. */
const TEXT_COLUMN = 31;

/** Returns the overview for the terminal. A long description wraps, and a long example loses its comment. */
export function overviewText(): string {
  const fit = (line: string): string => {
    if (line.length <= proseWidth()) return `${line}\n`;
    if (line.includes('#')) return `${line.replace(/ +#.*/, '')}\n`;
    const at = line[TEXT_COLUMN - 1] === ' ' && line[TEXT_COLUMN - 2] === ' ' ? TEXT_COLUMN : 0;
    return wrapped(line.slice(0, at), line.slice(at));
  };
  return OVERVIEW.trimEnd().split('\n').map(fit).join('');
}
