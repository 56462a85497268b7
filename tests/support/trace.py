"""Checks a trace in the Trace Event Format: trace.py FILE SLICES INSTANT…, which it must have."""
import collections
import json
import sys

path, slices, *instants = sys.argv[1:]
events = json.load(open(path, encoding='utf-8'))['traceEvents']
threads = collections.defaultdict(list)
named = {(event['pid'], event['tid']) for event in events if event['ph'] == 'M' and event['name'] == 'thread_name'}
for event in events:
    assert event['ph'] in 'MXiC' and event['name'] and event['pid'] >= 0, event
    if event['ph'] == 'X':
        threads[event['pid'], event['tid']].append((event['ts'], event['ts'] + event['dur'], event['name']))
for thread, its in threads.items():
    assert thread in named, f'{thread} has no name'
    its.sort()
    for before, after in zip(its, its[1:]):
        assert before[1] <= after[0], f'on thread {thread}: {before} and {after}'
assert len({tid for _, tid in named}) == len(named), 'two processes share a thread'
count = sum(map(len, threads.values()))
assert count == int(slices), f'{count} slices'
names = [event['name'] for event in events if event['ph'] == 'i']
for instant in instants:
    assert any(instant in name for name in names), f'no {instant!r} in {names}'
