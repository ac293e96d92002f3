/** The top-level help. It is a constant, so that printing it loads no command. */
import { proseWidth, wrapped } from '../ui/print/text.ts';

/** At most 30 lines of 100 columns. A test checks that it names every command word, and that the examples are valid. */
export const OVERVIEW = `etcdkit <command> [flags]

Recover      doctor, runbook   Explain why etcd is down and what to type next, or print a runbook
             member            Restore, replace, stop or start this host's member
             restore           Restore a backup (snapshot) to the data directories of a new cluster
             recover           Write a sound backup from damaged files, WALs and older backups
             backup, save      Store, list and prune dated backups, or save a single snapshot
             edit, defrag      Compact, delete keys, clear alarms, reset access, or free space
             bundle            Put a member or a backup into one file with a manifest
Check        verify, status    Verify snapshots and data directories, or summarize one
             compare, hashkv   Find the correct member when members disagree
             drill             Restore a backup, start a server on it, and read every key
Look inside  report, du        Write an HTML report on verdict, space and writes, or show disk usage
             kv, k8s, diff     Read keys and Kubernetes objects at any revision, or compare backups
             db, wal, snap     Inspect pages, WAL entries and raft snapshots
             member ls, auth, lease, alarm, meta
Upgrade      upgrade, check    Check whether another etcd version can start, or test a disk
             migrate, convert  Change the etcd version or the storage engine of a stopped member
Serve        serve             Serve etcd's v3 API from a data directory or a read-only backup
             ctl               Use a running cluster as with etcdctl: put, get, watch, member, ...

Examples:
  etcdkit doctor                                              # why is etcd down?
  etcdkit verify backup.db                                    # is the backup good?
  etcdkit restore backup.db --all-members out                 # restore every member
  etcdkit recover /var/lib/etcd -o rescued.db                 # if there is no good backup
  etcdkit k8s deleted backup.db /var/lib/etcd                 # get deleted objects back
  etcdkit k8s serve backup.db -- kubectl get pods -A          # read a backup with kubectl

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
