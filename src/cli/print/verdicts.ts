/**
 * Prints the results of verifying inputs. Text output shows findings while an input is checked, followed by its
 * verdict. The other formats print only complete reports.
 */
import type { Layer, VerifyReport } from '../../check/report.ts';
import type { Finding } from '../../errors.ts';
import type { CommandCall } from '../command.ts';
import { writeReport } from '../output.ts';
import { choosePrinter } from './printer.ts';
import { findingLines, verifyEntry, verifyHeader, verifyJson, verifySummary } from './verify.ts';

/** Maximum number of findings printed per input. The rest are only counted. */
const SHOWN_FINDINGS = 50;

type OnFinding = (finding: Finding & { layer: Layer }) => void;

interface VerdictPrinter {
  /** Starts the output for one input and returns the sink for its findings. */
  begin(path: string): OnFinding;
  add(report: VerifyReport): void;
  /** Finishes the output and returns all reports. The `json`, `table` and `fields` formats are printed only now. */
  end(): VerifyReport[];
}

/**
 * Returns a printer for the reports of one command. `isJson` overrides `--write-out`. With `isList`, JSON is an array
 * even for one report.
 */
export function verdictPrinter(
  call: Omit<CommandCall, 'given'>,
  isJson: boolean,
  isList = false,
): VerdictPrinter {
  const print = choosePrinter(call);
  const format = isJson ? 'json' : call.flags['write-out'];
  const isText = format === 'simple';
  const reports: VerifyReport[] = [];
  return {
    begin(path) {
      let shown = 0;
      if (isText) writeReport(verifyHeader(path));
      return (finding) => {
        if (isText && shown++ < SHOWN_FINDINGS) writeReport(findingLines(finding, path));
      };
    },
    add(report) {
      reports.push(report);
      if (isText) writeReport(verifySummary(report, SHOWN_FINDINGS));
      else if (format === 'jsonl') writeReport(`${JSON.stringify(verifyJson(report))}\n`);
    },
    end() {
      if (format === 'json') {
        const documents = reports.map(verifyJson);
        writeReport(`${JSON.stringify(reports.length === 1 && !isList ? documents[0] : documents)}\n`);
      } else if (format === 'table' || format === 'fields')
        print({ entries: reports.map((report) => verifyEntry(report)) });
      return reports;
    },
  };
}
