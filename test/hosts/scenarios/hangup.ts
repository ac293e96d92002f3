/** The scenario in which `member replace` loses its session. */
import assert from 'node:assert/strict';
import type { Scenario } from '../scenario.ts';
import { expectSuccess } from './replace.ts';

/** Runs its arguments, and writes their exit code to the file `status`, also after a hangup. */
const RECORDER = `sh -c 'trap : HUP; "$@"; echo $? >status' sh`;
const REPLACE = 'etcdkit member replace --copy-from h1';

/** Sends a hangup to the whole process group in each step, as a shell does to its jobs. */
const UNDER_NOHUP = `
  setsid ${RECORDER} nohup ${REPLACE} --yes </dev/null >out 2>&1 &
  group=$!
  for step in stop remove add start; do
    until grep -qs "^step $step:" out || [ -e status ]; do sleep 0.02; done
    [ ! -e status ]
    kill -HUP -- "-$group"
  done`;

/** Confirms on a terminal, and then closes it. The hangup ends the session's shell, and the kernel passes it on. */
const ON_LOST_TERMINAL = `
  cat >session.sh <<'END'
${RECORDER} ${REPLACE}
exit
END
  mkfifo keys
  script --quiet --command 'exec sh session.sh' /dev/null <>keys >out &
  terminal=$!
  echo y >keys
  until grep -qs 'step stop:' out || [ -e status ]; do sleep 0.02; done
  kill -KILL "$terminal"
  [ ! -e status ]`;

export const replaceHangup: Scenario = {
  name: 'replace-hangup',
  title: 'finishes a confirmed plan after a hangup under nohup, and after its terminal is lost',
  async run(cluster, operator) {
    const { h2 } = cluster;
    const readId = (): Promise<string> => h2.run(`ctl member list | awk -F ', ' '$3 == "h2" { print $1 }'`);
    for (const session of [UNDER_NOHUP, ON_LOST_TERMINAL]) {
      const oldId = await readId();
      const script = `set -e; cd "$(mktemp -d)"; trap 'cat out' EXIT; ${session}
        wait_until test -s status
        exit "$(<status)"`;
      await expectSuccess(operator, h2, script);
      assert.notEqual(await readId(), oldId);
      await operator.expectHealthy(...cluster.hosts);
    }
  },
};
