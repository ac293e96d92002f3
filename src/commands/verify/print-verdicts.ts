/** Prints the results of verifying inputs. Text and JSON lines appear after each input, the other formats at the end. */
import type { VerifyReport } from '../../check/report.ts';
import { verifyJson } from './options.ts';
import type { CommandCall } from '../../ui/command.ts';
import { writeReport } from '../../ui/output.ts';
import { choosePrinter } from '../../ui/print/printer.ts';
import { writeVerdicts } from '../../ui/print/verdict-colours.ts';
import { verifyEntry, verifyText } from './print-verify.ts';

interface VerdictPrinter {
  add: (report: VerifyReport) => void;
  end(): void;
}

/** Returns a printer for the reports of one command. With `isList`, JSON is an array even for one report. */
export function verdictPrinter(
  call: Omit<CommandCall, 'given'>,
  { isList, isVerbose }: { isList: boolean; isVerbose: boolean },
): VerdictPrinter {
  const print = choosePrinter(call);
  const format = call.flags['write-out'];
  const reports: VerifyReport[] = [];
  return {
    add(report) {
      reports.push(report);
      if (format === 'simple') writeVerdicts(call, verifyText(report, { isVerbose }));
      else if (format === 'jsonl') writeReport(`${JSON.stringify(verifyJson(report))}\n`);
    },
    end() {
      if (format === 'json') {
        const documents = reports.map(verifyJson);
        writeReport(`${JSON.stringify(reports.length === 1 && !isList ? documents[0] : documents)}\n`);
      } else if (format === 'table' || format === 'fields')
        print({ entries: reports.map((report) => verifyEntry(report)) });
    },
  };
}
