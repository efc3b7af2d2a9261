#!/usr/bin/env python3
"""Summarizes the TRX files in a directory and its subdirectories: the slowest classes, the failed tests and the totals.

The exit code is 0 only if tests ran and all of them passed. A skipped test counts as failed.
"""
import sys
from collections import Counter
from pathlib import Path
from xml.etree import ElementTree

SLOWEST_CLASSES = 20
LISTED_FAILURES = 10


def seconds(duration: str) -> float:
    hours, minutes, rest = duration.split(":")
    return int(hours) * 3600 + int(minutes) * 60 + float(rest)


def main(directory: Path) -> int:
    durations: Counter[str] = Counter()
    failures: list[str] = []
    passed = 0
    for file in sorted(directory.rglob("*.trx")):
        run = ElementTree.parse(file)
        classes = {test.get("id"): test.find("{*}TestMethod").get("className") for test in run.iterfind(".//{*}UnitTest")}
        for result in run.iterfind(".//{*}UnitTestResult"):
            durations[classes[result.get("testId")]] += seconds(result.get("duration", "0:0:0"))
            if result.get("outcome") == "Passed":
                passed += 1
            else:
                details = result.findtext(".//{*}Message", "").splitlines()[:5] + result.findtext(".//{*}StackTrace", "").splitlines()[:5]
                failures.append("\n  ".join(line[:300] for line in [f"{result.get('outcome')}: {result.get('testName')}", *details]))

    print(f"The {SLOWEST_CLASSES} slowest classes:")
    for name, duration in durations.most_common(SLOWEST_CLASSES):
        print(f"{duration:7.1f} s  {name}")
    # A log viewer may keep only the end of the output, so the failures are repeated here.
    for failure in failures[:LISTED_FAILURES]:
        print(failure)
    print(f"tests: {passed} passed, {len(failures)} failed")
    return 0 if passed and not failures else 1


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])))
