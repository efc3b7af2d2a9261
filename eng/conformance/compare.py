"""Compares a test suite's results on two servers: compare.py apache own [word...]. The first two are prefixes of JUnit file names.

For each word, a test with that word in its name must pass on Coordination, because equal results could mean that both servers skipped it.
"""
import collections
import glob
import sys
import xml.etree.ElementTree as tree


def results(prefix):
    """The best outcome of each test. Failed tests run twice, because many depend on timing."""
    rank = {"passed": 0, "skipped": 1, "failed": 2}
    outcomes = {}
    again = set()
    for name in sorted(glob.glob(prefix + "*.xml")):
        for case in tree.parse(name).iter("testcase"):
            key = "%s.%s" % (case.get("classname"), case.get("name"))
            kinds = {child.tag for child in case}
            outcome = "failed" if kinds & {"failure", "error"} else "skipped" if "skipped" in kinds else "passed"
            if key in outcomes and outcomes[key] == "failed" and outcome == "passed":
                again.add(key)
            if key not in outcomes or rank[outcome] < rank[outcomes[key]]:
                outcomes[key] = outcome
    return outcomes, again


def main(apache_prefix, own_prefix, *demanded):
    apache, apache_again = results(apache_prefix)
    own, own_again = results(own_prefix)
    print("%-24s %8s %8s %8s %8s   %s" % ("server", "tests", "passed", "failed", "skipped", "passed on retry"))
    for name, outcomes, again in (("Apache ZooKeeper", apache, apache_again), ("Coordination", own, own_again)):
        count = collections.Counter(outcomes.values())
        print("%-24s %8d %8d %8d %8d   %d" % (name, len(outcomes), count["passed"], count["failed"], count["skipped"], len(again)))

    problems = 0
    for key in sorted(apache.keys() | own.keys()):
        theirs, ours = apache.get(key, "absent"), own.get(key, "absent")
        if theirs == ours:
            if theirs == "failed":
                print("fails on both servers: %s" % key)
            continue
        better = theirs == "failed" and ours == "passed"
        problems += not better
        print("%s: Apache %s, Coordination %s: %s" % ("better" if better else "DIFFERENT", theirs, ours, key))

    for word in demanded:
        passed = sum(word in key and outcome == "passed" for key, outcome in own.items())
        print("tests matching %s that passed on Coordination: %d" % (word, passed))
        problems += not passed

    if not apache or not own:
        print("no results")
        return 1
    print("problems on Coordination: %d" % problems)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
